// A register over UDP, and its client. Environment variables plant bugs.
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/time.h>
#include <unistd.h>

// A value of 0 requests a read, and -1 refuses a request.
struct message { int id, value; };

// The simulator replaces `rdrand` in files, but not in generated code.
static unsigned hardware_random(void) {
    void *code = mmap(0, 4, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    memcpy(code, "\x0f\xc7\xf0\xc3", 4); // rdrand eax; ret
    return ((unsigned (*)(void))code)();
}

static void die(const char *format, unsigned number) {
    fprintf(stderr, format, number);
    exit(1);
}

static void serve(int udp) {
    if (getenv("SLOW_START")) usleep(1100000);
    if (getenv("UNFLUSHED")) {
        FILE *file = fopen(getenv("ANTITHESIS_SDK_LOCAL_OUTPUT"), "w");
        if (getenv("OWN_BUFFER")) setvbuf(file, malloc(BUFSIZ), _IOFBF, BUFSIZ);
        if (getenv("HEADER")) fprintf(file, "{\"%s\": {}}\n", getenv("HEADER")), fflush(file);
        fprintf(file, "%s\n", getenv("UNFLUSHED"));
    }
    if (getenv("RANDOM_DEVICE")) die("%u\n", hardware_random());
    if (getenv("ALLOCATE")) memset(malloc(200 << 20), 1, 200 << 20);
    while (getenv("SPIN")) {}
    int disk = open("/value", O_RDWR | O_CREAT, 0600), value = 0;
    int has_restarted = pread(disk, &value, sizeof value, 0) > 0;
    if (has_restarted) fputs("recovered from disk\n", stderr);
    if (has_restarted && getenv("FORGET")) value = 0;
    if (has_restarted && getenv("EXIT")) exit(3);
    if (getenv("SYNC")) fsync(open("/", O_RDONLY));
    for (;;) {
        struct message message;
        struct sockaddr peer;
        socklen_t length = sizeof peer;
        recvfrom(udp, &message, sizeof message, 0, &peer, &length);
        if (getenv("TWO_CRASHES")) {
            getrandom(&value, sizeof value, 0);
            die(value % 2 ? "peer n0 is \033[31munknown %u\n" : "empty quorum %u\n", value);
        }
        if (getenv("NO_REJOIN") && has_restarted) continue;
        if (getenv("IGNORE_THIRD") && peer.sa_data[5] == 3) continue;
        if (message.value && has_restarted && getenv("READ_ONLY")) continue;
        int is_refused = getenv("FOLLOWER") || (getenv("SOLD_OUT") && value && message.value);
        if (message.value && !(is_refused && getenv("SOLD_OUT"))) {
            value = message.value;
            if (pwrite(disk, &value, sizeof value, 0) < 0) die("cannot write\n", 0);
        }
        if (getenv("SYNC")) fsync(disk);
        message.value = is_refused ? -1 : value;
        sendto(udp, &message, sizeof message, 0, &peer, length);
    }
}

static void record(const char *type, const char *f, int value) {
    if (getenv("NO_HISTORY")) return;
    printf("{\"type\": \"%s\", \"f\": \"%s\", \"value\": %d}\n", type, f, value);
    if (!getenv("BUFFER")) fflush(stdout);
}

static struct addrinfo *find(const char *host) {
    struct addrinfo hints = {.ai_family = AF_INET}, *found;
    if (getaddrinfo(host, getenv("WRONG_PORT") ? "7001" : "7000", &hints, &found)) exit(1);
    return found;
}

static void request(int udp) {
    unsigned seed;
    if (getenv("LOG_SEED") && getrandom(&seed, sizeof seed, 0)) fprintf(stderr, "seed=%u\n", seed);
    struct timeval timeout = {.tv_usec = 100000};
    if (getenv("PATIENT")) timeout.tv_usec = 300000;
    if (!getenv("NO_TIMEOUT")) setsockopt(udp, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    for (int id = 1;; id++) {
        usleep(100000);
        if (id > 5 && getenv("FINITE")) exit(0);
        if (id > 5 && getenv("FALL_SILENT")) pause();
        if (getenv("USE_DISK") && write(creat("/log", 0600), "ab", 2) < 2) exit(1);
        struct message sent = {id, id % 4 == 1 ? id : 0}, reply = {0};
        if (id > 1 && getenv("WRITE_ONCE")) sent.value = 0;
        if (getenv("ONLY_READ")) sent.value = 0;
        if (getenv("ONLY_WRITE")) sent.value = id;
        if (sent.value && getenv("RDRAND")) sent.value = hardware_random();
        const char *f = sent.value ? "write" : "read";
        if (getenv("SHOP")) f = sent.value ? "order" : "browse";
        record("invoke", f, sent.value);
        send(udp, &sent, sizeof sent, 0);
        while (reply.id != id && recv(udp, &reply, sizeof reply, 0) > 0) {}
        const char *timed_out = getenv("FAIL_ON_TIMEOUT") ? "fail" : "info";
        record(reply.id != id ? timed_out : reply.value == -1 ? "fail" : "ok", f, reply.value);
    }
}

// Sends one request, and prints the register's value.
static int call(int udp, int value) {
    struct timeval timeout = {.tv_usec = 100000};
    struct message message = {1, value};
    setsockopt(udp, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    send(udp, &message, sizeof message, 0);
    if (recv(udp, &message, sizeof message, 0) < 0) die("no answer\n", 0);
    return printf("%d\n", message.value) < 0;
}

int main(int count, char **arguments) {
    if (!strcmp(arguments[1], "log")) return fprintf(stderr, "%s\n", arguments[2]) < 0;
    if (!strcmp(arguments[1], "print")) {
        for (int index = 2; index < count; index++) {
            usleep(1000);
            dprintf(STDOUT_FILENO, "%s\n", arguments[index]);
        }
        return 0;
    }
    struct addrinfo *server = find(arguments[2]);
    int udp = socket(AF_INET, SOCK_DGRAM, 0);
    if (!strcmp(arguments[1], "serve")) {
        bind(udp, server->ai_addr, server->ai_addrlen);
        serve(udp);
    }
    connect(udp, server->ai_addr, server->ai_addrlen);
    if (!strcmp(arguments[1], "call")) return call(udp, atoi(arguments[3]));
    request(udp);
}
