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
        for _ in 0..children {
            self.bit(true);
        }
        self.bit(false);
        self.expanded += 1;
    }

    /// Records the parent of the next new state.
    pub(super) fn add_child_of(&mut self, parent: usize) {
        self.go_to(parent);
        self.bit(true);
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

    #[inline]
    fn bit(&mut self, one: bool) {
        if self.len.is_multiple_of(64) {
            self.bits.push(0);
        }
        *self.bits.last_mut().expect("a word") |= u64::from(one) << (self.len % 64);
        self.len += 1;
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
                parents.push(count);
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
