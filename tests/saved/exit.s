# A static program like `node.s`, which must never change either. Its exit code is the number of its
# arguments.
    .intel_syntax noprefix
    BASE = 0x400000
    EXIT_GROUP = 231

header:
    .byte 0x7f, 'E', 'L', 'F', 2, 1, 1, 0
    .quad 0
    .short 2, 62                                        # ET_EXEC, EM_X86_64
    .long 1
    .quad BASE + start - header, load - header, 0       # entry, program headers, no sections
    .long 0
    .short 64, 56, 1, 0, 0, 0
load:
    .long 1, 7                                          # PT_LOAD, with all permissions
    .quad 0, BASE, BASE, end - header, end - header, 4096

start:
    mov rdi, [rsp]                                      # argc
    dec rdi
    mov eax, EXIT_GROUP
    syscall
end:
