//! Serialization of type-erased values.
//!
//! The code for files is compiled once. Each type of a protocol only reads and writes its own JSON.

use std::sync::Arc;

use serde::Serialize;
use serde_json::{Result, from_str};

use crate::protocol::{Data, Embeds, Protocol, Saved};
use crate::scenario::Scenario;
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
pub trait Files: Send + Sync {
    fn read(&self, sort: ValueRole, json: &str) -> Result<Value>;
    fn write(&self, sort: ValueRole, value: &Value) -> Result<String>;
    /// Reads a protocol's configuration, without the functions of a scenario.
    fn read_protocol(&self, json: &str) -> Result<AnyProtocol>;
    fn write_protocol(&self, protocol: &AnyProtocol) -> Result<String>;
}

/// The implementation of [`Files`] for the protocol `P`.
pub struct Of<P: Protocol>(pub(crate) Adapter<P>);

impl<P: Saved> Of<P> {
    pub(crate) fn new() -> Of<P> {
        Of(Adapter::new())
    }

    /// Wraps a protocol that has no scenario, such as one read from a file.
    fn wrap(&self, protocol: P) -> AnyProtocol {
        self.0.wrap(Scenario::new("", protocol, 1), Some(Arc::new(Of(self.0))))
    }
}

fn write<T: Serialize + Data>(value: &Value) -> Result<String> {
    serde_json::to_string(value.as_typed::<T>())
}

impl<P: Saved> Files for Of<P> {
    fn read(&self, sort: ValueRole, json: &str) -> Result<Value> {
        match sort {
            ValueRole::Message => from_str(json).map(self.0.message),
            ValueRole::Timer => from_str(json).map(self.0.timer),
            ValueRole::Input => from_str(json).map(self.0.input),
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
        from_str(json).map(|protocol| self.wrap(protocol))
    }

    fn write_protocol(&self, protocol: &AnyProtocol) -> Result<String> {
        serde_json::to_string(Embeds::<P>::inner(protocol))
    }
}

impl AnyProtocol {
    /// Wraps a protocol that has no scenario, such as one read from a file.
    pub(crate) fn by_itself<P: Saved>(protocol: P) -> AnyProtocol {
        Of::new().wrap(protocol)
    }
}
