//! Serialization of type-erased values.
//!
//! The code for files is compiled once. Each type of a protocol only reads and writes its own JSON.
//!
//! A saved value is plain JSON if that reads back as the same value, and otherwise
//! `{"$explicit": value}` in the encoding of [`Explicit`].

use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::sync::Arc;

use serde::de::{DeserializeOwned, DeserializeSeed, Error as _};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Deserializer, Error, Result, from_str, to_string};

use crate::protocol::{Data, Embeds, Protocol, Saved};
use crate::scenario::Scenario;
use crate::system::explicit::Explicit;
use crate::system::untyped::lenient::Lenient;
use crate::system::untyped::value::Value;
use crate::system::untyped::{Adapter, AnyProtocol};

/// The role of a value in its protocol.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ValueRole {
    /// A message.
    Message,
    /// The name of a timer.
    Timer,
    /// An input.
    Input,
}

/// Reads and writes the values of a protocol.
pub trait Codec: Send + Sync {
    fn read(&self, role: ValueRole, json: &str) -> Result<Value>;
    /// Reads an input whose names need not have serde's spelling.
    fn read_logged_input(&self, json: &serde_json::Value) -> Result<Value>;
    /// Returns plain JSON, as a real system would log it.
    fn write(&self, role: ValueRole, value: &Value) -> Result<String>;
    /// Returns JSON that [`read`](Self::read) turns into the same value.
    fn save(&self, role: ValueRole, value: &Value) -> Result<String>;
    /// Reads a protocol's configuration, without the functions of a scenario.
    fn read_protocol(&self, json: &str) -> Result<AnyProtocol>;
    fn write_protocol(&self, protocol: &AnyProtocol) -> Result<String>;
}

/// The implementation of [`Codec`] for the protocol `P`.
pub struct TypedCodec<P: Protocol>(pub(crate) Adapter<P>);

impl<P: Saved> TypedCodec<P> {
    pub(crate) fn new() -> TypedCodec<P> {
        TypedCodec(Adapter::new())
    }

    /// Wraps a protocol that has no scenario, such as one read from a file.
    fn wrap(&self, protocol: P) -> AnyProtocol {
        self.0.wrap(Scenario::new("", protocol, 1), Some(Arc::new(TypedCodec(self.0))))
    }
}

fn write<T: Serialize + Data>(value: &Value) -> Result<String> {
    to_string(value.as_typed::<T>())
}

/// The name of the only field of a value in the explicit encoding.
pub(crate) const EXPLICIT: &str = "$explicit";

/// Returns the JSON inside a value that has the explicit encoding.
#[inline]
fn explicit_part(json: &str) -> Option<&str> {
    let fields: BTreeMap<&str, &RawValue> =
        json.contains(EXPLICIT).then(|| from_str(json))?.ok()?;
    fields.get(EXPLICIT).filter(|_| fields.len() == 1).map(|raw| raw.get())
}

pub(crate) fn decode<T: DeserializeOwned>(json: &str) -> Result<T> {
    match explicit_part(json) {
        Some(json) => Explicit(PhantomData).deserialize(&mut Deserializer::from_str(json)),
        None => from_str(json),
    }
}

/// Returns JSON that [`decode`] reads back as `value`. Unless `is_exact` is set, it may lose the
/// fields that serde skips.
fn encode<T: Serialize + DeserializeOwned + Data>(value: &T, is_exact: bool) -> Result<String> {
    let explicit = |value: &T| Ok(format!("{{\"{EXPLICIT}\":{}}}", to_string(&Explicit(value))?));
    let checked = |json: Result<String>| {
        let json = json?;
        let read: T = decode(&json)?;
        if read == *value || !is_exact && explicit(&read)? == explicit(value)? {
            Ok(json)
        } else {
            Err(Error::custom(format!("it would be read back as {read:?}")))
        }
    };
    checked(to_string(value)).or_else(|error| {
        checked(explicit(value)).map_err(|_| {
            let advice = "change its type or its serde attributes";
            Error::custom(format!("{value:?} cannot be saved as JSON: {error}; {advice}"))
        })
    })
}

impl<P: Saved> Codec for TypedCodec<P> {
    fn read(&self, role: ValueRole, json: &str) -> Result<Value> {
        match role {
            ValueRole::Message => decode(json).map(self.0.message),
            ValueRole::Timer => decode(json).map(self.0.timer),
            ValueRole::Input => decode(json).map(self.0.input),
        }
    }

    fn read_logged_input(&self, json: &serde_json::Value) -> Result<Value> {
        Deserialize::deserialize(Lenient(json.clone())).map(self.0.input)
    }

    fn write(&self, role: ValueRole, value: &Value) -> Result<String> {
        match role {
            ValueRole::Message => write::<P::Message>(value),
            ValueRole::Timer => write::<P::Timer>(value),
            ValueRole::Input => write::<P::Input>(value),
        }
    }

    fn save(&self, role: ValueRole, value: &Value) -> Result<String> {
        // A replay finds a message or a timer by comparing it with those that are pending.
        match role {
            ValueRole::Message => encode::<P::Message>(value.as_typed(), true),
            ValueRole::Timer => encode::<P::Timer>(value.as_typed(), true),
            ValueRole::Input => encode::<P::Input>(value.as_typed(), false),
        }
    }

    fn read_protocol(&self, json: &str) -> Result<AnyProtocol> {
        decode(json).map(|protocol| self.wrap(protocol))
    }

    fn write_protocol(&self, protocol: &AnyProtocol) -> Result<String> {
        encode(Embeds::<P>::inner(protocol), false)
    }
}

impl AnyProtocol {
    /// Wraps a protocol that has no scenario, such as one read from a file.
    pub(crate) fn standalone<P: Saved>(protocol: P) -> AnyProtocol {
        TypedCodec::new().wrap(protocol)
    }
}
