//! Identifies the functions of a scenario across runs of one executable.

/// A function of this executable, as its distance from a fixed place in it. Unlike an address, that
/// is the same in every process.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct FunctionId(isize);

static ORIGIN: u8 = 0;

impl FunctionId {
    /// Returns the id of the function at `address`.
    pub(crate) fn at(address: usize) -> FunctionId {
        FunctionId(address.wrapping_sub((&raw const ORIGIN).addr()) as isize)
    }

    /// Returns whether the address is near enough to be in this executable.
    pub(crate) fn is_in_executable(self) -> bool {
        i32::try_from(self.0).is_ok()
    }
}
