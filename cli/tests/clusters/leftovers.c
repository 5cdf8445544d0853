// Checks that its memory and files are as its start has left them, and then changes them at random.
#define _GNU_SOURCE
#include <assert.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <unistd.h>

enum { PAGE = 4096, SIZE = 4 * PAGE, READ_WRITE = PROT_READ | PROT_WRITE };

static char *map(int protection, int fd) {
    return mmap(0, SIZE, protection, MAP_PRIVATE | (fd < 0 ? MAP_ANONYMOUS : 0), fd, 0);
}

static int one_in(unsigned n) {
    unsigned number;
    assert(getrandom(&number, sizeof number, 0) == sizeof number);
    return number % n == 0;
}

int main(void) {
    int mapped = open("register", O_RDONLY), kept = open("register", O_RDONLY);
    char *data = map(READ_WRITE, -1), *reserved = map(PROT_NONE, -1);
    char *constant = map(READ_WRITE, -1), *file = map(READ_WRITE, mapped), *heap = sbrk(SIZE);
    data[0] = constant[0] = heap[0] = 1;
    mprotect(constant, SIZE, PROT_READ);

    // The snapshot is taken here.
    usleep(1000);

    char letter, *later = map(READ_WRITE, -1), *grown = sbrk(SIZE);
    mprotect(reserved, SIZE, READ_WRITE);
    assert(data[0]++ == 1 && data[PAGE]++ == 0 && heap[0]++ == 1 && constant[0] == 1);
    assert(reserved[0]++ == 0 && later[0]++ == 0 && grown[0]++ == 0 && file[1]++ == 'E');
    assert(pread(kept, &letter, 1, 1) == 1 && letter == 'E');

    // A rewind undoes these changes.
    if (one_in(2)) mprotect(reserved, SIZE, PROT_NONE);
    if (one_in(3)) madvise(data, SIZE, MADV_DONTNEED);
    if (one_in(3)) munmap(data, PAGE);
    if (one_in(3)) sbrk(-2 * SIZE);
    // After these, the next run needs a new copy.
    if (one_in(8)) close(kept);
    if (one_in(8)) munmap(file, SIZE);
    if (one_in(8)) mmap(0, SIZE, READ_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (one_in(8)) {
        mprotect(constant, SIZE, READ_WRITE);
        constant[0]++;
        mprotect(constant, SIZE, PROT_READ);
    }
    assert(open("cluster.toml", O_RDONLY) >= 0);
    pause();
}
