// Makes C library calls fail in a program that loads this with LD_PRELOAD. Each variable holds the
// errno to return:
//
//   FAIL_CREATE       creating a new file with O_EXCL
//   FAIL_WRITE        making a regular file longer; half of the first such write succeeds
//   FAIL_SYNC         syncing a regular file
//   FAIL_SYNC_FOLDER  syncing a folder
//   FAIL_RENAME       renaming or linking a file
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int fails(const char *variable) {
    const char *number = getenv(variable);
    if (number) errno = atoi(number);
    return number != NULL;
}

int open64(const char *path, int flags, ...) {
    va_list rest;
    va_start(rest, flags);
    int mode = flags & O_CREAT ? va_arg(rest, int) : 0;
    va_end(rest);
    if (flags & O_EXCL && fails("FAIL_CREATE")) return -1;
    return syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}

ssize_t write(int fd, const void *bytes, size_t len) {
    static int is_full;
    struct stat file;
    if (fd > 2 && !fstat(fd, &file) && S_ISREG(file.st_mode)) {
        int appends = fcntl(fd, F_GETFL) & O_APPEND;
        int grows = appends || lseek(fd, 0, SEEK_CUR) + (off_t)len > file.st_size;
        if (grows && fails("FAIL_WRITE")) {
            if (is_full++) return -1;
            len = (len + 1) / 2;
        }
    }
    return syscall(SYS_write, fd, bytes, len);
}

int fsync(int fd) {
    struct stat file;
    if (fstat(fd, &file)) return -1;
    if (fails(S_ISDIR(file.st_mode) ? "FAIL_SYNC_FOLDER" : "FAIL_SYNC")) return -1;
    return syscall(SYS_fsync, fd);
}

int fdatasync(int fd) { return fsync(fd); }

int rename(const char *from, const char *to) {
    return fails("FAIL_RENAME") ? -1 : syscall(SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, 0);
}

int linkat(int from_fd, const char *from, int to_fd, const char *to, int flags) {
    return fails("FAIL_RENAME") ? -1 : syscall(SYS_linkat, from_fd, from, to_fd, to, flags);
}
