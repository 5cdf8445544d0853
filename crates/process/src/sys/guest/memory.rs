//! Changes the map of the current space, and the real mappings alike.

use std::ops::Range;

use libc::*;

use super::pages::READ_WRITE;
use super::region::{Backing, Region};
use super::spaces::Space;
use crate::contents::PAGE_SIZE;
use crate::kernel::regions::{LARGE, LOW, STACK, VDSO, zone_of};
use crate::kernel::{Result, Stop, errno};

const MAX_STACK_SIZE: usize = 1 << 30;
/// The alignment of files. It is coarse, so that one that has grown a little moves no other.
const ALIGNMENT: usize = 256 << 10;

impl Space {
    /// Returns the pages of a call, if they are the guest's.
    pub(super) fn pages(&self, start: usize, length: usize) -> Result<Range<usize>> {
        if !start.is_multiple_of(PAGE_SIZE) {
            return errno(EINVAL);
        }
        let mappable = self.layout.mappable();
        if start < mappable.start || start.saturating_add(length) > mappable.end {
            return errno(ENOMEM);
        }
        Ok(start..(start + length).next_multiple_of(PAGE_SIZE))
    }

    /// Does the same, if one region can hold them.
    pub(super) fn mappable(&self, start: usize, length: usize) -> Result<Range<usize>> {
        let range = self.pages(start, length)?;
        let hits_vdso = start < VDSO.end && VDSO.start < range.end;
        if hits_vdso || zone_of(start) != zone_of(range.end - 1) {
            errno(ENOMEM)
        } else {
            Ok(range)
        }
    }

    /// Does the same, if all of them are mapped.
    pub(super) fn mapped(&mut self, start: usize, length: usize) -> Result<Range<usize>> {
        let range = self.pages(start, length)?;
        let covered: usize = self.overlapping(range.clone()).map(|(_, part, _)| part.len()).sum();
        if covered == range.len() { Ok(range) } else { errno(ENOMEM) }
    }

    pub(super) fn is_free(&self, range: &Range<usize>) -> bool {
        let last = self.regions.range(..range.end).next_back();
        last.is_none_or(|(start, region)| start + region.length <= range.start)
    }

    /// Returns the regions that overlap `range`, with their starts and the addresses in common.
    pub(super) fn overlapping(
        &mut self,
        range: Range<usize>,
    ) -> impl Iterator<Item = (usize, Range<usize>, &mut Region)> {
        let first = self.find(range.start).map_or(range.start, |(start, _)| start);
        self.regions.range_mut(first..range.end).map(move |(&start, region)| {
            (start, start.max(range.start)..range.end.min(start + region.length), region)
        })
    }

    /// Splits regions at the ends of `range`, and returns those within it.
    pub(super) fn within(
        &mut self,
        range: Range<usize>,
    ) -> impl Iterator<Item = (&usize, &mut Region)> {
        for address in [range.start, range.end] {
            if let Some((start, first)) = self.regions.range_mut(..address).next_back()
                && start + first.length > address
            {
                let second = first.split_off(address - start);
                self.regions.insert(address, second);
            }
        }
        self.regions.range_mut(range)
    }

    fn remove(&mut self, range: Range<usize>) -> Vec<(usize, Region)> {
        let starts = Vec::from_iter(self.within(range).map(|(start, _)| *start));
        starts.iter().filter_map(|start| self.regions.remove_entry(start)).collect()
    }

    /// Returns the lowest free pages of `area`.
    fn find_free(
        &self,
        area: &Range<usize>,
        length: usize,
        alignment: usize,
    ) -> Option<Range<usize>> {
        let mut free = area.start;
        let first = self.find(free).map_or(free, |(start, _)| start);
        for (&start, region) in self.regions.range(first..area.end) {
            if start >= free.checked_add(length)? {
                break;
            }
            free = free.max((start + region.length).next_multiple_of(alignment));
        }
        self.pages(free, length).ok().filter(|range| range.end <= area.end)
    }

    /// Chooses the address of a mapping with the `flags` of `mmap`.
    pub(super) fn free_pages(&self, length: usize, flags: i32) -> Result<Range<usize>> {
        if flags & MAP_32BIT != 0 {
            return self.find_free(&LOW, length, PAGE_SIZE).ok_or(Stop::Errno(ENOMEM));
        }
        let own = match &self.layout.anonymous {
            Some(area) if flags & (MAP_ANONYMOUS | MAP_SHARED) == MAP_ANONYMOUS => {
                self.find_free(area, length, PAGE_SIZE)
            }
            _ => self.find_free(&self.layout.files, length, ALIGNMENT),
        };
        let mut large = LARGE.iter().filter(|_| self.layout.has_slot());
        own.or_else(|| large.find_map(|area| self.find_free(area, length, ALIGNMENT)))
            .ok_or(Stop::Errno(ENOMEM))
    }

