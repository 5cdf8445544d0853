//! The parent of each state, at two bits per state.
//!
//! States are numbered and expanded in the order found, so the parents' numbers never decrease. It
//! is enough to store the number of new successors of each expanded state, in unary: a one for each
//! child, and then a zero.

/// The parents of all states except the initial ones.
#[derive(Debug, Default)]
pub(super) struct Parents {
    /// The number of initial states.
    first: usize,
    bits: Vec<u64>,
    len: usize,
    /// The number of expanded states, which is the number of zero bits.
    expanded: usize,
}

impl Parents {
    /// Creates it for a search with `first` initial states.
    pub(super) fn of_search(first: usize) -> Parents {
        Parents { first, ..Parents::default() }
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
    pub(super) fn append(&mut self, later: &Parents) {
        for (word, &bits) in later.bits.iter().enumerate() {
            self.add_bits(bits, (later.len - word * 64).min(64));
        }
        self.expanded += later.expanded;
    }

    /// Removes all expanded states.
    pub(super) fn clear(&mut self) {
        self.bits.clear();
        (self.len, self.expanded) = (0, 0);
    }

    /// Records the parent of the next new state.
    pub(super) fn add_child_of(&mut self, parent: usize) {
        self.go_to(parent);
        self.add_bits(1, 1);
    }

    /// Records that the states before `state` have no more children.
    pub(super) fn go_to(&mut self, state: usize) {
        (self.expanded..state).for_each(|_| self.push(0));
    }

    /// Returns the parent of each state from `state` on, with 0 for initial states.
    pub(super) fn starting_at(&self, state: usize) -> impl Iterator<Item = usize> {
        let (mut word, mut children, passed) = (0, 0, state.saturating_sub(self.first));
        while let Some(ones) = self.bits.get(word).map(|bits| bits.count_ones() as usize)
            && children + ones <= passed
        {
            (word, children) = (word + 1, children + ones);
        }
        let ones = (word * 64..self.len).filter(|at| self.bits[at / 64] >> (at % 64) & 1 == 1);
        let parents = ones.zip(children..).map(|(at, ones_before)| at - ones_before);
        (state..self.first).map(|_| 0).chain(parents.skip(passed - children))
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
        let mut way = vec![state];
        // The zeros before a child's one count the states expanded before its parent.
        let mut parent = self.expanded;
        let mut child = self.first - 1 + self.len - self.expanded;
        for at in (0..self.len).rev() {
            if self.bits[at / 64] >> (at % 64) & 1 == 0 {
                parent -= 1;
                continue;
            }
            if way.last() == Some(&child) {
                way.push(parent);
            }
            child -= 1;
        }
        way.reverse();
        way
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
        for first in [1, 2, 5, 60] {
            let mut parents = Parents::of_search(first);
            let mut parent_of = vec![0; first];
            for (state, &count) in children.iter().enumerate() {
                let mut later = Parents::default();
                later.push(count);
                parents.append(&later);
                parent_of.extend((0..count).map(|_| state));
            }
            for state in 0..parent_of.len() {
                assert_eq!(parents.starting_at(state).collect::<Vec<_>>(), parent_of[state..]);
                let mut expected = vec![state];
                while let Some(&at) = expected.last().filter(|&&at| at >= first) {
                    expected.push(parent_of[at]);
                }
                expected.reverse();
                assert_eq!(parents.path_to(state), expected, "the path to {state} of {first}");
            }
        }
    }
}
