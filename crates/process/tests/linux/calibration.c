// Doubles two loops until each takes over a microsecond, as .NET does when it starts.
#include "show.h"

static long nanos(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000000 + now.tv_nsec;
}

static int takes_time(int makes_calls) {
    for (int rounds = 16; rounds < 1 << 24; rounds *= 2) {
        long start = nanos();
        for (volatile int round = 0; round < rounds; round++)
            if (makes_calls) syscall(SYS_getcpu, 0, 0, 0);
        if (nanos() - start > 1000) return 1;
    }
    return 0;
}

int main(void) {
    pthread_setname_np(pthread_self(), ".NET Finalizer");
    SHOW(takes_time(0));
    for (int repeat = 0; repeat < 10; repeat++) SHOW(takes_time(1) && takes_time(0));
}
