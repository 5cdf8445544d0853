// The few symbols that Rust's MSVC target takes from Microsoft's static C runtime.
#include <stdlib.h>
#include <windows.h>

extern int main(int, char **);
typedef void (*Initializer)(void);

// The linker sorts these sections by name, and puts the entries of other objects between each pair.
#define IN_SECTION(name) __attribute__((section(name), used))
IN_SECTION(".CRT$XCA") static const Initializer first_initializer = 0;
IN_SECTION(".CRT$XCZ") static const Initializer last_initializer = 0;
IN_SECTION(".CRT$XLA") static const PIMAGE_TLS_CALLBACK first_callback = 0;
IN_SECTION(".CRT$XLZ") static const PIMAGE_TLS_CALLBACK last_callback = 0;
IN_SECTION(".tls") static char tls_start = 0;
IN_SECTION(".tls$ZZZ") static char tls_end = 0;

int _fltused = 1;
ULONG _tls_index;
const IMAGE_TLS_DIRECTORY _tls_used = {
    (ULONGLONG)&tls_start,
    (ULONGLONG)&tls_end,
    (ULONGLONG)&_tls_index,
    (ULONGLONG)(&first_callback + 1),
};

// Rust reads its arguments from the system, so `main` needs none.
void mainCRTStartup(void) {
    for (const Initializer volatile *next = &first_initializer; next < &last_initializer; next++) {
        if (*next) (*next)();
    }
    exit(main(0, 0));
}

// The stack probe, and the table of C++'s `type_info`, to which a panic refers without using it.
__asm__(".text\n.globl __chkstk\n__chkstk: jmp ___chkstk_ms\n"
        ".data\n.globl \"??_7type_info@@6B@\"\n\"??_7type_info@@6B@\": .quad 0\n");
