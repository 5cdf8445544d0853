//! Persistence of a node's state in a file.

use std::io::{self, Error, ErrorKind};
use std::path::PathBuf;

use splitbrain::counterexample::{what_has_changed, write_atomically};
use splitbrain::serde::Serialize;
use splitbrain::serde::de::DeserializeOwned;
use splitbrain::{NodeId, Protocol};

use crate::json::{decode, encode};

/// A node's ID and the size of its cluster.
type Place = (NodeId, usize);

/// Where a node's state is kept.
#[derive(Debug)]
pub(crate) struct File<P: Protocol> {
    path: PathBuf,
    place: Place,
    /// The contents of the file, if it exists.
    kept: Option<P::State>,
    text: fn(Place, &P::State) -> io::Result<String>,
}

impl<P: Protocol<State: Serialize + DeserializeOwned>> File<P> {
    /// Opens the state file of the node at `place`. The file need not exist.
    pub(crate) fn open(path: PathBuf, place: Place) -> io::Result<File<P>> {
        let unfit =
            |what: String| Error::new(ErrorKind::InvalidData, format!("{} {what}", path.display()));
        let kept = match std::fs::read(&path) {
            Ok(text) => {
                let (whose, state) = decode::<Place, P::State>(&text).map_err(|error| {
                    let (line, column, what) =
                        (error.line(), error.column(), what_has_changed(&error));
                    unfit(format!("has no state: {what} (line {line}, column {column})"))
                })?;
                if whose != place {
                    let ((node, of), (me, nodes)) = (whose, place);
                    let what = format!("belongs to {node} of {of} nodes, not to {me} of {nodes}");
                    return Err(unfit(what));
                }
                Some(state)
            }
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(error) => return Err(unfit(format!("cannot be read: {error}"))),
        };
        Ok(File { path, place, kept, text: encode })
    }
}

impl<P: Protocol> File<P> {
    /// Returns the last saved state, if any.
    pub(crate) fn kept(&self) -> Option<&P::State> {
        self.kept.as_ref()
    }

    /// Saves `state`. It is durable when this returns.
    pub(crate) fn keep(&mut self, state: &P::State) -> io::Result<()> {
        if self.kept() != Some(state) {
            let text = (self.text)(self.place, state)?;
            write_atomically(&self.path, &text).map_err(Error::other)?;
            self.kept = Some(state.clone());
        }
        Ok(())
    }
}
