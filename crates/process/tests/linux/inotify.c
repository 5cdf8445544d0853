// The events of each call, for a directory and a file in it.
#include "show.h"
#include <sys/inotify.h>

#define EVENTS(call) (SHOW((call) >= 0), print_events())

static int watcher;

static void print_events(void) {
    _Alignas(struct inotify_event) char buffer[4096];
    long length = read(watcher, buffer, sizeof buffer);
    for (long offset = 0; offset < length;) {
        struct inotify_event *event = (void *)(buffer + offset);
        offset += sizeof *event + event->len;
        // The host's process may still be closing the real program.
        if (event->mask == IN_CLOSE_NOWRITE) continue;
        printf("[%d %#x %d %d ", event->wd, event->mask, !!event->cookie, event->len);
        printf("%.*s] ", event->len, event->name);
    }
    puts("");
}

int main(void) {
    int fd;
    char byte;
    watcher = inotify_init1(IN_NONBLOCK);
    SHOW(inotify_add_watch(watcher, "none", IN_OPEN));
    SHOW(inotify_add_watch(watcher, "program", IN_OPEN | IN_ONLYDIR));
    SHOW(inotify_add_watch(watcher, ".", IN_ALL_EVENTS));
    EVENTS(close(open("program", O_RDONLY)));
    EVENTS(fd = open("a", O_RDWR | O_CREAT | O_TRUNC, 0600));
    EVENTS(write(fd, "x", 1) + write(fd, "y", 1));
    SHOW(inotify_add_watch(watcher, "a", IN_ALL_EVENTS));
    EVENTS(pread(fd, &byte, 1, 0));
    EVENTS(ftruncate(fd, 1));
    EVENTS(fchmod(fd, 0600));
    EVENTS(close(fd));
    EVENTS(rename("a", "b"));
    EVENTS(link("b", "c"));
    EVENTS(unlink("b"));
    EVENTS(unlink("c"));
    EVENTS(mkdir("d", 0700));
    SHOW(inotify_add_watch(watcher, "d", IN_CREATE | IN_ONESHOT));
    EVENTS(symlink("x", "d/e") + symlink("x", "d/f"));
    SHOW(inotify_rm_watch(watcher, 1));
    SHOW(poll(&(struct pollfd){watcher, POLLIN}, 1, 0));
    SHOW(read(watcher, &byte, 1));
    EVENTS(inotify_rm_watch(watcher, 1));
}
