//! The ids of nodes and clients.

use std::fmt::{self, Debug};

use serde::{Deserialize, Serialize};

use crate::util::errors::ParseError;

/// The id of a node, printed as `n0`, `n1`, … [`NodeId::at`] creates one from a `usize`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct NodeId(pub u8);

impl NodeId {
    /// Returns the node's index in the cluster, from 0.
    #[inline(always)]
    pub fn index(self) -> usize {
        self.0 as usize
    }

    /// Returns the id of the node at `index`.
    ///
    /// # Panics
    /// If `index` is above 255.
    #[inline]
    pub fn at(index: usize) -> NodeId {
        NodeId(u8::try_from(index).expect("a cluster has at most 256 nodes"))
    }

    /// Parses an id in exactly its printed form.
    pub(crate) fn parse_exact(word: &str) -> Option<NodeId> {
        let node = NodeId(word.strip_prefix('n')?.parse().ok()?);
        (node.to_string() == word).then_some(node)
    }
}

/// The id of a client or operator that sends inputs to nodes, printed as `c0`, `c1`, …
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct ClientId(pub u8);

/// Implements printing, parsing and serde for an id with a one-letter prefix.
macro_rules! impl_id_format {
    ($id:ident, $prefix:literal, $what:literal) => {
        impl fmt::Display for $id {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, concat!($prefix, "{}"), self.0)
            }
        }

        impl Debug for $id {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(self, f)
            }
        }

        impl std::str::FromStr for $id {
            type Err = ParseError;
            fn from_str(text: &str) -> Result<Self, ParseError> {
                text.strip_prefix($prefix)
                    .and_then(|number| number.parse().ok())
                    .map($id)
                    .ok_or_else(|| ParseError(format!(concat!("`{}` is not a ", $what), text)))
            }
        }

        impl Serialize for $id {
            fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                to.collect_str(self)
            }
        }

        impl<'de> Deserialize<'de> for $id {
            fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                let text = String::deserialize(from)?;
                text.parse().map_err(serde::de::Error::custom)
            }
        }
    };
}

impl_id_format!(NodeId, "n", "node: write n0, n1, n2 and so on");
impl_id_format!(ClientId, "c", "client: write c0, c1, c2 and so on");
