//! Finds the programs that shell scripts and wrappers start, and their data.
//!
//! A script can keep a command in a variable or pass it to a function, so every word counts that
//! names a program in the caller's `PATH`.

use std::collections::BTreeSet;
use std::path::Path;

use super::{Discovery, SHELLS, file_name, parent, read_script};
use crate::executable::CommandLine;

/// The programs whose arguments are another command.
const WRAPPERS: [&str; 9] =
    ["env", "flock", "ionice", "nice", "nohup", "setsid", "stdbuf", "taskset", "timeout"];
/// The folders of a prefix that its programs may use.
const PREFIX: [&str; 7] = ["bin", "etc", "lib", "lib64", "libexec", "sbin", "share"];
const SEPARATORS: &str = " \t\r\"'`;=:(){}|&<>\\";

impl Discovery {
    pub(super) fn add_started_programs(&mut self, program: &Path, line: &CommandLine) {
        if SHELLS.iter().chain(&WRAPPERS).any(|name| *name == file_name(program)) {
            line.args.iter().for_each(|argument| self.search(argument, &self.base.clone()));
            self.scripts.extend(line.args.iter().map(|argument| self.base.join(argument)));
        }
        let mut searched = BTreeSet::new();
        while let Some(script) = self.scripts.pop() {
            if let Ok(script) = script.canonicalize()
                && searched.insert(script.clone())
                && let Some(text) = read_script(&script).filter(|text| !text.contains('\0'))
            {
                self.search(&text, parent(&script));
            }
        }
        self.installations.clone().iter().for_each(|programs| self.add_prefixes(programs));
    }

    /// Adds the programs in the text of a script, and queues the scripts that it includes.
    fn search(&mut self, text: &str, folder: &Path) {
        for line in text.lines().filter(|line| !line.trim_start().starts_with('#')) {
            let mut includes = false;
            for word in line.split(|letter| SEPARATORS.contains(letter)) {
                // The default in `${NAME:-word}`.
                let default = word.strip_prefix('-').filter(|_| line.contains(&format!(":{word}")));
                let word = default.unwrap_or(word);
                if includes {
                    let sibling = folder.join(file_name(Path::new(word)));
                    self.scripts.extend([self.base.join(word), sibling]);
                }
                includes |= [".", "source"].contains(&word) || SHELLS.contains(&word);
                if !word.is_empty() && !word.contains('$') && self.guesses.insert(word.into()) {
                    // The word may be no program, or the script may never reach it.
                    let _ = self.add_program(word, 0);
                    // A script may extend `PATH` itself.
                    if word.starts_with('/') && Path::new(word).is_dir() {
                        self.add_installation(Path::new(word));
                    }
                }
            }
        }
    }

    /// Adds the prefix of a folder such as `PREFIX/bin` or `PREFIX/lib/postgresql/15/bin`.
    fn add_prefixes(&mut self, programs: &Path) {
        let library = programs.ancestors().find(|folder| file_name(folder) == "lib");
        let home = std::env::home_dir().unwrap_or_default();
        for prefix in library.into_iter().chain([programs]).map(parent) {
            // These have the settings and data of unrelated programs.
            if ![Path::new("/"), Path::new("/var"), &home, &home.join(".local")].contains(&prefix) {
                PREFIX.iter().for_each(|name| self.allow(&prefix.join(name)));
                // A server in `sbin` starts its tools in `bin`.
                let folders = std::env::split_paths(&self.search_path).enumerate();
                self.path.extend(
                    folders
                        .filter(|(_, folder)| *folder == prefix.join("bin") && folder != programs),
                );
            }
        }
    }
}
