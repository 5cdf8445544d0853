// The options and control messages of IPv6.
#include "sockets.h"

int main(void) {
    int family = AF_INET6, level = SOL_IPV6;
    for (int type = SOCK_STREAM; type <= SOCK_DGRAM; type++) {
        TRY(IPV6_FREEBIND), TRY(IPV6_MTU_DISCOVER), TRY(IPV6_MULTICAST_ALL), TRY(IPV6_RECVERR);
        TRY(IPV6_MULTICAST_LOOP), TRY(IPV6_RECVHOPLIMIT), TRY(IPV6_RECVRTHDR), TRY(IPV6_TCLASS);
        TRY(IPV6_TRANSPARENT), TRY(IPV6_UNICAST_HOPS), TRY(IPV6_V6ONLY), TRY(IPV6_MULTICAST_HOPS);
    }
    int fd = socket(AF_INET6, SOCK_DGRAM, 0);
    bind(fd, &(struct sockaddr_in6){AF_INET6, 0, 0, IN6ADDR_LOOPBACK_INIT}, 28);
    set(fd, level, IPV6_RECVHOPLIMIT, 1), set(fd, level, IPV6_RECVTCLASS, 1);
    set(fd, level, IPV6_RECVORIGDSTADDR, 1);
    for (int hops = -2; hops < 2; hops++) {
        SHOW(send_control(client(fd), "a", level, IPV6_HOPLIMIT, &hops, 4));
        if (hops > -2) RECEIVE(fd, 9, 256, 0);
    }
    SHOW(get(client(fd), level, IPV6_MTU));
}
