//! Distinguishes the instructions from equal bytes in data or in other instructions. The control
//! flow of a function decides where it is known, and the surrounding bytes elsewhere.

use std::collections::BTreeSet;

use libc::memchr;
use yaxpeax_arch::LengthedInstruction;
use yaxpeax_x86::amd64::{InstDecoder, Opcode};

use super::{ESCAPE, FIRST_OPERAND, OPCODE};
use crate::executable::format::{Format, ReadAt};

const REPLACED: [Opcode; 3] = [Opcode::RDRAND, Opcode::RDSEED, Opcode::RDPID];
/// Code checks the carry flag of a random number within this many instructions.
const CHECK_DISTANCE: usize = 8;
/// Decoding from any byte finds the true boundaries of instructions well within this distance.
const SYNCHRONIZATION: usize = 128;
/// After that, this many bytes must be valid code, which tables of constants are not.
const VALID_CODE: usize = 384;

/// Returns the first instruction and its length.
fn decode(code: &[u8]) -> Option<(Opcode, usize)> {
    let instruction = InstDecoder::default().decode_slice(code).ok()?;
    Some((instruction.opcode(), instruction.len().to_const() as usize))
}

/// Returns the last instruction, if `code` ends with valid code and that is one to replace.
fn last_instruction(code: &[u8]) -> Option<Opcode> {
    let mut position = code.len().saturating_sub(SYNCHRONIZATION + VALID_CODE);
    let mut last = None;
    while position < code.len() {
        last = decode(&code[position..]);
        position += match last {
            // Linkers pad with zeros, of which there may be an odd number.
            _ if code[position] == 0 && code[..position].ends_with(&[0, 0]) => 1,
            Some((_, length)) => length,
            None if position + VALID_CODE < code.len() => 1,
            None => return None,
        };
    }
    last.map(|(opcode, _)| opcode).filter(|opcode| REPLACED.contains(opcode))
}

/// Returns whether `code` returns at once, or soon reads the carry flag.
fn uses_result(mut code: &[u8]) -> bool {
    use Opcode::*;
    for index in 0..CHECK_DISTANCE {
        match decode(code) {
            Some((JB | JNB | SETB | SETAE | CMOVB | CMOVNB | ADC | SBB, _)) => return true,
            Some((RETURN, _)) => return index == 0,
            Some((_, length)) => code = &code[length..],
            None => break,
        }
    }
    false
}

/// Returns whether the byte at `at` is to be replaced, if the branches of `function` can reach it.
fn follow_branches(function: &[u8], at: usize) -> Option<bool> {
    let (mut pending, mut seen, mut has_switch) = (vec![0usize], BTreeSet::new(), false);
    while let Some(start) = pending.pop() {
        let code = function.get(start..).filter(|_| seen.insert(start));
        let Some((opcode, length)) = code.and_then(decode) else { continue };
        let end = start + length;
        if (start..end).contains(&at) {
            return Some(REPLACED.contains(&opcode));
        }
        let distance = match function[start..end] {
            [0x70..=0x7f | 0xe0..=0xe3 | 0xeb, short] => Some(short as i8 as isize),
            [0xe9, a, b, c, d] | [ESCAPE, 0x80..=0x8f, a, b, c, d] => {
                Some(i32::from_le_bytes([a, b, c, d]) as isize)
            }
            _ => None,
        };
        has_switch |= opcode == Opcode::JMP && distance.is_none();
        pending.extend(distance.and_then(|distance| end.checked_add_signed(distance)));
        if !matches!(opcode, Opcode::JMP | Opcode::RETURN | Opcode::UD2) {
            pending.push(end);
        }
    }
    has_switch.then(|| function.get(..at + 2).and_then(last_instruction).is_some())
}

/// Does the same for an offset in a file, if that is within a known function.
fn check_function(file: ReadAt<'_>, offset: usize) -> Option<bool> {
    let Format::Elf(elf) = Format::parse(file)? else { return None };
    let function = elf.function_at(file, offset)?;
    follow_branches(&file(function.start, function.len()), offset - function.start)
}

/// Returns the offsets of the bytes to replace in `code`, which is at `offset` in `file`.
pub(super) fn find(code: &[u8], file: ReadAt<'_>, offset: usize) -> Vec<usize> {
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
            && check_function(file, offset + at).unwrap_or_else(|| {
                let (before, after) = code.split_at(at + 2);
                last_instruction(before)
                    .is_some_and(|last| last == Opcode::RDPID || uses_result(after))
            })
        {
            found.push(at);
        }
        next = at + 1;
    }
    found
}
