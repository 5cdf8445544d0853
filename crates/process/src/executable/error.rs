//! Why a command cannot run.

use std::path::PathBuf;
use std::{fmt, io};

/// An error of [`Command::resolve`](super::Command::resolve). Its text includes the remedy.
#[derive(Debug)]
#[non_exhaustive]
pub enum ResolveError {
    /// There is no such file, or no such program in `PATH`.
    NotFound {
        /// The name or the path.
        program: String,
    },
    /// The path is not a file with the permission to execute it.
    NotExecutable {
        /// The path.
        path: PathBuf,
    },
    /// The `#!` line of a script names no program that can run.
    BadInterpreter {
        /// The script.
        script: PathBuf,
        /// The line, without `#!`.
        line: String,
    },
    /// The file is neither a script nor an ELF file for x86-64.
    UnknownFormat {
        /// The file.
        path: PathBuf,
    },
    /// A version manager did not say which program its shim stands for.
    Shim {
        /// The shim.
        path: PathBuf,
    },
    /// A file or a folder cannot be read.
    Unreadable {
        /// Its path.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// A path is not UTF-8, a text has a NUL, or the name of a variable has `=`.
    InvalidText {
        /// The text.
        text: String,
    },
}

impl fmt::Display for ResolveError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotFound { program } if program.contains('/') => {
                write!(f, "the program `{program}` does not exist")
            }
            Self::NotFound { program } => write!(
                f,
                "`{program}` is not in PATH; install it, or give its path, such as `./{program}`"
            ),
            Self::NotExecutable { path } => {
                write!(f, "`{0}` is not an executable file; try `chmod +x {0}`", path.display())
            }
            Self::BadInterpreter { script, line } if line.ends_with('\r') => {
                write!(f, "`{}` has Windows line endings; convert them to LF", script.display())
            }
            Self::BadInterpreter { script, line } => write!(
                f,
                "`{}` starts with `#!{line}`, which cannot run; install that interpreter, or \
                 correct the line",
                script.display()
            ),
            Self::UnknownFormat { path } => write!(
                f,
                "`{}` is not a program for Linux on x86-64; a script needs a first line such as \
                 `#!/usr/bin/env python3`",
                path.display()
            ),
            Self::Shim { path } => write!(
                f,
                "`{}` is a shim, and its version manager names no program for it; select a \
                 version, or give the path of the real program",
                path.display()
            ),
            Self::Unreadable { path, source } => {
                write!(f, "cannot read `{}`: {source}", path.display())
            }
            Self::InvalidText { text } => write!(
                f,
                "{text:?} cannot be part of a command; use UTF-8 without NUL, and no `=` in the \
                 name of a variable"
            ),
        }
    }
}

impl std::error::Error for ResolveError {}
