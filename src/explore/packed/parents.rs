//! The parent of each state, at two bits per state.
//!
//! States are numbered and expanded in the order found, so the parents' numbers never decrease. It
//! is enough to store the number of new successors of each expanded state, in unary: a one for each
//! child, and then a zero.

/// The parents of all states except the initial ones.
#[derive(Debug, Default)]
pub(super) struct Parents {
    /// The number of initial states.
    initial: usize,
    bits: Vec<u64>,
    len: usize,
    /// The number of expanded states, which is the number of zero bits.
    expanded: usize,
}

impl Parents {
    /// Creates it for a search with `initial` initial states.
    pub(super) fn new(initial: usize) -> Parents {
        Parents { initial, ..Parents::default() }
    }

    /// Records that the next expanded state had `children` new successors.
    #[inline]
    pub(super) fn push(&mut self, children: u32) {
        let mut children = children as usize;
        while children >= 64 {
            self.add_bits(u64::MAX, 64);
            children -= 64;
        }
        self.add_bits((1 << children) - 1, children + 1);
        self.expanded += 1;
    }

    /// Appends the children of the next expanded states.
    pub(super) fn append(&mut self, other: &Parents) {
        for (word, &bits) in other.bits.iter().enumerate() {
            self.add_bits(bits, (other.len - word * 64).min(64));
        }
        self.expanded += other.expanded;
    }

    /// Removes all expanded states.
    pub(super) fn clear(&mut self) {
        self.bits.clear();
        self.len = 0;
        self.expanded = 0;
    }

    /// Records the parent of the next new state.
    pub(super) fn add_child_of(&mut self, parent: usize) {
        self.advance_to(parent);
        self.add_bits(1, 1);
    }

    /// Records that the states before `state` have no more children.
    pub(super) fn advance_to(&mut self, state: usize) {
        (self.expanded..state).for_each(|_| self.push(0));
    }

    /// Returns the parent of each state from `state` on, with 0 for initial states.
    pub(super) fn starting_at(&self, state: usize) -> impl Iterator<Item = usize> {
        let mut word = 0;
        let mut children = 0;
        let skipped = state.saturating_sub(self.initial);
        while let Some(ones) = self.bits.get(word).map(|bits| bits.count_ones() as usize)
            && children + ones <= skipped
        {
            word += 1;
            children += ones;
        }
        let ones = (word * 64..self.len).filter(|pos| self.bits[pos / 64] >> (pos % 64) & 1 == 1);
        let parents = ones.zip(children..).map(|(pos, ones_before)| pos - ones_before);
        (state..self.initial).map(|_| 0).chain(parents.skip(skipped - children))
    }

    /// Appends the lowest `count` bits of a word, from 1 to 64. Its other bits are zero.
    #[inline]
    fn add_bits(&mut self, bits: u64, count: usize) {
        let used = self.len % 64;
        match self.bits.last_mut() {
            Some(last) if used > 0 => {
                *last |= bits << used;
                if used + count > 64 {
                    self.bits.push(bits >> (64 - used));
                }
            }
            _ => self.bits.push(bits),
        }
        self.len += count;
    }

    /// Returns the states on the path from an initial state to `state`, including both.
    ///
    /// It scans the bits once, whatever the length of the path.
    pub(super) fn path_to(&self, state: usize) -> Vec<usize> {
        let mut path = vec![state];
        // The zeros before a child's one count the states expanded before its parent.
        let mut parent = self.expanded;
        let mut child = self.initial - 1 + self.len - self.expanded;
        for pos in (0..self.len).rev() {
            if self.bits[pos / 64] >> (pos % 64) & 1 == 0 {
                parent -= 1;
                continue;
            }
            if path.last() == Some(&child) {
                path.push(parent);
            }
            child -= 1;
        }
        path.reverse();
        path
    }

    /// Returns the size in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.bits.capacity() * 8
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_lead_through_the_parents_that_were_pushed() {
        // By state: the number of its children.
        let children = [3, 0, 2, 70, 1, 0, 0, 5, 1];
        for initial in [1, 2, 5, 60] {
            let mut parents = Parents::new(initial);
            let mut parent_of = vec![0; initial];
            for (state, &count) in children.iter().enumerate() {
                let mut other = Parents::default();
                other.push(count);
                parents.append(&other);
                parent_of.extend((0..count).map(|_| state));
            }
            for state in 0..parent_of.len() {
                assert_eq!(parents.starting_at(state).collect::<Vec<_>>(), parent_of[state..]);
                let mut expected = vec![state];
                while let Some(&pos) = expected.last().filter(|&&pos| pos >= initial) {
                    expected.push(parent_of[pos]);
                }
                expected.reverse();
                assert_eq!(parents.path_to(state), expected, "the path to {state} of {initial}");
            }
        }
    }
}
