//! Makes `rdrand`, `rdseed` and `rdpid` repeatable. No processor lets a process trap them, so when
//! code is mapped, one byte turns each into `ud1`, which faults and keeps the operand.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;

use libc::*;
use yaxpeax_arch::LengthedInstruction;
use yaxpeax_x86::amd64::{InstDecoder, Opcode};

use super::frame::Frame;
use super::spaces::Space;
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
/// Decoding from any byte finds the true boundaries of instructions well within this distance.
const SYNCHRONIZATION: usize = 128;
/// After that, this many bytes must be valid code, which tables of constants are not.
const VALID_CODE: usize = 384;

/// The inode of a real file, and an offset in it.
type Origin = (u32, usize);

thread_local! {
    /// The results of [`find`] for libraries, by origin and length.
    static FOUND: RefCell<BTreeMap<(Origin, usize), Vec<usize>>> = RefCell::default();
}

/// Returns whether one of the instructions ends at the end of `code`.
fn ends_in_instruction(code: &[u8]) -> bool {
    let decoder = InstDecoder::default();
    let mut position = code.len().saturating_sub(SYNCHRONIZATION + VALID_CODE);
    let mut last = None;
    while position < code.len() {
        last = decoder.decode_slice(&code[position..]).ok();
        position += match last {
            // Linkers pad with zeros, of which there may be an odd number.
            _ if code[position] == 0 && code[..position].ends_with(&[0, 0]) => 1,
            Some(instruction) => instruction.len().to_const() as usize,
            None if position + VALID_CODE < code.len() => 1,
            None => return false,
        };
    }
    last.is_some_and(|last| {
        matches!(last.opcode(), Opcode::RDRAND | Opcode::RDSEED | Opcode::RDPID)
    })
}

/// Returns the offsets of the bytes to replace.
fn find(code: &[u8]) -> Vec<usize> {
    let (mut found, mut next) = (Vec::new(), 1);
    while next + 1 < code.len() {
        // SAFETY: the bytes are within `code`. Unlike a loop, the call is fast in a debug build.
        let hit =
            unsafe { memchr(code.as_ptr().add(next).cast(), OPCODE.into(), code.len() - next - 1) };
        if hit.is_null() {
            break;
        }
        let at = hit as usize - code.as_ptr() as usize;
        if code[at - 1] == ESCAPE
            && code[at + 1] >= FIRST_OPERAND
            && ends_in_instruction(&code[..at + 2])
        {
            found.push(at);
        }
        next = at + 1;
    }
    found
}

/// Replaces the instructions in a new private mapping, if it is executable. The range must not
/// exceed its file.
pub(super) fn intercept(
    kernel: &Kernel,
    space: &mut Space,
    range: Range<usize>,
    origin: Option<Origin>,
) -> Result<()> {
    let protection = space.find(range.start).map_or(PROT_NONE, |(_, region)| region.protection);
    if !kernel.model.emulates_rdrand() || !protection & (PROT_READ | PROT_EXEC) != 0 {
        return Ok(());
    }
    // SAFETY: the pages are readable, and the guest is suspended.
    let search = || find(unsafe { std::slice::from_raw_parts(range.start as _, range.len()) });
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
