// Without arguments, it makes System V objects, runs until stdin ends, and prints their state.
// With their key, their ids and a path in /dev/shm, it tries to reach them all.
#include "children.h"
#include <sys/msg.h>
#include <sys/random.h>
#include <sys/sem.h>
#include <sys/shm.h>

int main(int count, char **arguments) {
    const int new = IPC_CREAT | IPC_EXCL | 0666;
    int key, shm, sem, msg;
    long message = 1;
    if (count == 1) getrandom(&key, sizeof key, 0);
    else {
        sscanf(arguments[1], "%d %d %d %d", &key, &shm, &sem, &msg);
        printf("%d %d %d %d\n", MAPS(shmat(shm, 0, 0)), semctl(sem, 0, SETVAL, 1),
               msgsnd(msg, &message, 0, 0), open(arguments[2], O_RDONLY));
    }
    shm = shmget(key, 1, new), sem = semget(key, 1, new), msg = msgget(key, new);
    char *memory = shmat(shm, 0, 0);
    if (count == 1) printf("%d %d %d %d\n", key, shm, sem, msg), getchar();
    else {
        *memory = write(creat(arguments[2], 0600), "x", 1);
        semctl(sem, 0, SETVAL, 1), msgsnd(msg, &message, 0, 0);
    }
    printf("%d %d %zd\n", *memory, semctl(sem, 0, GETVAL), msgrcv(msg, &message, 0, 0, IPC_NOWAIT));
    return shmctl(shm, IPC_RMID, 0) | semctl(sem, 0, IPC_RMID) | msgctl(msg, IPC_RMID, 0);
}
