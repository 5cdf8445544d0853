// The client of server.py. It also makes calls whose effects differ between versions of the kernel.
#include <netdb.h>
#include <stdio.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static void record(const char *type, const char *f, char value) {
    printf("{\"type\": \"%s\", \"f\": \"%s\", \"value\": %c}\n", type, f, value);
    fflush(stdout);
}

int main(void) {
    struct addrinfo hints = {.ai_family = AF_INET}, *server;
    if (getaddrinfo("server", "7000", &hints, &server)) return 1;
    // Nobody listens on this port.
    int udp = socket(AF_INET, SOCK_DGRAM, 0);
    connect(udp, server->ai_addr, server->ai_addrlen);
    for (int round = 0; usleep(200000) == 0; round++) {
        time_t now = time(NULL);
        if (send(udp, &now, sizeof now, 0) < 0) return 1;
        int tcp = socket(AF_INET, SOCK_STREAM, 0), writes = round % 4 == 0;
        setsockopt(tcp, SOL_SOCKET, SO_RCVBUF, &(int){1 << 16}, sizeof(int));
        setsockopt(tcp, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){1}, sizeof(struct timeval));
        const char *f = writes ? "write" : "read";
        char value = '1' + round % 9;
        record("invoke", f, value);
        int is_ok = connect(tcp, server->ai_addr, server->ai_addrlen) == 0
            && send(tcp, writes ? &value : "?", 1, MSG_NOSIGNAL) == 1 && read(tcp, &value, 1) == 1;
        record(is_ok ? "ok" : "info", f, value);
        close(tcp);
    }
}
