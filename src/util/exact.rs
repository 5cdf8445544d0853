//! Exact integers in JSON. JavaScript and jq read numbers as floats, which round integers from 2^53
//! on, so those are written as strings. Both forms are read.

use std::fmt;

use serde::de::{Deserializer, Error, Unexpected, Visitor};
use serde::{Serialize, Serializer};
use serde_json::Value;

/// The first integer that a float cannot distinguish from its successor.
pub const ROUNDED_FROM: u64 = 1 << 53;

/// Returns `number` as JSON: a string if a float would round it.
pub fn json(number: u64) -> Value {
    if number < ROUNDED_FROM { Value::from(number) } else { Value::from(number.to_string()) }
}

/// Serializes a field as [`json`] does: `#[serde(with = "exact")]`.
///
/// # Errors
/// If the serializer fails.
pub fn serialize<S: Serializer>(number: &u64, serializer: S) -> Result<S::Ok, S::Error> {
    json(*number).serialize(serializer)
}

/// Deserializes a number, or a string of its digits.
///
/// # Errors
/// If the value is neither.
pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    struct Number;
    impl Visitor<'_> for Number {
        type Value = u64;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(f, "u64 or its digits as text")
        }
        fn visit_u64<E: Error>(self, number: u64) -> Result<u64, E> {
            Ok(number)
        }
        fn visit_i64<E: Error>(self, number: i64) -> Result<u64, E> {
            u64::try_from(number).map_err(|_| E::invalid_value(Unexpected::Signed(number), &self))
        }
        fn visit_str<E: Error>(self, text: &str) -> Result<u64, E> {
            text.parse().map_err(|_| E::invalid_value(Unexpected::Str(text), &self))
        }
    }
    deserializer.deserialize_any(Number)
}
