// Shows the network of a host, and tries the sockets of the test: a path and an abstract name of
// Unix datagram sockets, and a TCP port on loopback.
#include "show.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <sys/un.h>

int main(int count, char **arguments) {
    for (int is_abstract = 0; is_abstract < 2; is_abstract++) {
        struct sockaddr_un to = {AF_UNIX};
        char *end = stpcpy(to.sun_path + is_abstract, arguments[1]);
        errno = 0;
        sendto(socket(AF_UNIX, SOCK_DGRAM, 0), "a", 1, 0, &to, end - (char *)&to);
        puts(strerrorname_np(errno));
    }
    struct sockaddr_in to = {AF_INET, htons(atoi(arguments[2])), {htonl(INADDR_LOOPBACK)}};
    errno = 0;
    sendto(socket(AF_INET, SOCK_STREAM, 0), "a", 1, MSG_FASTOPEN, &to, sizeof to);
    puts(strerrorname_np(errno));

    struct ifaddrs *entry;
    char address[64], mask[64];
    for (getifaddrs(&entry); entry; entry = entry->ifa_next) {
        if (!entry->ifa_netmask) continue;
        socklen_t size = sizeof(struct sockaddr_in6);
        getnameinfo(entry->ifa_addr, size, address, sizeof address, 0, 0, NI_NUMERICHOST);
        getnameinfo(entry->ifa_netmask, size, mask, sizeof mask, 0, 0, NI_NUMERICHOST);
        printf("%s %s %s\n", entry->ifa_name, address, mask);
    }
}
