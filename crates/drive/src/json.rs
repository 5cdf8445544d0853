//! Messages and states as JSON that reads back as what was written.
//!
//! A checked protocol copies its values, so a value that changes in serialization would be a bug
//! that no check can find. A pair is written as the plain array `[label, value]` if that loses
//! nothing, and otherwise as `{"explicit_options": [label, value]}` with the options of
//! [`Explicit`].

use std::fmt::Debug;
use std::io::{self, Error, ErrorKind};
use std::marker::PhantomData;

use serde_json::Deserializer;
use splitbrain::internal::explicit::Explicit;
use splitbrain::serde::Serialize;
use splitbrain::serde::de::{DeserializeOwned, DeserializeSeed};

/// The name of the only field of the explicit form.
const EXPLICIT: &str = "explicit_options";

type Fields<T> = std::collections::BTreeMap<String, T>;

/// Returns one line of JSON for `value` and its `label`: its sender or its owner.
///
/// # Errors
/// The value cannot be serialized, or would be read back as another one.
pub(crate) fn encode<L, T>(label: L, value: &T) -> io::Result<String>
where
    L: Serialize + DeserializeOwned + Copy,
    T: Serialize + DeserializeOwned + PartialEq + Debug,
{
    let explicit = |value: &T| {
        let pair = serde_json::to_string(&Explicit(&(label, value)));
        pair.map(|pair| format!("{{\"{EXPLICIT}\":{pair}}}"))
    };
    // Fields with `#[serde(skip)]` are lost on purpose, so values that serde cannot distinguish are
    // equal.
    let is_same = |read: &T| {
        read == value
            || explicit(read).is_ok_and(|read| explicit(value).is_ok_and(|written| written == read))
    };
    let plain = serde_json::to_string(&(label, value));
    let reason = match plain.and_then(|plain| Ok((decode::<L, T>(plain.as_bytes())?.1, plain))) {
        Ok((read, plain)) if is_same(&read) => return Ok(plain),
        Ok((read, _)) => format!("would be read back as {read:?}"),
        Err(error) => format!("could not be read back: {error}"),
    };
    let text = explicit(value)?;
    match decode::<L, T>(text.as_bytes()) {
        Ok((_, read)) if is_same(&read) => Ok(text),
        Ok(_) | Err(_) => Err(Error::new(
            ErrorKind::InvalidData,
            format!("{value:?} {reason}; change its type or its serde attributes"),
        )),
    }
}

/// Reads what [`encode`] wrote.
pub(crate) fn decode<L, T>(text: &[u8]) -> serde_json::Result<(L, T)>
where
    L: DeserializeOwned,
    T: DeserializeOwned,
{
    if !text.trim_ascii_start().starts_with(b"{") {
        return serde_json::from_slice(text);
    }
    let mut deserializer = Deserializer::from_slice(text);
    let mut fields = Explicit(PhantomData::<Fields<(L, T)>>).deserialize(&mut deserializer)?;
    deserializer.end()?;
    let missing = || splitbrain::serde::de::Error::custom(format!("expected `{EXPLICIT}`"));
    fields.remove(EXPLICIT).ok_or_else(missing)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use splitbrain::data;

    use super::*;

    type Vote = Option<Option<u8>>;

    #[data(Saved)]
    struct Newtype(Vote);

    #[data(Saved)]
    struct Pair(Vote, char);

    #[data(Saved)]
    enum Everywhere {
        Unit,
        Newtype(Newtype),
        Tuple(Pair, Option<()>),
        Struct {
            by_slot: BTreeMap<u8, Vote>,
            deep: Vec<Option<Vote>>,
            rest: (u128, i8, String, bool),
        },
    }

    fn round_trip<T: Serialize + DeserializeOwned + PartialEq + Debug>(value: &T) -> (String, T) {
        let text = encode(7_u8, value).expect("it can be written");
        let (label, read) = decode::<u8, T>(text.as_bytes()).expect("it can be read");
        assert_eq!(label, 7);
        (text, read)
    }

    #[test]
    fn nested_options_survive_wherever_they_are() {
        for vote in [None, Some(None), Some(Some(1))] {
            let value = vec![
                Everywhere::Unit,
                Everywhere::Newtype(Newtype(vote)),
                Everywhere::Tuple(Pair(vote, '\n'), vote.map(drop)),
                Everywhere::Struct {
                    by_slot: BTreeMap::from([(3, vote)]),
                    deep: vec![vote.map(Some), None],
                    rest: (u128::MAX, -1, "null".to_string(), true),
                },
            ];
            assert_eq!(round_trip(&value).1, value);
        }
    }

    #[test]
    fn plain_json_is_written_if_it_loses_nothing() {
        let votes: [Vote; 3] = [None, Some(Some(1)), Some(None)];
        let written = votes.map(|vote| round_trip(&vote).0);
        assert_eq!(written, ["[7,null]", "[7,1]", r#"{"explicit_options":[7,[null]]}"#]);
    }

    #[test]
    fn a_skipped_field_is_lost_without_an_error() {
        #[data(Saved)]
        struct Cached {
            vote: Vote,
            #[serde(skip)]
            cache: u8,
        }
        for vote in [None, Some(None)] {
            assert_eq!(round_trip(&Cached { vote, cache: 1 }).1, Cached { vote, cache: 0 });
        }
    }

    #[test]
    fn value_that_cannot_round_trip_is_rejected() {
        #[data(Saved)]
        #[serde(tag = "kind")]
        enum Tagged {
            Accepted { vote: Vote },
        }
        let error = encode(0_u8, &Tagged::Accepted { vote: Some(None) }).expect_err("it is lost");
        assert!(error.to_string().contains("Accepted { vote: None }"), "{error}");
    }
}
