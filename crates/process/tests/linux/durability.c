// Makes a change, syncs it in the given way, and commits. Without a way, it aborts if a committed
// change is lost. The files `a`, `b` and `commit` are real, and the first two contain their names.
#include "show.h"
#include <assert.h>
#include <sys/xattr.h>

#define IS(index, text) (strcmp(argv[index], text) == 0)

static int first_byte(const char *path) {
    char byte = -1;
    read(open(path, O_RDONLY), &byte, 1);
    return byte;
}

int main(int argc, char **argv) {
    if (argc == 2) {
        int a = first_byte("a");
        assert(first_byte("b") == (a == 'b' ? 'a' : 'b'));
        assert(first_byte("commit") != 'y' || a != 'a' || getxattr("a", "user.x", NULL, 0) == 1);
        return first_byte("commit") == 'y' && puts("committed") < 0;
    }
    static _Alignas(4096) char page[4096] = "x";
    int fd = open("a", O_RDWR | (IS(1, "direct") ? O_DIRECT : 0));
    if (IS(1, "direct")) write(fd, page, sizeof page);
    if (IS(1, "write")) pwritev2(fd, &(struct iovec){page, 1}, 1, 0, IS(2, "flag") ? RWF_DSYNC : 0);
    if (IS(1, "punch")) fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, 1);
    if (IS(1, "xattr")) fsetxattr(fd, "user.x", "x", 1, 0);
    if (IS(1, "remove")) unlink("a");
    if (IS(1, "exchange")) renameat2(AT_FDCWD, "a", AT_FDCWD, "b", RENAME_EXCHANGE);

    if (IS(2, "sync")) sync();
    if (IS(2, "syncfs")) syncfs(fd);
    if (IS(2, "other")) syncfs(open("/dev/shm", O_RDONLY));
    if (IS(2, "empty")) write(open("a", O_WRONLY | O_DSYNC), "", 0);
    if (IS(2, "fsync")) fsync(fd);
    if (IS(2, "fdatasync")) fdatasync(fd);
    if (IS(2, "directory")) fsync(open(".", O_RDONLY));
    if (IS(2, "range")) sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER);
    write(open("commit", O_WRONLY | O_SYNC), "y", 1);
}
