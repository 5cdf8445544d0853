// What the programs for sockets share. They talk only to their own sockets, on loopback.
#include "show.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <netinet/udp.h>
#include <sys/un.h>

#define COUNT(array) (sizeof array / sizeof *array)
#define RECEIVE(...) (printf("%d ", __LINE__), receive(__VA_ARGS__))
#define IN_CHILD(calls) if (!fork()) { calls; _exit(0); }

static char buffer[1 << 20];
static int ends[2], passed[8];

static int set(int fd, int level, int name, int value) {
    return setsockopt(fd, level, name, &value, sizeof value);
}

static int get(int fd, int level, int name) {
    int value;
    errno = 0;
    return getsockopt(fd, level, name, &value, &(socklen_t){sizeof value}) ?: value;
}

static int ask(int fd, int request) {
    int value;
    return ioctl(fd, request, &value) ?: value;
}

static int events(int fd, int wanted, int timeout) {
    struct pollfd entry = {fd, wanted};
    poll(&entry, 1, timeout);
    return entry.revents;
}

static int ready(int fd) { return events(fd, POLLIN | POLLOUT | POLLRDHUP, 0); }
static int await(int fd) { return events(fd, POLLIN, 20000); }

static long millis(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static struct sockaddr_in local(int fd) {
    struct sockaddr_in address;
    getsockname(fd, &address, &(socklen_t){sizeof address});
    return address;
}

static int bind_ip(int fd, const char *ip, int port) {
    struct sockaddr_in address = {AF_INET, port, {inet_addr(ip)}};
    return bind(fd, &address, sizeof address);
}

static int join(int fd, int target) {
    struct sockaddr_un address;
    socklen_t length = sizeof address;
    getsockname(target, &address, &length);
    return connect(fd, &address, length);
}

static int disconnect(int fd) { return connect(fd, &(struct sockaddr){AF_UNSPEC}, 16); }
static int autobind(int fd) { return bind(fd, &(struct sockaddr){AF_UNIX}, 2); }

static int server(int type) {
    int fd = socket(AF_INET, type, 0);
    bind_ip(fd, "127.0.0.1", 0);
    listen(fd, 64);
    return fd;
}

static int client(int target) {
    int fd = socket(get(target, SOL_SOCKET, SO_DOMAIN), get(target, SOL_SOCKET, SO_TYPE), 0);
    return join(fd, target) ?: fd;
}

static void tcp_pair(void) {
    int listener = server(SOCK_STREAM);
    ends[0] = client(listener);
    ends[1] = accept(listener, 0, 0);
}

static int send_control(int fd, char *text, int level, int type, void *data, size_t size) {
    struct cmsghdr control[8] = {{CMSG_LEN(size), level, type}};
    memcpy(control + 1, data, size);
    struct iovec part = {text, strlen(text)};
    return sendmsg(fd, &(struct msghdr){0, 0, &part, 1, control, CMSG_SPACE(size)}, 0);
}

static int send_fds(int fd, char *text, int which, int count) {
    return send_control(fd, text, SOL_SOCKET, SCM_RIGHTS, (int[]){which, which, which}, count * 4);
}

static void receive(int fd, size_t length, size_t room, int flags) {
    char text[64] = "", name[128];
    struct cmsghdr control[16];
    struct msghdr header = {name, sizeof name, &(struct iovec){text, length}, 1, control, room};
    int result = recvmsg(fd, &header, flags);
    if (result < 0) return (void)puts(strerror(errno));
    printf("%d '%s' flags %x name %d control %zu", result, text, header.msg_flags,
           header.msg_namelen, header.msg_controllen);
    for (struct cmsghdr *next = CMSG_FIRSTHDR(&header); next; next = CMSG_NXTHDR(&header, next)) {
        int *data = (int *)CMSG_DATA(next), type = next->cmsg_type;
        printf(" (%d %d %zu)", next->cmsg_level, type, next->cmsg_len);
        if (next->cmsg_level != SOL_SOCKET) printf(" %d", (short)*data);
        else if (type == SCM_RIGHTS) memcpy(passed, data, next->cmsg_len - CMSG_LEN(0));
        else if (type == SCM_CREDENTIALS) printf(" %d %d", *data == getpid(), data[1] == getuid());
        else printf(" %d", labs(*(long *)data - time(0)) < 100);
    }
    puts("");
}

static void try_option(int family, int type, int level, int name, const char *label) {
    static const int values[] = {-2, -1, 0, 1, 2, 6, 7, 100, 255, 256, 5000, 70000};
    int fd = socket(family, type, 0), initial = get(fd, level, name);
    // These defaults are settings of the machine.
    if (strstr(label, "BUF") || strstr(label, "TCP_KEEP")) initial = initial > 0;
    printf("%s %d/%d: %d E%d;", label, family, type, initial, errno);
    for (size_t index = strstr(label, "BUF") ? 2 : 0; index < COUNT(values); index++) {
        if (set(fd, level, name, values[index])) printf(" E%d", errno);
        else printf(" %d", get(fd, level, name));
    }
    puts("");
    close(fd);
}

#define TRY(name) try_option(family, type, level, name, #name)
