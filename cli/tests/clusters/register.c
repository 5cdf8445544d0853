// A register over UDP, and its client. Environment variables plant bugs.
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

// A value of 0 requests a read.
struct message { int id, value; };

static void serve(int udp) {
    int disk = open("/value", O_RDWR | O_CREAT, 0600), value = 0;
    int has_restarted = pread(disk, &value, sizeof value, 0) > 0;
    if (has_restarted) fputs("recovered from disk\n", stderr);
    if (has_restarted && getenv("FORGET")) value = 0;
    if (has_restarted && getenv("EXIT")) exit(3);
    if (getenv("SYNC")) fsync(open("/", O_RDONLY));
    for (;;) {
        struct message message;
        struct sockaddr peer;
        socklen_t length = sizeof peer;
        recvfrom(udp, &message, sizeof message, 0, &peer, &length);
        if (message.value && has_restarted && getenv("READ_ONLY")) continue;
        if (message.value) {
            value = message.value;
            pwrite(disk, &value, sizeof value, 0);
        }
        if (getenv("SYNC")) fsync(disk);
        message.value = value;
        sendto(udp, &message, sizeof message, 0, &peer, length);
    }
}

static void record(const char *type, const char *f, int value) {
    printf("{\"type\": \"%s\", \"f\": \"%s\", \"value\": %d}\n", type, f, value);
    if (!getenv("BUFFER")) fflush(stdout);
}

static void request(int udp) {
    struct timeval timeout = {.tv_usec = 100000};
    setsockopt(udp, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    for (int id = 1;; id++) {
        usleep(100000);
        struct message sent = {id, id % 4 == 1 ? id : 0}, reply = {0};
        if (id > 1 && getenv("WRITE_ONCE")) sent.value = 0;
        if (sent.value && getenv("RDRAND")) __asm__ volatile("rdrand %0" : "=r"(sent.value));
        const char *f = sent.value ? "write" : "read";
        record("invoke", f, sent.value);
        send(udp, &sent, sizeof sent, 0);
        while (reply.id != id && recv(udp, &reply, sizeof reply, 0) > 0) {}
        record(reply.id == id ? "ok" : "info", f, reply.value);
    }
}

int main(int count, char **arguments) {
    if (!strcmp(arguments[1], "log")) return fprintf(stderr, "%s\n", arguments[2]) < 0;
    if (!strcmp(arguments[1], "print")) {
        for (int index = 2; index < count; index++) {
            usleep(1000);
            dprintf(STDOUT_FILENO, "%s\n", arguments[index]);
        }
        return 0;
    }
    struct addrinfo hints = {.ai_family = AF_INET}, *server;
    if (getaddrinfo(arguments[2], "7000", &hints, &server)) return 1;
    int udp = socket(AF_INET, SOCK_DGRAM, 0);
    if (!strcmp(arguments[1], "serve")) {
        bind(udp, server->ai_addr, server->ai_addrlen);
        serve(udp);
    }
    connect(udp, server->ai_addr, server->ai_addrlen);
    request(udp);
}
