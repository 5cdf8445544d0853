//! The command line of a node. The standard library keeps the origin's `argc` and `argv`, and reads
//! up to the first null pointer. So the origin has spare arguments, which each node replaces.

use std::ffi::CString;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use super::node;
use crate::wire::{ExitReason, Stack};

pub(super) const MAX_ARGUMENTS: usize = 256;

static ARGV: AtomicUsize = AtomicUsize::new(0);

pub(super) fn remember(argv: usize) {
    ARGV.store(argv, Relaxed);
}

/// Sets the arguments after the name of the program.
pub(crate) fn set_arguments(arguments: Vec<String>) {
    let refuse =
        |what| -> ! { node::end(ExitReason::Unsupported { what, stack: Stack::default() }) };
    if arguments.len() > MAX_ARGUMENTS {
        refuse(format!("a command line with more than {MAX_ARGUMENTS} arguments"));
    }
    // SAFETY: the array is on the first stack of the process, and has the name and the spare
    // arguments.
    let slots = unsafe { &mut *(ARGV.load(Relaxed) as *mut [usize; 1 + MAX_ARGUMENTS]) };
    let slots = &mut slots[1..];
    slots.fill(0);
    for (slot, argument) in slots.iter_mut().zip(arguments) {
        let Ok(argument) = CString::new(argument) else { refuse("an argument with a NUL".into()) };
        *slot = argument.into_raw() as usize;
    }
}
