//! Parses JSON, and reports the keys that an object repeats with another value. `serde_json` alone
//! keeps the last.

use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::map::Entry;
use serde_json::{Map, Value as Json};

/// Returns a value, and the dotted path of each repeated key in it.
pub(super) fn parse(text: &str) -> serde_json::Result<(Json, Vec<String>)> {
    let mut parser = serde_json::Deserializer::from_str(text);
    let mut paths = Vec::new();
    let value = RepeatedKeys(&mut paths).deserialize(&mut parser)?;
    parser.end()?;
    Ok((value, paths))
}

struct RepeatedKeys<'a>(&'a mut Vec<String>);

impl<'de> DeserializeSeed<'de> for RepeatedKeys<'_> {
    type Value = Json;

    fn deserialize<D: Deserializer<'de>>(self, parser: D) -> Result<Json, D::Error> {
        parser.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for RepeatedKeys<'_> {
    type Value = Json;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Json, E> {
        Ok(Json::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Json, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Json, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Json, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Json, E> {
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Json, E> {
        Ok(value.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Json, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = access.next_element_seed(RepeatedKeys(self.0))? {
            items.push(item);
        }
        Ok(Json::Array(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Json, A::Error> {
        let mut fields = Map::new();
        while let Some(key) = access.next_key::<String>()? {
            let known = self.0.len();
            let value = access.next_value_seed(RepeatedKeys(self.0))?;
            self.0[known..].iter_mut().for_each(|path| *path = format!("{key}.{path}"));
            match fields.entry(key) {
                Entry::Vacant(entry) => drop(entry.insert(value)),
                Entry::Occupied(entry) if *entry.get() == value => {}
                Entry::Occupied(mut entry) => {
                    self.0.push(entry.key().clone());
                    entry.insert(value);
                }
            }
        }
        Ok(Json::Object(fields))
    }
}
