// Anonymous shared memory, /dev/shm and memfd_create.
#include "children.h"
#include <semaphore.h>
#include <sys/random.h>

static void without_file(void) {
    char *p = anonymous(1L << 28, MAP_SHARED | MAP_NORESERVE);
    char *view = mremap(p + PAGE, 0, PAGE, MREMAP_MAYMOVE);
    joined(CHILD(munmap(p, PAGE); p[PAGE] = 5));
    SHOW(*p + *view);
    SHOW(madvise(view, PAGE, MADV_DONTNEED) + *view);
    SHOW(madvise(view, PAGE, MADV_FREE));
    SHOW(madvise(view, PAGE, MADV_REMOVE));
    SHOW(p[PAGE]);
    p = mmap(0, PAGE, RW, MAP_SHARED, open("/dev/zero", O_RDWR), 0);
    SHOW(joined(CHILD(*p = 6)), *p);
}

static void named(void) {
    char path[64], *name = path + strlen("/dev/shm"), text[8] = "";
    unsigned long unique;
    getrandom(&unique, sizeof unique, 0);
    sprintf(path, "/dev/shm/splitbrain-%lx", unique);
    int fd = shm_open(name, O_CREAT | O_EXCL | O_RDWR, 0600);
    SHOW(shm_open(name, O_CREAT | O_EXCL | O_RDWR, 0600));
    SHOW(write(fd, "one", 3));
    char *p = mmap(0, 2 * PAGE, RW, MAP_SHARED, fd, 0);
    joined(CHILD(*(char *)mmap(0, 1, RW, MAP_SHARED, shm_open(name, O_RDWR, 0), 0) = 'O'));
    SHOW(rename(path, "elsewhere"));
    SHOW(shm_unlink(name));
    SHOW(write(fd, "two", 3));
    SHOW(pread(fd, text, 7, 0));
    printf("%s %s\n", p, text);
    SHOW(fsync(fd) | msync(p, PAGE, MS_SYNC));
    SHOW(FAULT(p[PAGE] = 1));
    SHOW(posix_fallocate(fd, 0, 2 * PAGE));
    SHOW(FAULT(p[PAGE] = 1));
    SHOW(lseek(fd, 0, SEEK_END));
    SHOW(fcntl(fd, F_GET_SEALS));
    close(fd);
    sem_t *semaphore = sem_open(name, O_CREAT | O_EXCL, 0600, 0);
    pid_t child = CHILD(sem_close(semaphore); usleep(1000); sem_post(sem_open(name, 0)));
    SHOW(sem_wait(semaphore));
    SHOW(joined(child) | sem_unlink(name));
    SHOW(p[PAGE]);
}

static void sealed(void) {
    SHOW(memfd_create("flags", 1 << 8));
    SHOW(fcntl(memfd_create("plain", 0), F_ADD_SEALS, F_SEAL_GROW));
    int fd = memfd_create("code", MFD_ALLOW_SEALING | MFD_CLOEXEC);
    SHOW(fcntl(fd, F_GETFD));
    SHOW(ftruncate(fd, PAGE));
    char *data = mmap(0, PAGE, RW, MAP_SHARED, fd, 0);
    int (*code)(void) = mmap(0, PAGE, PROT_READ | PROT_EXEC, MAP_SHARED, fd, 0);
    memcpy(data, "\xb8\x2a\0\0\0\xc3", 6); // mov eax, 42; ret
    SHOW(code());
    SHOW(fcntl(fd, F_ADD_SEALS, F_SEAL_GROW | F_SEAL_SHRINK));
    SHOW(ftruncate(fd, 1));
    SHOW(ftruncate(fd, 2 * PAGE));
    SHOW(pwrite(fd, "x", 1, PAGE));
    SHOW(fcntl(fd, F_ADD_SEALS, F_SEAL_WRITE));
    SHOW(fcntl(fd, F_ADD_SEALS, F_SEAL_FUTURE_WRITE));
    SHOW(write(fd, "x", 1));
    SHOW(MAPS(mmap(0, PAGE, RW, MAP_SHARED, fd, 0)));
    SHOW(mprotect(mmap(0, PAGE, PROT_READ, MAP_SHARED, fd, 0), PAGE, RW));
    SHOW(data[1]++, code());
    SHOW(munmap(data, PAGE) | munmap(code, PAGE));
    SHOW(fcntl(fd, F_ADD_SEALS, F_SEAL_WRITE | F_SEAL_SEAL));
    SHOW(fcntl(fd, F_ADD_SEALS, F_SEAL_GROW));
    SHOW(fcntl(fd, F_GET_SEALS));
    SHOW(((char *)mmap(0, PAGE, RW, MAP_PRIVATE, fd, 0))[1]);
}

int main(void) { without_file(), named(), sealed(); }
