//! Access to the memory that the arguments of a system call point to.
//!
//! Values are copied in and out. Only a buffer is lent, to a closure, during which no other access
//! may overlap it.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};

use libc::{EFAULT, PROT_READ, PROT_WRITE, iovec};

use super::guest;
use crate::contents::PAGE_SIZE;
use crate::kernel::{Result, errno};

/// The most bytes that Linux transfers in one call.
const MAX_TRANSFER: usize = 0x7fff_f000;

/// The start and the end of the buffer that is lent, or zeros.
static LENT: [AtomicUsize; 2] = [const { AtomicUsize::new(0) }; 2];
/// Whether every output may be null, as in kernels that do not check arguments.
pub(super) static IGNORES_NULL: AtomicBool = AtomicBool::new(false);

/// An address in the program's memory. An access that Linux would refuse fails with `EFAULT`.
///
/// `T` is always a C type for which all bit patterns are valid.
#[derive(Clone, Copy)]
pub(super) struct Pointer {
    address: usize,
    is_guest: bool,
}

impl Pointer {
    /// Returns a pointer that is checked against the mappings of the guest's current process.
    pub fn guest(address: usize) -> Pointer {
        Pointer { address, is_guest: true }
    }

    /// Returns a pointer of a linked program, whose mappings only the real kernel knows.
    ///
    /// # Safety
    /// Unless it is null, it must be valid for each use, as must those that are derived from it.
    pub unsafe fn trusted(address: usize) -> Pointer {
        Pointer { address, is_guest: false }
    }

    pub fn address(self) -> usize {
        self.address
    }

    pub fn is_null(self) -> bool {
        self.address == 0
    }

    pub fn offset(self, bytes: usize) -> Pointer {
        self.follow(self.address.saturating_add(bytes))
    }

    /// Returns a pointer that the program has stored in the structure that this one points to.
    pub fn follow(self, address: usize) -> Pointer {
        Pointer { address, ..self }
    }

    /// Returns how many of the next `length` bytes allow an access.
    fn accessible(self, length: usize, protection: i32) -> usize {
        let Pointer { address, is_guest } = self;
        let length = length.min((isize::MAX as usize).saturating_sub(address));
        let is_lent = address < LENT[1].load(Relaxed) && LENT[0].load(Relaxed) < address + length;
        if is_lent || address < PAGE_SIZE {
            0
        } else if is_guest {
            guest::spaces::accessible(address, length, protection)
        } else {
            length
        }
    }

    /// Returns the address if `count` values there allow an access. It may be unaligned.
    fn checked<T>(self, count: usize, protection: i32) -> Result<*mut T> {
        match count.saturating_mul(size_of::<T>()) {
            0 => Ok(std::ptr::dangling_mut()),
            size if self.accessible(size, protection) == size => Ok(self.address as *mut T),
            _ => errno(EFAULT),
        }
    }

    /// Returns a copy of `count` writable values, if that saves switching to their process.
    fn peek<T>(self, count: usize) -> Option<Vec<u8>> {
        if !self.is_guest || LENT[1].load(Relaxed) != 0 {
            return None;
        }
        guest::spaces::peek(self.address, count.checked_mul(size_of::<T>())?)
    }

    pub fn read<T: Copy>(self) -> Result<T> {
        if let Some(copy) = self.peek::<T>(1) {
            // SAFETY: the copy has the size of a `T`.
            return Ok(unsafe { copy.as_ptr().cast::<T>().read_unaligned() });
        }
        // SAFETY: the memory is readable and not lent (invariant 3).
        Ok(unsafe { self.checked::<T>(1, PROT_READ)?.read_unaligned() })
    }

    /// Reads a value, unless the pointer is null.
    pub fn read_optional<T: Copy>(self) -> Result<Option<T>> {
        if self.is_null() { Ok(None) } else { self.read().map(Some) }
    }

    pub fn read_array<T: Copy>(self, count: usize) -> Result<Vec<T>> {
        let mut copy = self.peek::<T>(count);
        let start = match &mut copy {
            Some(copy) => copy.as_mut_ptr().cast(),
            None => self.checked::<T>(count, PROT_READ)?,
        };
        let mut values = Vec::<T>::with_capacity(count);
        // SAFETY: the memory is readable and not lent (invariant 3), and the vector has the room.
        unsafe {
            start.cast::<u8>().copy_to(values.as_mut_ptr().cast(), count * size_of::<T>());
            values.set_len(count);
        }
        Ok(values)
    }

    /// Reads a string, without its NUL.
    pub fn read_string(self) -> Result<Vec<u8>> {
        let mut length = 0;
        loop {
            let rest = self.offset(length);
            let room = PAGE_SIZE - rest.address % PAGE_SIZE;
            // SAFETY: the string continues on this page, which is readable (invariant 3).
            let found = unsafe { libc::strnlen(rest.checked(1, PROT_READ)?, room) };
            length += found;
            if found < room {
                return self.read_array(length);
            }
        }
    }

