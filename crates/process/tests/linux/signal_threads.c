// Which thread takes a signal that is sent to its process.
#include "show.h"

static __thread char name = 'w';
static volatile char taker;
static sigset_t usr1;

static void note(int signal) { taker = name; }

// Makes calls at which a thread could take the signal, until one has.
static void *await_taker(void *unused) {
    while (!taker) usleep(100);
    return NULL;
}

static void *send_own(void *unused) {
    kill(getpid(), SIGUSR1);
    sigset_t pending;
    sigpending(&pending);
    SHOW(sigismember(&pending, SIGUSR1));
    return await_taker(NULL);
}

// The signal is still for the whole process, but the named thread is preferred.
static void *send_by_thread_id(void *unused) {
    SHOW(kill(syscall(SYS_gettid), 0));
    if (kill(syscall(SYS_gettid), SIGUSR1)) taker = '-';
    return await_taker(NULL);
}

static void *queue_by_blocking_thread_id(void *unused) {
    pthread_sigmask(SIG_BLOCK, &usr1, NULL);
    if (sigqueue(syscall(SYS_gettid), SIGUSR1, (union sigval){0})) taker = '-';
    return await_taker(NULL);
}

static void *send_from_child(void *unused) {
    // `fork` could change this thread's mask, which would let it take the signal.
    if (!syscall(SYS_fork)) _exit(kill(getppid(), SIGUSR1));
    wait(NULL);
    return await_taker(NULL);
}

static void *end_child(void *unused) {
    if (!fork()) _exit(0);
    return await_taker(NULL);
}

static int start[2];

static void *work(void *action) {
    char byte;
    pthread_sigmask(SIG_UNBLOCK, &usr1, NULL);
    read(start[0], &byte, 1);
    return ((void *(*)(void *))action)(NULL);
}

// `pthread_create` blocks all signals for a moment, so the worker waits for its return.
static pthread_t spawn(void *action) {
    pthread_t worker;
    taker = 0;
    pthread_create(&worker, NULL, work, action);
    write(start[1], "", 1);
    return worker;
}

static void show_taker(const char *what, void *action) {
    pthread_join(spawn(action), NULL);
    printf("%s: %c\n", what, taker);
}

// `sigwait` unblocks its signals while it waits.
static void *send_to_waiter(void *unused) {
    for (int tries = 0; tries < 1000; tries++) {
        usleep(2000);
        kill(getpid(), SIGUSR1);
    }
    exit(1);
}

static void *send_fatal(void *unused) {
    kill(getpid(), SIGTERM);
    _exit(0);
}

int main(void) {
    name = 'm';
    pipe(start);
    sigaddset(&usr1, SIGUSR1);
    signal(SIGUSR1, note);
    show_taker("from a thread", send_own);
    show_taker("to the id of a thread", send_by_thread_id);
    show_taker("to the id of a thread that blocks it", queue_by_blocking_thread_id);
    show_taker("from a process", send_from_child);

    int status;
    if (!fork()) pthread_join(spawn(send_fatal), NULL);
    wait(&status);
    SHOW(WTERMSIG(status));

    signal(SIGCHLD, note);
    show_taker("the end of a child", end_child);

    pthread_sigmask(SIG_BLOCK, &usr1, NULL);
    show_taker("blocked", send_own);

    spawn(send_to_waiter);
    SHOW(sigwait(&usr1, &status));
}
