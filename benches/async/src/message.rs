//! The messages between customer, shop and backup, and their encoding as datagrams.

use splitbrain::data;

#[data(Copy, Saved)]
pub enum Message {
    Buy(u16),
    Sold(u16),
    Copy(u16),
    Copied(u16),
}

impl Message {
    pub const LENGTH: usize = 3;

    pub fn to_bytes(self) -> [u8; Message::LENGTH] {
        let (kind, order) = match self {
            Message::Buy(order) => (0, order),
            Message::Sold(order) => (1, order),
            Message::Copy(order) => (2, order),
            Message::Copied(order) => (3, order),
        };
        let [high, low] = order.to_be_bytes();
        [kind, high, low]
    }

    pub fn from_bytes([kind, high, low]: [u8; Message::LENGTH]) -> Message {
        let order = u16::from_be_bytes([high, low]);
        match kind {
            0 => Message::Buy(order),
            1 => Message::Sold(order),
            2 => Message::Copy(order),
            _ => Message::Copied(order),
        }
    }
}