    pub fn write<T: Copy>(self, value: T) -> Result<()> {
        if self.is_null() && IGNORES_NULL.load(Relaxed) {
            Ok(())
        } else {
            self.write_array(&[value])
        }
    }

    /// Writes a value, unless the pointer is null.
    pub fn write_optional<T: Copy>(self, value: T) -> Result<()> {
        if self.is_null() { Ok(()) } else { self.write(value) }
    }

    pub fn write_array<T: Copy>(self, values: &[T]) -> Result<()> {
        if let Some(old) = self.peek::<T>(values.len())
            // SAFETY: both are readable for this length.
            && unsafe { libc::memcmp(old.as_ptr().cast(), values.as_ptr().cast(), old.len()) } == 0
        {
            return Ok(());
        }
        let start = self.checked::<T>(values.len(), PROT_WRITE)?;
        // SAFETY: the memory is writable and not lent (invariant 3).
        unsafe { start.cast::<u8>().copy_from(values.as_ptr().cast(), size_of_val(values)) };
        Ok(())
    }

    /// Writes a `T` that is all zeros except for what `fill` sets.
    pub fn fill<T: Copy>(self, fill: impl FnOnce(&mut T)) -> Result<()> {
        // SAFETY: all zeros is valid for a C type.
        let mut value = unsafe { std::mem::zeroed() };
        fill(&mut value);
        self.write(value)
    }

    fn lend<R>(self, size: usize, borrower: impl FnOnce() -> R) -> R {
        assert_eq!(LENT[1].load(Relaxed), 0, "one buffer is lent at a time");
        LENT[0].store(self.address, Relaxed);
        LENT[1].store(self.address + size, Relaxed);
        let result = borrower();
        LENT[1].store(0, Relaxed);
        result
    }

    /// Lends the bytes of an input.
    pub fn with_bytes<R>(self, length: usize, read: impl FnOnce(&[u8]) -> Result<R>) -> Result<R> {
        let start = self.checked(length, PROT_READ)?;
        // SAFETY: the memory is readable, the program is suspended, and no pointer can write to it.
        self.lend(length, || read(unsafe { std::slice::from_raw_parts(start, length) }))
    }

    /// Lends a buffer for output. It ends with the writable memory, because Linux accepts a length
    /// that is too large if the data is short.
    pub fn with_buffer<R>(
        self,
        length: usize,
        write: impl FnOnce(&mut [u8]) -> Result<R>,
    ) -> Result<R> {
        self.with_packed(length, write)
    }

    /// Does the same for an array of packed structures.
    pub fn with_packed<T: Copy, R>(
        self,
        count: usize,
        write: impl FnOnce(&mut [T]) -> Result<R>,
    ) -> Result<R> {
        const { assert!(align_of::<T>() == 1) };
        if let Some(mut copy) = self.peek::<T>(count) {
            // SAFETY: the copy has the size of `count` values.
            let values = unsafe { std::slice::from_raw_parts_mut(copy.as_mut_ptr().cast(), count) };
            let result = self.lend(size_of_val(values), || write(values));
            return self.write_array(&copy).and(result);
        }
        let count = self.capacity::<T>(count)?;
        let start = if count == 0 { std::ptr::dangling_mut() } else { self.address as *mut T };
        // SAFETY: the memory is writable, the program is suspended, and no pointer can access it.
        let borrower = || write(unsafe { std::slice::from_raw_parts_mut(start, count) });
        self.lend(count * size_of::<T>(), borrower)
    }

    /// Returns how many of `count` values can be written.
    fn capacity<T>(self, count: usize) -> Result {
        let size = count.saturating_mul(size_of::<T>()).min(MAX_TRANSFER);
        match self.accessible(size, PROT_WRITE) / size_of::<T>() {
            0 if count > 0 => errno(EFAULT),
            capacity => Ok(capacity),
        }
    }

    /// Joins the buffers of an `iovec` array.
    pub fn gather(self, count: usize) -> Result<Vec<u8>> {
        let mut joined = Vec::new();
        for part in self.read_array::<iovec>(count)? {
            self.follow(part.iov_base as usize).with_bytes(part.iov_len, |bytes| {
                joined.extend_from_slice(bytes);
                Ok(())
            })?;
        }
        Ok(joined)
    }

    /// Lets `read` fill one buffer, and spreads it over an `iovec` array.
    pub fn scatter(self, count: usize, read: impl FnOnce(&mut [u8]) -> Result) -> Result {
        let parts = self.read_array::<iovec>(count)?;
        let size = parts.iter().map(|part| part.iov_len).fold(0, usize::saturating_add);
        let mut buffer = vec![0; size.min(MAX_TRANSFER)];
        let length = read(&mut buffer)?.min(buffer.len());
        let mut rest = &buffer[..length];
        for part in parts {
            let (first, after) = rest.split_at(part.iov_len.min(rest.len()));
            self.follow(part.iov_base as usize).write_array(first)?;
            rest = after;
        }
        Ok(length)
    }
}
