//! The faults that only programs can have, and how files and messages name them.

use std::fmt;
use std::num::NonZeroU8;

use serde::de::value::EnumAccessDeserializer;
use serde::de::{DeserializeSeed, EnumAccess, Error, IntoDeserializer, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::protocol::NodeId;
use crate::simulate::plan::Fault;

/// A fault of one connection or thread of an unmodified program. It converts to a [`Fault`], and
/// [`Fault::program_fault`] converts it back.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[non_exhaustive]
pub enum ProgramFault {
    /// The next data to arrive on a link is delayed until the fault ends, with all that follows it
    /// on its connection. It is allowed wherever partitions are.
    Hold {
        /// The sender.
        from: NodeId,
        /// The receiver.
        to: NodeId,
    },
    /// A thread is suspended before a system call until the fault ends. It is allowed wherever
    /// pauses are.
    Stall {
        /// The node.
        node: NodeId,
        /// The number of the call among the node's next ones for files and sockets.
        #[serde(deserialize_with = "deserialize_call")]
        call: NonZeroU8,
    },
}

fn deserialize_call<'de, D: Deserializer<'de>>(deserializer: D) -> Result<NonZeroU8, D::Error> {
    NonZeroU8::deserialize(deserializer)
        .map_err(|_| D::Error::custom("`call` must be a number from 1 to 255"))
}

impl Fault {
    /// Returns the partition or pause whose rules apply to a hold or stall.
    pub(crate) fn widened(&self) -> Option<Fault> {
        Some(match self.program_fault()? {
            ProgramFault::Hold { from, to } => Fault::OneWay { from, to },
            ProgramFault::Stall { node, .. } => Fault::Pause(node),
        })
    }
}

impl fmt::Display for ProgramFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ProgramFault::Hold { from, to } => {
                write!(f, "a connection from {from} to {to} is held")
            }
            ProgramFault::Stall { node, call } => {
                write!(f, "a thread of {node} stalls at I/O call {call}")
            }
        }
    }
}

pub(super) fn serialize<S: Serializer>(fault: &Fault, serializer: S) -> Result<S::Ok, S::Error> {
    match fault.program_fault().filter(|_| serializer.is_human_readable()) {
        Some(fault) => fault.serialize(serializer),
        None => fault.serialize(serializer),
    }
}

/// Deserializes a variant of either enum.
pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Fault, D::Error> {
    if !deserializer.is_human_readable() {
        return Fault::deserialize(deserializer);
    }
    deserializer.deserialize_enum("Fault", &[], AnyFault)
}

struct AnyFault;

impl<'de> Visitor<'de> for AnyFault {
    type Value = Fault;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("enum Fault")
    }

    fn visit_enum<A: EnumAccess<'de>>(self, data: A) -> Result<Fault, A::Error> {
        let (name, content) = data.variant::<String>()?;
        let variant = EnumAccessDeserializer::new(Variant::<A> { name: &name, content });
        match name.as_str() {
            "hold" | "stall" => ProgramFault::deserialize(variant).map(Fault::from),
            _ => match Fault::deserialize(variant)? {
                fault if fault.program_fault().is_none() => Ok(fault),
                _ => Err(A::Error::custom("a slow link needs two different nodes")),
            },
        }
    }
}

/// A variant whose name has been read.
struct Variant<'a, 'de, A: EnumAccess<'de>> {
    name: &'a str,
    content: A::Variant,
}

impl<'de, A: EnumAccess<'de>> EnumAccess<'de> for Variant<'_, 'de, A> {
    type Error = A::Error;
    type Variant = A::Variant;

    fn variant_seed<V: DeserializeSeed<'de>>(
        self,
        seed: V,
    ) -> Result<(V::Value, A::Variant), A::Error> {
        let name =
            seed.deserialize(self.name.into_deserializer()).map_err(|unknown: A::Error| {
                A::Error::custom(format_args!("{unknown} or, for programs, `hold` or `stall`"))
            })?;
        Ok((name, self.content))
    }
}
