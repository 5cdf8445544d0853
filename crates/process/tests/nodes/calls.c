// Prints the results of calls for processes, signals and memory, which must be those of Linux.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/select.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#define SHOW(call) do { \
    long result = (long)(call); \
    printf("%s = %ld, error %d\n", #call, result, result == -1 ? errno : 0); \
} while (0)

static int ends[2], value = 1;
static volatile int handled;
static __thread int local = 5;
static sigjmp_buf recovery;
static char buffer[200000];

static void count(int signal) { handled++; }
static void feed(int signal) { write(ends[1], "x", 1); }
static void recover(int signal) { siglongjmp(recovery, 1); }
static void *increment(void *unused) { return (void *)(long)++local; }

static void handle(int signal, void (*handler)(int), int flags) {
    sigaction(signal, &(struct sigaction){.sa_handler = handler, .sa_flags = flags}, NULL);
}

static int status_of(pid_t child) {
    int status;
    return waitpid(child, &status, 0) == child ? status : -1;
}

static void processes(char *program) {
    pipe(ends);
    value = 2;
    pid_t child = fork();
    // The data exceeds the pipe, so parent and child have to take turns.
    if (child == 0) _exit(write(ends[1], buffer, sizeof buffer) > 0 ? ++value : 0);
    value = 10;
    close(ends[1]);
    long total = 0, length;
    while ((length = read(ends[0], buffer, sizeof buffer)) > 0) total += length;
    SHOW(total);
    SHOW(status_of(child));
    SHOW(value);
    SHOW(wait(NULL));
    if ((child = fork()) == 0) for (;;) pause();
    SHOW(waitpid(child, NULL, WNOHANG));
    SHOW(kill(child, SIGTERM));
    SHOW(status_of(child));
    dup2(ends[0], 50);
    dup3(ends[0], 51, O_CLOEXEC);
    char *arguments[] = {program, "child", NULL}, *environment[] = {"NUMBER=7", NULL};
    posix_spawn(&child, program, NULL, NULL, arguments, environment);
    SHOW(status_of(child));
    SHOW(execv("./missing", arguments));
    pthread_t thread;
    void *returned;
    pthread_create(&thread, NULL, increment, NULL);
    pthread_join(thread, &returned);
    SHOW((long)returned * 10 + local);
}

static void signals(void) {
    sigset_t set, none;
    sigemptyset(&none);
    sigemptyset(&set);
    sigaddset(&set, SIGUSR1);
    handle(SIGUSR1, count, 0);
    sigprocmask(SIG_BLOCK, &set, NULL);
    SHOW((raise(SIGUSR1), handled));
    SHOW(sigsuspend(&none));
    SHOW((raise(SIGUSR1), handled));
    SHOW(sigwaitinfo(&set, NULL));
    SHOW(sigtimedwait(&set, NULL, &(struct timespec){0, 1000}));
    pipe(ends);
    handle(SIGALRM, count, 0);
    ualarm(10000, 10000);
    SHOW(read(ends[0], buffer, 1));
    SHOW(sleep(1000) > 500);
    handle(SIGALRM, feed, SA_RESTART);
    SHOW(read(ends[0], buffer, 1));
    ualarm(0, 0);
    fd_set writable = {0};
    FD_SET(ends[1], &writable);
    SHOW(select(getdtablesize(), NULL, &writable, NULL, NULL));
    SHOW(nanosleep(&(struct timespec){-1, 0}, NULL));
    close(ends[0]);
    handled = 0;
    handle(SIGPIPE, count, 0);
    SHOW(write(ends[1], "x", 1));
    SHOW(handled);
}

static void memory(void) {
    char *pages = mmap(NULL, 8192, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    pages[0] = pages[4096] = 9;
    mprotect(pages, 4096, PROT_READ | PROT_WRITE);
    pages = mremap(pages, 8192, 1 << 20, MREMAP_MAYMOVE);
    SHOW((madvise(pages, 4096, MADV_DONTNEED), pages[0] + pages[4096]));
    SHOW(mprotect(pages, 4096, PROT_READ));
    handle(SIGSEGV, recover, 0);
    if (sigsetjmp(recovery, 1) == 0) pages[0] = 1;
    SHOW(pages[0]);
    SHOW(munmap(pages + 4096, 4096));
    SHOW(mprotect(pages, 8192, PROT_READ));
    int file = open("mapped", O_RDWR | O_CREAT | O_TRUNC, 0600);
    ftruncate(file, 2);
    pages = mmap(NULL, 4096, PROT_READ, MAP_SHARED, file, 0);
    SHOW((write(file, "a", 1), pages[0]));
    mprotect(pages, 4096, PROT_READ | PROT_WRITE);
    pages[1] = 'b';
    SHOW((read(file, buffer, 1), buffer[0]));
}

int main(int count, char **arguments) {
    setlinebuf(stdout);
    if (count > 1) {
        SHOW(fcntl(50, F_GETFD));
        SHOW(fcntl(51, F_GETFD));
        return atoi(getenv("NUMBER"));
    }
    processes(arguments[0]);
    signals();
    memory();
}
