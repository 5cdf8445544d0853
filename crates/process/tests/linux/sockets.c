// Socket calls, by family.
#include "sockets.h"

static void options(void) {
    for (int family = AF_UNIX; family <= AF_INET; family++)
        for (int type = SOCK_STREAM; type <= SOCK_DGRAM; type++) {
            int level = SOL_SOCKET;
            TRY(SO_ACCEPTCONN), TRY(SO_BROADCAST), TRY(SO_DEBUG), TRY(SO_DOMAIN), TRY(SO_DONTROUTE);
            TRY(SO_ERROR), TRY(SO_INCOMING_CPU), TRY(SO_KEEPALIVE), TRY(SO_MARK), TRY(SO_NO_CHECK);
            TRY(SO_OOBINLINE), TRY(SO_PRIORITY), TRY(SO_PROTOCOL), TRY(SO_RCVBUF), TRY(SO_SNDBUF);
            TRY(SO_RCVBUFFORCE), TRY(SO_SNDBUFFORCE), TRY(SO_REUSEADDR), TRY(SO_SNDLOWAT);
            TRY(SO_TYPE), TRY(SO_RXQ_OVFL), TRY(SO_SELECT_ERR_QUEUE), TRY(SO_BSDCOMPAT), TRY(9999);
            family == AF_UNIX ? TRY(SO_PASSCRED), TRY(SO_RCVLOWAT) : TRY(SO_REUSEPORT);
            level = SOL_IP, TRY(IP_TTL);
            level = SOL_TCP, TRY(TCP_NODELAY);
            level = SOL_UDP, TRY(UDP_CORK);
            if (family == AF_UNIX) continue;
            level = SOL_IP;
            TRY(IP_BIND_ADDRESS_NO_PORT), TRY(IP_FREEBIND), TRY(IP_HDRINCL), TRY(IP_MTU);
            TRY(IP_MTU_DISCOVER), TRY(IP_MULTICAST_ALL), TRY(IP_MULTICAST_LOOP), TRY(IP_NODEFRAG);
            TRY(IP_MULTICAST_TTL), TRY(IP_PKTINFO), TRY(IP_RECVERR), TRY(IP_RECVOPTS), TRY(IP_TOS);
            TRY(IP_RECVORIGDSTADDR), TRY(IP_RECVTOS), TRY(IP_RECVTTL), TRY(IP_TRANSPARENT);
        }
    int family = AF_INET, type = SOCK_STREAM, level = SOL_TCP;
    TRY(TCP_CORK), TRY(TCP_DEFER_ACCEPT), TRY(TCP_FASTOPEN_CONNECT), TRY(TCP_INQ), TRY(TCP_KEEPCNT);
    TRY(TCP_KEEPIDLE), TRY(TCP_KEEPINTVL), TRY(TCP_LINGER2), TRY(TCP_MAXSEG), TRY(TCP_QUICKACK);
    TRY(TCP_NOTSENT_LOWAT), TRY(TCP_SYNCNT), TRY(TCP_THIN_LINEAR_TIMEOUTS), TRY(TCP_USER_TIMEOUT);
    TRY(TCP_FASTOPEN), TRY(TCP_REPAIR);
}

