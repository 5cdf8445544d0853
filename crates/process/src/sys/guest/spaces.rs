//! Several address spaces in one real process.
//!
//! One space at a time occupies each [zone](crate::kernel::regions). The current space takes its
//! zones only when its code runs or a call changes its memory. So a blocked call that is repeated
//! in vain moves nothing.

mod pairs;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use libc::{PROT_EXEC, PROT_READ, PROT_WRITE};

use super::pages::no_page_map;
use super::region::Region;
use crate::contents::{PAGE_SIZE, blocks};
use crate::kernel::regions::{Layout, VDSO, ZONES, zone_range};
use crate::kernel::views::View;
use crate::kernel::{Kernel, Result};
use crate::sys::{RealFile, memory_files};

/// Copying more than this is slower than putting a space in place.
const MAX_PEEKED: usize = 128 << 10;
const MOVES: &str = "the real kernel moves the memory of a process";

/// The memory of a process.
#[derive(Default)]
pub(in crate::sys) struct Space {
    id: usize,
    pub(super) regions: BTreeMap<usize, Region>,
    pub layout: Layout,
    /// The number of bytes below the break.
    pub heap: usize,
    /// The zones in which it may have regions.
    zones: Vec<usize>,
}

thread_local! {
    /// The space of the current thread's process, and whether it occupies all its zones.
    static CURRENT: RefCell<Space> = RefCell::default();
    static IS_IN_PLACE: Cell<bool> = const { Cell::new(true) };
    /// The other spaces, by id.
    static OTHERS: RefCell<BTreeMap<usize, Space>> = RefCell::default();
    /// The id of the space that has last occupied each zone. It may have ended.
    static OCCUPANTS: RefCell<[usize; ZONES]> = const { RefCell::new([0; ZONES]) };
}

impl Space {
    /// Returns the region that contains an address, with its start.
    pub(super) fn find(&self, address: usize) -> Option<(usize, &Region)> {
        let (&start, region) = self.regions.range(..=address).next_back()?;
        (address - start < region.length).then_some((start, region))
    }

    fn describe(&self) -> String {
        let Layout { heap, stack_end, .. } = &self.layout;
        let mut text = String::new();
        let mut end = 0;
        for (&start, region) in &self.regions {
            let name;
            (end, name) = match start {
                _ if start < end => continue,
                // glibc takes the size of the stack from one line.
                _ if (heap.end..*stack_end).contains(&start) => (*stack_end, "[stack]"),
                _ => (start + region.length, if heap.contains(&start) { "[heap]" } else { "" }),
            };
            let [read, write, execute] = [(PROT_READ, 'r'), (PROT_WRITE, 'w'), (PROT_EXEC, 'x')]
                .map(|(right, letter)| if region.protection & right == 0 { '-' } else { letter });
            let sharing = region.view().map_or('p', |_| 's');
            text += &format!(
                "{start:08x}-{end:08x} {read}{write}{execute}{sharing} 00000000 00:00 0 {name}\n"
            );
        }
        text
    }

    /// Makes a zone one of the current space's.
    pub(super) fn claim(&mut self, zone: usize) -> Result<()> {
        if !self.zones.contains(&zone) {
            self.zones.push(zone);
        }
        let occupant = OCCUPANTS.with_borrow(|occupants| occupants[zone]);
        if occupant == self.id {
            return Ok(());
        }
        OTHERS.with_borrow_mut(|others| {
            self.take_over(zone, others.get_mut(&occupant).unwrap_or(&mut Space::default()), true)
        })
    }

    /// Replaces the regions that `old` has in a zone. They are lost unless it `returns`.
    fn take_over(&mut self, zone: usize, old: &mut Space, returns: bool) -> Result<()> {
        let mut incoming = self.regions.range_mut(zone_range(zone));
        let mut next = incoming.next();
        let mut missing = Vec::new();
        for (&start, region) in old.regions.range_mut(zone_range(zone)) {
            while matches!(next, Some((&other, _)) if other < start) {
                missing.extend(std::mem::replace(&mut next, incoming.next()));
            }
            if let Some((other, successor)) = &mut next
                && **other == start
                && region.hand_over(start, successor)?
            {
                next = incoming.next();
            } else {
                region.evict(start, returns)?;
            }
        }
        OCCUPANTS.with_borrow_mut(|occupants| occupants[zone] = self.id);
        missing
            .into_iter()
            .chain(next)
            .chain(incoming)
            .try_for_each(|(&start, region)| region.install(start))
    }

