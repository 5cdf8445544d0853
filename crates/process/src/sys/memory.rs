//! Access to the memory that the arguments of a system call point to.

use std::ffi::CStr;

use super::node;
use crate::wire::{ExitReason, GuestExit};

/// An argument that is a pointer.
///
/// Its methods are not marked `unsafe` only to keep the tables in `calls` readable. The type is
/// private to `sys`, and every use must follow the manual page of its call (invariant 3). `T` is
/// always a C type for which all bit patterns are valid.
#[derive(Clone, Copy)]
pub(super) struct Pointer(pub usize);

impl Pointer {
    /// Ends the node if a slice here would be undefined behaviour even without an access.
    fn checked<T>(self, length: usize) -> *mut T {
        let start = self.0 as *mut T;
        if start.is_null() || !start.is_aligned() || std::alloc::Layout::array::<T>(length).is_err()
        {
            node::end_abruptly(ExitReason::Guest(GuestExit::BadPointer));
        }
        start
    }

    /// Reads a value, unless the pointer is null.
    pub fn read<T: Copy>(self) -> Option<T> {
        // SAFETY: invariant 3.
        (self.0 != 0).then(|| unsafe { (self.0 as *const T).read_unaligned() })
    }

    /// Writes a value, unless the pointer is null.
    pub fn write<T: Copy>(self, value: T) {
        if self.0 != 0 {
            // SAFETY: invariant 3.
            unsafe { (self.0 as *mut T).write_unaligned(value) }
        }
    }

    /// Writes a `T` that is all zeros except for what `fill` sets.
    pub fn fill<T: Copy>(self, fill: impl FnOnce(&mut T)) {
        // SAFETY: all zeros is valid for a C type.
        let mut value = unsafe { std::mem::zeroed() };
        fill(&mut value);
        self.write(value);
    }

    pub fn slice<'a, T>(self, length: usize) -> &'a [T] {
        // SAFETY: invariant 3. An empty slice may have any pointer, so that is not used.
        if length == 0 {
            &[]
        } else {
            unsafe { std::slice::from_raw_parts(self.checked(length), length) }
        }
    }

    /// The memory may be uninitialised, so callers only write to it, unless the call also reads it.
    pub fn slice_mut<'a, T>(self, length: usize) -> &'a mut [T] {
        if length == 0 {
            return &mut [];
        }
        // SAFETY: invariant 3. The caller of the system call is suspended, so this is the only
        // access.
        unsafe { std::slice::from_raw_parts_mut(self.checked(length), length) }
    }

    /// Reads a string. Null is the empty string.
    pub fn c_str<'a>(self) -> &'a CStr {
        // SAFETY: invariant 3.
        if self.0 == 0 { c"" } else { unsafe { CStr::from_ptr(self.0 as _) } }
    }
}
