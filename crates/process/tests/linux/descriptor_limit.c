// Each way to get a descriptor, with one number left below the limit and with none.
#include "sockets.h"

#include <sys/resource.h>
#include <sys/signalfd.h>

int main(void) {
    syscall(SYS_close_range, 3, ~0u, 0);
    int pair[2];
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    SHOW(send_fds(ends[0], "a", 0, 3));
    SHOW(setrlimit(RLIMIT_NOFILE, &(struct rlimit){7, 7}));
    SHOW(dup2(0, 7));
    SHOW(dup3(0, 7, 0));
    SHOW(fcntl(0, F_DUPFD, 7));
    SHOW(fcntl(0, F_DUPFD, 6));
    SHOW(fcntl(0, F_DUPFD_CLOEXEC, 6));
    SHOW(pipe(pair));
    SHOW(socketpair(AF_UNIX, SOCK_STREAM, 0, pair));
    RECEIVE(ends[1], 1, 64, 0);
    SHOW(dup(0));
    SHOW(fcntl(0, F_DUPFD, 0));
    SHOW(signalfd(-1, &(sigset_t){0}, 0));
    SHOW(dup2(0, 6));
}
