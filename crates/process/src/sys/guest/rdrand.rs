//! Makes `rdrand`, `rdseed` and `rdpid` repeatable. No processor lets a process trap them, so when
//! code is mapped, one byte turns each into `ud1`, which faults and keeps the operand.

mod search;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;

use libc::*;

use super::frame::Frame;
use super::region::{Backing, Region};
use super::spaces::Space;
use crate::contents::PAGE_SIZE;
use crate::kernel::{Kernel, Result};
use crate::sys::pointer::Pointer;

const ESCAPE: u8 = 0x0f;
const OPCODE: u8 = 0xc7;
const UD1: u8 = 0xb9;
/// The ModRM bytes of these instructions start here. The low bits are the register.
const FIRST_OPERAND: u8 = 0xf0;
const WORD_PREFIX: u8 = 0x66;
const RDPID_PREFIX: u8 = 0xf3;
const REX_W: u8 = 8;
const REX_B: u8 = 1;
const CARRY_FLAG: usize = 1;
const ARITHMETIC_FLAGS: usize = 0x8d5;
#[rustfmt::skip]
const REGISTERS: [c_int; 16] = [
    REG_RAX, REG_RCX, REG_RDX, REG_RBX, REG_RSP, REG_RBP, REG_RSI, REG_RDI,
    REG_R8, REG_R9, REG_R10, REG_R11, REG_R12, REG_R13, REG_R14, REG_R15,
];

/// The inode of a real file, and an offset in it.
type Origin = (u32, usize);

thread_local! {
    /// The results of [`search::find`] for libraries, by origin and length.
    static FOUND: RefCell<BTreeMap<(Origin, usize), Vec<usize>>> = RefCell::default();
}

/// Replaces the instructions in a range of one region, if that is private and executable.
pub(super) fn intercept(
    kernel: &Kernel,
    space: &mut Space,
    range: Range<usize>,
    origin: Option<Origin>,
) -> Result<()> {
    let Some((start, region)) = space.find(range.start) else { return Ok(()) };
    let Region { protection, backing, .. } = region.tail(range.start - start);
    if !kernel.model.emulates_rdrand() || !protection & (PROT_READ | PROT_EXEC) != 0 {
        return Ok(());
    }
    let offset = match backing {
        Backing::Real(_, offset) | Backing::Copy(_, offset) => offset,
        Backing::Anonymous if protection & PROT_WRITE == 0 => 0,
        // The code can change at any time.
        Backing::Anonymous | Backing::Shared(_) => return Ok(()),
    };
    let file = |offset: usize, length: usize| {
        let mut bytes = vec![0; length];
        let length = match &backing {
            Backing::Real(file, _) => file.read_at(&mut bytes, offset).unwrap_or(0),
            Backing::Copy(original, _) => kernel.read_original(original, offset, &mut bytes),
            _ => 0,
        };
        bytes.truncate(length);
        bytes
    };
    let faults =
        |at: &usize| matches!(backing, Backing::Real(..)) && file(offset + at, 1).is_empty();
    let search = || {
        let mut length = range.len();
        if faults(&length.saturating_sub(1)) {
            length = (0..length).step_by(PAGE_SIZE).find(faults).unwrap_or(length);
        }
        // SAFETY: the pages are readable and within their file, and the guest is suspended.
        let code = unsafe { std::slice::from_raw_parts(range.start as _, length) };
        search::find(code, &file, offset)
    };
    let offsets = origin.map_or_else(search, |origin| {
        FOUND.with_borrow_mut(|found| {
            found.entry((origin, range.len())).or_insert_with(search).clone()
        })
    });
    offsets.into_iter().try_for_each(|offset| space.patch(range.start + offset, &[UD1]))
}

/// Executes the instruction that has raised `SIGILL`, if it is a replaced one.
pub(super) fn emulate(kernel: &mut Kernel, frame: &mut Frame) -> Option<()> {
    let mut next = Pointer::guest(frame[REG_RIP]);
    let mut take = |accepts: fn(u8) -> bool| {
        next.read().ok().filter(|byte| accepts(*byte)).inspect(|_| next = next.offset(1))
    };
    let prefix = take(|byte| matches!(byte, WORD_PREFIX | RDPID_PREFIX));
    let rex = take(|byte| matches!(byte, 0x40..=0x4f)).unwrap_or(0);
    take(|byte| byte == ESCAPE)?;
    take(|byte| byte == UD1).filter(|_| kernel.model.emulates_rdrand())?;
    let register =
        REGISTERS[usize::from(take(|byte| byte >= FIRST_OPERAND)? % 8 + (rex & REX_B) * 8)];
    let mut bytes = if prefix == Some(WORD_PREFIX) { frame[register] } else { 0 }.to_le_bytes();
    if prefix != Some(RDPID_PREFIX) {
        let size = if rex & REX_W != 0 { 8 } else { prefix.map_or(4, |_| 2) };
        kernel.fill_random(&mut bytes[..size]);
        frame[REG_EFL] = frame[REG_EFL] & !ARITHMETIC_FLAGS | CARRY_FLAG;
    }
    frame[register] = usize::from_le_bytes(bytes);
    frame[REG_RIP] = next.address();
    Some(())
}
