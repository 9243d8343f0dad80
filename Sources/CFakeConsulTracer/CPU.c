// SPDX-License-Identifier: MIT

// Everything that depends on the CPU: the registers of a system call, and the vDSO.

#include "CFakeConsulTracer.h"

#if defined(__linux__) && defined(__x86_64__)
#include <elf.h>
#include <linux/audit.h>
#include <string.h>

const unsigned tracer_architecture = AUDIT_ARCH_X86_64;

long tracer_syscall(long number, long a, long b, long c, long d, long e, long f) {
    register long r10 __asm__("r10") = d, r8 __asm__("r8") = e, r9 __asm__("r9") = f;
    __asm__ volatile("syscall"
                     : "+a"(number)
                     : "D"(a), "S"(b), "d"(c), "r"(r10), "r"(r8), "r"(r9)
                     : "rcx", "r11", "memory");
    return number;
}

// MARK: The vDSO

#define TEXT(value) #value
#define NUMBER(macro) TEXT(macro)
#define CODE_SIZE 256

// Each function makes the real system call if `.Lread` says that the clock has passed its limit.
__asm__(
    ".pushsection .rodata\n"
    "vdso_code:\n"
    ".Lclock: .quad 0\n"

    // Advances the clock. Returns its time in %rax and its address in %r8, and compares the time with the limit.
    ".Lread:\n"
    "    mov .Lclock(%rip), %r8\n"
    "    mov $" NUMBER(TRACER_READ_TIME) ", %eax\n"
    "    lock xadd %rax, (%r8)\n"
    "    add $" NUMBER(TRACER_READ_TIME) ", %rax\n"
    "    cmp 8(%r8), %rax\n"
    "    ret\n"

    // Splits %rax into seconds, and nanoseconds in %rdx. The first entry converts it to the wall clock.
    ".Lsplit_wall:\n"
    "    sub 24(%r8), %rax\n"
    ".Lsplit:\n"
    "    xor %edx, %edx\n"
    "    mov $1000000000, %ecx\n"
    "    div %rcx\n"
    "    ret\n"

    "vdso_clock_gettime:\n"
    "    mov $" NUMBER(SYS_clock_gettime) ", %r9d\n"
    "    cmp $7, %edi\n"  // Rare clocks, and those for CPU time, need the system call.
    "    ja .Lfall_back\n"
    "    mov $0b1100, %ecx\n"
    "    bt %edi, %ecx\n"
    "    jc .Lfall_back\n"
    "    call .Lread\n"
    "    jg .Lfall_back\n"
    "    mov $0b100001, %ecx\n"  // CLOCK_REALTIME and CLOCK_REALTIME_COARSE
    "    bt %edi, %ecx\n"
    "    mov 16(%r8), %rcx\n"
    "    cmovc 24(%r8), %rcx\n"
    "    sub %rcx, %rax\n"
    "    call .Lsplit\n"
    "    mov %rax, (%rsi)\n"
    "    mov %rdx, 8(%rsi)\n"
    "    xor %eax, %eax\n"
    "    ret\n"

    "vdso_gettimeofday:\n"
    "    mov $" NUMBER(SYS_gettimeofday) ", %r9d\n"
    "    test %rsi, %rsi\n"
    "    jnz .Lfall_back\n"
    "    test %rdi, %rdi\n"
    "    jz .Lfall_back\n"
    "    call .Lread\n"
    "    jg .Lfall_back\n"
    "    call .Lsplit_wall\n"
    "    mov %rax, (%rdi)\n"
    "    mov %edx, %eax\n"
    "    xor %edx, %edx\n"
    "    mov $1000, %ecx\n"
    "    div %ecx\n"
    "    mov %rax, 8(%rdi)\n"
    "    xor %eax, %eax\n"
    "    ret\n"

    "vdso_time:\n"
    "    mov $" NUMBER(SYS_time) ", %r9d\n"
    "    call .Lread\n"
    "    jg .Lfall_back\n"
    "    call .Lsplit_wall\n"
    "    test %rdi, %rdi\n"
    "    jz 1f\n"
    "    mov %rax, (%rdi)\n"
    "1:  ret\n"

    ".Lfall_back:\n"
    "    mov %r9d, %eax\n"
    "vdso_syscall:\n"
    "    syscall\n"
    "    ret\n"
    ".org vdso_code + " NUMBER(CODE_SIZE) "\n"
    ".popsection");

__attribute__((visibility("hidden")))
extern const char vdso_code[], vdso_clock_gettime[], vdso_gettimeofday[], vdso_time[], vdso_syscall[];

struct names {
    char none[1], library[16], version[10], clock_gettime[21], gettimeofday[20], time[12];
};

/// The smallest shared library that glibc, musl and Go accept.
struct vdso {
    Elf64_Ehdr header;
    Elf64_Phdr segments[2];
    Elf64_Dyn dynamic[6];
    Elf64_Sym symbols[4];
    struct {
        Elf64_Word bucket_count, chain_count, bucket, chain[4];
    } hash;
    Elf64_Verdef version;
    Elf64_Verdaux version_name;
    struct names names;
    char code[CODE_SIZE];
};

_Static_assert(sizeof(struct vdso) <= TRACER_VDSO_SIZE, "the vDSO doesn't fit");

#define AT(member) offsetof(struct vdso, member)
#define NAME(member) offsetof(struct names, member)
#define FUNCTION(name) \
    {NAME(name), ELF64_ST_INFO(STB_GLOBAL, STT_FUNC), .st_shndx = 1, .st_value = AT(code) + (vdso_##name - vdso_code)}

void tracer_make_vdso(void *image, long clock) {
    struct vdso vdso = {
        .header = {
            .e_ident = {ELFMAG0, ELFMAG1, ELFMAG2, ELFMAG3, ELFCLASS64, ELFDATA2LSB, EV_CURRENT},
            .e_type = ET_DYN, .e_machine = EM_X86_64, .e_version = EV_CURRENT, .e_ehsize = sizeof(Elf64_Ehdr),
            .e_phoff = AT(segments), .e_phentsize = sizeof(Elf64_Phdr), .e_phnum = 2,
        },
        .segments = {
            {PT_LOAD, PF_R | PF_X, .p_filesz = sizeof vdso, .p_memsz = sizeof vdso, .p_align = 4096},
            {PT_DYNAMIC, PF_R, AT(dynamic), AT(dynamic), AT(dynamic), sizeof vdso.dynamic, sizeof vdso.dynamic, 8},
        },
        .dynamic = {
            {DT_SONAME, {NAME(library)}}, {DT_STRTAB, {AT(names)}}, {DT_SYMTAB, {AT(symbols)}}, {DT_HASH, {AT(hash)}},
            {DT_VERDEF, {AT(version)}}, {DT_NULL},
        },
        .symbols = {{0}, FUNCTION(clock_gettime), FUNCTION(gettimeofday), FUNCTION(time)},
        .hash = {.bucket_count = 1, .chain_count = 4, .bucket = 1, .chain = {0, 2, 3, 0}},
        // Go needs this table. Without an index, it gives no symbol a version.
        .version = {VER_DEF_CURRENT, .vd_cnt = 1, .vd_hash = 0x3ae75f6, .vd_aux = sizeof(Elf64_Verdef)},
        .version_name = {NAME(version)},
        .names = {"", "linux-vdso.so.1", "LINUX_2.6", "__vdso_clock_gettime", "__vdso_gettimeofday", "__vdso_time"},
    };

    memcpy(vdso.code, vdso_code, CODE_SIZE);
    memcpy(vdso.code, &clock, sizeof clock);
    memcpy(image, &vdso, sizeof vdso);
}

// MARK: Registers

static unsigned long long *argument(tracer_registers *r, long index) {
    return (unsigned long long *[]){&r->rdi, &r->rsi, &r->rdx, &r->r10, &r->r8, &r->r9}[index];
}

bool tracer_is_native(const tracer_registers *r) { return r->cs == 0x33; }
long tracer_stack_pointer(const tracer_registers *r) { return r->rsp; }
long tracer_number(const tracer_registers *r) { return r->orig_rax; }
long tracer_argument(const tracer_registers *r, long index) { return *argument((tracer_registers *)r, index); }
long tracer_result(const tracer_registers *r) { return r->rax; }
void tracer_set_number(tracer_registers *r, long number) { r->orig_rax = number; }
void tracer_set_argument(tracer_registers *r, long index, long value) { *argument(r, index) = value; }
void tracer_set_result(tracer_registers *r, long result) { r->rax = result; }

void tracer_enter_call(tracer_registers *r, long number, long vdso) {
    r->rip = vdso + AT(code) + (vdso_syscall - vdso_code);
    r->rax = number;
}

#endif
