// What signals carry, signalfd, signal stacks, and timers.
#include "show.h"
#include <semaphore.h>
#include <sys/signalfd.h>

static sigset_t set;

static void show_next(int fd) {
    struct signalfd_siginfo info;
    if (SHOW(read(fd, &info, sizeof info)) < 0) return;
    printf("signal %d, code %d, status %d, value %d, from me %d\n", info.ssi_signo, info.ssi_code,
           info.ssi_status, info.ssi_int, info.ssi_pid == getpid() && info.ssi_uid == getuid());
}

static void queues(void) {
    int fd = signalfd(-1, &set, SFD_NONBLOCK), epoll = epoll_create1(0);
    struct epoll_event event = {EPOLLIN | EPOLLET};
    epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event);
    SHOW(epoll_wait(epoll, &event, 1, 0));
    SHOW(read(fd, &event, 8));
    SHOW(signalfd(epoll, &set, 0));
    raise(SIGUSR1);
    for (int i = 1; i <= 2; i++) {
        sigqueue(getpid(), SIGRTMIN, (union sigval){i});
        kill(getpid(), SIGUSR2);
    }
    SHOW(epoll_wait(epoll, &event, 1, 0));
    for (int i = 0; i < 5; i++) show_next(fd);
    if (!fork()) _exit(5);
    SHOW(epoll_wait(epoll, &event, 1, -1));
    show_next(fd);
    wait(NULL);
    pthread_sigqueue(pthread_self(), SIGUSR2, (union sigval){9});
    raise(SIGUSR1);
    signal(SIGUSR1, SIG_IGN);
    show_next(fd);
    raise(SIGUSR2);
    SHOW(signalfd(fd, &(sigset_t){0}, 0) == fd);
    show_next(fd);
    SHOW(sigwaitinfo(&set, NULL));
}

static void on_stack(int signal) {
    stack_t stack;
    SHOW(sigaltstack(NULL, &stack) ?: stack.ss_flags);
    SHOW(sigaltstack(&stack, NULL));
}

static void post(union sigval value) { sem_post(value.sival_ptr); }

static void timers(void) {
    int fd = signalfd(-1, &set, 0);
    timer_t timer;
    struct sigevent event = {.sigev_signo = SIGRTMIN, .sigev_value.sival_int = 42};
    struct itimerspec time = {{0, 1000000}};
    clock_gettime(CLOCK_BOOTTIME, &time.it_value);
    SHOW(timer_create(CLOCK_BOOTTIME, &event, &timer));
    SHOW(timer_settime(timer, TIMER_ABSTIME, &time, NULL));
    usleep(10000);
    show_next(fd);
    SHOW(timer_getoverrun(timer) >= 8);
    SHOW(timer_settime(timer, 0, &(struct itimerspec){{0}, {0, -1}}, NULL));
    SHOW(timer_delete(timer));
    SHOW(timer_gettime(timer, &time));

    static sem_t done;
    sem_init(&done, 0, 0);
    event = (struct sigevent){.sigev_notify = SIGEV_THREAD, .sigev_value.sival_ptr = &done};
    event.sigev_notify_function = post;
    SHOW(timer_create(CLOCK_MONOTONIC, &event, &timer));
    timer_settime(timer, 0, &(struct itimerspec){{0}, {0, 1000}}, NULL);
    SHOW(sem_wait(&done));

    clockid_t cpu;
    pthread_getcpuclockid(pthread_self(), &cpu);
    SHOW(clock_gettime(cpu, &time.it_value) ?: time.it_value.tv_sec);
    SHOW(timer_create(cpu, NULL, &timer));
    timer_settime(timer, 0, &(struct itimerspec){{0}, {5, 500000000}}, NULL);
    SHOW(timer_gettime(timer, &time) ?: time.it_value.tv_sec);
    for (int which = 1; which <= 3; which++) {
        struct itimerval value = {{2}, {5, 500000}};
        SHOW(setitimer(which, &value, NULL));
        SHOW(getitimer(which, &value) ?: value.it_value.tv_sec + value.it_interval.tv_sec);
    }
}

int main(void) {
    int blocked[] = {SIGUSR1, SIGUSR2, SIGCHLD, SIGRTMIN};
    for (int i = 0; i < 4; i++) sigaddset(&set, blocked[i]);
    sigprocmask(SIG_BLOCK, &set, NULL);
    queues();
    SHOW(sigaltstack(&(stack_t){malloc(16), 0, 16}, NULL));
    SHOW(sigaltstack(&(stack_t){malloc(65536), 0, 65536}, NULL));
    sigaction(SIGHUP, &(struct sigaction){.sa_handler = on_stack, .sa_flags = SA_ONSTACK}, NULL);
    raise(SIGHUP);
    timers();
}
