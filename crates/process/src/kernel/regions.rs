//! Where the regions of a guest's processes lie. That depends only on the guest's own calls.
//!
//! Each `execve` and each `fork` gets a *slot* of addresses for its new mappings, so that they can
//! stay in place while other processes run. What lies below the slots is common to all: fixed
//! addresses, hints and very large reservations. That range and each slot is a *zone*.

use std::ops::Range;

const GIB: usize = 1 << 30;
const SLOT_SIZE: usize = 64 * GIB;
const FIRST_SLOT: usize = 0x2000_0000_0000;
/// The number of zones. The first is the common one.
pub(crate) const ZONES: usize = 1 + (MAPPABLE.end - FIRST_SLOT) / SLOT_SIZE;

/// The addresses that a guest may map, except for [`VDSO`].
pub(crate) const MAPPABLE: Range<usize> = 0x1_0000..0x2a00_0000_0000;
pub(crate) const VDSO: Range<usize> = 0x0fff_0000_0000..0x1000_0000_0000;
/// Where mappings go that do not fit into a slot.
pub(crate) const LARGE: [Range<usize>; 2] = [VDSO.end..FIRST_SLOT, 0x0100_0000_0000..VDSO.start];
/// Where `MAP_32BIT` puts them.
pub(crate) const LOW: Range<usize> = GIB..2 * GIB;
/// The stack of the first thread, in kernels without slots.
pub(crate) const STACK: Range<usize> = 0x07ff_ff00_0000..0x07ff_ff80_0000;

pub(crate) fn zone_of(address: usize) -> usize {
    address.checked_sub(FIRST_SLOT).map_or(0, |distance| 1 + distance / SLOT_SIZE)
}

pub(crate) fn zone_range(zone: usize) -> Range<usize> {
    let end = FIRST_SLOT + zone * SLOT_SIZE;
    if zone == 0 { 0..end } else { end - SLOT_SIZE..end }
}

/// The addresses that the kernel chooses for a process.
#[derive(Clone, Default)]
pub(crate) struct Layout {
    /// The range of `brk`.
    pub heap: Range<usize>,
    /// The end of the first thread's stack.
    pub stack_end: usize,
    /// Where private anonymous mappings go. Without a slot, they are among the others.
    pub anonymous: Option<Range<usize>>,
    pub files: Range<usize>,
}

impl Layout {
    pub fn new(zone: usize) -> Layout {
        if zone == 0 {
            return Layout {
                heap: 0x07f0_0000_0000..0x07ff_0000_0000,
                stack_end: STACK.end,
                anonymous: None,
                files: 0x0800_0000_0000..VDSO.start,
            };
        }
        let Range { start, end } = zone_range(zone);
        // The stack shares a page table with the files, which saves freeing one when it moves.
        let stack_end = start + 50 * GIB + GIB / 4;
        Layout {
            anonymous: Some(start + GIB..start + 39 * GIB),
            heap: start + 40 * GIB..start + 48 * GIB,
            stack_end,
            files: stack_end + GIB / 4..end,
        }
    }

    pub fn has_slot(&self) -> bool {
        self.anonymous.is_some()
    }

    pub fn mappable(&self) -> Range<usize> {
        if self.has_slot() { MAPPABLE } else { MAPPABLE.start..VDSO.start }
    }
}
