// System V shared memory, semaphores and message queues.
#include "children.h"
#include <sys/msg.h>
#include <sys/random.h>
#include <sys/sem.h>
#include <sys/shm.h>

#define SEMOP(id, ...) ({ struct sembuf all[] = {__VA_ARGS__}; semop(id, all, sizeof all / sizeof *all); })

static void segments(void) {
    key_t key;
    int id;
    do getrandom(&key, sizeof key, 0);
    while ((id = shmget(key, 5000, IPC_CREAT | IPC_EXCL | 0600)) < 0 && errno == EEXIST);
    struct shmid_ds status;
    SHOW(shmget(key, 1, IPC_CREAT | IPC_EXCL));
    SHOW(shmget(key, 5001, 0));
    SHOW(shmget(key, 0, 0) == id);
    SHOW(shmget(IPC_PRIVATE, 0, 0600));
    char *p = shmat(id, 0, 0), *view = shmat(id, 0, SHM_RDONLY);
    SHOW(MAPS(shmat(id, p, 0)));
    SHOW(MAPS(shmat(id, 0, SHM_EXEC)));
    SHOW(shmat(id, p + 1, SHM_RND | SHM_REMAP) == p);
    SHOW(FAULT(p[PAGE] = 3; SHOW(shmctl(id, IPC_STAT, &status), status.shm_nattch); *view = 1));
    SHOW(view[PAGE]);
    SHOW(shmctl(id, IPC_RMID, 0));
    SHOW(shmget(key, 0, 0));
    SHOW(shmctl(id, IPC_STAT, &status));
    printf("%lu %zu %o\n", status.shm_nattch, status.shm_segsz, status.shm_perm.mode);
    SHOW(status.shm_cpid == getpid() && status.shm_perm.uid == getuid());
    SHOW(shmdt(p + PAGE));
    SHOW(shmdt(p) | shmdt(view));
    SHOW(shmctl(id, IPC_STAT, &status));
}

static void semaphores(void) {
    int id = semget(IPC_PRIVATE, 2, 0600);
    unsigned short values[] = {1, 0};
    SHOW(semctl(id, 0, SETALL, values));
    SHOW(SEMOP(id, {0, -1}, {1, -1, IPC_NOWAIT}));
    SHOW(SEMOP(id, {2, 1}));
    SHOW(SEMOP(id, {0, 32767}));
    SHOW(semctl(id, 0, SETVAL, -1));
    SHOW(semctl(id, 2, GETVAL));
    SHOW(semtimedop(id, &(struct sembuf){1, -1}, 1, &(struct timespec){0, 1000}));
    SHOW(semctl(id, 1, GETNCNT));
    // The child sees a zero that is gone before it runs.
    pid_t child = CHILD(SHOW(SEMOP(id, {0, 0}, {1, 5, SEM_UNDO})); SHOW(semctl(id, 1, GETVAL)));
    while (!semctl(id, 0, GETZCNT)) usleep(100);
    SEMOP(id, {0, -1}), SEMOP(id, {0, 2}), joined(child);
    SHOW(semctl(id, 0, GETALL, values), values[0] * 10 + values[1]);
    SHOW(semctl(id, 1, GETPID) == child);
    child = CHILD(SHOW(SEMOP(id, {1, -1})));
    while (!semctl(id, 1, GETNCNT)) usleep(100);
    struct semid_ds status;
    SHOW(semctl(id, 0, IPC_STAT, &status), status.sem_nsems);
    status.sem_perm.mode = 0400;
    SHOW(semctl(id, 0, IPC_SET, &status));
    SHOW(SEMOP(id, {1, 1}));
    semctl(id, 0, IPC_RMID), joined(child);
}

static void queues(void) {
    int id = msgget(IPC_PRIVATE, 0600);
    struct { long type; char text[8]; } message = {0, "message"};
    struct msqid_ds status;
    SHOW(msgsnd(id, &message, 8, 0));
    for (message.type = 4; message.type; message.type--) msgsnd(id, &message, message.type, 0);
    SHOW(msgctl(id, IPC_STAT, &status), status.msg_qnum * 100 + status.msg_cbytes);
    status.msg_qbytes = 10;
    SHOW(msgctl(id, IPC_SET, &status));
    message.type = 9;
    SHOW(msgsnd(id, &message, 8, IPC_NOWAIT));
    pid_t child = CHILD(msgsnd(id, &message, 8, 0));
    SHOW(msgrcv(id, &message, 8, 5, IPC_NOWAIT));
    SHOW(msgrcv(id, &message, 8, -3, 0));
    SHOW(msgrcv(id, &message, 8, 4, MSG_EXCEPT));
    SHOW(msgrcv(id, &message, 2, 0, 0));
    SHOW(msgrcv(id, &message, 2, 0, MSG_NOERROR));
    SHOW(msgrcv(id, &message, 8, 9, 0));
    SHOW(joined(child) | msgctl(id, IPC_RMID, 0));
}

int main(void) { segments(), semaphores(), queues(); }
