# A static program for x86-64 Linux. The saved files record its hash, so it must never change. It has
# its own ELF header, so that its bytes depend on no compiler, linker or C library.
#
#     node server   a register that is kept only in memory, so a kill loses its value
#     node client   writes 1 to it and reads it three times, in a loop
#     node          a node for Maelstrom's unique-ids, whose ids are all the same
    .intel_syntax noprefix
    BASE = 0x400000
    LINE_SIZE = 4096
    READ = 0; WRITE = 1; CLOSE = 3; NANOSLEEP = 35; SOCKET = 41; CONNECT = 42; ACCEPT = 43
    SENDTO = 44; BIND = 49; LISTEN = 50; SETSOCKOPT = 54; EXIT_GROUP = 231
    AF_INET = 2; SOCK_STREAM = 1; SOL_SOCKET = 1; SO_REUSEADDR = 2; MSG_NOSIGNAL = 0x4000

# The arguments are operands of `lea`: a number, a register, or rip+label.
.macro sys number, first=0, second=0, third=0
    lea rdi, [\first]
    lea rsi, [\second]
    lea rdx, [\third]
    mov eax, \number
    syscall
.endm

.macro print text
    lea rbx, [rip+\text]
    call print_text
.endm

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
    .quad 0, BASE, BASE, line - header, line - header + LINE_SIZE, 4096

start:
    mov rax, [rsp+16]                                   # argv[1]
    test rax, rax
    jz maelstrom
    cmp byte ptr [rax], 'c'
    je client

# A request is the digit to write, or `?` to read. The response is the register's value.
server:
    sys SOCKET, AF_INET, SOCK_STREAM
    mov r12, rax
    lea r10, [rip+enabled]
    mov r8d, 4
    sys SETSOCKOPT, r12, SOL_SOCKET, SO_REUSEADDR
    sys BIND, r12, rip+address, 16
    sys LISTEN, r12, 8
1:  sys ACCEPT, r12
    mov r13, rax
    sys READ, r13, rip+request, 1
    cmp rax, 1
    jne 3f
    mov al, [rip+request]
    cmp al, '?'
    je 2f
    mov [rip+value], al
2:  sys WRITE, r13, rip+value, 1
3:  sys CLOSE, r13
    jmp 1b

client:
    mov byte ptr [rip+request], '1'
    print invoke_write
    call send_request
    print ok_write
    mov byte ptr [rip+request], '?'
    .rept 3
    print invoke_read
    call send_request
    print ok_read
    .endr
    jmp client

# Sends `request` until there is a response, which it stores in `value`.
send_request:
    sys NANOSLEEP, rip+interval
    sys SOCKET, AF_INET, SOCK_STREAM
    mov r12, rax
    sys CONNECT, r12, rip+address, 16
    test rax, rax
    jnz 1f
    mov r10d, MSG_NOSIGNAL
    xor r8d, r8d
    xor r9d, r9d
    sys SENDTO, r12, rip+request, 1
    sys READ, r12, rip+value, 1
1:  mov r13, rax
    sys CLOSE, r12
    cmp r13, 1
    jne send_request
    ret

maelstrom:
    call read_line
    print reply
    print init_ok
1:  call read_line
    print reply
    print generate_ok
    jmp 1b

read_line:
    lea rbx, [rip+line-1]
1:  inc rbx
    sys READ, 0, rbx, 1
    cmp rax, 1
    jne 2f
    cmp byte ptr [rbx], '\n'
    jne 1b
    ret
2:  sys EXIT_GROUP

# Prints the string at rbx. In it, `$` and the four characters before a key's closing quote stand for that
# key's value in `line`.
print_text:
    cmp byte ptr [rbx], '$'
    jne 3f
    mov eax, [rbx+1]
    add rbx, 5
    lea rbp, [rip+line]
1:  inc rbp
    cmp [rbp-6], eax
    jne 1b
2:  sys WRITE, 1, rbp, 1
    inc rbp
    cmp byte ptr [rbp], ','
    je 3f
    cmp byte ptr [rbp], '}'
    jne 2b
3:  sys WRITE, 1, rbx, 1
    inc rbx
    cmp byte ptr [rbx], 0
    jne print_text
    ret

address:        .byte AF_INET, 0, 0x1b, 0x58, 192, 0, 2, 1      # port 7000 of the first simulated host
                .quad 0
interval:       .quad 0, 200000000
enabled:        .long 1
request:        .byte 0
invoke_write:   .asciz "{\"type\":\"invoke\",\"f\":\"write\",\"value\":1}\n"
ok_write:       .asciz "{\"type\":\"ok\",\"f\":\"write\",\"value\":1}\n"
invoke_read:    .asciz "{\"type\":\"invoke\",\"f\":\"read\",\"value\":null}\n"
ok_read:        .ascii "{\"type\":\"ok\",\"f\":\"read\",\"value\":"
value:          .asciz "0}\n"
reply:          .asciz "{\"src\":$dest,\"dest\":$\"src,\"body\":{\"in_reply_to\":$g_id,"
init_ok:        .asciz "\"type\":\"init_ok\"}}\n"
generate_ok:    .asciz "\"type\":\"generate_ok\",\"id\":1}}\n"
line:
