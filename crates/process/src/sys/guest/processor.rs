//! Emulates the instructions whose results differ between runs or machines: `rdtsc` and `cpuid`.

use std::arch::x86_64::__cpuid_count;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use libc::*;

use super::frame::Frame;
use crate::sys::calls::clock;
use crate::sys::filter::real_syscall;

const ARCH_SET_CPUID: usize = 0x1012;
const CPUID: [u8; 2] = [0x0f, 0xa2];
const RDTSC: [u8; 2] = [0x0f, 0x31];
const RDTSCP: [u8; 3] = [0x0f, 0x01, 0xf9];
const CYCLES_PER_MICRO: u64 = 1000;
const BRAND_LEAVES: [u32; 3] = [0x8000_0002, 0x8000_0003, 0x8000_0004];

/// Makes the instructions fault. Not every machine can do that for `cpuid`.
pub(super) fn intercept() {
    // SAFETY: the calls take no pointer.
    unsafe {
        real_syscall(SYS_prctl, [PR_SET_TSC as usize, PR_TSC_SIGSEGV as usize]);
        real_syscall(SYS_arch_prctl, [ARCH_SET_CPUID, 0]);
    }
}

/// Names the processor that guests see on this machine.
pub(crate) fn processor_name() -> String {
    // SAFETY: the call takes no pointer. It enables `cpuid`, which is the default.
    if unsafe { real_syscall(SYS_arch_prctl, [ARCH_SET_CPUID, 1]) } == 0 {
        return "simulated x86-64-v2".to_string();
    }
    #[allow(unused_unsafe, reason = "the function is safe only in recent versions of Rust")]
    // SAFETY: every x86-64 processor has the instruction.
    let read = |leaf| unsafe { __cpuid_count(leaf, 0) };
    let words = BRAND_LEAVES.map(read).map(|leaf| [leaf.eax, leaf.ebx, leaf.ecx, leaf.edx]);
    let brand = Vec::from_iter(words.into_iter().flatten().flat_map(u32::to_le_bytes));
    let brand = String::from_utf8_lossy(&brand);
    format!("{}, signature {:x}", brand.trim_matches(['\0', ' ']), read(1).eax)
}

/// Returns `eax`, `ebx`, `ecx` and `edx` of a Westmere core: x86-64-v2 with AES. It has no
/// `rdrand`, and no `xsave`, whose sizes would depend on the real processor.
fn fixed_cpuid(leaf: u32, subleaf: u32) -> [u32; 4] {
    let [genu, ntel, ine_i] = [*b"Genu", *b"ntel", *b"ineI"].map(u32::from_le_bytes);
    match (leaf, subleaf) {
        // The last leaf, and the vendor.
        (0, _) => [4, genu, ntel, ine_i],
        // The model, the size of a cache line, and the features.
        (1, _) => [0x0002_06c1, 0x0001_0800, 0x0298_2203, 0x078b_fbff],
        // The caches, which leaf 4 describes: twice 32 KiB, 256 KiB and 8 MiB.
        (2, _) => [0x0000_ff01, 0, 0, 0],
        (4, 0) => [0x121, 0x01c0_003f, 0x3f, 0],
        (4, 1) => [0x122, 0x01c0_003f, 0x3f, 0],
        (4, 2) => [0x143, 0x01c0_003f, 0x1ff, 0],
        (4, 3) => [0x163, 0x03c0_003f, 0x1fff, 0],
        // The last extended leaf, the features of 64-bit mode, and the sizes of addresses.
        (0x8000_0000, _) => [0x8000_0008, 0, 0, 0],
        (0x8000_0001, _) => [0, 0, 1, 0x2810_0800],
        (0x8000_0008, _) => [0x3028, 0, 0, 0],
        _ => [0; 4],
    }
}

/// Executes the instruction that has faulted, if it is one of these.
pub(super) fn emulate(frame: &mut Frame) -> bool {
    static READS: AtomicU64 = AtomicU64::new(0);
    let start = frame[REG_RIP];
    // Comparing byte by byte reads nothing past the end of the instruction.
    let is_next = |code: &&[u8]| {
        // SAFETY: the processor has fetched the instruction.
        code.iter().zip(start..).all(|(byte, address)| unsafe { *(address as *const u8) } == *byte)
    };
    let Some(code) = [&CPUID[..], &RDTSC, &RDTSCP].into_iter().find(is_next) else { return false };
    if code == CPUID {
        let values = fixed_cpuid(frame[REG_RAX] as u32, frame[REG_RCX] as u32);
        for (register, value) in [REG_RAX, REG_RBX, REG_RCX, REG_RDX].into_iter().zip(values) {
            frame[register] = value as usize;
        }
    } else {
        let cycles = clock(CLOCK_MONOTONIC) * CYCLES_PER_MICRO + READS.fetch_add(1, Relaxed);
        frame[REG_RAX] = cycles as u32 as usize;
        frame[REG_RDX] = (cycles >> u32::BITS) as usize;
        if code == RDTSCP {
            frame[REG_RCX] = 0;
        }
    }
    frame[REG_RIP] += code.len();
    true
}
