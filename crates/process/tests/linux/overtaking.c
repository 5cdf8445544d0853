// Prints whether a woken thread has run before the next instruction of the thread that woke it.
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <unistd.h>

static sem_t calls;
static _Atomic int registered, is_overtaken;

static void *answer(void *unused) {
    for (int call = 1; sem_wait(&calls) == 0; call++) is_overtaken |= registered < call;
    return unused;
}

int main(void) {
    pthread_t thread;
    sem_init(&calls, 0, 0);
    pthread_create(&thread, NULL, answer, NULL);
    while (registered < 40) {
        usleep(1000);
        sem_post(&calls);
        registered++;
    }
    puts(is_overtaken ? "overtaken" : "in order");
}