static void tcp(void) {
    int listener = server(SOCK_STREAM), fd = client(listener);
    struct tcp_info info;
    socklen_t size = sizeof info;
    await(listener);
    SHOW(get(listener, SOL_SOCKET, SO_ACCEPTCONN));
    SHOW(getsockopt(listener, SOL_TCP, TCP_INFO, &info, &size));
    printf("%d %d %d %d\n", size, info.tcpi_state, info.tcpi_unacked, info.tcpi_sacked);
    SHOW(ask(listener, SIOCINQ));
    SHOW(shutdown(listener, 7));
    SHOW(shutdown(listener, SHUT_RDWR));
    SHOW(accept(listener, 0, 0));
    SHOW(ready(listener));
    SHOW(read(fd, buffer, 1));

    tcp_pair();
    SHOW(get(ends[0], SOL_TCP, TCP_INFO) & 255);
    SHOW(setsockopt(ends[0], SOL_TCP, TCP_CONGESTION, "none", 4));
    SHOW(setsockopt(ends[0], SOL_TCP, TCP_CONGESTION, "reno", 4));
    SHOW(get(ends[0], SOL_TCP, TCP_CONGESTION));
    SHOW(get(ends[0], SOL_IP, IP_MTU));
    SHOW(get(ends[0], SOL_SOCKET, SO_PEERCRED));
    socklen_t room = 40;
    SHOW(getsockopt(ends[0], SOL_IP, IP_OPTIONS, buffer, &room) ?: room);
    SHOW(ask(ends[0], SIOCATMARK));
    SHOW(ask(ends[0], SIOCOUTQ));
    struct linger linger = {1, 5};
    SHOW(setsockopt(ends[0], SOL_SOCKET, SO_LINGER, &linger, sizeof linger));
    SHOW(getsockopt(ends[0], SOL_SOCKET, SO_LINGER, passed, &size) + passed[1] + size);
    SHOW(close(ends[0]));
    SHOW(read(ends[1], buffer, 1));
    SHOW(get(ends[1], SOL_TCP, TCP_INFO) & 255);

    tcp_pair();
    SHOW(disconnect(ends[0]));
    SHOW(read(ends[1], buffer, 1));
    SHOW(get(ends[0], SOL_SOCKET, SO_ERROR));
    SHOW(join(ends[0], server(SOCK_STREAM)));

    listener = server(SOCK_STREAM);
    set(listener, SOL_TCP, TCP_DEFER_ACCEPT, 100);
    fd = client(listener);
    SHOW(events(listener, POLLIN, 10));
    write(fd, "a", 1);
    RECEIVE(accept(listener, 0, 0), 9, 0, 0);
    struct sockaddr_in address = local(listener);
    SHOW(sendto(socket(AF_INET, SOCK_STREAM, 0), "b", 1, MSG_FASTOPEN, &address, sizeof address));
    RECEIVE(accept(listener, 0, 0), 9, 0, 0);

    tcp_pair();
    long start = millis();
    set(ends[0], SOL_TCP, TCP_CORK, 1);
    write(ends[0], "a", 1);
    RECEIVE(ends[1], 9, 0, 0);
    SHOW(millis() - start >= 150);
    write(ends[0], "b", 1);
    set(ends[0], SOL_TCP, TCP_CORK, 0);
    SHOW(ask(ends[0], SIOCOUTQNSD));
    send(ends[0], "c", 1, MSG_MORE);
    close(ends[0]);
    RECEIVE(ends[1], 9, 0, MSG_WAITALL);
}

static void ports(void) {
    for (int type = SOCK_STREAM; type <= SOCK_DGRAM; type++)
        for (int shares = 0; shares < 2; shares++) {
            int port = 0;
            for (int index = 0; index < 2; index++) {
                ends[index] = socket(AF_INET, type, 0);
                if (index == 0) bind_ip(ends[0], "127.0.0.1", 0), port = local(ends[0]).sin_port;
                else SHOW(bind_ip(ends[1], "127.0.0.1", port));
                set(ends[index], SOL_SOCKET, shares ? SO_REUSEPORT : SO_REUSEADDR, 1);
            }
            SHOW(bind_ip(ends[1], "127.0.0.1", port));
            SHOW(listen(ends[0], 64));
            SHOW(listen(ends[1], 64));
            for (int count = 0; count < 40; count++) write(client(ends[0]), "a", 1);
            SHOW(events(ends[0], POLLIN, 50));
            SHOW(events(ends[1], POLLIN, 50));
        }
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    SHOW(bind_ip(fd, "198.51.100.77", 0));
    set(fd, SOL_IP, IP_FREEBIND, 1);
    SHOW(bind_ip(fd, "198.51.100.77", 0));
    fd = socket(AF_INET, SOCK_STREAM, 0);
    set(fd, SOL_IP, IP_BIND_ADDRESS_NO_PORT, 1);
    SHOW(bind_ip(fd, "127.0.0.2", 0) ?: local(fd).sin_port);
    SHOW(setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, "none", 4));
    SHOW(setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, "lo", 2));
    SHOW(setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, "", 0));
    SHOW(get(fd, SOL_SOCKET, SO_BINDTOIFINDEX));
    SHOW(join(fd, server(SOCK_STREAM)) ?: local(fd).sin_port > 0);
    SHOW(local(fd).sin_addr.s_addr);
    SHOW(socket(AF_INET, SOCK_RAW, IPPROTO_ICMP));
    SHOW(socket(AF_INET, SOCK_STREAM, IPPROTO_UDP));
    SHOW(socket(AF_UNIX, SOCK_STREAM, IPPROTO_TCP));
    SHOW(socket(AF_UNIX, 99, 0));
    SHOW(socket(999, SOCK_STREAM, 0));
    SHOW(socketpair(AF_INET, SOCK_STREAM, 0, ends));
}

