// Prints the carry flag and the register after each instruction.
#include "children.h"

#define RUN(name, instruction) { \
    register unsigned long value asm(name) = -1; \
    char carry; \
    asm volatile("clc; " instruction "; setc %1" : "+r"(value), "=q"(carry)); \
    printf("%d %016lx\n", carry, value); }

int main(void) {
    RUN("rbx", "rdrand %q0");
    joined(CHILD(RUN("r12", "rdseed %q0")));
    RUN("rsi", "rdseed %k0");
    RUN("r13", "rdrand %w0");
    // The bytes of `rdrand eax`, within another instruction.
    RUN("rbx", "mov $0x90f0c70f, %k0");
}
