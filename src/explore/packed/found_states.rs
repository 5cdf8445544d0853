//! The visited states, in the narrowest key type that fits.

use crate::explore::Limits;
use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::visited::Visited;
use crate::explore::packed::wide::Wide;
use crate::explore::threads::Threads;

/// Below this number of states, a layout uses all bits of a word, so that it rarely changes. Above
/// it, layouts are narrow to save memory.
pub(super) const EARLY: usize = 1 << 18;

/// The spare bits in a narrow layout, which delay the next repacking.
const SPARE: u32 = 2;

/// The visited states, in keys of one width.
pub(super) enum FoundStates {
    Narrow(Visited<u64>),
    Double(Visited<u128>),
    Wide(Visited<Wide<4>>),
    Widest(Visited<Wide<8>>),
}

/// Evaluates an expression on the visited set, whatever the width of its keys.
macro_rules! in_any_width {
    ($states:expr, $visited:ident => $what:expr) => {
        match $states {
            FoundStates::Narrow($visited) => $what,
            FoundStates::Double($visited) => $what,
            FoundStates::Wide($visited) => $what,
            FoundStates::Widest($visited) => $what,
        }
    };
}
pub(super) use in_any_width;

impl FoundStates {
    /// The most bits a key may have.
    pub(super) const WIDEST: u32 = <Wide<8>>::BITS;

    /// The available key widths, in bits.
    const WIDTHS: [u32; 4] = [u64::BITS, u128::BITS, <Wide<4>>::BITS, FoundStates::WIDEST];

    /// Returns an empty placeholder, for use while the states are moved out.
    pub(super) fn none() -> FoundStates {
        FoundStates::Narrow(Visited::new(Layout::tight(&[1])))
    }

    /// Stores the initial states, in a layout without spare room.
    pub(super) fn first(states: &[(usize, Vec<u32>)]) -> FoundStates {
        let (_, first) = &states[0];
        assert!(first.iter().all(|&id| id == 0), "the first values have id 0");
        let most = |field: usize| states.iter().map(|(_, ids)| ids[field] as usize + 1).max();
        let counts: Vec<usize> = (0..first.len()).filter_map(most).collect();
        let layout = Layout::tight(&counts);
        if layout.bits() > FoundStates::WIDEST {
            // Expanding the first state will report that no key is wide enough.
            return FoundStates::first(&states[..1]);
        }
        let mut visited = Visited::<Wide<8>>::new(layout);
        for (_, ids) in states {
            visited.begin_with(visited.layout.pack(ids));
        }
        FoundStates::Widest(visited)
    }

    /// Returns the number of states.
    pub(super) fn len(&self) -> usize {
        in_any_width!(self, visited => visited.len())
    }

    /// Removes all states, and keeps the layout.
    pub(super) fn clear(&mut self) {
        in_any_width!(self, visited => *visited = Visited::new(visited.layout.clone()));
    }

    /// Repacks the keys with the layout and the width of `others`.
    pub(super) fn pack_like(&mut self, others: &FoundStates, threads: usize) {
        let (layout, width) = others.packing();
        if self.packing() != (layout, width) {
            self.repack(layout.clone(), width, None, threads);
        }
    }

    /// Returns the layout and the width of a key.
    fn packing(&self) -> (&Layout, u32) {
        fn of<W: Word>(visited: &Visited<W>) -> (&Layout, u32) {
            (&visited.layout, W::BITS)
        }
        in_any_width!(self, visited => of(visited))
    }

    /// Repacks the keys to fit `counts` ids per field, in a search of `states` states. Returns
    /// `false` and changes nothing if no key is wide enough.
    pub(super) fn make_room(
        &mut self,
        counts: impl Iterator<Item = usize>,
        states: usize,
        limits: &Limits,
    ) -> bool {
        let counts: &[usize] = &counts.collect::<Vec<_>>();
        let (roomy, tight) = (Layout::roomy(counts), Layout::tight(counts));
        let least = tight.bits().max(limits.at_least_bits);
        let Some(width) = FoundStates::WIDTHS.into_iter().find(|&width| width >= least) else {
            return false;
        };
        // A tree root has the same size for any key, so wide keys may as well use all bits.
        let early = states < EARLY || width > u128::BITS;
        // Later, a few spare bits cost little, and repacking costs much.
        let late = (roomy.bits() + SPARE).next_multiple_of(8).min(width);
        let bits = if early { width } else { late };
        let ample = Layout::ample(counts, bits);
        let layout = if ample.bits() <= width { ample } else { tight };
        tracing::debug!(bits = layout.bits(), width, "repacking keys");
        let fingerprint_bits =
            limits.fingerprint.map(|print| print.bits()).filter(|&bits| bits < width);
        self.repack(layout, width, fingerprint_bits, Threads::of(limits, states).count);
        true
    }

    fn repack(
        &mut self,
        layout: Layout,
        width: u32,
        fingerprint_bits: Option<u32>,
        threads: usize,
    ) {
        let states = std::mem::replace(self, FoundStates::none());
        *self = in_any_width!(states, visited => match width {
            u64::BITS => FoundStates::Narrow(again(visited, layout, fingerprint_bits, threads)),
            u128::BITS => FoundStates::Double(again(visited, layout, fingerprint_bits, threads)),
            <Wide<4>>::BITS => FoundStates::Wide(again(visited, layout, fingerprint_bits, threads)),
            _ => FoundStates::Widest(again(visited, layout, fingerprint_bits, threads)),
        });
    }
}

/// Repacks the states, and replaces them with fingerprints if `print_bits` is given.
fn again<W: Word, V: Word>(
    visited: Visited<W>,
    layout: Layout,
    fingerprint_bits: Option<u32>,
    threads: usize,
) -> Visited<V> {
    match fingerprint_bits {
        Some(bits) => visited.printed(bits, threads).repacked(layout, threads),
        None => visited.repacked(layout, threads),
    }
}
