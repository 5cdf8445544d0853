//! Matches log lines with a step's messages and events. A partial line may match several.

/// Returns whether a line matches a value, both given by index.
pub(super) type Fit<'a> = &'a dyn Fn(usize, usize) -> bool;

/// A bipartite matching of lines to values.
#[derive(Clone)]
pub(super) struct Pairing {
    /// The line matched to each value.
    pub(super) said_of: Vec<Option<usize>>,
    /// The free value that was taken last. Lines are mostly in order, so the next search starts
    /// here.
    pub(super) taken: usize,
}

impl Pairing {
    pub(super) fn of(values: usize) -> Pairing {
        Pairing { said_of: vec![None; values], taken: 0 }
    }

    /// Matches one more line along an augmenting path that ends at a free value that is `wanted`.
    /// Returns whether there is one.
    pub(super) fn add(
        &mut self,
        said: usize,
        fits: Fit<'_>,
        wanted: &dyn Fn(usize) -> bool,
    ) -> bool {
        self.place(said, fits, wanted, &mut Vec::new())
    }

    fn place(
        &mut self,
        said: usize,
        fits: Fit<'_>,
        wanted: &dyn Fn(usize) -> bool,
        tried: &mut Vec<usize>,
    ) -> bool {
        let mut values = (self.taken..self.said_of.len()).chain(0..self.taken);
        let free = values.clone().find(|&it| self.is_free(it) && wanted(it) && fits(said, it));
        self.taken = free.unwrap_or(self.taken);
        let found = free.or_else(|| {
            values.find(|&value| match self.said_of[value] {
                Some(other) if !tried.contains(&value) && fits(said, value) => {
                    tried.push(value);
                    self.place(other, fits, wanted, tried)
                }
                Some(_) | None => false,
            })
        });
        found.inspect(|&value| self.said_of[value] = Some(said)).is_some()
    }

    pub(super) fn is_free(&self, value: usize) -> bool {
        self.said_of[value].is_none()
    }

    /// Returns up to `most` matchings, including this one, that leave different values free.
    pub(super) fn alternatives(&self, fits: Fit<'_>, most: usize) -> Vec<Pairing> {
        let (mut all, mut next, values) = (vec![self.clone()], 0, 0..self.said_of.len());
        while let Some(known) = all.get(next).cloned() {
            let pairs = || values.clone().filter_map(|it| Some((it, known.said_of[it]?)));
            let is_open =
                |it: &usize| known.is_free(*it) && pairs().any(|(_, said)| fits(said, *it));
            for (free, (value, said)) in
                values.clone().filter(is_open).flat_map(|it| pairs().map(move |pair| (it, pair)))
            {
                let mut other = known.clone();
                other.said_of[value] = None;
                let is_placed = other.add(said, fits, &|it| it == free);
                let is_same =
                    |it: &Pairing| values.clone().all(|at| it.is_free(at) == other.is_free(at));
                if is_placed && !all.iter().any(is_same) {
                    all.push(other);
                }
                if all.len() >= most {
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
    fn what_is_said_vaguely_makes_room_for_what_is_said_exactly() {
        let fits = |said: usize, value: usize| said == 0 || value == 0;
        let mut pairing = Pairing::of(2);
        assert_eq!([0, 1, 2].map(|said| pairing.add(said, &fits, &|_| true)), [true, true, false]);
        assert_eq!(pairing.said_of, [Some(1), Some(0)]);
    }

    #[test]
    fn each_set_of_values_that_may_be_meant_comes_once() {
        // One line matches the first four values, one the first two, and none the last.
        let fits = |said: usize, value: usize| value < [4, 2][said];
        let mut pairing = Pairing::of(5);
        assert!((0..2).all(|said| pairing.add(said, &fits, &|_| true)));
        let taken = |it: &Pairing| (0..5).filter(|value| !it.is_free(*value)).collect::<Vec<_>>();
        let mut all: Vec<_> = pairing.alternatives(&fits, 64).iter().map(taken).collect();
        all.sort();
        assert_eq!(all, [[0, 1], [0, 2], [0, 3], [1, 2], [1, 3]]);
        assert_eq!(pairing.alternatives(&fits, 3).len(), 3);
    }
}
