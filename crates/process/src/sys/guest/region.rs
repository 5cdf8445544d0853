//! A mapping of a guest, and how it makes way for that of another process.
//!
//! Moving a mapping out and another in takes about as long as comparing a hundred pages, whatever
//! its size. So large regions move, and small ones stay mapped and exchange the pages that differ.
//!
//! In each method, `start` is the address of the region, in a zone that its space occupies or is
//! taking over. Those pages are the guest's (invariant 6), which is suspended.

use std::ops::Range;
use std::rc::Rc;

use libc::*;

use super::pages::*;
use crate::contents::PAGE_SIZE;
use crate::kernel::Result;
use crate::kernel::fs::originals::Original;
use crate::kernel::views::{CHUNK_SIZE, Source, View};
use crate::sys::{RealFile, filter};

/// The largest writable region that exchanges pages.
const MAX_COMPARED: usize = 96 * PAGE_SIZE;
/// The largest read-only one, which needs no comparison.
const MAX_CONSTANT: usize = 16 << 20;
/// Each dirty chunk may split a real mapping, and Linux limits their number.
const MAX_DIRTY_CHUNKS: usize = 4096;

pub(super) type Page = [u8; PAGE_SIZE];
/// A copy of a region. Processes share the pages that none has changed since their `fork`.
type Image = Rc<Vec<Rc<Page>>>;

#[derive(Clone)]
pub(super) enum Backing {
    Anonymous,
    /// A private mapping of a real file, from this offset.
    Real(Rc<RealFile>, usize),
    /// A private mapping of a simulated file: anonymous memory that is filled from this offset.
    Copy(Rc<Original>, usize),
    Shared(View),
}

impl Backing {
    fn is_same(&self, other: &Backing) -> bool {
        match (self, other) {
            (Backing::Anonymous, Backing::Anonymous) | (Backing::Copy(..), Backing::Copy(..)) => {
                true
            }
            (Backing::Real(file, offset), Backing::Real(other, other_offset)) => {
                Rc::ptr_eq(file, other) && offset == other_offset
            }
            (Backing::Shared(view), Backing::Shared(other)) => {
                view.memory.id == other.memory.id && view.offset == other.offset
            }
            _ => false,
        }
    }
}

/// Pages with one protection and backing. Private ones lie within one real mapping, so that
/// `mremap` can move them.
pub(super) struct Region {
    pub length: usize,
    pub protection: i32,
    pub backing: Backing,
    /// Whether a child lacks the region, and whether it gets zeros.
    pub skips_fork: bool,
    pub wipes_on_fork: bool,
    /// Whether it stands for a shared mapping of a real file, which cannot become writable.
    pub denies_writes: bool,
    /// Whether the pages may differ from their backing.
    has_own_pages: bool,
    /// Whether the pages are at their address.
    pub is_resident: bool,
    /// The contents. They are out of date only while the region is resident and writable.
    image: Option<Image>,
    /// If there is an image, the pages that are parked here may be out of date.
    parking: Option<Parking>,
}

impl Region {
    pub fn new(length: usize, protection: i32, backing: Backing) -> Region {
        Region {
            length,
            protection,
            has_own_pages: protection & PROT_WRITE != 0 && !matches!(backing, Backing::Shared(_)),
            backing,
            skips_fork: false,
            wipes_on_fork: false,
            denies_writes: false,
            is_resident: false,
            image: None,
            parking: None,
        }
    }

    pub fn view(&self) -> Option<&View> {
        if let Backing::Shared(view) = &self.backing { Some(view) } else { None }
    }

    pub fn tracks_stores(&self) -> bool {
        self.protection & PROT_WRITE != 0
            && matches!(self.backing, Backing::Shared(View { source: Source::Disk(..), .. }))
    }

    fn real_protection(&self) -> i32 {
        if self.tracks_stores() {
            self.protection & !PROT_WRITE | PROT_READ
        } else {
            self.protection
        }
    }

    /// Describes the same pages from `offset` on.
    pub fn tail(&self, offset: usize) -> Region {
        let mut backing = self.backing.clone();
        if let Backing::Real(_, first)
        | Backing::Copy(_, first)
        | Backing::Shared(View { offset: first, .. }) = &mut backing
        {
            *first += offset;
        }
        Region { length: self.length - offset, backing, image: None, parking: None, ..*self }
    }

    /// Cuts a resident region in two, and returns the second part.
    pub fn split_off(&mut self, offset: usize) -> Region {
        let tail = self.tail(offset);
        *self = Region { length: offset, ..self.tail(0) };
        tail
    }

