// Futexes between processes, and robust and priority-inheriting mutexes.
#include "children.h"
#include <linux/futex.h>

#define futex(...) syscall(SYS_futex, __VA_ARGS__, 0L, 0L, 0L)
enum { FUTEX_WAITV = 449 };

static void await_waiters(int *word, int count) {
    while (futex(word, FUTEX_REQUEUE, 0, 9L, word) < count) usleep(100);
}

static void words(void) {
    int *word = anonymous(PAGE, MAP_SHARED), *alias = mremap(word, 0, PAGE, MREMAP_MAYMOVE);
    SHOW(futex(word, FUTEX_WAIT, 1));
    SHOW(futex(word, FUTEX_WAIT, 0, &(struct timespec){0, 1000}));
    SHOW(futex(word, FUTEX_WAIT, 0, &(struct timespec){0, -1}));
    SHOW(futex((char *)word + 1, FUTEX_WAKE, 1));
    SHOW(futex(word, FUTEX_WAKE_BITSET, 1));
    SHOW(futex(word, 99, 1));
    pid_t children[3];
    for (int bit = 0; bit < 3; bit++)
        children[bit] = CHILD(_exit(futex(alias, FUTEX_WAIT_BITSET, 0, 0L, 0L, 1L << bit)));
    await_waiters(word, 3);
    SHOW(futex(word, FUTEX_WAKE_PRIVATE, 9));
    SHOW(futex(word, FUTEX_WAKE_BITSET, 9, 0L, 0L, 2L));
    SHOW(joined(children[1]));
    SHOW(futex(word, FUTEX_CMP_REQUEUE, 0, 1L, word + 1, 7L));
    SHOW(futex(word, FUTEX_CMP_REQUEUE, 0, 1L, word + 1, 0L));
    for (int round = 0; round < 2; round++)
        SHOW(futex(word, FUTEX_WAKE_OP, 9, 9L, word + 1, FUTEX_OP(FUTEX_OP_ADD, -2, FUTEX_OP_CMP_LT, 0)));
    SHOW(word[1] + joined(children[0]) + joined(children[2]));

    // Linux has this call since 5.16.
    if (syscall(FUTEX_WAITV, 0, 0, 0, 0, 0) && errno == ENOSYS) return;
    struct { uint64_t value; int *word; uint64_t size; } list[] = {{0, word, 2}, {0, word + 2, 2}};
    pid_t child = CHILD(_exit(syscall(FUTEX_WAITV, list, 2, 0, 0L, 0)));
    while (!futex(word + 2, FUTEX_WAKE, 1)) usleep(100);
    if (joined(child) != 1) puts("futex_waitv returns the wrong index");
}

static void *lock(void *mutex) { return (void *)(long)pthread_mutex_lock(mutex); }
static void ignore(int signal) {}

static void mutexes(int protocol) {
    pthread_mutex_t *mutex = anonymous(PAGE, MAP_SHARED);
    volatile unsigned *word = (unsigned *)mutex;
    pthread_mutexattr_t attributes;
    pthread_mutexattr_init(&attributes);
    pthread_mutexattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
    pthread_mutexattr_setrobust(&attributes, PTHREAD_MUTEX_ROBUST);
    pthread_mutexattr_setprotocol(&attributes, protocol);
    SHOW(pthread_mutex_init(mutex, &attributes));
    // The owner interrupts the waiter, and then unlocks, exits, is killed or runs another program.
    for (int end = 0; end < 4; end++) {
        pid_t child = CHILD(
            lock(mutex);
            while (!(*word & FUTEX_WAITERS)) usleep(100);
            kill(getppid(), SIGUSR1), usleep(1000), puts("the owner ends");
            if (end == 0) pthread_mutex_unlock(mutex);
            if (end == 2) raise(SIGKILL);
            if (end == 3) execl("/bin/true", "true", NULL));
        while (!*word) usleep(100);
        SHOW(pthread_mutex_trylock(mutex));
        if (SHOW(lock(mutex))) pthread_mutex_consistent(mutex);
        SHOW(pthread_mutex_unlock(mutex) + joined(child));
    }
    pthread_t thread;
    pthread_create(&thread, 0, lock, mutex), pthread_join(thread, 0);
    SHOW(lock(mutex));
    joined(CHILD(SHOW(pthread_mutex_timedlock(mutex, &(struct timespec){1}))));
}

int main(void) {
    sigaction(SIGUSR1, &(struct sigaction){.sa_handler = ignore}, 0);
    words(), mutexes(PTHREAD_PRIO_NONE), mutexes(PTHREAD_PRIO_INHERIT);
}
