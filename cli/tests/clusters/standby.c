// A register whose standby takes over after 30 seconds without a heartbeat.
//
// A request is a number to write, or READ. The primary passes each to the standby, unless ASYNC is
// set: then it answers from its own file, and sends the value with its next heartbeat.
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { READ = -1, REFUSED = -2, TIMED_OUT = -3 };
struct request { int value, is_from_primary; };

static int open_socket(const char *host, int is_server) {
    struct addrinfo *address, hints = {.ai_family = AF_INET, .ai_socktype = SOCK_DGRAM};
    int fd = socket(AF_INET, SOCK_DGRAM, 0);
    if (getaddrinfo(host, "7000", &hints, &address)) abort();
    if ((is_server ? bind : connect)(fd, address->ai_addr, address->ai_addrlen)) abort();
    freeaddrinfo(address);
    return fd;
}

static int is_readable(int fd, int millis) { return poll(&(struct pollfd){fd, POLLIN}, 1, millis) > 0; }

static int call(const char *host, struct request request) {
    int fd = open_socket(host, 0), answer = TIMED_OUT;
    send(fd, &request, sizeof request, 0);
    if (is_readable(fd, request.is_from_primary ? 100 : 500)) recv(fd, &answer, sizeof answer, 0);
    close(fd);
    return answer;
}

static void serve(const char *name) {
    int fd = open_socket(name, 1), file = open("value", O_RDWR | O_CREAT, 0600), value = 0, is_promoted = 0;
    int is_primary = !strcmp(name, "primary"), is_async = !!getenv("ASYNC");
    pread(file, &value, sizeof value, 0);
    for (time_t heartbeat = time(0);;) {
        if (is_primary && time(0) > heartbeat) {
            heartbeat = time(0);
            call("standby", (struct request){is_async ? value : READ, 1});
        } else if (!is_promoted && time(0) > heartbeat + 30) {
            is_promoted = 1;
            fputs("promoted\n", stderr);
        }
        if (!is_readable(fd, 1000)) continue;
        struct request request;
        struct sockaddr peer;
        recvfrom(fd, &request, sizeof request, 0, &peer, &(socklen_t){sizeof peer});
        int answer = REFUSED;
        if (is_primary && !is_async) {
            answer = call("standby", (struct request){request.value, 1});
        } else if (is_primary || is_promoted != request.is_from_primary) {
            if (request.value != READ) pwrite(file, &request.value, sizeof value, 0);
            answer = value = request.value == READ ? value : request.value;
        }
        if (request.is_from_primary) heartbeat = time(0);
        sendto(fd, &answer, sizeof answer, 0, &peer, sizeof peer);
    }
}

static int operate(const char *server, int value) {
    const char *line = "{\"type\":\"%s\",\"f\":\"%s\",\"value\":%d}\n", *f = value == READ ? "read" : "write";
    dprintf(1, line, "invoke", f, value);
    int answer = call(server, (struct request){value, 0});
    dprintf(1, line, answer >= 0 ? "ok" : answer == REFUSED ? "fail" : "info", f, answer >= 0 ? answer : value);
    return answer >= 0;
}

int main(int argc, char **argv) {
    if (argc > 1) serve(argv[1]);
    int has_backoff = !!getenv("BACKOFF");
    for (int value = 1, delay = 500, asks_standby = 0;; value++) {
        poll(0, 0, delay);
        const char *server = asks_standby ? "standby" : "primary";
        if (operate(server, READ) && operate(server, value)) delay = 500;
        else if (has_backoff) delay *= 2;
        else asks_standby = !asks_standby;
    }
}