    /// Creates a real mapping of the backing.
    pub fn map(&self, start: usize) -> Result {
        let (length, protection) = (self.length, self.real_protection());
        let (fd, offset, sharing) = match &self.backing {
            Backing::Anonymous | Backing::Copy(..) => {
                // SAFETY: the pages are the guest's, or its parking.
                return unsafe { map_zeros(start, length, protection) };
            }
            Backing::Real(file, offset) => (file.0, *offset, MAP_PRIVATE),
            Backing::Shared(view) => (view.memory.fd.get(), view.offset, MAP_SHARED),
        };
        // SAFETY: as above.
        checked(unsafe { filter::map_file(start, length, protection, sharing, fd, offset) })
    }

    pub fn protect(&mut self, start: usize, protection: i32) -> Result {
        self.protection = protection;
        self.has_own_pages |= protection & PROT_WRITE != 0 && self.view().is_none();
        self.image = None;
        // SAFETY: the pages are the guest's.
        unsafe { protect_real(start, self.length, self.real_protection()) }
    }

    /// Moves the region to free addresses, or extends it into them.
    pub fn relocate(&mut self, start: usize, to: Range<usize>) -> Result {
        let length = self.length;
        *self = Region { length: to.len(), ..self.tail(0) };
        // SAFETY: both ranges are the guest's.
        unsafe {
            match self.backing {
                Backing::Shared(_) => unmap_real(start, length).and_then(|_| self.map(to.start)),
                _ => move_real(start, length, to),
            }
        }
    }

    /// Returns pages within the region to the contents of their backing, or to zeros in a copy.
    pub fn discard(&mut self, pages: Range<usize>) -> Result {
        self.image = None;
        // SAFETY: the pages are the guest's.
        checked(unsafe { madvise(pages.start as _, pages.len(), MADV_DONTNEED) } as isize)
    }

    /// Marks some addresses in a file on the disk as dirty, and makes them really writable.
    pub fn allow_stores(&self, start: usize, addresses: Range<usize>) -> Result {
        let Some(View { source: Source::Disk(_, dirty), offset, .. }) = self.view() else {
            return Ok(0);
        };
        let mut dirty = dirty.borrow_mut();
        let addresses =
            if dirty.len() < MAX_DIRTY_CHUNKS { addresses } else { start..start + self.length };
        let first = (addresses.start - start + offset) / CHUNK_SIZE;
        let end = (addresses.end - start + offset).div_ceil(CHUNK_SIZE);
        dirty.extend(first..end);
        let [from, to] =
            [first, end].map(|chunk| (chunk * CHUNK_SIZE).saturating_sub(*offset).min(self.length));
        // SAFETY: the pages are the guest's.
        unsafe { protect_real(start + from, to - from, self.protection) }
    }

    /// Returns whether the region is small enough for an image, and reading it cannot fault.
    fn suits_image(&self) -> bool {
        let limit = if self.protection & PROT_WRITE == 0 { MAX_CONSTANT } else { MAX_COMPARED };
        self.has_own_pages
            && self.protection & PROT_READ != 0
            && self.length <= limit
            && match &self.backing {
                Backing::Real(file, offset) => {
                    file.read_at(&mut [0], offset + self.length - PAGE_SIZE) == Ok(1)
                }
                _ => true,
            }
    }

    /// Brings the image of a resident region up to date, if it suits one.
    fn save(&mut self, start: usize) {
        let is_due = if self.image.is_some() {
            self.protection & PROT_WRITE != 0
        } else {
            self.suits_image()
        };
        if !is_due {
            return;
        }
        // SAFETY: the pages are the guest's, and readable.
        let pages =
            unsafe { std::slice::from_raw_parts(start as *const Page, self.length / PAGE_SIZE) };
        let Some(image) = &mut self.image else {
            return self.image = Some(Rc::new(pages.iter().copied().map(Rc::new).collect()));
        };
        for (index, page) in pages.iter().enumerate() {
            if *image[index] != *page {
                Rc::make_mut(&mut Rc::make_mut(image)[index]).copy_from_slice(page);
            }
        }
    }

    /// Writes the image, if any, to pages that have the contents `present`, or unknown ones.
    fn restore(&self, start: usize, present: Option<&Image>) -> Result<()> {
        let Some(image) = &self.image else { return Ok(()) };
        if present.is_some_and(|present| Rc::ptr_eq(present, image)) {
            return Ok(());
        }
        let mut protection = self.protection;
        // SAFETY: the pages are the guest's and readable, and are made writable before a store.
        unsafe {
            for (index, page) in image.iter().enumerate() {
                let target = (start as *mut Page).add(index);
                if present
                    .map_or_else(|| *target == **page, |present| Rc::ptr_eq(&present[index], page))
                {
                    continue;
                }
                if protection & PROT_WRITE == 0 {
                    protection = READ_WRITE;
                    protect_real(start, self.length, protection)?;
                }
                target.copy_from_nonoverlapping(&**page, 1);
            }
            if protection != self.protection {
                protect_real(start, self.length, self.protection)?;
            }
        }
        Ok(())
    }

