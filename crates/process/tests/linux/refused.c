// Datagrams to a closed port, which only a connected socket notices.
#include "sockets.h"

int main(void) {
    // A socket that is connected to itself refuses all others, and keeps the port from other tests.
    int closed = server(SOCK_DGRAM), fd = client(closed), unconnected = server(SOCK_DGRAM);
    struct sockaddr_in to = local(closed);
    SHOW(join(closed, closed));
    int set = epoll_create1(0);
    struct epoll_event event = {EPOLLIN | EPOLLET};
    epoll_ctl(set, EPOLL_CTL_ADD, fd, &event);
    for (int call = 0; call < 3; call++) {
        SHOW(send(fd, "a", 1, 0));
        SHOW(epoll_wait(set, &event, 1, 20000));
        SHOW(event.events);
        if (call == 0) SHOW(recv(fd, buffer, 1, MSG_DONTWAIT));
        if (call == 1) SHOW(send(fd, "a", 1, 0));
        if (call == 2) SHOW(get(fd, SOL_SOCKET, SO_ERROR));
        SHOW(ready(fd));
    }
    SHOW(sendto(unconnected, "a", 1, 0, &to, sizeof to));
    SHOW(events(unconnected, POLLIN, 10));
}
