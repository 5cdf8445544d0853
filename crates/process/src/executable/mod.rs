//! Linux programs in any language as nodes.
//!
//! [Resolve](Command::resolve) a [`Command`] in the test, keep the [`Executable`] in your
//! [`Program`](crate::Program), and pass it to [`Host::exec`](crate::Host::exec).
//!
//! ```no_run
//! use splitbrain::{Nothing, data};
//! use splitbrain_process::executable::Command;
//! use splitbrain_process::{Executable, Host, Process, Program};
//!
//! #[data(Saved)]
//! struct Store(Executable);
//!
//! impl Program for Store {
//!     type Input = Nothing;
//!     type Event = Nothing;
//!
//!     fn run(self, host: Host<Self>) {
//!         host.exec(&self.0)
//!     }
//! }
//!
//! let server = Command::new("python3").arg("server.py").folder("store").resolve().unwrap();
//! Process::scenario("store", Store(server), &["a", "b"]).simulate(100, 1).assert_holds();
//! ```

mod discovery;
mod error;
pub(crate) mod format;
pub(crate) mod hashes;
pub(crate) mod launch;
mod log_tail;
pub(crate) mod registry;
pub(crate) mod streams;
mod surroundings;

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::path::PathBuf;

use serde::{Deserialize, Serialize, Serializer};
use splitbrain::data;

pub use error::ResolveError;
pub use hashes::Difference;
pub use log_tail::{CrashSignature, LogTail, date_advice};
pub use streams::{Failure, Streams};

/// The path at which a node sees the [folder](Command::folder) of its command.
pub const FOLDER: &str = "/app";

/// The part of a command that is saved and compared.
#[data(Saved)]
#[derive(Default)]
pub(crate) struct CommandLine {
    pub program: String,
    args: Vec<String>,
    env: BTreeMap<String, String>,
    current_dir: Option<String>,
}

/// A builder of an [`Executable`].
#[derive(Clone, Debug)]
#[must_use]
pub struct Command {
    line: CommandLine,
    folder: Option<PathBuf>,
    hidden: Vec<String>,
    readable: Vec<PathBuf>,
}

impl Command {
    /// Creates a command for an ELF file or a script. A name without `/` is looked up in `PATH`.
    /// A relative path starts at the [folder](Self::folder), if there is one.
    pub fn new(program: impl Into<String>) -> Command {
        let line = CommandLine { program: program.into(), ..CommandLine::default() };
        Command { line, folder: None, hidden: Vec::new(), readable: Vec::new() }
    }

    /// Adds an argument.
    pub fn arg(self, arg: impl Into<String>) -> Command {
        self.args([arg])
    }

    /// Adds arguments.
    pub fn args(mut self, args: impl IntoIterator<Item: Into<String>>) -> Command {
        self.line.args.extend(args.into_iter().map(Into::into));
        self
    }

    /// Sets an environment variable. None is inherited from the test.
    pub fn env(mut self, name: impl Into<String>, value: impl Into<String>) -> Command {
        self.line.env.insert(name.into(), value.into());
        self
    }

    /// Shows a real folder at [`FOLDER`], which becomes the default working directory. Its real
    /// path is not saved, so a counterexample replays from a copy.
    ///
    /// Up to three `..` lead from it to `lib`, `node_modules`, `package.json` and
    /// [readable](Self::readable) paths, which therefore also appear in the node's root.
    pub fn folder(mut self, path: impl Into<PathBuf>) -> Command {
        self.folder = Some(path.into());
        self
    }

    /// Hides a relative path in the [folder](Self::folder), such as the place of saved results.
    pub fn hide(mut self, path: impl Into<String>) -> Command {
        self.hidden.push(path.into());
        self
    }

    /// Sets the working directory in the node. If it does not exist, it starts empty.
    pub fn current_dir(mut self, path: impl Into<String>) -> Command {
        self.line.current_dir = Some(path.into());
        self
    }

    /// Shows another real file or folder at its own path. A relative path starts at the
    /// [folder](Self::folder), if there is one.
    pub fn readable(mut self, path: impl Into<PathBuf>) -> Command {
        self.readable.push(path.into());
        self
    }

    /// Finds the program, its interpreter and their libraries, and allows nodes to run it.
    ///
    /// The shim of a version manager, such as pyenv, is resolved by running the manager's `which`
    /// command on the real machine.
    ///
    /// # Errors
    /// If Linux could not start the program, or a listed path does not exist.
    pub fn resolve(self) -> Result<Executable, ResolveError> {
        let id = registry::register(discovery::resolve(&self)?);
        Ok(Executable { line: self.line, id: Uncompared(Some(id)) })
    }
}

/// A program that nodes may [execute](crate::Host::exec).
///
/// It is saved and compared as its command line. A deserialized value runs only if this process
/// has resolved an equal command, so a counterexample file cannot choose what is executed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
#[serde(transparent)]
pub struct Executable {
    pub(crate) line: CommandLine,
    #[serde(skip)]
    id: Uncompared<Option<registry::Id>>,
}

impl Executable {
    /// Returns the programs in the caller's `PATH` that its nodes have looked for in vain so far.
    pub fn missed_programs(&self) -> Vec<PathBuf> {
        self.id.0.map(registry::missed_programs).unwrap_or_default()
    }
}

impl Serialize for Executable {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        registry::note_serialized(self);
        self.line.serialize(serializer)
    }
}

impl fmt::Debug for Executable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.line.fmt(f)
    }
}

/// A field that is not part of the identity of its owner.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Uncompared<T>(pub T);

impl<T> Uncompared<Option<T>> {
    pub fn is_none(&self) -> bool {
        self.0.is_none()
    }
}

impl<T> PartialEq for Uncompared<T> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<T> Eq for Uncompared<T> {}

impl<T> PartialOrd for Uncompared<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T> Ord for Uncompared<T> {
    fn cmp(&self, _: &Self) -> Ordering {
        Ordering::Equal
    }
}

impl<T> Hash for Uncompared<T> {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl<T> fmt::Debug for Uncompared<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("_")
    }
}
