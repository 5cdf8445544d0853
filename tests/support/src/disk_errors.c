// Makes calls fail in a program that loads this with LD_PRELOAD. Each variable holds the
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
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/prctl.h>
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

// tempfile renames without the C library, so the kernel has to refuse these calls.
__attribute__((constructor)) static void refuse_renames(void) {
    if (!fails("FAIL_RENAME")) return;
#define REFUSE(call) \
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1), BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | errno)
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0), // The number of the call.
        REFUSE(SYS_renameat),
        REFUSE(SYS_renameat2),
        REFUSE(SYS_linkat),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog program = {sizeof filter / sizeof *filter, filter};
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program)) abort();
}
