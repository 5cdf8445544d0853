//! The visited states, in the narrowest key type that fits.

use crate::explore::Limits;
use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::visited::Visited;
use crate::explore::packed::wide::Wide;
use crate::explore::threads::Threads;

/// Below this number of states, a layout uses all bits of a word, so that it rarely changes. Above
/// it, layouts are narrow to save memory.
pub(super) const COMPACT_THRESHOLD: usize = 1 << 18;

/// The spare bits in a narrow layout, which delay the next repacking.
const SPARE_BITS: u32 = 2;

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
    pub(super) const MAX_BITS: u32 = <Wide<8>>::BITS;

    /// The available key widths, in bits.
    const WIDTHS: [u32; 4] = [u64::BITS, u128::BITS, <Wide<4>>::BITS, FoundStates::MAX_BITS];

    /// Returns an empty placeholder, for use while the states are moved out.
    pub(super) fn placeholder() -> FoundStates {
        FoundStates::Narrow(Visited::new(Layout::tight(&[1])))
    }

    /// Stores the initial states, in a layout without spare room.
    pub(super) fn with_initial(states: &[(usize, Vec<u32>)]) -> FoundStates {
        let (_, first) = &states[0];
        assert!(first.iter().all(|&id| id == 0), "the first values have id 0");
        let id_count = |field: usize| states.iter().map(|(_, ids)| ids[field] as usize + 1).max();
        let counts: Vec<usize> = (0..first.len()).filter_map(id_count).collect();
        let layout = Layout::tight(&counts);
        if layout.bits() > FoundStates::MAX_BITS {
            // Expanding the first state will report that no key is wide enough.
            return FoundStates::with_initial(&states[..1]);
        }
        let mut visited = Visited::<Wide<8>>::new(layout);
        for (_, ids) in states {
            visited.insert_initial(visited.layout.pack(ids));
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
        fn packing<W: Word>(visited: &Visited<W>) -> (&Layout, u32) {
            (&visited.layout, W::BITS)
        }
        in_any_width!(self, visited => packing(visited))
    }

    /// Repacks the keys to fit `counts` ids per field, in a search of `states` states. Returns
    /// `false` and changes nothing if no key is wide enough.
    pub(super) fn reserve(
        &mut self,
        counts: impl Iterator<Item = usize>,
        states: usize,
        limits: &Limits,
    ) -> bool {
        let counts: &[usize] = &counts.collect::<Vec<_>>();
        let (roomy, tight) = (Layout::with_headroom(counts), Layout::tight(counts));
        let min_bits = tight.bits().max(limits.at_least_bits);
        let Some(width) = FoundStates::WIDTHS.into_iter().find(|&width| width >= min_bits) else {
            return false;
        };
        // A tree root has the same size for any key, so wide keys may as well use all bits.
        let use_all_bits = states < COMPACT_THRESHOLD || width > u128::BITS;
        // Later, a few spare bits cost little, and repacking costs much.
        let compact_bits = (roomy.bits() + SPARE_BITS).next_multiple_of(8).min(width);
        let bits = if use_all_bits { width } else { compact_bits };
        let ample = Layout::padded_to(counts, bits);
        let layout = if ample.bits() <= width { ample } else { tight };
        tracing::debug!(bits = layout.bits(), width, "repacking keys");
        let fingerprint_bits =
            limits.fingerprint.map(|fingerprint| fingerprint.bits()).filter(|&bits| bits < width);
        self.repack(layout, width, fingerprint_bits, Threads::new(limits, states).count);
        true
    }

    fn repack(
        &mut self,
        layout: Layout,
        width: u32,
        fingerprint_bits: Option<u32>,
        threads: usize,
    ) {
        let states = std::mem::replace(self, FoundStates::placeholder());
        *self = in_any_width!(states, visited => match width {
            u64::BITS => FoundStates::Narrow(repacked(visited, layout, fingerprint_bits, threads)),
            u128::BITS => FoundStates::Double(repacked(visited, layout, fingerprint_bits, threads)),
            <Wide<4>>::BITS => FoundStates::Wide(repacked(visited, layout, fingerprint_bits, threads)),
            _ => FoundStates::Widest(repacked(visited, layout, fingerprint_bits, threads)),
        });
    }
}

/// Repacks the states, and replaces them with fingerprints if `fingerprint_bits` is given.
fn repacked<W: Word, V: Word>(
    visited: Visited<W>,
    layout: Layout,
    fingerprint_bits: Option<u32>,
    threads: usize,
) -> Visited<V> {
    match fingerprint_bits {
        Some(bits) => visited.fingerprinted(bits, threads).repacked(layout, threads),
        None => visited.repacked(layout, threads),
    }
}