    /// Frees the memory. Relatives take over its zones, so what they share stays mapped.
    fn end(mut self, others: &mut BTreeMap<usize, Space>) -> Result<()> {
        for zone in std::mem::take(&mut self.zones) {
            if OCCUPANTS.with_borrow(|occupants| occupants[zone]) == self.id {
                let heir = others.values_mut().find(|other| other.zones.contains(&zone));
                heir.unwrap_or(&mut Space::default()).take_over(zone, &mut self, false)?;
            }
        }
        Ok(())
    }
}

/// Returns the slot that the fewest spaces use.
fn free_slot<'a>(spaces: impl Iterator<Item = &'a Space>) -> usize {
    let mut users = [0; ZONES];
    spaces.flat_map(|space| &space.zones).for_each(|zone| users[*zone] += 1);
    (1..ZONES).min_by_key(|zone| users[*zone]).expect("there are slots")
}

fn current_id() -> usize {
    CURRENT.with_borrow(|space| space.id)
}

/// Selects the descriptors and the memory of the current thread's process.
pub(in crate::sys) fn activate(kernel: &mut Kernel) {
    kernel.switch_descriptors();
    let id = kernel.process().space;
    let old = current_id();
    if old == id {
        return;
    }
    let is_used = kernel.processes.all.iter().any(|process| process.space == old);
    if !is_used {
        pairs::end();
    }
    OTHERS.with_borrow_mut(|others| {
        let old = CURRENT.take();
        if is_used {
            others.insert(old.id, old);
        } else {
            old.end(others).expect(MOVES);
        }
        CURRENT.set(others.remove(&id).unwrap_or_else(|| {
            let zone =
                if kernel.model.has_address_slots() { free_slot(others.values()) } else { 0 };
            Space { id, layout: Layout::new(zone), zones: vec![zone], ..Space::default() }
        }));
    });
    IS_IN_PLACE.set(false);
}

/// Puts the current space at its addresses (invariant 8).
pub(super) fn put_in_place() {
    if !IS_IN_PLACE.get() && !pairs::take_turn(current_id()) {
        CURRENT.with_borrow_mut(|space| {
            (0..space.zones.len())
                .try_for_each(|index| space.claim(space.zones[index]))
                .expect(MOVES)
        });
    }
    IS_IN_PLACE.set(true);
}

/// Lends the current space, in place. Meanwhile, no `Pointer` can be used.
pub(in crate::sys) fn with_space<T>(f: impl FnOnce(&mut Space) -> T) -> T {
    pairs::end();
    put_in_place();
    CURRENT.with_borrow_mut(f)
}

/// Adds a copy of the current space under a new id.
pub(super) fn copy_current(id: usize) -> Result<()> {
    let Ok(page_map) = RealFile::open("/proc/self/pagemap") else { return no_page_map() };
    with_space(|parent| {
        let inherited = parent.regions.iter_mut().filter(|(_, region)| !region.skips_fork);
        let regions = inherited.map(|(&start, region)| Ok((start, region.fork(start, &page_map)?)));
        let regions = regions.collect::<Result<_>>()?;
        let (mut layout, mut zones) = (parent.layout.clone(), parent.zones.clone());
        OTHERS.with_borrow_mut(|others| {
            if layout.has_slot() {
                let slot = free_slot(others.values().chain([&*parent]));
                zones.push(slot);
                layout =
                    Layout { heap: layout.heap, stack_end: layout.stack_end, ..Layout::new(slot) };
            }
            others.insert(id, Space { id, regions, layout, heap: parent.heap, zones });
        });
        Ok(())
    })
}