static void udp(void) {
    int target = server(SOCK_DGRAM), fd = client(target);
    SHOW(send(fd, "ab", 2, MSG_MORE));
    SHOW(send(fd, "cd", 2, MSG_CONFIRM | MSG_DONTROUTE));
    RECEIVE(target, 1, 0, MSG_PEEK | MSG_TRUNC);
    RECEIVE(target, 9, 0, MSG_ERRQUEUE);
    RECEIVE(target, 9, 0, MSG_WAITALL);
    SHOW(send(fd, "a", 1, MSG_OOB));
    set(target, SOL_IP, IP_RECVTTL, 1), set(target, SOL_IP, IP_RECVORIGDSTADDR, 1);
    set(target, SOL_SOCKET, SO_TIMESTAMP, 1);
    set(fd, SOL_IP, IP_TTL, 9), set(fd, SOL_UDP, UDP_CORK, 1);
    write(fd, "e", 1), write(fd, "f", 1);
    SHOW(ready(target));
    set(fd, SOL_UDP, UDP_CORK, 0);
    RECEIVE(target, 9, 256, 0);
    set(target, SOL_SOCKET, SO_TIMESTAMPNS, 1);
    SHOW(send_control(fd, "g", SOL_IP, IP_TTL, &(int){3}, 4));
    RECEIVE(target, 9, 256, 0);
    SHOW(disconnect(fd));
    SHOW(local(fd).sin_port + local(fd).sin_addr.s_addr);
    SHOW(write(fd, "a", 1));
    SHOW(disconnect(target));
    SHOW(local(target).sin_port + local(target).sin_addr.s_addr);
    struct addrinfo *found;
    SHOW(getaddrinfo(0, "80", &(struct addrinfo){AI_PASSIVE}, &found));
}

static void flags(void) {
    for (int is_tcp = 0; is_tcp < 2; is_tcp++) {
        if (is_tcp) tcp_pair(), set(ends[1], SOL_TCP, TCP_INQ, 1);
        else socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
        IN_CHILD(write(ends[0], "ab", 2); usleep(5000); write(ends[0], buffer, sizeof buffer));
        SHOW(recv(ends[1], buffer, sizeof buffer, MSG_WAITALL));
        SHOW(recv(ends[1], buffer, 2, MSG_WAITALL));
        send(ends[0], "abcdef", 6, MSG_EOR);
        RECEIVE(ends[1], 2, 64, MSG_TRUNC);
        RECEIVE(ends[1], 9, 64, MSG_WAITALL | MSG_DONTWAIT | MSG_PEEK);
        if (is_tcp) RECEIVE(ends[1], 9, 0, MSG_OOB);
        set(ends[1], SOL_SOCKET, SO_RCVLOWAT, 6);
        SHOW(ready(ends[1]));
        IN_CHILD(usleep(5000); write(ends[0], "ghijkl", 6));
        RECEIVE(ends[1], 20, 0, 0);
        set(ends[1], SOL_SOCKET, SO_RCVLOWAT, 0);
        write(ends[0], "m", 1), await(ends[1]);
        setsockopt(ends[1], SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 5000}, 16);
        RECEIVE(ends[1], 9, 0, MSG_WAITALL);
        RECEIVE(ends[1], 9, 0, MSG_WAITALL);
    }
    socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends);
    set(ends[0], SOL_SOCKET, SO_SNDBUF, 4096);
    SHOW(write(ends[0], buffer, sizeof buffer) < 20000);
    SHOW(ask(ends[0], SIOCOUTQ) > 0);
}

