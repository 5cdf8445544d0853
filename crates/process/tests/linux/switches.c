// Processes take turns to change their mappings at random, and print a hash of what they see.
#include "children.h"

enum { PROCESSES = 4, ROUNDS = 60, AREAS = 12, UNMAPPED = -1 };
static const int SIZES[] = {1, 3, 20, 130};
static struct { long *words; int pages, protection[130]; } areas[AREAS];

static void change(int file) {
    typeof(&areas[0]) area = &areas[random() % AREAS];
    int first = random() % 2 ? 0 : random() % area->pages, rest = area->pages - first;
    int count = random() % 2 ? rest : 1 + random() % rest, action = random() % 24;
    int protection = (int[]){RW, RW, PROT_READ, PROT_NONE}[random() % 4];
    char *start = (char *)area->words + first * PAGE;
    int *pages = area->protection + first, has_hole = 0;
    for (int page = 0; page < count; page++) has_hole |= pages[page] == UNMAPPED;
    if (action == 0) munmap(start, count * PAGE), protection = UNMAPPED;
    else if (action == 1) mmap(start, count * PAGE, protection, MAP_FIXED | MAP_PRIVATE, file, 0);
    else if (action == 2 || has_hole)
        mmap(start, count * PAGE, protection, MAP_FIXED | MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    else if (action < 6) mprotect(start, count * PAGE, protection);
    else {
        for (int page = 0; page < count; page += 1 + random() % 9)
            if (pages[page] == RW) *(long *)(start + page * PAGE) = random();
        return;
    }
    for (int page = 0; page < count; page++) pages[page] = protection;
}

static unsigned long hash(void) {
    unsigned long sum = 0;
    for (int index = 0; index < AREAS; index++)
        for (int page = 0; page < areas[index].pages; page++)
            if (areas[index].protection[page] > 0)
                sum = sum * 31 + areas[index].words[page * PAGE / sizeof(long)];
    return sum;
}

// Makes the program large enough to back any area.
const char padding[130 * PAGE] = {1};

int main(int count, char **arguments) {
    int pipes[PROCESSES][2], me = 0, file = open(arguments[0], O_RDONLY);
    if (count > 1) return 0;
    for (int index = 0; index < AREAS; index++) {
        int pages = areas[index].pages = SIZES[index % 4];
        areas[index].words = anonymous(pages * PAGE, index < 9 ? MAP_PRIVATE : MAP_SHARED);
        for (int page = 0; page < pages; page++) areas[index].protection[page] = RW;
    }
    for (int index = 0; index < PROCESSES; index++) pipe(pipes[index]);
    for (int index = 0; index < 20; index++) change(file);
    while (me < PROCESSES - 1 && !fork()) srandom(++me + 1);
    unsigned long token = 0;
    for (int round = 0; round < ROUNDS; round++) {
        if (me || round) read(pipes[me][0], &token, sizeof token);
        printf("%d: %lx\n", me, token += hash());
        change(file), change(file);
        if (random() % 20 == 0)
            joined(CHILD(change(file); SHOW(hash()); execl(arguments[0], "", "exit", NULL)));
        write(pipes[(me + 1) % PROCESSES][1], &token, sizeof token);
    }
    wait(NULL);
}
