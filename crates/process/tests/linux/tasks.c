// Priorities, limits, credentials and prctl, for a user without privileges.
#include "show.h"
#include <grp.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/timex.h>

static void scheduling(void) {
    setrlimit(RLIMIT_NICE, &(struct rlimit){0});
    setrlimit(RLIMIT_RTPRIO, &(struct rlimit){0});
    SHOW(setpriority(PRIO_PGRP, 0, 100));
    SHOW(setpriority(PRIO_PROCESS, 0, 18));
    SHOW(getpriority(9, 0));
    for (int policy = 0; policy <= 4; policy++) {
        SHOW(sched_get_priority_max(policy));
        struct sched_param parameter = {SHOW(sched_get_priority_min(policy))};
        SHOW(sched_setscheduler(0, policy, &parameter));
        SHOW(sched_setparam(0, &parameter));
    }
    SHOW(sched_getscheduler(-1));
    SHOW(sched_getscheduler(getppid()) >= 0 && getsid(getppid()) >= 0);
    SHOW(kill(getppid(), 0) == 0 || errno == EPERM);
    SHOW(sched_rr_get_interval(0, &(struct timespec){0}));
    int attributes[12];
    SHOW(syscall(SYS_sched_getattr, 0, attributes, sizeof attributes, 0) ?: attributes[4]);
    attributes[2] = 1;
    SHOW(syscall(SYS_sched_setattr, 0, attributes, 0) ?: sched_getscheduler(0));
    for (int class = 1; class <= 4; class++) SHOW(syscall(SYS_ioprio_set, 1, 0, class << 13));
    cpu_set_t set = {0};
    SHOW(sched_setaffinity(0, sizeof set, &set));
    CPU_SET(sched_getcpu(), &set);
    SHOW(sched_setaffinity(0, sizeof set, &set));
    if (!fork()) {
        SHOW(sched_getaffinity(0, sizeof set, &set) ?: CPU_COUNT(&set));
        SHOW(getpriority(PRIO_PROCESS, 0));
        SHOW(sched_getscheduler(0));
        SHOW(syscall(SYS_ioprio_get, 1, 0));
        _exit(0);
    }
    wait(NULL);
}

static void credentials(void) {
    SHOW(seteuid(getuid()));
    SHOW(setreuid(-1, getuid() + 1));
    SHOW(setresgid(-1, getgid(), -1));
    SHOW(setregid(getgid() + 1, -1));
    SHOW(syscall(SYS_setfsuid, -1) == getuid());
    SHOW(chroot("absent"));
    SHOW(chroot("."));
    SHOW(setgroups(0, NULL));
    unsigned header[2] = {0}, sets[6] = {1};
    SHOW(syscall(SYS_capget, header, NULL) ?: header[0]);
    SHOW(syscall(SYS_capset, header, sets));
    SHOW(syscall(SYS_capget, header, sets) ?: sets[0]);
    SHOW(syscall(SYS_capset, header, sets));
    struct timex clock = {0};
    SHOW(adjtimex(&clock) >= 0 && labs(clock.time.tv_sec - time(NULL)) < 100);
    SHOW(clock_settime(CLOCK_MONOTONIC, &(struct timespec){0}));
}

static void settings(void) {
    char name[16];
    SHOW(prctl(PR_GET_NAME, name) ?: puts(name));
    prctl(PR_SET_NAME, "a name that is too long");
    SHOW(prctl(PR_GET_NAME, name) ?: puts(name));
    int pairs[][2] = {{PR_SET_DUMPABLE, PR_GET_DUMPABLE}, {PR_SET_KEEPCAPS, PR_GET_KEEPCAPS},
                      {PR_SET_NO_NEW_PRIVS, PR_GET_NO_NEW_PRIVS},
                      {PR_SET_TIMERSLACK, PR_GET_TIMERSLACK},
                      {PR_SET_THP_DISABLE, PR_GET_THP_DISABLE}};
    for (int i = 0; i < 5; i++)
        for (long value = 1; value <= 2; value++)
            SHOW(prctl(pairs[i][0], value, 0L, 0L, 0L) ?: prctl(pairs[i][1], 0L, 0L, 0L, 0L));
    SHOW(prctl(PR_SET_PDEATHSIG, 65L));
}

static volatile sig_atomic_t noted;
static void note(int signal) { noted = signal; }

static void cpu_time(void) {
    signal(SIGPROF, note);
    setitimer(ITIMER_PROF, &(struct itimerval){{0}, {0, 5000}}, NULL);
    for (clock_t start = clock(); clock() < start + 10000 || noted != SIGPROF;) {}
    struct rusage usage;
    getrusage(RUSAGE_SELF, &usage);
    SHOW(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec >= 9000);
}

static void limits(void) {
    struct rlimit limit = {1, 1};
    SHOW(getrlimit(99, &limit));
    SHOW(prlimit(getpid(), RLIMIT_NPROC, &limit, NULL));
    SHOW(fork());
    SHOW(setrlimit(RLIMIT_NPROC, &(struct rlimit){1, 2}));
    setrlimit(RLIMIT_SIGPENDING, &(struct rlimit){0});
    signal(SIGRTMIN, exit);
    SHOW(sigqueue(getpid(), SIGRTMIN, (union sigval){0}));
    setrlimit(RLIMIT_FSIZE, &(struct rlimit){3, 3});
    signal(SIGXFSZ, note);
    int file = creat("small", 0600);
    SHOW(write(file, "abcd", 4) + noted);
    SHOW(write(file, "d", 1));
    SHOW(ftruncate(file, 4));
    SHOW(noted);
    int first_free = dup(1);
    close(first_free);
    setrlimit(RLIMIT_NOFILE, &(struct rlimit){first_free + 1, first_free + 1});
    SHOW(dup(1) - first_free);
    SHOW(creat("new", 0600));
    SHOW(access("new", F_OK));
    SHOW(ioctl(1, TIOCGPTN, &first_free));
    SHOW(getrusage(7, &(struct rusage){0}));
}

int main(void) {
    cpu_time();
    credentials();
    settings();
    scheduling();
    limits();
}