static void rights(void) {
    static const int types[] = {SOCK_STREAM, SOCK_DGRAM, SOCK_SEQPACKET};
    for (size_t index = 0; index < COUNT(types); index++) {
        int pipe[2];
        pipe2(pipe, O_NONBLOCK);
        socketpair(AF_UNIX, types[index] | SOCK_NONBLOCK, 0, ends);
        SHOW(send_fds(ends[0], "a", 999, 1));
        write(ends[0], "a", 1), send_fds(ends[0], "bc", pipe[1], 1), write(ends[0], "d", 1);
        close(pipe[1]);
        SHOW(ready(pipe[0]));
        SHOW(ask(ends[1], SIOCINQ));
        for (int count = 0; count < 3; count++) RECEIVE(ends[1], 9, 64, MSG_CMSG_CLOEXEC);
        SHOW(fcntl(passed[0], F_GETFD));
        IN_CHILD(send_fds(ends[0], "ef", passed[0], 3));
        wait(0), close(passed[0]);
        RECEIVE(ends[1], 1, CMSG_LEN(4), MSG_PEEK);
        close(passed[0]);
        RECEIVE(ends[1], 1, CMSG_LEN(4), 0);
        RECEIVE(ends[1], 1, 64, 0);
        SHOW(fcntl(passed[0], F_GETFD));
        SHOW(write(passed[0], "a", 1));
        send_fds(ends[0], "g", passed[0], 1), send_fds(ends[0], "", passed[0], 1);
        RECEIVE(ends[1], 9, 0, 0);
        RECEIVE(ends[1], 9, CMSG_LEN(0), 0);

        write(ends[0], "h", 1);
        set(ends[1], SOL_SOCKET, SO_PASSCRED, 1);
        struct ucred own = {getpid(), getuid(), getgid()}, root = {getpid()};
        SHOW(send_control(ends[0], "i", SOL_SOCKET, SCM_CREDENTIALS, &own, sizeof own));
        SHOW(send_control(ends[0], "i", SOL_SOCKET, SCM_CREDENTIALS, &root, sizeof root));
        SHOW(send_control(ends[0], "i", SOL_SOCKET, 99, &own, 4));
        IN_CHILD(write(ends[0], "j", 1));
        wait(0);
        for (int count = 0; count < 3; count++) RECEIVE(ends[1], 9, 64, 0);
        SHOW(get(ends[0], SOL_SOCKET, SO_PEERCRED) == getpid());

        send_fds(ends[0], "k", passed[0], 2);
        close(passed[0]);
        SHOW(ready(pipe[0]));
        close(ends[1]);
        SHOW(ready(pipe[0]));
        SHOW(ready(ends[0]));
        for (int count = 0; count < 2; count++) SHOW(write(ends[0], "a", 1));
        RECEIVE(ends[0], 9, 0, 0);
    }
}

