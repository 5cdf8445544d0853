// Performs the actions in its arguments, and then fails.
#define _GNU_SOURCE
#include <fcntl.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define ON(name) if (!strcmp(*action, name))

static void report(int signal) { prctl(PR_MCE_KILL_GET, 0); }

int main(int count, char **action) {
    int anonymous = MAP_PRIVATE | MAP_ANONYMOUS;
    pid_t child = 0;
    char byte;
    struct addrinfo *found;
    while (*++action) {
        if (**action == '/') open(*action, O_RDONLY);
        ON("aio") syscall(SYS_io_setup, 1, &(long){0});
        ON("netlink") socket(AF_NETLINK, SOCK_RAW, 4); // NETLINK_SOCK_DIAG;
        ON("prctl") prctl(PR_GET_TIMING);
        ON("setuid") setuid(0);
        ON("pkey") pkey_alloc(0, 0);
        ON("reserve") mmap(NULL, 64L << 40, PROT_NONE, anonymous, -1, 0);
        ON("commit") mmap(NULL, 64L << 40, PROT_WRITE, anonymous, -1, 0);
        ON("hint") mmap((void *)(80L << 40), 4096, PROT_NONE, anonymous, -1, 0);
        ON("resolve") getaddrinfo("localhost", NULL, NULL, &found);
        ON("complain") perror("cannot go on");
        ON("sleep") sleep(2);
        ON("work") for (int call = 0; call < 2000; call++) getppid();
        ON("read") read(STDIN_FILENO, &byte, 1);
        ON("load") read(open("/data", O_RDWR | O_CREAT, 0600), &byte, 1);
        ON("restart") if (open("/started", O_CREAT | O_EXCL, 0600) >= 0) {
            while (read(STDIN_FILENO, &byte, 1)) {}
        }
        ON("handle") signal(SIGABRT, report);
        ON("abort") abort();
        ON("fault") *(volatile int *)8 = 0;
        ON("fork") if (fork()) return wait(NULL) < 0;
        ON("idle-child") if (!(child = fork())) pause();
        ON("abort-child") return kill(child, SIGABRT) || wait(NULL) < 0;
    }
    return 1;
}
