// A register over TCP, and its client. Both are correct on Linux with ext4, XFS or btrfs.
#define _GNU_SOURCE
#include <assert.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static void check_environment(void) {
    struct stat status;
    mkdir("data", 0700);
    assert(stat("data", &status) == 0 && (status.st_mode & 077) == 0);
    assert(lseek(open("/dev/null", O_WRONLY), 0, SEEK_END) == 0);
    static char record[3000];
    int ends[2], length;
    pipe2(ends, O_NONBLOCK);
    while ((length = write(ends[1], record, sizeof record)) > 0) assert(length == sizeof record);
}

static void serve(struct addrinfo *address) {
    check_environment();
    // No directory is ever synced.
    int disk = open("data/value", O_RDWR | O_CREAT, 0600);
    int cache_reader = open("seeded", O_RDONLY), cache_writer = open("seeded", O_WRONLY);
    struct stat cached = {0}, status;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    bind(listener, address->ai_addr, address->ai_addrlen);
    listen(listener, 8);
    for (int peer, value; (peer = accept(listener, NULL, NULL)) >= 0; close(peer)) {
        FILE *stream = fdopen(dup(peer), "r");
        int has_request = fread(&value, sizeof value, 1, stream);
        fclose(stream);
        if (!has_request) continue;
        // TCP acknowledges the request meanwhile, so only keepalive notices a power failure.
        usleep(200000);
        if (value) pwrite(disk, &value, sizeof value, 0);
        fsync(disk);
        fstat(disk, &status);
        if (memcmp(&status.st_mtim, &cached.st_mtim, sizeof status.st_mtim)) {
            pread(disk, &value, sizeof value, 0);
            pwrite(cache_writer, &value, sizeof value, 0);
            cached = status;
        }
        pread(cache_reader, &value, sizeof value, 0);
        send(peer, &value, sizeof value, MSG_NOSIGNAL);
    }
}

static void record(const char *type, const char *f, int value) {
    dprintf(STDOUT_FILENO, "{\"type\": \"%s\", \"f\": \"%s\", \"value\": %d}\n", type, f, value);
}

static void request(struct addrinfo *server, int value) {
    int tcp = socket(AF_INET, SOCK_STREAM, 0), one = 1, reply;
    setsockopt(tcp, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof one);
    setsockopt(tcp, SOL_TCP, TCP_KEEPIDLE, &one, sizeof one);
    const char *f = value ? "write" : "read";
    FILE *stream = fdopen(tcp, "r");
    record("invoke", f, value);
    int is_ok = connect(tcp, server->ai_addr, server->ai_addrlen) == 0
        && send(tcp, &value, sizeof value, MSG_NOSIGNAL) > 0
        && fread(&reply, sizeof reply, 1, stream);
    record(is_ok ? "ok" : "info", f, is_ok ? reply : value);
    fclose(stream);
}

int main(int count, char **arguments) {
    struct addrinfo hints = {.ai_family = AF_INET}, *server;
    if (getaddrinfo(arguments[2], "7000", &hints, &server)) return 1;
    if (!strcmp(arguments[1], "serve")) serve(server);
    for (int id = 1; usleep(50000) == 0; id++) request(server, id % 4 == 1 ? id : 0);
}
