// Names a process that the test has started outside of the host.
#include "show.h"
#include <sys/resource.h>

int main(int count, char **arguments) {
    int pid = atoi(arguments[1]);
    if (pid == getpid()) return puts("same pid") < 0;
    SHOW(kill(pid, SIGTERM));
    SHOW(killpg(pid, SIGTERM));
    SHOW(syscall(SYS_tgkill, pid, pid, SIGTERM));
    SHOW(sigqueue(pid, SIGTERM, (union sigval){0}));
    SHOW(syscall(SYS_pidfd_open, pid, 0));
    SHOW(setpgid(pid, pid));
    SHOW(getsid(pid));
    SHOW(setpriority(PRIO_PROCESS, pid, 19));
    SHOW(sched_setscheduler(pid, SCHED_BATCH, &(struct sched_param){0}));
    SHOW(prlimit(pid, RLIMIT_CORE, &(struct rlimit){0}, NULL));
}
