//! The attribute `#[data]`, on the less usual forms of Rust.

use std::marker::PhantomData;

use splitbrain::{Compact, data};
use test_support::files::{read_text, repository};

trait Key {
    type Value;
}

impl Key for u16 {
    type Value = u8;
}

#[data(Compact)]
struct Slot<K: Key<Value = u8>> {
    key: K,
}

#[data(Compact)]
enum Entry<K, const N: usize = 2>
where
    K: Key<Value: Compact>,
{
    Empty,
    Full([K; N], K::Value),
}

#[test]
fn a_compact_type_may_have_any_bounds() {
    fn is_compact(_: &impl Compact) {}
    is_compact(&Slot { key: 1_u16 });
    is_compact(&vec![Entry::Empty, Entry::Full([1_u16, 2], 3)]);
}

#[data(Copy, Saved, Named)]
#[allow(non_camel_case_types)]
enum Bug {
    ForgotVote = 1 << 2,
    Figure_8,
    Lost_Write,
    Überholt,
    r#loop,
}

#[test]
fn a_variant_has_the_same_name_in_files() {
    assert_eq!(Bug::Figure_8.name(), "figure-8");
    for bug in Bug::ALL {
        assert_eq!(serde_json::to_value(bug).unwrap(), bug.name());
        assert_eq!(Bug::named(bug.name()), Some(bug));
    }
}

macro_rules! log_of {
    ($entries:ty) => {
        #[data(core::default::Default)]
        struct Log {
            r#type: PhantomData<fn(u8) -> u8>,
            entries: $entries,
        }
    };
}
log_of!(Vec<u8>);

#[test]
fn a_clone_reuses_the_memory_of_its_target() {
    let mut log = Log { entries: Vec::with_capacity(100), ..Log::default() };
    log.clone_from(&Log { entries: vec![1], ..Log::default() });
    assert!(log.entries == [1] && log.entries.capacity() >= 100);
}

#[test]
fn a_file_opens_if_its_bug_has_an_underscore_for_a_hyphen() {
    let text = read_text(repository().join("counterexamples/raft-forgot-vote.json"));
    let former = text.replacen(r#""bug": "forgot-vote""#, r#""bug": "forgot_vote""#, 1);
    assert_ne!(former, text);
    let catalog = crate::catalog();
    let steps =
        |text| catalog.model("raft").unwrap().play_file(text, "").unwrap().look("").recorded;
    assert_eq!(steps(&former), steps(&text));
}
