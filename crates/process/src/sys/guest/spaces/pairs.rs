//! A faster switch for two related processes that keep taking turns.
//!
//! The writable regions of both are parked. A fault brings in a single page, and a switch copies
//! only such pages. The pair ends when it needs too many, when a mapping changes, or when a third
//! process runs. The guest notices none of this.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;

use super::{CURRENT, IS_IN_PLACE, MOVES, OCCUPANTS, OTHERS, Space};
use crate::contents::PAGE_SIZE;
use crate::kernel::Result;
use crate::kernel::regions::{zone_of, zone_range};
use crate::sys::guest::pages::{READ_WRITE, map_zeros, unmap_real};
use crate::sys::guest::region::Page;

/// Starting and ending a pair takes about as long as this many full switches.
const MIN_TURNS: usize = 32;
/// Each pair that does not last that long doubles the turns before the next, up to this many times.
const MAX_DOUBLINGS: u32 = 8;
/// Copying more pages is slower than a full switch.
const MAX_PAGES: usize = 384;

struct Pair {
    /// The ids of the spaces. The first counts as the occupant of their zones.
    ids: [usize; 2],
    /// The zones that they have in common.
    zones: Vec<usize>,
    /// The mapped pages by address, with the contents of each side as of its last turn.
    pages: BTreeMap<usize, Box<[Page; 2]>>,
    /// The index of the space whose contents are at those addresses.
    side: usize,
}

#[derive(Default)]
struct Turns {
    /// The ids of the last two spaces that were in place, the latest first.
    recent: [usize; 2],
    /// How often they have alternated.
    count: usize,
    doublings: u32,
    pair: Option<Pair>,
}

thread_local! {
    static TURNS: RefCell<Turns> = RefCell::default();
}

/// Lends two spaces, unless one has ended.
fn with_spaces<T>(ids: [usize; 2], f: impl FnOnce([&mut Space; 2]) -> T) -> Option<T> {
    CURRENT.with_borrow_mut(|current| {
        OTHERS.with_borrow_mut(|others| {
            let mut both =
                others.values_mut().chain([current]).filter(|space| ids.contains(&space.id));
            let mut both = [both.next()?, both.next()?];
            both.sort_by_key(|space| space.id != ids[0]);
            Some(f(both))
        })
    })
}

impl Pair {
    /// Pairs the space that is in place with another, if they differ only in plain writable memory.
    fn new([first, second]: [&mut Space; 2]) -> Option<Pair> {
        let (zones, own): (Vec<usize>, Vec<usize>) =
            second.zones.iter().partition(|zone| first.zones.contains(zone));
        let is_common = |start: usize| zones.contains(&zone_of(start));
        let fits = |one: &Space, other: &Space| {
            one.regions
                .iter()
                .filter(|(start, region)| is_common(**start) && !region.is_data())
                .all(|(start, region)| {
                    other.regions.get(start).is_some_and(|twin| region.stays_equal_to(twin))
                })
        };
        let has_own =
            OCCUPANTS.with_borrow(|occupants| own.iter().all(|zone| occupants[*zone] == second.id));
        if zones.is_empty() || !has_own || !fits(first, second) || !fits(second, first) {
            return None;
        }
        for (&start, region) in &mut first.regions {
            if is_common(start) && region.is_data() {
                region.evict(start, true).expect(MOVES);
            }
        }
        Some(Pair { ids: [first.id, second.id], zones, pages: BTreeMap::new(), side: 0 })
    }

    fn switch(&mut self) {
        for (&address, contents) in &mut self.pages {
            // SAFETY: the page is the guest's (invariant 6) and writable, and the guest is suspended.
            let page = unsafe { &mut *(address as *mut Page) };
            contents[self.side].copy_from_slice(page);
            page.copy_from_slice(&contents[1 - self.side]);
        }
        self.side = 1 - self.side;
    }

    /// Maps a page if it is parked. Returns `None` if the pair cannot have it.
    fn load(&mut self, address: usize) -> Option<()> {
        if !self.zones.contains(&zone_of(address)) || self.pages.contains_key(&address) {
            return Some(());
        }
        with_spaces(self.ids, |spaces| {
            if spaces[0].find(address)?.1.is_resident {
                return Some(());
            }
            let [first, second] = spaces.map(|space| parked_page(space, address));
            let contents = Box::new([*first?, *second.filter(|_| self.pages.len() < MAX_PAGES)?]);
            // SAFETY: the page is the guest's (invariant 6).
            unsafe {
                *(map_zeros(address, PAGE_SIZE, READ_WRITE).ok()? as *mut Page) =
                    contents[self.side]
            };
            self.pages.insert(address, contents);
            Some(())
        })?
    }

    /// Returns the pages to their regions, and puts those of the first space in place.
    fn end(mut self, mut spaces: [&mut Space; 2]) -> Result<()> {
        self.switch();
        for (address, contents) in self.pages {
            for (space, page) in spaces.iter_mut().zip(&*contents) {
                *parked_page(space, address).expect("the page came from there") = *page;
            }
            // SAFETY: the page is the guest's (invariant 6).
            unsafe { unmap_real(address, PAGE_SIZE)? };
        }
        self.zones.into_iter().try_for_each(|zone| {
            let regions = spaces[0].regions.range_mut(zone_range(zone));
            regions
                .filter(|(_, region)| !region.is_resident)
                .try_for_each(|(start, region)| region.install(*start))
        })
    }
}

fn parked_page(space: &mut Space, address: usize) -> Option<&mut Page> {
    let (start, _) = space.find(address)?;
    space.regions.get_mut(&start)?.parked_page(address - start)
}

impl Turns {
    fn end_pair(&mut self) {
        if let Some(pair) = self.pair.take() {
            with_spaces(pair.ids, |spaces| pair.end(spaces).expect(MOVES)).expect("both exist");
            self.doublings =
                if self.count < MIN_TURNS { MAX_DOUBLINGS.min(self.doublings + 1) } else { 0 };
            IS_IN_PLACE.set(false);
        }
        self.count = 0;
    }
}

/// Notes that a space is to run, and returns whether its pair has put it in place.
pub(super) fn take_turn(id: usize) -> bool {
    TURNS.with_borrow_mut(|turns| {
        let [last, before] = turns.recent;
        if id == last {
            return turns.pair.is_some();
        }
        if id != before {
            turns.end_pair();
        }
        turns.recent = [id, last];
        turns.count += 1;
        if turns.pair.is_none() && turns.count > MIN_TURNS << turns.doublings {
            turns.pair = with_spaces([last, id], Pair::new).flatten();
            turns.count = 0;
        }
        turns.pair.as_mut().map(Pair::switch).is_some()
    })
}

pub(super) fn includes(id: usize) -> bool {
    TURNS.with_borrow(|turns| turns.pair.as_ref().is_some_and(|pair| pair.ids.contains(&id)))
}

/// Ends the pair, if there is one. The current space then has to be put in place again.
pub(super) fn end() {
    TURNS.with_borrow_mut(Turns::end_pair);
}

/// Maps the pair's pages at these addresses, or else [ends](end) it. Returns whether that has
/// changed anything.
pub(super) fn load(addresses: Range<usize>) -> bool {
    TURNS.with_borrow_mut(|turns| {
        let Some(pair) = &mut turns.pair else { return false };
        let count = pair.pages.len();
        let mut pages = addresses.start / PAGE_SIZE..addresses.end.div_ceil(PAGE_SIZE);
        if pages.len() <= MAX_PAGES && pages.all(|page| pair.load(page * PAGE_SIZE).is_some()) {
            return pair.pages.len() > count;
        }
        turns.end_pair();
        true
    })
}
