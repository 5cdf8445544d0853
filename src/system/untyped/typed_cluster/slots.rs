//! Numbers the messages in flight.

/// The messages in flight, by slot.
pub(super) struct Slots<M> {
    slots: Vec<Option<M>>,
    free: Vec<u32>,
}

impl<M> Slots<M> {
    pub(super) fn new() -> Self {
        Slots { slots: Vec::new(), free: Vec::new() }
    }

    #[inline]
    pub(super) fn insert(&mut self, message: M) -> u32 {
        if let Some(slot) = self.free.pop() {
            self.slots[slot as usize] = Some(message);
            return slot;
        }
        self.slots.push(Some(message));
        u32::try_from(self.slots.len() - 1).expect("fewer than 2^32 messages in flight")
    }

    pub(super) fn get(&self, slot: u32) -> &M {
        self.slots[slot as usize].as_ref().expect("a message in flight")
    }

    #[inline]
    pub(super) fn take(&mut self, slot: u32) -> M {
        self.free.push(slot);
        self.slots[slot as usize].take().expect("a message in flight")
    }
}
