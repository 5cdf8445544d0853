//! A reorder buffer: a numbered history, and the items that arrived too early for it.

/// The number of an update, from 1; 0 stands for none.
#[splitbrain::data(Copy, Default, Saved)]
#[serde(transparent)]
pub struct Sequence(pub u32);

impl Sequence {
    /// Returns the next number.
    pub fn next(self) -> Sequence {
        Sequence(self.0 + 1)
    }
}

/// A history that accepts numbered items in sequence, whatever order they arrive in. Early items
/// are buffered and duplicates are ignored.
///
/// ```
/// use splitbrain_models::parts::in_order::{InOrder, Sequence};
///
/// let mut history = InOrder::default();
/// assert_eq!(history.offer(Sequence(2), "second"), 0, "it has to wait");
/// assert_eq!(history.offer(Sequence(1), "first"), 2, "now both are taken");
/// assert_eq!(history.taken(), ["first", "second"]);
/// ```
#[splitbrain::data]
pub struct InOrder<T> {
    taken: Vec<T>,
    /// The buffered items, sorted by number. All are beyond the next number.
    early: Vec<(Sequence, T)>,
}

impl<T> Default for InOrder<T> {
    fn default() -> Self {
        InOrder { taken: Vec::new(), early: Vec::new() }
    }
}

impl<T> InOrder<T> {
    /// Returns the accepted items, in order.
    pub fn taken(&self) -> &[T] {
        &self.taken
    }

    /// Returns the buffered items with their numbers.
    pub(crate) fn early(&self) -> &[(Sequence, T)] {
        &self.early
    }

    /// Returns the number of the last accepted item.
    pub fn last(&self) -> Sequence {
        Sequence(u32::try_from(self.taken.len()).expect("fewer than 2^32 items"))
    }

    /// Returns the accepted items after `number`.
    pub fn after(&self, number: Sequence) -> &[T] {
        &self.taken[(number.0 as usize).min(self.taken.len())..]
    }

    /// Appends an item and returns its number.
    pub fn append(&mut self, item: T) -> Sequence {
        self.taken.push(item);
        self.last()
    }

    /// Offers an item, which is buffered until its turn. Returns how many items were accepted,
    /// including buffered ones.
    pub fn offer(&mut self, number: Sequence, item: T) -> usize {
        if number <= self.last() {
            return 0;
        }
        match self.early.binary_search_by_key(&number, |(number, _)| *number) {
            Ok(_) => return 0,
            Err(index) => self.early.insert(index, (number, item)),
        }
        let before = self.taken.len();
        while self.early.first().is_some_and(|(number, _)| *number == self.last().next()) {
            self.taken.push(self.early.remove(0).1);
        }
        self.taken.len() - before
    }

    /// Discards the buffered items.
    pub fn forget_early(&mut self) {
        self.early.clear();
    }

    /// Replaces the history and discards the buffered items.
    pub fn replace(&mut self, history: Vec<T>) {
        *self = InOrder { taken: history, early: Vec::new() };
    }
}
