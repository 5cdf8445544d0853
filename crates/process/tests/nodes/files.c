// Prints the results of calls for files, pipes and limits, which must be those of Linux.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define SHOW(call) do { \
    long result = (long)(call); \
    printf("%s = %#lo, error %d\n", #call, result, result == -1 ? errno : 0); \
} while (0)

// Shows which times of `path` a call changes. The pause outlasts a tick of the kernel's clock.
#define TIMES(path, call) do { \
    struct stat old = status(path); \
    usleep(25000); \
    call; \
    struct stat new = status(path); \
    printf("%s: mtime %d, ctime %d\n", #call, is_after(new.st_mtim, old.st_mtim), \
        is_after(new.st_ctim, old.st_ctim)); \
} while (0)

static char buffer[8192];

static struct stat status(const char *path) {
    struct stat status = {0};
    lstat(path, &status);
    return status;
}

static int is_after(struct timespec a, struct timespec b) {
    return a.tv_sec == b.tv_sec ? a.tv_nsec > b.tv_nsec : a.tv_sec > b.tv_sec;
}

static int try_open(const char *path, int flags) {
    int fd = open(path, flags, 0666);
    return fd < 0 ? fd : close(fd);
}

static void modes(void) {
    umask(027);
    SHOW(umask(027));
    int fd = open("file", O_RDWR | O_CREAT, 0444);
    SHOW(write(fd, "x", 1));
    SHOW(status("file").st_mode);
    SHOW((mkdir("dir", 0777), status("dir").st_mode));
    SHOW((symlink("file", "link"), status("link").st_mode));
    SHOW((chmod("link", 0604), status("file").st_mode));
    for (int mode = 0; mode <= 0700; mode += 0100) {
        SHOW((fchmod(fd, mode), status("file").st_mode));
        for (int wanted = 0; wanted < 8; wanted++) SHOW(access("file", wanted));
        for (int flags = O_WRONLY; flags <= O_RDWR; flags++) SHOW(try_open("file", flags));
        SHOW(truncate("file", 1));
        try_open("dir/old", O_CREAT);
        SHOW(fchmodat(AT_FDCWD, "dir", mode, 0));
        SHOW(try_open("dir/new", O_CREAT) ?: unlink("dir/new"));
        SHOW(link("file", "dir/hard") ?: unlink("dir/hard"));
        SHOW(rename("dir/old", "dir/other"));
        SHOW(unlink("dir/old"));
        chmod("dir", 0700);
    }
}

static void times(void) {
    int fd = open("file", O_RDWR);
    TIMES("file", write(fd, "y", 1));
    TIMES("file", pread(fd, buffer, 1, 0));
    TIMES("file", ftruncate(fd, 0));
    TIMES("file", try_open("file", O_WRONLY | O_TRUNC));
    TIMES("file", chmod("file", 0600));
    TIMES("file", link("file", "hard"));
    TIMES("file", futimens(fd, NULL));
    TIMES("dir", mkdir("dir/inner", 0700));
    TIMES("dir", rename("dir/other", "moved"));
    TIMES(".", unlink("moved"));
    TIMES(".", try_open("seeded", O_WRONLY));
    futimens(fd, (struct timespec[]){{1, 2}, {3, 4}});
    utimensat(AT_FDCWD, "link", (struct timespec[]){{5, 6}, {0, UTIME_OMIT}}, 0);
    utimensat(AT_FDCWD, "link", (struct timespec[]){{7, 8}, {9, 10}}, AT_SYMLINK_NOFOLLOW);
    SHOW(status("file").st_atim.tv_nsec);
    SHOW(status("file").st_mtim.tv_nsec);
    SHOW(status("link").st_mtime);
    SHOW((syscall(SYS_utimes, "file", (long[]){1, 2, 3, 4}), status("file").st_mtim.tv_nsec));
    SHOW((syscall(SYS_utime, "file", (long[]){1, -2}), status("file").st_mtime));
}

static void older_descriptor(void) {
    int reader = open("written", O_RDONLY);
    SHOW((read(reader, buffer, 1), buffer[0]));
    write(open("written", O_WRONLY), "longer", 6);
    SHOW(read(reader, buffer, sizeof buffer));
    SHOW(buffer[0]);
    SHOW(status("private").st_mode);
}

static void atomic_pipe(void) {
    int ends[2], length;
    pipe2(ends, O_NONBLOCK);
    while ((length = write(ends[1], buffer, 3000)) == 3000) {}
    SHOW(length);
    struct pollfd writable = {ends[1], POLLOUT};
    SHOW(poll(&writable, 1, 0));
    while (read(ends[0], buffer, sizeof buffer) > 0) {}
    SHOW(poll(&writable, 1, 0));
}

static void others(void) {
    SHOW(lseek(open("/dev/null", O_RDONLY), 5, SEEK_CUR));
    SHOW(pread(open("file", O_RDONLY), buffer, 1, -1));
    SHOW(rename("file", "missing/"));
    SHOW(clock_gettime(99, &(struct timespec){0}));
    struct rlimit limit = {512, 512};
    SHOW(setrlimit(RLIMIT_NOFILE, &limit));
    SHOW(setrlimit(RLIMIT_NOFILE, &(struct rlimit){2, 1}));
    SHOW((getrlimit(RLIMIT_NOFILE, &limit), limit.rlim_cur));
    SHOW(setsockopt(socket(AF_INET, SOCK_STREAM, 0), SOL_TCP, TCP_KEEPIDLE, &(int){0}, 4));
    chdir("dir/inner");
    SHOW(rename("../../dir", "../../renamed"));
    SHOW(try_open("created", O_CREAT));
    int ends[2];
    struct ucred peer;
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    getsockopt(ends[0], SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer});
    SHOW(peer.pid == getpid());
}

int main(void) {
    // Modes do not bind root.
    if (getuid() == 0 && setuid(65534)) return 1;
    modes();
    times();
    older_descriptor();
    atomic_pipe();
    others();
}
