// Pipes, FIFOs, eventfd, and the calls that move bytes between descriptors.
#include "show.h"
#include <sys/eventfd.h>
#include <sys/sendfile.h>

static char buffer[1 << 18];

static int ready(int fd) {
    struct pollfd entry = {fd, POLLIN | POLLOUT};
    poll(&entry, 1, 0);
    return entry.revents;
}

static long drain(int fd) {
    long total = 0, length;
    while ((length = read(fd, buffer, 5000)) > 0) total += length;
    return total;
}

static void ignore(int signal) {}

static void capacity(void) {
    int ends[2], count;
    SHOW(pipe2(ends, O_APPEND));
    pipe2(ends, O_NONBLOCK);
    SHOW(fcntl(ends[0], F_GETPIPE_SZ));
    SHOW(fcntl(ends[0], F_SETPIPE_SZ, 9000));
    for (int round = 0; round < 200; round++) {
        int length = rand() % 6000;
        if (rand() % 2) SHOW(write(ends[1], buffer, length));
        else SHOW(read(ends[0], buffer, length));
        ioctl(ends[1], FIONREAD, &count);
        printf("%d %d %d\n", count, ready(ends[0]), ready(ends[1]));
    }
    write(ends[1], buffer, sizeof buffer);
    SHOW(fcntl(ends[0], F_SETPIPE_SZ, 1));
    SHOW(send(ends[1], "x", 1, 0));
    close(ends[0]);
    SHOW(ready(ends[1]));
    SHOW(write(ends[1], "x", 1));
    pipe2(ends, O_DIRECT);
    write(ends[1], "abc", 3), write(ends[1], "de", 2), write(ends[1], "f", 1);
    SHOW(read(ends[0], buffer, 1));
    SHOW(read(ends[0], buffer, 9));
}

static void fifos(void) {
    SHOW(mkfifo("fifo", 0600));
    SHOW(mkfifo("fifo", 0600));
    SHOW(mknod("device", S_IFCHR | 0600, 0x103));
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = ignore}, NULL);
    ualarm(5000, 5000);
    int interrupted = open("fifo", O_RDONLY) == -1 && errno == EINTR;
    ualarm(0, 0);
    SHOW(interrupted);
    SHOW(open("fifo", O_WRONLY | O_NONBLOCK));
    int reader = open("fifo", O_RDONLY | O_NONBLOCK);
    SHOW(ready(reader));
    SHOW(read(reader, buffer, 1));
    int writer = open("fifo", O_WRONLY | O_TRUNC);
    SHOW(read(reader, buffer, 1));
    SHOW(write(writer, "lost", 4));
    SHOW(fsync(writer));
    close(writer);
    SHOW(ready(reader));
    close(reader);
    if (!fork()) _exit(write(open("fifo", O_WRONLY), buffer, sizeof buffer) < 0);
    SHOW(drain(open("fifo", O_RDONLY)));
}

static void transfers(void) {
    int first[2], second[2], pair[2];
    pipe(first), pipe(second), socketpair(AF_UNIX, SOCK_STREAM, 0, pair);
    int source = open("program", O_RDONLY), file = open("file", O_RDWR | O_CREAT, 0600);
    off_t from = 1, to = 3;
    SHOW(copy_file_range(source, &from, file, NULL, 3, 0));
    SHOW(from);
    from = 0;
    SHOW(copy_file_range(file, &from, file, &from, 3, 0));
    SHOW(copy_file_range(file, &from, file, &to, 99, 0));
    SHOW(copy_file_range(source, NULL, first[1], NULL, 1, 0));
    SHOW(splice(source, NULL, file, NULL, 1, 0));
    SHOW(splice(first[0], &from, file, NULL, 1, 0));
    SHOW(splice(first[0], NULL, file, NULL, 1, SPLICE_F_NONBLOCK));
    SHOW(splice(file, NULL, first[1], NULL, 99, 0));
    SHOW(sendfile(first[1], source, NULL, 2));
    SHOW(tee(first[0], second[1], 2, 0));
    SHOW(splice(first[0], NULL, pair[0], NULL, 99, 0));
    SHOW(splice(pair[1], NULL, second[1], NULL, 99, 0));
    SHOW(splice(second[0], NULL, file, &to, 99, 0));
    printf("%.*s\n", (int)pread(file, buffer, 99, 0), buffer);
    // The socket fills up, so the sender has to wait.
    if (!fork()) {
        for (int round = 0; round < 40; round++)
            for (long left = write(first[1], buffer, 50000), moved; left; left -= moved)
                if ((moved = splice(first[0], NULL, pair[0], NULL, left, 0)) <= 0) _exit(1);
        _exit(0);
    }
    close(pair[0]);
    SHOW(drain(pair[1]));
}

int main(void) {
    signal(SIGPIPE, SIG_IGN);
    capacity();
    fifos();
    transfers();
    eventfd_t value;
    int counter = eventfd(2, EFD_SEMAPHORE | EFD_NONBLOCK);
    for (int round = 0; round < 3; round++) SHOW(eventfd_read(counter, &value) ?: value);
    SHOW(eventfd_write(counter, -1));
    SHOW(eventfd_write(counter, -2));
    SHOW(eventfd_write(counter, 1));
    SHOW(ready(counter));
    SHOW(dup2(counter, -1));
    SHOW(dup3(counter, counter, 0));
    SHOW(syscall(SYS_close_range, 9, 8, 0));
}
