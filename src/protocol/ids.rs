//! The ids of nodes and clients.

use std::fmt::{self, Debug};

use serde::{Deserialize, Serialize};

use crate::util::shape::split_at_quotes;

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

    /// Replaces the node ids in `text` with names, also in a pair with a number, such as the ballot
    /// `1.n3`. An id in any other compound, such as the address `n3:80`, is kept.
    pub(crate) fn replace_ids(text: &str, name_of: &dyn Fn(NodeId) -> String) -> String {
        let mut renamed = String::new();
        let mut start = 0;
        for (dot, _) in text.match_indices('.') {
            let ends_compound = |ch: char| !ch.is_alphanumeric() && ch != '.';
            let before = text[..dot].rsplit(ends_compound).take(1);
            let halves = before.chain(text[dot..].split(ends_compound).take(1));
            let mut parts = halves.flat_map(|half| half.split('.')).filter(|part| !part.is_empty());
            if parts.all(|part| part.parse::<u64>().is_ok() || NodeId::parse_exact(part).is_some())
            {
                renamed += &NodeId::replace_standalone_ids(&text[start..=dot], name_of);
                start = dot + 1;
            }
        }
        renamed + &NodeId::replace_standalone_ids(&text[start..], name_of)
    }

    /// Replaces the node ids in `text` that are not part of a compound.
    pub(crate) fn replace_standalone_ids(text: &str, name_of: &dyn Fn(NodeId) -> String) -> String {
        let is_word_char = |ch: char| ch.is_alphanumeric() || ch == '_';
        let joins = |separator: Option<char>| matches!(separator, Some('.' | ':'));
        let mut renamed = String::new();
        let mut rest = text;
        while !rest.is_empty() {
            let (word, after) =
                rest.split_at(rest.find(|c| !is_word_char(c)).unwrap_or(rest.len()));
            let mut next = after.chars();
            let is_part = joins(renamed.chars().last())
                || joins(next.next()) && next.next().is_some_and(is_word_char);
            let node = NodeId::parse_exact(word).filter(|_| !is_part);
            // A transition system has no nodes to name.
            let name = node.map(name_of).filter(|name| !name.is_empty());
            renamed += name.as_deref().unwrap_or(word);
            let gap = after.find(is_word_char).unwrap_or(after.len());
            renamed += &after[..gap];
            rest = &after[gap..];
        }
        renamed
    }
}

/// The id of a client or operator that sends inputs to nodes, printed as `c0`, `c1`, …
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct ClientId(pub u8);

impl ClientId {
    /// Replaces the ids of the clients that have a name, except within strings.
    pub(crate) fn replace_ids(
        mut text: String,
        name_of: &dyn Fn(ClientId) -> Option<&'static str>,
    ) -> String {
        let is_word_char = |ch: char| ch.is_alphanumeric() || ch == '_';
        let mut before = text.len();
        while let Some(start) = text[..before].rfind('c') {
            let rest = text[start + 1..].trim_start_matches(|ch: char| ch.is_ascii_digit());
            let end = text.len() - rest.len();
            if let Ok(id) = text[start + 1..end].parse()
                && !rest.starts_with(is_word_char)
                && !text[..start].ends_with(is_word_char)
                && let Some(name) = name_of(ClientId(id))
                && split_at_quotes(&text[..start]).count() % 2 == 1
            {
                text.replace_range(start..end, name);
            }
            before = start;
        }
        text
    }
}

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
            type Err = String;
            fn from_str(text: &str) -> Result<Self, String> {
                text.strip_prefix($prefix)
                    .and_then(|number| number.parse().ok())
                    .map($id)
                    .ok_or_else(|| format!(concat!("`{}` is not a ", $what), text))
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