    fn is_similar(&self, other: &Region) -> bool {
        self.length == other.length
            && self.protection == other.protection
            && self.has_own_pages == other.has_own_pages
            && self.backing.is_same(&other.backing)
    }

    /// Returns whether one real mapping can serve both regions, until a call changes one.
    pub fn stays_equal_to(&self, other: &Region) -> bool {
        let is_constant = self.protection & PROT_WRITE == 0 && self.image.is_some();
        self.is_similar(other) && (!self.has_own_pages || is_constant && self.image == other.image)
    }

    /// Returns whether the region is private, readable and writable, and not executable.
    pub fn is_data(&self) -> bool {
        self.has_own_pages && self.protection == READ_WRITE
    }

    /// Returns the page at `offset` in such a region that is not resident, unless it has never been.
    pub fn parked_page(&mut self, offset: usize) -> Option<&mut Page> {
        assert!(self.is_data() && !self.is_resident && offset + PAGE_SIZE <= self.length);
        if let Some(image) = &mut self.image {
            return Some(Rc::make_mut(&mut Rc::make_mut(image)[offset / PAGE_SIZE]));
        }
        let parking = self.parking.as_ref().filter(|parking| parking.is_occupied)?;
        // SAFETY: the page is writable, and only this region uses it.
        Some(unsafe { &mut *((parking.range.start + offset) as *mut Page) })
    }

    /// Passes the real mapping to the region that another process has at the same address. Returns
    /// `false` if they are too different.
    pub fn hand_over(&mut self, start: usize, next: &mut Region) -> Result<bool> {
        if !self.is_similar(next) {
            return Ok(false);
        }
        if self.has_own_pages {
            self.save(start);
            if self.image.is_none() || next.image.is_none() {
                return Ok(false);
            }
            next.restore(start, self.image.as_ref())?;
        }
        if next.parking.is_some() {
            std::mem::swap(&mut self.parking, &mut next.parking);
        }
        (self.is_resident, next.is_resident) = (false, true);
        Ok(true)
    }

    /// Frees the addresses of the region. Its contents are lost unless it `returns`.
    pub fn evict(&mut self, start: usize, returns: bool) -> Result {
        self.is_resident = false;
        // Parking a file saves the faults of a new mapping.
        if !returns || !self.has_own_pages && !matches!(self.backing, Backing::Real(..)) {
            // SAFETY: the pages are the guest's.
            return unsafe { unmap_real(start, self.length) };
        }
        self.save(start);
        let parking = self.parking.take().map_or_else(|| Parking::new(start, self.length), Ok)?;
        let parking = self.parking.insert(parking);
        parking.is_occupied = true;
        // SAFETY: one range is the guest's, and only this region uses the other.
        unsafe { move_real(start, self.length, parking.range.clone()) }
    }

    /// Puts the pages at their address.
    pub fn install(&mut self, start: usize) -> Result<()> {
        match &mut self.parking {
            Some(parking) if parking.is_occupied => {
                parking.is_occupied = false;
                // SAFETY: only this region uses the first range, and the other is the guest's.
                unsafe { move_real(parking.range.start, self.length, start..start + self.length)? }
            }
            _ => self.map(start)?,
        };
        self.is_resident = true;
        self.restore(start, None)
    }

    /// Returns the copy of a resident region for a child process.
    pub fn fork(&mut self, start: usize, page_map: &RealFile) -> Result<Region> {
        let mut copy = Region { is_resident: false, ..self.tail(0) };
        if !self.has_own_pages || self.wipes_on_fork {
            return Ok(copy);
        }
        self.save(start);
        copy.image = self.image.clone();
        if copy.image.is_none() {
            let Region { length, protection, .. } = *self;
            let parking = copy.parking.insert(Parking::new(start, length)?);
            parking.is_occupied = true;
            let parked = self.map(parking.range.start)?;
            // SAFETY: one range is the guest's, and only the copy uses the other.
            unsafe {
                protect_real(parked, length, protection | READ_WRITE)?;
                protect_real(start, length, protection | PROT_READ)?;
                copy_private_pages(page_map, start, parked, length)?;
                protect_real(start, length, protection)?;
                protect_real(parked, length, protection)?;
            }
        }
        Ok(copy)
    }

    /// Returns where the byte at `offset`, and the rest of its page, is now. The space need not
    /// occupy the zone.
    pub fn locate(&self, start: usize, offset: usize) -> Option<*const u8> {
        match (&self.image, &self.parking) {
            _ if self.is_resident => Some((start + offset) as _),
            (Some(image), _) => Some(image[offset / PAGE_SIZE][offset % PAGE_SIZE..].as_ptr()),
            (None, Some(parking)) if parking.is_occupied => {
                Some((parking.range.start + offset) as _)
            }
            (None, _) => None,
        }
    }
}