static void datagrams(void) {
    int target = socket(AF_UNIX, SOCK_DGRAM, 0), fd = socket(AF_UNIX, SOCK_DGRAM, 0);
    struct sockaddr_un path = {AF_UNIX, "socket"};
    signal(SIGPIPE, SIG_DFL);
    SHOW(write(fd, "a", 1));
    SHOW(sendto(fd, "a", 1, 0, &path, sizeof path));
    SHOW(bind(target, &path, sizeof path));
    SHOW(listen(target, 1));
    SHOW(accept(target, 0, 0));
    SHOW(join(socket(AF_UNIX, SOCK_STREAM, 0), target));
    SHOW(sendto(fd, "abc", 3, 0, &path, sizeof path));
    RECEIVE(target, 2, 0, 0);
    SHOW(autobind(fd));
    SHOW(join(fd, target));
    SHOW(write(fd, "", 0));
    RECEIVE(target, 2, 0, 0);
    set(fd, SOL_SOCKET, SO_SNDBUF, 4096);
    SHOW(write(fd, buffer, 9000));
    while (send(fd, buffer, 1000, MSG_DONTWAIT) > 0) {}
    SHOW(ready(fd));
    IN_CHILD(write(fd, "z", 1));
    while (read(target, buffer, 9) != 1) {}
    wait(0);
    SHOW(ready(fd));
    SHOW(join(target, fd));
    SHOW(client(target));
    SHOW(shutdown(target, SHUT_RD));
    SHOW(write(fd, "a", 1));
    SHOW(disconnect(fd));
    SHOW(write(fd, "a", 1));
    close(target);
    SHOW(sendto(fd, "a", 1, 0, &path, sizeof path));
    unlink("socket");

    int listener = socket(AF_UNIX, SOCK_SEQPACKET, 0);
    SHOW(write(listener, "a", 1));
    SHOW(read(listener, buffer, 1));
    autobind(listener), listen(listener, 9), set(listener, SOL_SOCKET, SO_PASSCRED, 1);
    fd = client(listener);
    SHOW(join(fd, listener));
    write(fd, "abc", 3), write(fd, "d", 1), shutdown(fd, SHUT_WR);
    target = accept(listener, 0, 0);
    SHOW(ready(target));
    for (int count = 0; count < 3; count++) RECEIVE(target, 2, 64, MSG_DONTWAIT);
    write(target, "e", 1), close(target);
    for (int count = 0; count < 2; count++) RECEIVE(fd, 2, 64, 0);
    SHOW(shutdown(listener, SHUT_RDWR));
    SHOW(ready(listener));
    SHOW(client(listener));
    SHOW(accept(listener, 0, 0));
}

static void signals(void) {
    sigset_t all;
    siginfo_t info;
    sigfillset(&all), sigdelset(&all, SIGALRM), sigprocmask(SIG_BLOCK, &all, 0);
    for (int is_pipe = 0; is_pipe < 2; is_pipe++) {
        is_pipe ? pipe(ends) : socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
        SHOW(fcntl(ends[0], F_GETOWN));
        SHOW(fcntl(ends[0], F_SETOWN, 1 << 30));
        SHOW(fcntl(ends[0], F_SETOWN, getpid()));
        SHOW(fcntl(ends[0], F_GETOWN) == getpid());
        SHOW(ask(ends[0], SIOCGPGRP) == getpid());
        write(ends[1], "a", 1);
        SHOW(sigtimedwait(&all, &info, &(struct timespec){0}));
        SHOW(is_pipe ? fcntl(ends[0], F_SETFL, O_ASYNC) : ioctl(ends[0], FIOASYNC, &(int){1}));
        SHOW(fcntl(ends[0], F_GETFL) & O_ASYNC);
        write(ends[1], "a", 1);
        SHOW(sigwaitinfo(&all, &info));
        SHOW(info.si_code);
        SHOW(fcntl(ends[0], F_SETSIG, 99));
        SHOW(fcntl(ends[0], F_SETSIG, SIGUSR1));
        SHOW(fcntl(ends[0], F_GETSIG));
        SHOW(fcntl(ends[0], F_SETOWN_EX, &(struct f_owner_ex){F_OWNER_TID, gettid()}));
        write(ends[1], "a", 1);
        SHOW(sigwaitinfo(&all, &info));
        printf("%d %ld %d\n", info.si_code, info.si_band, info.si_fd == ends[0]);
        close(ends[1]);
        SHOW(sigwaitinfo(&all, &info));
        SHOW(info.si_code);
    }
}

static int watch(int set, int operation, int fd, int events) {
    return epoll_ctl(set, operation, fd, &(struct epoll_event){events});
}

