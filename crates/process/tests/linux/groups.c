// Groups, sessions, stopped processes, orphans and pidfd.
#include "show.h"
#include <sys/prctl.h>

static int idler(void) {
    int pid = fork();
    while (!pid) pause();
    return pid;
}

static int status_of(int pid, int options) {
    int status = 0;
    return waitpid(pid, &status, options) < 0 ? -1 : status;
}

static void groups(void) {
    int leader = idler(), member = idler(), other = idler();
    SHOW(setsid());
    SHOW(setpgid(member, leader));
    SHOW(setpgid(leader, 0));
    SHOW(setpgid(member, leader));
    SHOW(setpgid(member, -1));
    SHOW(getpgid(member) == leader && getpgid(other) == getpgrp() && getsid(member) == getsid(0));
    SHOW(killpg(leader, SIGTERM));
    for (int i = 0; i < 3; i++) SHOW(status_of(-leader, 0));
    SHOW(waitpid(0, NULL, WNOHANG));
    SHOW(waitpid(0, NULL, WNOWAIT));
    kill(other, SIGKILL);
    SHOW(status_of(0, 0));
    if (!fork()) {
        SHOW(setpgid(getppid(), 0));
        SHOW(setsid() == getpid() && getsid(0) == getpgrp());
        SHOW(setpgid(0, 0));
        // An orphaned group does not stop.
        _exit(SHOW(raise(SIGTSTP)));
    }
    SHOW(status_of(-1, WUNTRACED));
}

static void stops(void) {
    int ends[2];
    char byte = 0;
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    int child = fork();
    while (!child) write(ends[1], &byte, read(ends[1], &byte, 1));
    setpgid(child, 0);
    for (int signal = SIGSTOP; signal <= SIGTSTP; signal++) {
        kill(child, signal);
        SHOW(status_of(child, WUNTRACED));
        SHOW(waitpid(child, NULL, WUNTRACED | WNOHANG));
        write(ends[0], &byte, 1);
        SHOW(poll(&(struct pollfd){ends[0], POLLIN}, 1, 5));
        kill(child, SIGCONT);
        SHOW(status_of(child, WCONTINUED));
        SHOW(read(ends[0], &byte, 1));
    }
    kill(child, SIGSTOP);
    SHOW(status_of(child, WUNTRACED));
    kill(child, SIGKILL);
    SHOW(status_of(child, 0));
}

static void orphans(void) {
    SHOW(prctl(PR_SET_CHILD_SUBREAPER, 1));
    for (int death_signal = 0; death_signal <= SIGKILL; death_signal += SIGKILL) {
        int child = fork();
        if (!child) {
            setsid();
            if (!fork()) {
                setpgid(0, 0);
                prctl(PR_SET_PDEATHSIG, death_signal);
                if (death_signal) signal(SIGHUP, SIG_IGN);
                raise(SIGSTOP);
                _exit(7);
            }
            _exit(WSTOPSIG(status_of(-1, WUNTRACED)));
        }
        SHOW(status_of(child, 0));
        SHOW(status_of(-1, 0));
    }
}

static void descriptors(void) {
    const idtype_t by_pidfd = 3;
    siginfo_t info;
    int child = idler(), fd = syscall(SYS_pidfd_open, child, O_NONBLOCK);
    SHOW(fcntl(fd, F_GETFD));
    SHOW(poll(&(struct pollfd){fd, POLLIN}, 1, 0));
    SHOW(waitid(by_pidfd, fd, &info, WEXITED));
    SHOW(syscall(SYS_pidfd_send_signal, 1, 0, NULL, 0));
    SHOW(syscall(SYS_pidfd_send_signal, fd, SIGTERM, NULL, 0));
    SHOW(poll(&(struct pollfd){fd, POLLIN}, 1, -1));
    SHOW(waitid(by_pidfd, fd, &info, WEXITED));
    SHOW(info.si_pid == child && info.si_code == CLD_KILLED && info.si_status == SIGTERM);
    SHOW(syscall(SYS_pidfd_send_signal, fd, 0, NULL, 0));
    if (!syscall(SYS_clone, CLONE_PIDFD, 0L, &fd, 0L, 0L)) _exit(3);
    SHOW(waitid(by_pidfd, fd, &info, WEXITED));
    SHOW(waitid(by_pidfd, fd, &info, WEXITED | __WCLONE) ?: info.si_status);
}

int main(void) {
    // The caller of the tests may ignore them.
    signal(SIGHUP, SIG_DFL);
    signal(SIGTSTP, SIG_DFL);
    groups();
    stops();
    orphans();
    descriptors();
}
