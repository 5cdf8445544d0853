//! Identifies the functions of a scenario across runs of one executable.

use std::any::TypeId;

/// Identifies a function in every process of this executable, where that is possible.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum FunctionId {
    /// A function that a checkpoint need not identify: it is built in, or is evaluated again.
    Untracked,
    /// A function pointer, as its offset from a fixed address in the executable.
    Pointer(isize),
    /// A closure that holds no data, so that its type determines what it does.
    Stateless(TypeId),
    /// A closure that holds data, which cannot be compared.
    Capturing,
}

static ORIGIN: u8 = 0;

impl FunctionId {
    /// Returns the id of the function at `address`.
    pub(crate) fn at(address: usize) -> FunctionId {
        FunctionId::Pointer(address.wrapping_sub((&raw const ORIGIN).addr()) as isize)
    }

    /// Returns the id of a closure.
    pub(crate) fn of<F: 'static>(_: &F) -> FunctionId {
        FunctionId::of_type::<F>()
    }

    /// Returns one id for two closures.
    pub(crate) fn of_both<F: 'static, G: 'static>(_: &F, _: &G) -> FunctionId {
        FunctionId::of_type::<(F, G)>()
    }

    fn of_type<F: 'static>() -> FunctionId {
        if size_of::<F>() == 0 {
            FunctionId::Stateless(TypeId::of::<F>())
        } else {
            FunctionId::Capturing
        }
    }

    /// Returns whether this is an address that is near enough to be in this executable.
    pub(crate) fn is_in_executable(self) -> bool {
        matches!(self, FunctionId::Pointer(offset) if i32::try_from(offset).is_ok())
    }
}
