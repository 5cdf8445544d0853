// Whether 150 KB fit into a TCP connection that nobody reads, and whether they all arrive later.
#include "show.h"
#include <arpa/inet.h>

static void transfer(int size) {
    static char data[150000];
    int listener = socket(AF_INET, SOCK_STREAM, 0), client = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof address;
    SHOW(setsockopt(listener, SOL_SOCKET, SO_RCVBUF, &size, sizeof size));
    SHOW(bind(listener, &address, length) || listen(listener, 1) || getsockname(listener, &address, &length));
    SHOW(connect(client, &address, length));
    SHOW(setsockopt(client, SOL_SOCKET, SO_SNDBUF, &size, sizeof size));
    int server = accept(listener, NULL, NULL);
    long total = sizeof data, sent = 0, received = 0, count;
    while (sent < total && (count = send(client, data, total - sent, MSG_DONTWAIT)) > 0) sent += count;
    SHOW(sent == total);
    if (!fork()) _exit(send(client, data, total - sent, 0) < 0);
    close(client);
    while ((count = read(server, data, 1000)) > 0) received += count;
    SHOW(received);
    wait(NULL);
}

int main(void) {
    transfer(8192);
    transfer(200000);
}
