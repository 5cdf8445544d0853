// Each second, a child increments a counter in each kind of shared memory, and its parent prints them.
#include "children.h"
#include <sys/shm.h>

#define SIZE (140L << 20)

static char *mapped(int fd) {
    ftruncate(fd, SIZE);
    return mmap(0, SIZE, RW, MAP_SHARED, fd, 0);
}

int main(void) {
    char *all[] = {
        anonymous(SIZE, MAP_SHARED),
        shmat(shmget(1, SIZE, IPC_CREAT | 0600), 0, 0),
        mapped(memfd_create("counter", 0)),
        mapped(shm_open("/counter", O_CREAT | O_RDWR, 0600)),
        mapped(open("counter", O_CREAT | O_RDWR, 0600)),
    };
    int turn[2];
    pipe(turn);
    CHILD(for (;; sleep(1)) {
        for (int kind = 0; kind < 5; kind++) all[kind][SIZE / 2]++;
        write(turn[1], "", 1);
    });
    for (char byte; read(turn[0], &byte, 1); puts(""))
        for (int kind = 0; kind < 5; kind++) printf("%d ", all[kind][SIZE / 2]);
}
