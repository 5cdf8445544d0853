// One thread closes a socket for which another waits in `poll`.
#include "show.h"

static int pair[2];
static _Atomic int waiter, has_returned;

static void *wait_in_poll(void *entry) {
    waiter = gettid();
    poll(entry, 1, -1);
    has_returned = 1;
    return NULL;
}

static int is_asleep(int thread) {
    char path[64], state = 0;
    sprintf(path, "/proc/self/task/%d/stat", thread);
    FILE *file = fopen(path, "r");
    if (!file || fscanf(file, "%*d (%*[^)]) %c", &state) != 1) abort();
    fclose(file);
    return state == 'S';
}

int main(void) {
    char byte = 0;
    pthread_t thread;
    socketpair(AF_UNIX, SOCK_STREAM, 0, pair);
    struct pollfd entry = {pair[0], POLLIN};
    pthread_create(&thread, NULL, wait_in_poll, &entry);
    do usleep(10000); while (!waiter || !is_asleep(waiter));
    SHOW(close(pair[0]));
    usleep(10000);
    SHOW(has_returned);
    SHOW(recv(pair[1], &byte, 1, MSG_DONTWAIT));
    SHOW(send(pair[1], &byte, 1, MSG_NOSIGNAL));
    pthread_join(thread, NULL);
    SHOW(entry.revents);
    SHOW(recv(pair[1], &byte, 1, 0));
}
