// A parent and its child take many turns, and in between do what ends their faster kind of switch.
#include "children.h"

static volatile long signals, small[4 * PAGE / sizeof(long)];
static void count(int signal) { signals++; }

int main(void) {
    char *large = anonymous(1000 * PAGE, MAP_PRIVATE), *own = anonymous(PAGE, MAP_PRIVATE);
    int pipes[2][2], *shared = anonymous(PAGE, MAP_SHARED);
    pipe(pipes[0]), pipe(pipes[1]), signal(SIGUSR1, count);
    int me = !fork();
    if (me) munmap(own, PAGE), signal(SIGSEGV, _exit), srandom(2);
    unsigned long sum = 0;
    for (int turn = 0;; turn++) {
        char *buffer = large + (1 + random() % 40) * PAGE - 4;
        if ((me || turn) && !read(pipes[me][0], buffer, sizeof sum)) break;
        sum = sum * 31 + buffer[0] + buffer[7] + large[random() % 40 * PAGE]++;
        sum += small[random() % 2048]++ + ++*shared + signals;
        if (turn % 7 == me) raise(SIGUSR1);
        if (turn % 50 == 0) SHOW(sum);
        if (turn == 50 + 50 * me) for (int page = 0; page < 1000; page++) sum += large[page * PAGE]++;
        if (turn == 150 + 50 * me) joined(CHILD(SHOW(sum + large[PAGE])));
        if (turn == 250 + 50 * me) madvise(large, 20 * PAGE, MADV_DONTNEED);
        if (turn == 350 + 50 * me) ++*own;
        write(pipes[!me][1], &sum, sizeof sum);
        if (!turn) close(pipes[me][1]);
    }
    SHOW(joined(-1) + *own + sum);
}