/// Prepares an access with `PROT_READ` or `PROT_WRITE` to the `length` bytes at `start`, and
/// returns how many of them allow it.
pub(in crate::sys) fn accessible(start: usize, length: usize, protection: i32) -> usize {
    let vdso = VDSO.start..VDSO.start + PAGE_SIZE;
    if protection == PROT_READ && vdso.contains(&start) {
        return length.min(vdso.end - start);
    }
    put_in_place();
    if pairs::load(start..start.saturating_add(length)) {
        put_in_place();
    }
    CURRENT.with_borrow(|space| {
        let mut end = start;
        while end - start < length
            && let Some((first, region)) = space.find(end)
            && region.protection & (protection | PROT_WRITE) != 0
        {
            let part = end..(first + region.length).min(start.saturating_add(length));
            end = part.end;
            if protection == PROT_WRITE && region.tracks_stores() {
                region.allow_stores(first, part).expect("the real kernel protects pages");
            }
        }
        end - start
    })
}

/// Copies writable bytes of a space that is not in place, if that is cheap.
pub(in crate::sys) fn peek(address: usize, length: usize) -> Option<Vec<u8>> {
    if IS_IN_PLACE.get() || !(1..=MAX_PEEKED).contains(&length) || pairs::includes(current_id()) {
        return None;
    }
    CURRENT.with_borrow(|space| {
        let (start, region) = space.find(address)?;
        if region.protection & PROT_WRITE == 0
            || region.view().is_some()
            || address + length > start + region.length
        {
            return None;
        }
        let mut bytes = Vec::with_capacity(length);
        for part in blocks(address..address + length, PAGE_SIZE) {
            let source = region.locate(start, part.start - start)?;
            // SAFETY: the part lies within a readable page, and the guest is suspended.
            bytes.extend_from_slice(unsafe { std::slice::from_raw_parts(source, part.len()) });
        }
        Some(bytes)
    })
}

/// Returns the shared memory from `address` on, if there is any.
pub(in crate::sys) fn view_at(address: usize) -> Option<View> {
    CURRENT.with_borrow(|space| {
        let (start, region) = space.find(address)?;
        region.view().map(|view| View { offset: view.offset + (address - start), ..view.clone() })
    })
}

/// Describes a space as `/proc/self/maps` does.
pub(super) fn memory_map(id: usize) -> String {
    OTHERS.with_borrow(|others| {
        others.get(&id).map_or_else(|| CURRENT.with_borrow(Space::describe), Space::describe)
    })
}

/// Handles a page fault, and returns whether the guest can repeat its access.
pub(super) fn repair_fault(address: usize, is_store: bool) -> bool {
    let is_tracked =
        |space: &Space| space.find(address).is_some_and(|(_, region)| region.tracks_stores());
    let was_parked = pairs::load(address..address.saturating_add(1));
    put_in_place();
    was_parked
        || is_store && CURRENT.with_borrow(is_tracked) && accessible(address, 1, PROT_WRITE) == 1
}

/// Visits the shared regions that have real mappings, in all spaces.
fn for_each_view(visit: impl Fn(usize, &mut Region) -> Result) -> Result<()> {
    let visit_space = |space: &mut Space| {
        let regions = space.regions.iter_mut();
        let mut views = regions.filter(|(_, region)| region.is_resident && region.view().is_some());
        views.try_for_each(|(start, region)| visit(*start, region).map(drop))
    };
    CURRENT.with_borrow_mut(visit_space)?;
    OTHERS.with_borrow_mut(|others| others.values_mut().try_for_each(visit_space))
}

/// Makes the next store to each chunk of a file on the disk fault again.
pub(super) fn protect_files() {
    for_each_view(|start, region| {
        if region.tracks_stores() { region.protect(start, region.protection) } else { Ok(0) }
    })
    .expect("the real kernel protects pages");
}

/// Gives the copy of a node its own shared memory, and returns whether that has succeeded.
pub(in crate::sys) fn unshare() -> bool {
    memory_files::unshare_all() && for_each_view(|start, region| region.map(start)).is_ok()
}
