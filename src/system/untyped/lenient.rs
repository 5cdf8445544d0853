//! Deserializes a value as a log may spell it.
//!
//! The type says which names it expects, so those match regardless of case, `_` and `-`. The names
//! of types, which `Debug` prints, are skipped. That may drop a part of the value, so the caller
//! compares the result with the log.

use serde::de::value::{MapDeserializer, SeqDeserializer};
use serde::de::{
    DeserializeSeed, Deserializer, EnumAccess, Error as _, IntoDeserializer, VariantAccess, Visitor,
};
use serde_json::{Error, Result, Value as Json};

/// Returns the characters of a name in lowercase, without `_` and `-`.
pub(crate) fn normalized_chars(name: &str) -> impl Iterator<Item = char> {
    name.chars().filter(|ch| !matches!(ch, '_' | '-')).map(|ch| ch.to_ascii_lowercase())
}

/// Returns the only one of `known` that `name` spells, or else `name`.
fn respell<'a>(name: &'a str, known: &[&'a str]) -> &'a str {
    let mut similar = known.iter().filter(|it| normalized_chars(it).eq(normalized_chars(name)));
    similar.next().filter(|_| similar.next().is_none()).map_or(name, |only| only)
}

/// A logged value.
pub(super) struct Lenient(pub(super) Json);

type Entries = Vec<(Lenient, Lenient)>;

impl Lenient {
    /// Turns `{"name": inner}` into `inner`, for as long as the name `is_wrapper`.
    fn unwrapped(self, is_wrapper: &dyn Fn(&str) -> bool) -> Json {
        let only = self.0.as_object().filter(|fields| fields.len() == 1);
        match only.and_then(|fields| fields.iter().next()) {
            Some((name, inner)) if is_wrapper(name) => Lenient(inner.clone()).unwrapped(is_wrapper),
            _ => self.0,
        }
    }

    fn bare(self) -> Json {
        self.unwrapped(&|_| true)
    }

    /// Returns a number or a boolean, which is a text if it is the key of a map.
    fn scalar(self) -> Json {
        let value = self.bare();
        value.as_str().and_then(|text| text.parse().ok()).unwrap_or(value)
    }

    /// Removes the wrappers around a value with these variants or fields.
    fn named(self, known: &[&str]) -> Json {
        let inner = Lenient(self.0.clone()).unwrapped(&|it| !known.contains(&respell(it, known)));
        if inner.is_object() || inner.is_string() { inner } else { self.0 }
    }
}

fn entries(fields: serde_json::Map<String, Json>, known: &[&str]) -> Entries {
    let key = |name: &str| Lenient(respell(name, known).into());
    fields.into_iter().map(|(name, value)| (key(&name), Lenient(value))).collect()
}

fn map<'de>(entries: Entries) -> MapDeserializer<'de, <Entries as IntoIterator>::IntoIter, Error> {
    MapDeserializer::new(entries.into_iter())
}

impl IntoDeserializer<'_, Error> for Lenient {
    type Deserializer = Lenient;

    fn into_deserializer(self) -> Lenient {
        self
    }
}

macro_rules! scalars {
    ($($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
            self.scalar().$method(visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for Lenient {
    type Error = Error;

    scalars!(deserialize_bool deserialize_f32 deserialize_f64);
    scalars!(deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64 deserialize_i128);
    scalars!(deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 deserialize_u128);
    serde::forward_to_deserialize_any!(bytes byte_buf identifier ignored_any);

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        self.0.deserialize_any(visitor)
    }

    fn deserialize_char<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let value = self.bare();
        match value.as_str().and_then(|text| text.strip_prefix('\'')?.strip_suffix('\'')) {
            Some(unquoted) => visitor.visit_str(unquoted),
            None => Lenient(value).deserialize_str(visitor),
        }
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self.bare() {
            Json::Number(number) => visitor.visit_string(number.to_string()),
            other => other.deserialize_str(visitor),
        }
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        self.deserialize_str(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.0.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value> {
        visitor.visit_unit()
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &str,
        visitor: V,
    ) -> Result<V::Value> {
        visitor.visit_newtype_struct(Lenient(self.unwrapped(&|it| respell(it, &[name]) == name)))
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let items = match self.bare() {
            Json::Array(items) => items,
            // `Debug` prints an empty set like an empty map.
            Json::Object(fields) if fields.is_empty() => Vec::new(),
            other => return Err(Error::custom(format!("expected a list, not {other}"))),
        };
        SeqDeserializer::new(items.into_iter().map(Lenient)).deserialize_any(visitor)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &str,
        _: usize,
        visitor: V,
    ) -> Result<V::Value> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_map(map(match self.0 {
            Json::Object(fields) => entries(fields, &[]),
            Json::Array(items) if items.is_empty() => Vec::new(),
            other => return Err(Error::custom(format!("expected a map, not {other}"))),
        }))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        known: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        let fields = match self.named(known) {
            Json::Object(fields) => entries(fields, known),
            _ => Vec::new(),
        };
        // Serde would guess that a missing `Option` is `None`.
        let missing = known.iter().find(|name| fields.iter().all(|(key, _)| key.0 != **name));
        let value = visitor.visit_map(map(fields))?;
        missing.map_or(Ok(value), |name| Err(Error::missing_field(name)))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &str,
        known: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        visitor.visit_enum(Variant::new(self.named(known), known)?)
    }
}

/// A variant of an enum. It has no content if the log gives only its name.
struct Variant {
    name: Json,
    content: Option<Lenient>,
}

impl Variant {
    fn new(value: Json, known: &[&str]) -> Result<Variant> {
        match value {
            Json::String(name) => Ok(Variant { name: respell(&name, known).into(), content: None }),
            Json::Object(fields) if fields.len() == 1 => {
                let (Lenient(name), content) = entries(fields, known).remove(0);
                Ok(Variant { name, content: Some(content) })
            }
            other => Err(Error::custom(format!("expected the name of a variant, not {other}"))),
        }
    }

    fn content(self) -> Result<Lenient> {
        self.content.ok_or_else(|| Error::custom(format!("{} lacks its fields", self.name)))
    }
}

impl<'de> EnumAccess<'de> for Variant {
    type Error = Error;
    type Variant = Variant;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Variant)> {
        Ok((seed.deserialize(self.name.clone())?, self))
    }
}

impl<'de> VariantAccess<'de> for Variant {
    type Error = Error;

    fn unit_variant(self) -> Result<()> {
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value> {
        seed.deserialize(self.content()?)
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value> {
        self.content()?.deserialize_seq(visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        known: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        self.content()?.deserialize_struct("", known, visitor)
    }
}
