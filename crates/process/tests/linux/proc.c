// /proc and /dev agree with the system calls.
#include "show.h"
#include <glob.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/sysinfo.h>

static char text[1 << 16];

static char *load(const char *path) {
    int fd = open(path, O_RDONLY);
    memset(text, 0, sizeof text);
    read(fd, text, sizeof text - 1);
    close(fd);
    return text;
}

static long field(const char *path, const char *name) {
    return atol(strstr(load(path), name) + strlen(name));
}

static long count(const char *pattern) {
    glob_t found;
    return glob(pattern, 0, NULL, &found) ? 0 : found.gl_pathc;
}

static void *idle(void *unused) { return pause(), NULL; }

int main(int argc, char **argv) {
    struct stat status;
    struct sysinfo info;
    pthread_t thread;
    int pid, parent, group, session, ends[2], fields = 1;
    char name[32];
    sysinfo(&info);
    SHOW(field("/proc/meminfo", "MemTotal:") > 0);
    SHOW(labs(field("/proc/uptime", "") - info.uptime) < 60);
    SHOW(labs(field("/proc/stat", "btime") + info.uptime - time(NULL)) < 60);
    SHOW(field("/proc/cpuinfo", "processor\t:"));
    SHOW(strlen(load("/proc/sys/kernel/random/boot_id")));
    sscanf(load("/proc/self/stat"), "%d %31s R %d %d %d", &pid, name, &parent, &group, &session);
    SHOW(pid == getpid() && parent == getppid() && group == getpgrp() && session == getsid(0));
    for (char *letter = text; *letter; letter++) fields += *letter == ' ';
    printf("%s has %d fields\n", name, fields);
    SHOW(strcmp(load("/proc/self/cmdline"), argv[0]));
    SHOW(strcmp(load("/proc/self/environ"), environ[0]));
    SHOW(strcmp(realpath("/proc/self/exe", NULL), realpath("/proc/self/cwd/program", NULL)));
    pthread_create(&thread, NULL, idle, NULL);
    SHOW(field("/proc/thread-self/status", "Threads:"));
    SHOW(count("/proc/self/task/*"));
    SHOW(pthread_setname_np(thread, "idle") ?: pthread_getname_np(thread, name, sizeof name));
    puts(name);

    setrlimit(RLIMIT_NOFILE, &(struct rlimit){100, 100});
    SHOW(field("/proc/self/limits", "Max open files"));
    struct sockaddr_in address = {AF_INET, 0, {htonl(INADDR_LOOPBACK)}};
    int listener = socket(AF_INET, SOCK_STREAM, 0), found = 0;
    bind(listener, (void *)&address, sizeof address), listen(listener, 1);
    getsockname(listener, (void *)&address, &(socklen_t){sizeof address});
    sprintf(name, "0100007F:%04X 00000000:0000 0A", ntohs(address.sin_port));
    for (FILE *table = fopen("/proc/net/tcp", "r"); !found && fgets(text, sizeof text, table);)
        found = strstr(text, name) != NULL;
    SHOW(found);

    long before = count("/proc/self/fd/*");
    pipe(ends);
    SHOW(count("/dev/fd/*") - before);
    dup2(ends[0], 50);
    SHOW(write(open("/dev/fd/50", O_WRONLY), "piped", 5));
    puts(load("/proc/self/fd/50"));
    SHOW(stat("/dev/fd/50", &status) ?: S_ISFIFO(status.st_mode));
    write(dup2(creat("file", 0600), 50), "removed", 7);
    unlink("file");
    puts(load("/proc/self/fd/50"));
    SHOW(open("/dev/fd/51", O_RDONLY));

    symlink("/dev/null", "null");
    SHOW(write(open("null", O_WRONLY | O_CREAT | O_TRUNC, 0600), "x", 1));
    SHOW(stat("null", &status) ?: status.st_rdev);
    SHOW(pread(open("/dev/zero", O_RDONLY), text, 5, 7) + text[0]);
    SHOW(write(open("/dev/full", O_WRONLY), "x", 1));
}
