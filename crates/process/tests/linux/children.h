// Runs parts of a test in child processes.
#include "show.h"

#define PAGE 4096L
#define RW (PROT_READ | PROT_WRITE)
// Starts a child that runs the statements, and returns its id.
#define CHILD(...) ({ pid_t child_ = fork(); if (!child_) { __VA_ARGS__; _exit(0); } child_; })
// Returns the signal of the fault in the statements, or 0.
#define FAULT(...) joined(CHILD(signal(SIGSEGV, _exit); signal(SIGBUS, _exit); __VA_ARGS__))
// Turns an address into 0, because addresses differ.
#define MAPS(...) ((__VA_ARGS__) == MAP_FAILED ? -1 : 0)

static inline int joined(pid_t child) {
    int status;
    waitpid(child, &status, 0);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
}

static inline void *anonymous(size_t length, int flags) {
    return mmap(0, length, RW, flags | MAP_ANONYMOUS, -1, 0);
}
