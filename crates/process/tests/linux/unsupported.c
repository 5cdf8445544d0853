// Makes unsupported calls, with waits in between, and then ends as its argument says.
#include "show.h"

int main(int count, char **arguments) {
    if (syscall(SYS_sysfs, 3) != -1 || errno != ENOSYS) return 0;
    sleep(1);
    char request[256] = {0};
    if (ioctl(socket(AF_INET, SOCK_DGRAM, 0), SIOCGARP, request) != -1 || errno != ENOTTY) return 0;
    int file = creat("file", 0600);
    write(file, "x", 1);
    fsync(file);
    syscall(SYS_sysfs, 3);
    if (!fork()) return syscall(SYS_ustat, 0, NULL);
    wait(NULL);
    if (!strcmp(arguments[1], "abort")) abort();
    if (!strcmp(arguments[1], "pause")) pause();
    while (!strcmp(arguments[1], "tick")) sleep(1);
    if (!strcmp(arguments[1], "overflow")) {
        sigaltstack(&(stack_t){.ss_size = 32768}, NULL);
        sigaction(SIGUSR1, &(struct sigaction){.sa_handler = exit, .sa_flags = SA_ONSTACK}, NULL);
        raise(SIGUSR1);
    }
}
