//! Persistence of a node's state in a file.

use std::io::{self, Error, ErrorKind};
use std::path::PathBuf;

use splitbrain::internal::input::{FileKind, Input};
use splitbrain::internal::{what_has_changed, write_whole};
use splitbrain::serde::Serialize;
use splitbrain::serde::de::DeserializeOwned;
use splitbrain::{NodeId, Protocol};

use crate::json::{decode, encode};

/// A node's ID and the size of its cluster.
type Identity = (NodeId, usize);

/// Where a node's state is kept.
#[derive(Debug)]
pub(crate) struct File<P: Protocol> {
    path: PathBuf,
    identity: Identity,
    /// The contents of the file, if it exists.
    saved: Option<P::State>,
    serialize: fn(Identity, &P::State) -> io::Result<String>,
}

impl<P: Protocol<State: Serialize + DeserializeOwned>> File<P> {
    /// Opens the state file of the node at `identity`. The file need not exist.
    pub(crate) fn open(path: PathBuf, identity: Identity) -> io::Result<File<P>> {
        let invalid = |message: String| {
            Error::new(ErrorKind::InvalidData, format!("{} {message}", path.display()))
        };
        let saved = match Input::open(&path, FileKind::State).and_then(Input::text) {
            Ok(text) => {
                let (owner, state) =
                    decode::<Identity, P::State>(text.as_bytes()).map_err(|error| {
                        let line = error.line();
                        let column = error.column();
                        let message = what_has_changed(&error);
                        invalid(format!("has no state: {message} (line {line}, column {column})"))
                    })?;
                if owner != identity {
                    let ((node, size), (me, nodes)) = (owner, identity);
                    let message =
                        format!("belongs to {node} of {size} nodes, not to {me} of {nodes}");
                    return Err(invalid(message));
                }
                Some(state)
            }
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(error) => return Err(invalid(format!("cannot be read: {error}"))),
        };
        Ok(File { path, identity, saved, serialize: encode })
    }
}

impl<P: Protocol> File<P> {
    /// Returns the last saved state, if any.
    pub(crate) fn saved(&self) -> Option<&P::State> {
        self.saved.as_ref()
    }

    /// Saves `state`. It is durable when this returns.
    pub(crate) fn save(&mut self, state: &P::State) -> io::Result<()> {
        if self.saved() != Some(state) {
            let text = (self.serialize)(self.identity, state)?;
            write_whole(&self.path, &text).map_err(Error::other)?;
            self.saved = Some(state.clone());
        }
        Ok(())
    }
}
