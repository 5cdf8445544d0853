// Locks between processes.
#include "show.h"
#include <sys/file.h>

static struct flock last;

static int lock(int fd, int command, int type, int start) {
    last = (struct flock){.l_type = type, .l_start = start, .l_len = 1};
    return fcntl(fd, command, &last);
}

int main(void) {
    int fd = open("file", O_RDWR | O_CREAT, 0600), ends[2], status;
    SHOW(lock(fd, F_SETLK, F_WRLCK, 0));
    SHOW(lock(fd, F_OFD_SETLK, F_WRLCK, 5));
    SHOW(flock(open(".", O_RDONLY), LOCK_EX));
    struct stat before, after;
    stat("program", &before);
    SHOW(flock(open("program", O_RDONLY), LOCK_SH));
    SHOW(stat("program", &after) ?: before.st_ino == after.st_ino);
    SHOW(truncate("file", 9));
    pipe(ends);
    if (!fork()) {
        close(dup(fd));
        SHOW(lock(fd, F_SETLK, F_RDLCK, 0));
        SHOW(lock(fd, F_GETLK, F_RDLCK, 0) ?: last.l_pid == getppid());
        SHOW(lock(fd, F_OFD_SETLK, F_WRLCK, 5));
        SHOW(lock(fd, F_SETLK, F_WRLCK, 5));
        SHOW(lock(fd, F_SETLK, F_WRLCK, 1));
        SHOW(flock(open(".", O_RDONLY), LOCK_SH | LOCK_NB));
        SHOW(flock(open("program", O_RDONLY), LOCK_SH | LOCK_NB));
        SHOW(flock(open("program", O_RDONLY), LOCK_EX | LOCK_NB));
        write(ends[1], "", 1);
        _exit(lock(fd, F_SETLKW, F_WRLCK, 0) ? errno : 0);
    }
    read(ends[0], &status, 1);
    // Whichever process asks last would deadlock.
    int error = lock(fd, F_SETLKW, F_WRLCK, 1) ? errno : 0;
    close(dup(fd));
    wait(&status);
    SHOW(error + WEXITSTATUS(status));
    SHOW(lock(fd, F_SETLK, F_WRLCK, 1));
}
