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

int main(void) { addresses(), remapping(), advice(), files(); }
