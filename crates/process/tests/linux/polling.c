// A thread polls a flag under two mutexes, without system calls, until another one sets it.
#include "show.h"

static pthread_mutex_t outer, inner;
static int is_set;

static void *set(void *unused) {
    usleep(3000);
    pthread_mutex_lock(&outer), is_set = 1, pthread_mutex_unlock(&outer);
    return NULL;
}

int main(void) {
    pthread_t thread;
    pthread_create(&thread, NULL, set, NULL);
    for (int seen = 0; !seen;) {
        pthread_mutex_lock(&outer), pthread_mutex_lock(&inner);
        seen = is_set;
        pthread_mutex_unlock(&inner), pthread_mutex_unlock(&outer);
    }
    SHOW(pthread_join(thread, NULL));
}