static void epoll(void) {
    int inner = epoll_create1(0), outer = epoll_create1(0), listener = server(SOCK_STREAM);
    struct epoll_event event;
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    SHOW(watch(inner, EPOLL_CTL_ADD, inner, EPOLLIN));
    SHOW(watch(outer, EPOLL_CTL_ADD, inner, EPOLLIN | EPOLLEXCLUSIVE));
    SHOW(watch(outer, EPOLL_CTL_ADD, inner, EPOLLIN | EPOLLET));
    SHOW(watch(inner, EPOLL_CTL_ADD, outer, EPOLLIN));
    SHOW(watch(inner, EPOLL_CTL_ADD, ends[0], EPOLLIN | EPOLLEXCLUSIVE | EPOLLONESHOT));
    SHOW(watch(inner, EPOLL_CTL_ADD, ends[0], EPOLLIN | EPOLLEXCLUSIVE));
    SHOW(watch(inner, EPOLL_CTL_MOD, ends[0], EPOLLIN));
    for (int count = 0; count < 2; count++) {
        IN_CHILD(usleep(2000); write(ends[1], "a", 1));
        SHOW(epoll_wait(outer, &event, 1, -1));
        wait(0);
        SHOW(syscall(SYS_epoll_pwait2, outer, &event, 1, &(struct timespec){0, 1000}, NULL, 8));
    }
    IN_CHILD(usleep(2000); watch(inner, EPOLL_CTL_ADD, ends[1], EPOLLOUT));
    SHOW(epoll_wait(outer, &event, 1, -1));
    for (int worker = 0; worker < 3; worker++)
        IN_CHILD(int own = epoll_create1(0);
                 watch(own, EPOLL_CTL_ADD, listener, EPOLLIN | EPOLLEXCLUSIVE);
                 epoll_wait(own, &event, 1, -1); write(accept(listener, 0, 0), "a", 1));
    for (int count = 0; count < 3; count++) RECEIVE(client(listener), 1, 0, 0);
}

static void interfaces(void) {
    struct ifaddrs *all;
    SHOW(getifaddrs(&all));
    for (; all; all = all->ifa_next) {
        if (strcmp(all->ifa_name, "lo") || all->ifa_addr->sa_family == AF_INET6) continue;
        printf("%x %d %x %x\n", all->ifa_flags, all->ifa_addr->sa_family, ((int *)all->ifa_addr)[1],
               all->ifa_netmask ? ((int *)all->ifa_netmask)[1] : 0);
    }
    puts(if_nameindex()->if_name);
    puts(if_indextoname(1, buffer));
    SHOW(if_nametoindex("none") ?: errno);
    static const int requests[] = {SIOCGIFADDR,    SIOCGIFBRDADDR, SIOCGIFDSTADDR, SIOCGIFFLAGS,
                                   SIOCGIFHWADDR,  SIOCGIFINDEX,   SIOCGIFMETRIC,  SIOCGIFMTU,
                                   SIOCGIFNETMASK, SIOCGIFTXQLEN,  SIOCGIFMAP};
    int fd = socket(AF_INET, SOCK_DGRAM, 0);
    for (size_t index = 0; index < COUNT(requests); index++) {
        struct ifreq request = {"lo"};
        SHOW(ioctl(fd, requests[index], &request) ?: (long)request.ifr_data);
    }
    struct ifconf list = {sizeof(struct ifreq) + 9, {buffer}};
    SHOW(ioctl(fd, SIOCGIFCONF, &list) ?: list.ifc_len);
    puts(list.ifc_req->ifr_name);

    fd = socket(AF_NETLINK, SOCK_RAW, NETLINK_ROUTE);
    for (int index = 1; index < 10000; index += 9000) {
        struct {
            struct nlmsghdr header;
            struct ifinfomsg link;
        } request = {{sizeof request, RTM_GETLINK, NLM_F_REQUEST, 7}, {.ifi_index = index}};
        SHOW(send(fd, &request, sizeof request, 0));
        SHOW(recv(fd, &request, sizeof request, 0));
        printf("%d %d %d\n", request.header.nlmsg_type, request.header.nlmsg_seq, *(int *)&request.link);
    }
    SHOW(get(fd, SOL_SOCKET, SO_TYPE));
}

int main(void) {
    void (*families[])(void) = {
        options, tcp, ports, udp, flags, rights, datagrams, signals, epoll, interfaces,
    };
    signal(SIGPIPE, SIG_IGN);
    for (size_t index = 0; index < COUNT(families); index++) {
        int status;
        IN_CHILD(alarm(60); families[index](); while (wait(0) > 0) {});
        if (wait(&status) < 0 || status) return 1;
    }
}
