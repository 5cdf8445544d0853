//! Serialization of type-erased values.
//!
//! The code for files is compiled once. Each type of a protocol only reads and writes its own JSON.

use std::marker::PhantomData;
use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Result;

use crate::protocol::{Data, Embeds, Saved};
use crate::scenario::Scenario;
use crate::system::untyped::AnyProtocol;
use crate::system::untyped::typed::Typed;
use crate::system::untyped::value::Value;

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
pub trait Files: Send + Sync {
    fn read(&self, sort: ValueRole, json: &str) -> Result<Value>;
    fn write(&self, sort: ValueRole, value: &Value) -> Result<String>;
    /// Reads a protocol's configuration, without the functions of a scenario.
    fn read_protocol(&self, json: &str) -> Result<AnyProtocol>;
    fn write_protocol(&self, protocol: &AnyProtocol) -> Result<String>;
}

/// The implementation of [`Files`] for the protocol `P`.
pub struct Of<P>(PhantomData<fn() -> P>);

impl<P: Saved> Of<P> {
    pub(crate) fn new() -> Of<P> {
        Of(PhantomData)
    }
}

fn read<T: DeserializeOwned + Data>(json: &str) -> Result<Value> {
    serde_json::from_str::<T>(json).map(Value::of)
}

fn write<T: Serialize + Data>(value: &Value) -> Result<String> {
    serde_json::to_string(value.as_typed::<T>())
}

impl<P: Saved> Files for Of<P> {
    fn read(&self, sort: ValueRole, json: &str) -> Result<Value> {
        match sort {
            ValueRole::Message => read::<P::Message>(json),
            ValueRole::Timer => read::<P::Timer>(json),
            ValueRole::Input => read::<P::Input>(json),
        }
    }

    fn write(&self, sort: ValueRole, value: &Value) -> Result<String> {
        match sort {
            ValueRole::Message => write::<P::Message>(value),
            ValueRole::Timer => write::<P::Timer>(value),
            ValueRole::Input => write::<P::Input>(value),
        }
    }

    fn read_protocol(&self, json: &str) -> Result<AnyProtocol> {
        serde_json::from_str::<P>(json).map(AnyProtocol::by_itself)
    }

    fn write_protocol(&self, protocol: &AnyProtocol) -> Result<String> {
        serde_json::to_string(Embeds::<P>::inner(protocol))
    }
}

impl AnyProtocol {
    /// Wraps a protocol that has no scenario, such as one read from a file.
    pub(crate) fn by_itself<P: Saved>(protocol: P) -> AnyProtocol {
        let scenario = Scenario::new("", protocol, 1);
        AnyProtocol(Arc::new(Typed { scenario, files: Some(Arc::new(Of::<P>::new())) }))
    }
}
