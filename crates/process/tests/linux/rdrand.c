// Prints the carry flag and the register after each instruction.
#include "children.h"

#define RUN(name, instruction) { \
    register unsigned long value asm(name) = -1; \
    char carry; \
    asm volatile("clc; " instruction "; setc %1" : "+r"(value), "=q"(carry)); \
    printf("%d %016lx\n", carry, value); }

// A table whose bytes are valid code, and a function without unwind information.
asm(".pushsection .text; .fill 600, 1, 0x90; table: .byte 15, 0xc7, 0xf0; .fill 16, 1, 0x90;"
    "bare: rdrand %rax; jnc bare; ret; .popsection");
extern unsigned char table[], inner_table[];
long bare(void);

int main(void) {
    RUN("rbx", "rdrand %q0");
    joined(CHILD(RUN("r12", "rdseed %q0")));
    RUN("rsi", "rdseed %k0");
    RUN("r13", "rdrand %w0");
    // The bytes of `rdrand eax`, within another instruction.
    RUN("rbx", "mov $0x90f0c70f, %k0");
    RUN("rbx", "jmp 1f; inner_table: .byte 15, 0xc7, 0xf0, 6, 6, 6, 0xb8; 1: rdrand %q0");
    printf("tables %x %x\n", table[1], inner_table[1]);
    printf("bare %lx\n", bare());
    madvise((void *)((long)bare & -PAGE), PAGE, MADV_DONTNEED);
    printf("discarded %lx\n", bare());
    long (*generated)(void) = memcpy(anonymous(PAGE, MAP_PRIVATE), "\x48\x0f\xc7\xf0\xc3", 5);
    mprotect(generated, PAGE, PROT_READ | PROT_EXEC);
    printf("generated %lx\n", generated());
}
