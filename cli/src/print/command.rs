//! Builds commands that the user can paste into a shell.

use std::fmt::Display;

use splitbrain::internal::shell;

/// Builds the commands that open a counterexample.
#[derive(Clone, Copy)]
pub(crate) struct Opener {
    /// The name of this program.
    pub(crate) name: &'static str,
    /// What follows the file, such as ` --cluster cluster.toml`.
    pub(crate) flags: &'static str,
}

impl Opener {
    /// Returns `command` for the counterexample at `path`.
    pub(crate) fn open(self, command: &str, path: impl Display) -> Command {
        Command(format!("{}{}", Command::new(self.name, command).file(path), self.flags))
    }
}

/// A command of this program.
#[derive(Clone)]
pub(crate) struct Command(String);

impl Command {
    /// Starts a command without arguments.
    pub(crate) fn new(program: &str, command: &str) -> Command {
        Command(format!("{program} {command}"))
    }

    /// Appends a name.
    pub(crate) fn name(self, name: &str) -> Command {
        Command(format!("{self} {}", shell::word(name)))
    }

    /// Appends a path.
    pub(crate) fn file(self, path: impl Display) -> Command {
        Command(format!("{self} {}", shell::path(&path.to_string())))
    }

    /// Appends a flag.
    pub(crate) fn flag(self, flag: &str) -> Command {
        Command(format!("{self} --{flag}"))
    }

    /// Appends a flag and its value.
    pub(crate) fn option(self, flag: &str, value: impl Display) -> Command {
        let value = value.to_string();
        // As a separate word, the value would be parsed as a flag.
        let separator = if value.starts_with('-') { '=' } else { ' ' };
        Command(format!("{self} --{flag}{separator}{}", shell::word(&value)))
    }
}

impl Display for Command {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}
