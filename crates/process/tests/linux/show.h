// What the programs in this folder share.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

// Prints an expression with its value, or with its error if that is -1. Returns the value.
#define SHOW(...) (errno = 0, show_result(__LINE__, #__VA_ARGS__, (long)(__VA_ARGS__)))

static inline long show_result(int line, const char *text, long value) {
    if (value == -1 && errno) printf("%d: %s: %s\n", line, text, strerror(errno));
    else printf("%d: %s = %ld\n", line, text, value);
    return value;
}

__attribute__((constructor)) static void unbuffer_stdout(void) { setbuf(stdout, NULL); }
