//! Maelstrom's messages: one JSON object per line.

use std::fmt;
use std::sync::Arc;

use serde::Deserialize;
use serde_json::value::RawValue;
use splitbrain::data;

use crate::json::excerpt;
use crate::services::ServiceName;

/// The sender or the receiver of a message.
#[data(Copy)]
pub(crate) enum Address {
    /// A node, by its index.
    Node(usize),
    Service(ServiceName),
    /// A client. The first ones initialize the node with the same index.
    Client(usize),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Message {
    /// The sender that the message names. A node may forward a request under the client's name.
    pub src: Address,
    pub dest: Address,
    /// A JSON object.
    pub body: Arc<str>,
}

/// Why a line is not a message.
#[data(Copy)]
pub(crate) enum LineError {
    NotJson,
    Fields,
    Body,
    /// This field has an unknown address.
    Address(&'static str),
}

impl Message {
    pub fn involves_client(&self) -> bool {
        matches!(self.src, Address::Client(_)) || matches!(self.dest, Address::Client(_))
    }

    /// Parses a line of a node's stdout. An error's text completes a sentence that starts with the node.
    pub fn parse(
        line: &str,
        find: impl Fn(&str) -> Option<Address>,
    ) -> Result<Message, (LineError, String)> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields, expecting = "an object with `src`, `dest` and `body`")]
        struct Line<'a> {
            src: String,
            dest: String,
            #[serde(borrow)]
            body: &'a RawValue,
            #[serde(default, rename = "id")]
            _id: i64,
        }
        let invalid = |error, why: String| {
            (error, format!("printed an invalid message ({why}): {}", excerpt(line)))
        };
        let parsed = match serde_json::from_str::<Line<'_>>(line) {
            _ if !line.trim_start().starts_with('{') => Err((LineError::NotJson, not_json(line))),
            Ok(parsed) => Ok(parsed),
            Err(error) if error.is_data() => {
                Err(invalid(LineError::Fields, excerpt(&error.to_string())))
            }
            Err(_) => Err((LineError::NotJson, not_json(line))),
        }?;
        if !parsed.body.get().starts_with('{') {
            return Err(invalid(LineError::Body, "`body` is not an object".to_string()));
        }
        let find = |field: &'static str, name: &str| {
            find(name).ok_or_else(|| {
                invalid(
                    LineError::Address(field),
                    format!("`{field}` is no node, service or client"),
                )
            })
        };
        Ok(Message {
            src: find("src", &parsed.src)?,
            dest: find("dest", &parsed.dest)?,
            body: parsed.body.get().into(),
        })
    }
}

fn not_json(line: &str) -> String {
    format!(
        "printed `{}` to stdout, which is not a JSON object. Print one message per line to \
         stdout, and everything else to stderr",
        excerpt(line)
    )
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&excerpt(&self.body))
    }
}
