// Two locks over UDP, and their only client. With STUCK, the second is refused after a restart.
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

struct message { int id, key, acquires, is_granted; };

static void serve(int udp) {
    int is_stuck = open("started", O_CREAT | O_EXCL, 0600) < 0 && getenv("STUCK");
    for (;;) {
        struct message message;
        struct sockaddr peer;
        socklen_t length = sizeof peer;
        recvfrom(udp, &message, sizeof message, 0, &peer, &length);
        message.is_granted = !(is_stuck && message.key && message.acquires);
        sendto(udp, &message, sizeof message, 0, &peer, length);
    }
}

static void record(const char *type, struct message sent) {
    const char *f = sent.acquires ? "acquire" : "release";
    dprintf(STDOUT_FILENO, "{\"type\": \"%s\", \"f\": \"%s\", \"key\": %d}\n", type, f, sent.key);
}

static int request(int udp, int key, int acquires) {
    static int id;
    struct message sent = {++id, key, acquires}, reply = {0};
    record("invoke", sent);
    while (reply.id != id) {
        usleep(20000);
        send(udp, &sent, sizeof sent, 0);
        while (reply.id != id && recv(udp, &reply, sizeof reply, 0) > 0) {}
    }
    record(reply.is_granted ? "ok" : "fail", sent);
    return reply.is_granted;
}

int main(int count, char **arguments) {
    struct addrinfo hints = {.ai_family = AF_INET}, *server;
    if (getaddrinfo(arguments[2], "7000", &hints, &server)) return 1;
    int udp = socket(AF_INET, SOCK_DGRAM, 0);
    if (!strcmp(arguments[1], "serve")) {
        bind(udp, server->ai_addr, server->ai_addrlen);
        serve(udp);
    }
    struct timeval timeout = {.tv_usec = 100000};
    setsockopt(udp, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    connect(udp, server->ai_addr, server->ai_addrlen);
    for (int key = 0;; key = !key) {
        if (request(udp, key, 1)) request(udp, key, 0);
    }
}
