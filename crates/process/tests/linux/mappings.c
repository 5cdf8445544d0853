// Private mappings, the address space, and mappings of files on the disk.
#include "children.h"

static void addresses(void) {
    char *huge = mmap(0, 8L << 40, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    SHOW(mprotect(huge + (7L << 40), PAGE, RW));
    huge[7L << 40] = 7;
    joined(CHILD(SHOW(huge[7L << 40]++)));
    SHOW(huge[7L << 40]);
    SHOW(munmap(huge, 8L << 40));
    SHOW(mmap((void *)0x1f9880000000, PAGE, RW, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
    SHOW((uintptr_t)anonymous(PAGE, MAP_PRIVATE | MAP_32BIT) >> 31);
    SHOW(MAPS(anonymous(PAGE, 0)));
    pthread_attr_t attributes;
    void *stack;
    size_t size;
    SHOW(pthread_getattr_np(pthread_self(), &attributes));
    pthread_attr_getstack(&attributes, &stack, &size);
    SHOW((uintptr_t)&size - (uintptr_t)stack < size);
}

static void remapping(void) {
    char *p = anonymous(8 * PAGE, MAP_PRIVATE), *q = anonymous(8 * PAGE, MAP_PRIVATE);
    *p = 1;
    SHOW(mremap(p, 8 * PAGE, PAGE, 0) == p);
    SHOW(FAULT(p[PAGE] = 1));
    SHOW(mremap(p, PAGE, 4 * PAGE, 0) == p);
    SHOW(MAPS(mremap(p, PAGE, 2 * PAGE, 0)));
    SHOW(MAPS(mremap(p, PAGE, 0, 0)));
    SHOW(MAPS(mremap(p, 0, PAGE, MREMAP_MAYMOVE)));
    SHOW(MAPS(mremap(p, PAGE, PAGE, MREMAP_FIXED, q)));
    SHOW(mremap(p, 4 * PAGE, 2 * PAGE, MREMAP_MAYMOVE | MREMAP_FIXED, q) == q);
    SHOW(msync(p, PAGE, MS_ASYNC));
    SHOW(mlock(p, 1));
    SHOW(madvise(p, PAGE, MADV_NORMAL));
    SHOW(msync(q, PAGE, MS_SYNC));
    SHOW(*(char *)mremap(q, PAGE, PAGE, MREMAP_MAYMOVE | MREMAP_DONTUNMAP, NULL));
    SHOW(*q);
}

static void advice(void) {
    char *p = memset(anonymous(3 * PAGE, MAP_PRIVATE), 1, 3 * PAGE);
    SHOW(madvise(p, PAGE, MADV_WIPEONFORK) | madvise(p + PAGE, PAGE, MADV_DONTFORK));
    SHOW(FAULT(SHOW(*p); SHOW(p[2 * PAGE]); p[PAGE] = 2));
    SHOW(madvise(p, PAGE, MADV_KEEPONFORK) | madvise(p + PAGE, PAGE, MADV_DOFORK));
    SHOW(FAULT(SHOW(*p + p[PAGE])));
    SHOW(madvise(p, PAGE, MADV_REMOVE));
    SHOW(madvise(p, PAGE, 99));
}

static void files(void) {
    int fd = open("file", O_CREAT | O_RDWR, 0600), seen = 0;
    const long size = 5L << 30;
    SHOW(pwrite(fd, "x", 1, size - 1));
    char *p = mmap(0, size, RW, MAP_SHARED, fd, 0), byte;
    SHOW(p[size - 1]);
    // Stores are seen before and after the simulator has protected their pages again.
    for (int round = 1; round < 100; round++) {
        long at = round % 3 * (2L << 30) + round % 7 * PAGE;
        if (round % 10) p[at] = round;
        else joined(CHILD(p[at] = round));
        pread(fd, p + 100 * PAGE, 1, at);
        pread(fd, &byte, 1, 100 * PAGE);
        seen += byte == round;
    }
    SHOW(seen);
    SHOW(ftruncate(fd, PAGE) | ftruncate(fd, size));
    SHOW(p[size - 1]);
    *p = 42;
    SHOW(munmap(p, size));
    p = mmap(0, PAGE, PROT_READ, MAP_SHARED, open("file", O_RDONLY), 0);
    SHOW(*p);
    SHOW(mprotect(p, PAGE, RW));
    SHOW(FAULT(*p = 1));
    SHOW(MAPS(mmap(0, PAGE, PROT_READ, MAP_PRIVATE, open("file", O_WRONLY), 0)));
}

static void private_files(int fd) {
    for (char page = 0; page < 4; page++) pwrite(fd, &page, 1, page * PAGE);
    char *p = mmap(0, 3 * PAGE, RW, MAP_PRIVATE, fd, PAGE);
    char *shared = mmap(0, 4 * PAGE, RW, MAP_SHARED, fd, 0);
    // Only the mappings keep the file when the next one is mapped.
    close(fd);
    mmap(0, PAGE, RW, MAP_SHARED, memfd_create("other", 0), 0);
    p[0] = p[PAGE] = 9;
    shared[2 * PAGE] = 7;
    joined(CHILD(madvise(p, PAGE, MADV_DONTNEED); SHOW(*p)));
    SHOW(mprotect(p, 3 * PAGE, PROT_READ) | madvise(p + PAGE, PAGE, MADV_DONTNEED));
    SHOW(p[0]), SHOW(p[PAGE]), SHOW(FAULT(p[PAGE] = 1));
    SHOW(madvise(p, PAGE, MADV_FREE)), SHOW(madvise(p, PAGE, MADV_REMOVE));
    SHOW(mremap(p, 3 * PAGE, PAGE, 0) == p), SHOW(mremap(p, PAGE, 2 * PAGE, 0) == p);
    SHOW(p[PAGE]);
    p = mremap(p, 2 * PAGE, 3 * PAGE, MREMAP_MAYMOVE | MREMAP_FIXED, anonymous(3 * PAGE, MAP_PRIVATE));
    SHOW(p[0]), SHOW(p[2 * PAGE]);
}

static void real_files(void) {
    int fd = open("program", O_RDONLY);
    char *p = mmap(0, 2 * PAGE, PROT_READ, MAP_SHARED, fd, 0);
    SHOW(mprotect(p, PAGE, PROT_NONE)), SHOW(mprotect(p + PAGE, PAGE, RW));
    p = mmap(0, 999 * PAGE, PROT_READ, MAP_PRIVATE, fd, 0);
    SHOW(mprotect(p, PAGE, RW)), SHOW(mprotect(p, 999 * PAGE, PROT_READ | PROT_EXEC));
}

static void past_the_end(void) {
    int fd = open("short", O_CREAT | O_RDWR, 0600);
    volatile char *p = mmap(0, 2 * PAGE, RW, MAP_SHARED, fd, 0);
    SHOW(FAULT(*p = 1));
    write(fd, "x", 1);
    SHOW(FAULT(p[PAGE - 1])), SHOW(FAULT(p[PAGE]));
    ftruncate(fd, 2 * PAGE);
    SHOW(FAULT(p[PAGE] = 1));
    ftruncate(fd, PAGE);
    SHOW(FAULT(p[PAGE]));
}

static void huge_offsets(int is_mapped) {
    int fd = memfd_create("huge", 0), punch = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;
    char bytes[9] = {1};
    if (is_mapped) mmap(0, PAGE, RW, MAP_SHARED, fd, 0);
    SHOW(pwrite(fd, bytes, 9, INT64_MAX - 1));
    SHOW(fallocate(fd, punch, PAGE, INT64_MAX)), SHOW(fallocate(fd, 0, PAGE, INT64_MAX));
    SHOW(pwrite(fd, bytes, 1, 0) + pwrite(fd, bytes, 1, 1L << 60));
    SHOW(fallocate(fd, punch, 0, 1L << 61));
    SHOW(pread(fd, bytes, 1, 1L << 60)), SHOW(*bytes);
    SHOW(ftruncate(fd, INT64_MAX));
    SHOW(pread(fd, bytes, 9, INT64_MAX - 1)), SHOW(lseek(fd, 9, SEEK_END));
}

int main(void) {
    addresses(), remapping(), advice(), files(), real_files(), past_the_end();
    private_files(open("private", O_CREAT | O_RDWR, 0600)), private_files(memfd_create("private", 0));
    huge_offsets(0), huge_offsets(1);
}
