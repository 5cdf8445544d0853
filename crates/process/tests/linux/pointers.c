// Arguments that point to inaccessible memory, or to each other.
#include "show.h"

int main(void) {
    char *page = mmap(NULL, 4 * 4096, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    mprotect(page + 4096, 4096, PROT_NONE);
    mprotect(page + 2 * 4096, 4096, PROT_READ);
    munmap(page + 3 * 4096, 4096);
    int file = open("file", O_RDWR | O_CREAT, 0600);
    SHOW(write(file, "0123456789abcdefghijklmnopqrstuvwxyz", 36));
    void *bad[] = {NULL, page + 4096, page + 2 * 4096, page + 3 * 4096, (void *)-4096L};
    for (int i = 0; i < 5; i++) {
        SHOW(pread(file, bad[i], 4, 0));
        SHOW(pwrite(file, bad[i], 1, 35));
        SHOW(preadv(file, bad[i], 1, 0));
        SHOW(preadv(file, &(struct iovec){bad[i], 4}, 1, 0));
        SHOW(syscall(SYS_fstat, file, bad[i]));
        SHOW(pipe(bad[i]));
        if (bad[i]) SHOW(open(bad[i], O_RDONLY));
    }
    SHOW(dup(file) - file);
    // The length is too large, but the data fits.
    SHOW(pread(file, page + 4000, 1000, 0));
    memset(page, 'x', 4096);
    SHOW(open(page + 4090, O_RDONLY));

    symlink("target", strcpy(page, "link"));
    SHOW(readlink(page, page, 100));
    printf("%.6s\n", page);
    struct iovec parts[2] = {{parts, sizeof parts}, {page, 3}};
    SHOW(preadv(file, parts, 2, 0));
    printf("%.3s\n", page);
    SHOW(msync(mmap(NULL, 4096, PROT_NONE, MAP_SHARED, file, 0), 4096, MS_SYNC));
}