    pub(super) fn place(&self, hint: usize, length: usize, flags: i32) -> Result<Range<usize>> {
        match self.mappable(hint, length) {
            Ok(range) if self.is_free(&range) => Ok(range),
            range if flags & MAP_FIXED_NOREPLACE != 0 => range.and(errno(EEXIST)),
            range if flags & MAP_FIXED != 0 => range,
            _ => self.free_pages(length, flags),
        }
    }

    /// Maps memory at a fixed address.
    pub(super) fn map(&mut self, range: Range<usize>, protection: i32, backing: Backing) -> Result {
        let Range { start, end } = self.mappable(range.start, range.len())?;
        self.claim(zone_of(start))?;
        let mut region = Region::new(end - start, protection, backing);
        let is_plain = |region: &Region| {
            matches!(region, Region { backing: Backing::Anonymous, protection: READ_WRITE, .. })
                && !(region.skips_fork || region.wipes_on_fork)
        };
        // A switch takes time for each region, so heaps grow as one.
        if self.remove(start..end).is_empty()
            && is_plain(&region)
            && let Some((&first, previous)) = self.regions.range_mut(..start).next_back()
            && first + previous.length == start
            && zone_of(first) == zone_of(start)
            && is_plain(previous)
        {
            return previous.relocate(first, first..end).and(Ok(start));
        }
        region.install(start)?;
        self.regions.insert(start, region);
        Ok(start)
    }

    pub(super) fn unmap(&mut self, range: Range<usize>) -> Result<()> {
        self.remove(range)
            .iter_mut()
            .try_for_each(|(start, region)| region.evict(*start, false).map(drop))
    }

    pub(super) fn protect(&mut self, range: Range<usize>, protection: i32) -> Result<()> {
        self.within(range)
            .try_for_each(|(start, region)| region.protect(*start, protection).map(drop))
    }

    /// Overwrites bytes of a private region, whatever its protection.
    pub(super) fn patch(&mut self, address: usize, bytes: &[u8]) -> Result<()> {
        let protection = self.find(address).ok_or(Stop::Errno(EFAULT))?.1.protection;
        let pages =
            self.mapped(address - address % PAGE_SIZE, address % PAGE_SIZE + bytes.len())?;
        self.protect(pages.clone(), READ_WRITE)?;
        // SAFETY: the pages are the guest's (invariant 6), and writable.
        unsafe { (address as *mut u8).copy_from(bytes.as_ptr(), bytes.len()) };
        self.protect(pages, protection)
    }

    /// Moves mapped pages to other addresses, where the last region fills the rest. With
    /// `keeps_old`, new mappings take their place.
    pub(super) fn relocate(
        &mut self,
        old: Range<usize>,
        new: Range<usize>,
        keeps_old: bool,
    ) -> Result {
        self.claim(zone_of(new.start))?;
        self.unmap(new.clone())?;
        for (from, mut region) in self.remove(old.clone()) {
            let source = from..from + region.length;
            let to = new.start + (from - old.start);
            region.relocate(
                from,
                to..if source.end == old.end { new.end } else { to + source.len() },
            )?;
            let (protection, backing) = (region.protection, region.backing.clone());
            self.regions.insert(to, region);
            if keeps_old {
                self.map(source, protection, backing)?;
            }
        }
        Ok(new.start)
    }

    /// Maps the stack of the first thread, with its default size or a larger `limit`.
    pub fn grow_stack(&mut self, limit: usize, protection: i32) -> Result<()> {
        let top = self.layout.stack_end;
        let start = top - limit.clamp(STACK.len(), MAX_STACK_SIZE).next_multiple_of(PAGE_SIZE);
        let end = self.regions.range(self.layout.heap.end..top).next().map_or(top, |(end, _)| *end);
        if start < end {
            self.map(start..end, protection, Backing::Anonymous)?;
        }
        Ok(())
    }

    pub(super) fn set_break(&mut self, wanted: usize) -> Result {
        let start = self.layout.heap.start;
        if self.layout.heap.contains(&wanted) {
            let [old, new] = [start + self.heap, wanted].map(|end| end.next_multiple_of(PAGE_SIZE));
            if new <= old {
                self.unmap(new..old)?;
            } else if self.is_free(&(old..new)) || !self.layout.has_slot() {
                self.map(old..new, READ_WRITE, Backing::Anonymous)?;
            } else {
                return Ok(start + self.heap);
            }
            self.heap = wanted - start;
        }
        Ok(start + self.heap)
    }
}
