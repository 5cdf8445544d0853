// The flags of `open`, the contents and attributes of files, and their names.
#include "show.h"
#include <assert.h>
#include <dirent.h>
#include <linux/magic.h>
#include <sys/vfs.h>
#include <sys/xattr.h>

static _Alignas(4096) char buffer[8192];
static struct stat status;

static void dump(int fd) {
    for (int index = 0, length = pread(fd, buffer, 99, 0); index < length; index++)
        putchar(buffer[index] ?: '_');
    puts("");
}

static void contents(void) {
    int fd = open("file", O_RDWR | O_CREAT, 0600);
    struct iovec part = {"abcd", 4}, room = {buffer, 9};
    SHOW(pwritev2(fd, &part, 1, -1, RWF_DSYNC));
    SHOW(pwritev2(fd, &part, 1, 0, RWF_APPEND));
    SHOW(pwritev2(fd, &part, 1, 0, 1 << 30));
    SHOW(preadv2(fd, &room, 1, -1, 0));
    SHOW(preadv2(fd, &room, 1, 1, RWF_HIPRI));
    SHOW(fallocate(fd, FALLOC_FL_PUNCH_HOLE, 1, 2));
    SHOW(fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 1, 2));
    SHOW(fallocate(fd, 0, 0, 0));
    dump(fd);
    SHOW(lseek(fd, 2, SEEK_DATA));
    SHOW(lseek(fd, 2, SEEK_HOLE));
    SHOW(lseek(fd, 8, SEEK_DATA));
    SHOW(sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE));
    SHOW(sync_file_range(fd, -1, 0, 0));
    SHOW(posix_fadvise(fd, 0, 0, 99));
    SHOW(syncfs(-1));
    close(creat("direct", 0600));

    // File systems differ in the rest. A host has ext4.
    struct statfs system;
    if (fstatfs(fd, &system) || system.f_type != EXT4_SUPER_MAGIC) return;
    assert(fallocate(fd, FALLOC_FL_ZERO_RANGE, 7, 2) == 0);
    assert(pread(fd, buffer, 9, 6) == 3 && memcmp(buffer, "c\0\0", 3) == 0);
    fd = open("direct", O_RDWR | O_DIRECT);
    assert(write(fd, buffer, 4096) == 4096);
    assert(pwrite(fd, buffer + 1, 4096, 0) == -1 && errno == EINVAL);
    assert(write(fd, buffer, 100) == -1 && errno == EINVAL);
    assert(pread(fd, buffer, 4096, 1) == -1 && errno == EINVAL);
    assert(pread(fd, buffer, 8192, 0) == 4096);
    assert(fcntl(fd, F_SETFL, 0) == 0 && write(fd, buffer, 100) == 100);
}

static void attributes(void) {
    int fd = open("file", O_RDONLY);
    symlink("file", "link");
    SHOW(setxattr("link", "user.a", "one", 3, XATTR_REPLACE));
    SHOW(setxattr("link", "user.a", "one", 3, 0));
    SHOW(fsetxattr(fd, "user.a", "", 0, XATTR_CREATE));
    SHOW(lsetxattr("link", "user.a", "", 0, 0));
    SHOW(setxattr("file", "trusted.a", "", 0, 0));
    SHOW(setxattr("file", "other.a", "", 0, 0));
    SHOW(fgetxattr(fd, "user.a", NULL, 0));
    SHOW(getxattr("file", "user.a", buffer, 2));
    SHOW(lgetxattr("link", "user.a", buffer, 9));
    long before = listxattr("file", buffer, 99);
    SHOW(fremovexattr(fd, "user.a"));
    SHOW(before - flistxattr(fd, NULL, 0));
    SHOW(removexattr("file", "user.a"));
    SHOW(lchown("link", 0, -1));
    SHOW(chmod("file", 04700) ?: fchown(fd, getuid(), -1) ?: fstat(fd, &status) ?: status.st_mode);
    SHOW(syscall(SYS_faccessat2, AT_FDCWD, "direct", X_OK, AT_EACCESS));
}

static void names(void) {
    int fd = open("link", O_PATH | O_NOFOLLOW | O_TRUNC);
    SHOW(readlinkat(fd, "", buffer, 9));
    SHOW(fstat(fd, &status) ?: status.st_mode);
    fd = open(".", O_PATH);
    SHOW(fsync(fd));
    SHOW(read(openat(fd, "file", O_PATH), buffer, 1));
    SHOW(open(".", O_TMPFILE | O_RDONLY, 0600));
    for (int flags = O_EXCL; flags >= 0; flags -= O_EXCL) {
        fd = open(".", O_TMPFILE | O_RDWR | flags, 0600);
        write(fd, "new", 3);
        sprintf(buffer, "/proc/self/fd/%d", fd);
        SHOW(linkat(AT_FDCWD, buffer, AT_FDCWD, "named", AT_SYMLINK_FOLLOW));
        SHOW(fstat(fd, &status) ?: status.st_nlink);
    }
    mkdir("folder", 0700), mkdir("folder/inner", 0700);
    SHOW(renameat2(AT_FDCWD, "named", AT_FDCWD, "none", RENAME_EXCHANGE));
    SHOW(renameat2(AT_FDCWD, "folder/inner", AT_FDCWD, "folder", RENAME_EXCHANGE));
    SHOW(renameat2(AT_FDCWD, "named", AT_FDCWD, "folder", RENAME_EXCHANGE));
    dump(open("folder", O_RDONLY));
    const char *odd = "\xff\xc3\xa9\xf4\x8f\xbf\xbf";
    SHOW(symlink(odd, odd) ?: readlink(odd, buffer, 99));
    SHOW(memcmp(odd, buffer, strlen(odd)));
    DIR *directory = opendir("named");
    readdir(directory);
    long place = telldir(directory);
    strcpy(buffer, readdir(directory)->d_name);
    seekdir(directory, place);
    SHOW(strcmp(buffer, readdir(directory)->d_name));
}

static void execute(int directory, const char *path, int flags) {
    char *arguments[] = {"name", "started", NULL};
    if (!fork()) _exit(SHOW(syscall(SYS_execveat, directory, path, arguments, environ, flags)));
    wait(NULL);
}

static void programs(void) {
    int copy = creat("copy", 0700), script = creat("script", 0700);
    copy_file_range(open("program", O_RDONLY), NULL, copy, NULL, 1 << 20, 0);
    dprintf(script, "#!./copy\n");
    close(copy), close(script);
    execute(AT_FDCWD, "script", 0);
    execute(open(".", O_PATH), "copy", 0);
    execute(open("program", O_PATH), "", AT_EMPTY_PATH);
    execute(AT_FDCWD, "link", AT_SYMLINK_NOFOLLOW);
    execute(AT_FDCWD, "direct", 0);
}

int main(int argc, char **argv) {
    if (argc > 1) return puts(argv[1]) < 0;
    contents();
    attributes();
    names();
    programs();
}
