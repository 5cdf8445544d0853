//! A primary sends its writes to a backup, in fragments. Each bug needs particular values.

use std::collections::BTreeMap;

use splitbrain::proptest::prelude::*;
use splitbrain::*;

const PRIMARY: NodeId = NodeId(0);
const BACKUP: NodeId = NodeId(1);
/// The bytes in a fragment.
const FRAGMENT: usize = 100;
const DELIMITER: u8 = 0x7e;

#[data(Saved, Copy)]
pub enum Bug {
    /// The length of a value is sent in seven bits.
    ShortLength,
    /// A full fragment is never marked as the last.
    FullFragment,
    /// A value ends at a byte that is the delimiter.
    Unescaped,
    /// The backup keeps the first value of a key.
    KeepsFirst,
    /// An amount is sent without its sign.
    LosesSign,
    /// A positive amount is sent in 16 bits.
    Truncates,
    /// The backup takes an amount that equals the last one for a duplicate.
    ComparesAmounts,
}

#[data(Saved)]
pub enum Write {
    Put(u8, Vec<u8>),
    Add(i32),
}

pub fn writes() -> impl Strategy<Value = Write> {
    let value = prop::collection::vec(any::<u8>(), 0..200);
    prop_oneof![
        (0..16_u8, value).prop_map(|(key, value)| Write::Put(key, value)),
        (-100_000..100_000).prop_map(Write::Add),
    ]
}

#[data(Saved)]
pub enum Message {
    Fragment { key: u8, bytes: Vec<u8>, is_last: bool },
    Add(i32),
}

#[data(Default)]
pub struct State {
    pub values: BTreeMap<u8, Vec<u8>>,
    pub sum: i64,
    partial: Vec<u8>,
    last_amount: Option<i32>,
}

#[data(Saved)]
pub struct Mirror(pub Option<Bug>);

impl Protocol for Mirror {
    type State = State;
    type Message = Message;
    type Timer = Nothing;
    type Input = Write;
    type Event = Nothing;

    fn random_inputs(&self) -> Option<RandomInputs<Write>> {
        Some(RandomInputs::new(writes()).to([PRIMARY]))
    }

    fn start(&self, _: &mut Outbox<Self>) -> State {
        State::default()
    }

    fn on_input(&self, state: &mut State, write: Write, out: &mut Outbox<Self>) {
        match write {
            Write::Put(key, value) => {
                let length = match self.0 {
                    Some(Bug::ShortLength) => value.len() % 128,
                    Some(Bug::Unescaped) => value.iter().take_while(|it| **it != DELIMITER).count(),
                    _ => value.len(),
                };
                let mut fragments = Vec::from_iter(value[..length].chunks(FRAGMENT));
                fragments.resize(fragments.len().max(1), &[]);
                for (index, bytes) in fragments.iter().enumerate() {
                    let is_last = match self.0 {
                        Some(Bug::FullFragment) => bytes.len() < FRAGMENT,
                        _ => index + 1 == fragments.len(),
                    };
                    out.send(BACKUP, Message::Fragment { key, bytes: bytes.to_vec(), is_last });
                }
                state.values.insert(key, value);
            }
            Write::Add(amount) => {
                state.sum += i64::from(amount);
                let sent = match self.0 {
                    Some(Bug::LosesSign) => amount.abs(),
                    Some(Bug::Truncates) if amount > 0 => amount & 0xffff,
                    _ => amount,
                };
                out.send(BACKUP, Message::Add(sent));
            }
        }
    }

    fn on_message(&self, state: &mut State, _: NodeId, message: Message, _: &mut Outbox<Self>) {
        match message {
            Message::Fragment { key, bytes, is_last } => {
                state.partial.extend(bytes);
                if is_last {
                    let value = std::mem::take(&mut state.partial);
                    if self.0 != Some(Bug::KeepsFirst) || !state.values.contains_key(&key) {
                        state.values.insert(key, value);
                    }
                }
            }
            Message::Add(amount) => {
                let is_same = state.last_amount.replace(amount) == Some(amount);
                if self.0 != Some(Bug::ComparesAmounts) || !is_same {
                    state.sum += i64::from(amount);
                }
            }
        }
    }
}

pub fn scenario(bug: Option<Bug>) -> Scenario<Mirror> {
    let equal =
        Invariant::<Mirror>::quiescent("equal", "The backup has every write.", |_, nodes| {
            let (primary, backup) = (&nodes[0].state, &nodes[1].state);
            let is_equal = (&primary.values, primary.sum) == (&backup.values, backup.sum);
            if is_equal { Ok(()) } else { violated("they differ") }
        });
    Scenario::new("mirror", Mirror(bug), 2).links(Links::Fifo).invariant(equal)
}
