// A server that fails after each connection, and its client. Neither log depends on latencies.
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

static int serve(struct addrinfo *address) {
    int listener = socket(AF_INET, SOCK_STREAM, 0), disk = open("/sum", O_RDWR | O_CREAT, 0600);
    char sum = 0, amount;
    pread(disk, &sum, 1, 0);
    bind(listener, address->ai_addr, address->ai_addrlen);
    listen(listener, 1);
    int peer = accept(listener, NULL, NULL);
    read(peer, &amount, 1);
    sum += amount;
    pwrite(disk, &sum, 1, 0);
    fprintf(stderr, "echo: stored %d, fsync %d\n", sum, fsync(disk));
    write(peer, &sum, 1);
    return 1;
}

int main(int count, char **arguments) {
    struct addrinfo hints = {.ai_family = AF_INET}, *address;
    getaddrinfo("n1", "7000", &hints, &address);
    if (count == 1) return serve(address);
    for (char amount = 1, sum; amount <= 3; amount++) {
        sleep(1);
        int server = socket(AF_INET, SOCK_STREAM, 0);
        connect(server, address->ai_addr, address->ai_addrlen);
        write(server, &amount, 1);
        while (read(server, &sum, 1) > 0) fprintf(stderr, "echo: %d at %ld\n", sum, time(NULL));
    }
}
