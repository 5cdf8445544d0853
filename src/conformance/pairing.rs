//! Matches log lines with a step's messages and events. A partial line may match several.

/// Returns whether a line matches a value, both given by index.
pub(super) type Matcher<'a> = &'a dyn Fn(usize, usize) -> bool;

/// A bipartite matching of lines to values.
#[derive(Clone)]
pub(super) struct Pairing {
    /// The line matched to each value.
    pub(super) line_of: Vec<Option<usize>>,
    /// The free value that was taken last. Lines are mostly in order, so the next search starts
    /// here.
    pub(super) last_matched: usize,
}

impl Pairing {
    pub(super) fn new(values: usize) -> Pairing {
        Pairing { line_of: vec![None; values], last_matched: 0 }
    }

    /// Matches one more line along an augmenting path that ends at a free value that is `wanted`.
    /// Returns whether there is one.
    pub(super) fn add(
        &mut self,
        line: usize,
        matches: Matcher<'_>,
        wanted: &dyn Fn(usize) -> bool,
    ) -> bool {
        self.augment(line, matches, wanted, &mut Vec::new())
    }

    fn augment(
        &mut self,
        line: usize,
        matches: Matcher<'_>,
        wanted: &dyn Fn(usize) -> bool,
        visited: &mut Vec<usize>,
    ) -> bool {
        let mut values = (self.last_matched..self.line_of.len()).chain(0..self.last_matched);
        let free = values
            .clone()
            .find(|&value| self.is_free(value) && wanted(value) && matches(line, value));
        self.last_matched = free.unwrap_or(self.last_matched);
        let found = free.or_else(|| {
            values.find(|&value| match self.line_of[value] {
                Some(other) if !visited.contains(&value) && matches(line, value) => {
                    visited.push(value);
                    self.augment(other, matches, wanted, visited)
                }
                Some(_) | None => false,
            })
        });
        found.inspect(|&value| self.line_of[value] = Some(line)).is_some()
    }

    pub(super) fn is_free(&self, value: usize) -> bool {
        self.line_of[value].is_none()
    }

    /// Returns up to `limit` matchings, including this one, that leave different values free.
    pub(super) fn alternatives(&self, matches: Matcher<'_>, limit: usize) -> Vec<Pairing> {
        let mut all = vec![self.clone()];
        let mut next = 0;
        let values = 0..self.line_of.len();
        while let Some(current) = all.get(next).cloned() {
            let pairs =
                || values.clone().filter_map(|value| Some((value, current.line_of[value]?)));
            let is_open = |value: &usize| {
                current.is_free(*value) && pairs().any(|(_, line)| matches(line, *value))
            };
            for (free, (value, line)) in values
                .clone()
                .filter(is_open)
                .flat_map(|value| pairs().map(move |pair| (value, pair)))
            {
                let mut other = current.clone();
                other.line_of[value] = None;
                let is_matched = other.add(line, matches, &|value| value == free);
                let is_same = |known: &Pairing| {
                    values.clone().all(|at| known.is_free(at) == other.is_free(at))
                };
                if is_matched && !all.iter().any(is_same) {
                    all.push(other);
                }
                if all.len() >= limit {
                    return all;
                }
            }
            next += 1;
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn partial_line_is_rematched_for_exact_line() {
        let matches = |line: usize, value: usize| line == 0 || value == 0;
        let mut pairing = Pairing::new(2);
        assert_eq!(
            [0, 1, 2].map(|line| pairing.add(line, &matches, &|_| true)),
            [true, true, false]
        );
        assert_eq!(pairing.line_of, [Some(1), Some(0)]);
    }

    #[test]
    fn alternatives_are_distinct() {
        // One line matches the first four values, one the first two, and none the last.
        let matches = |line: usize, value: usize| value < [4, 2][line];
        let mut pairing = Pairing::new(5);
        assert!((0..2).all(|line| pairing.add(line, &matches, &|_| true)));
        let taken =
            |pairing: &Pairing| (0..5).filter(|value| !pairing.is_free(*value)).collect::<Vec<_>>();
        let mut all: Vec<_> = pairing.alternatives(&matches, 64).iter().map(taken).collect();
        all.sort();
        assert_eq!(all, [[0, 1], [0, 2], [0, 3], [1, 2], [1, 3]]);
        assert_eq!(pairing.alternatives(&matches, 3).len(), 3);
    }
}
