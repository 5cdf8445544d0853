//! Quoting for printed shell commands: for a POSIX shell or, on Windows, for cmd, PowerShell and Git
//! Bash alike.

/// Quotes `text` as one shell word, if necessary: `'my file.json'`, or `"my file.json"` on Windows.
pub fn word(text: &str) -> String {
    Quoting::NATIVE.word(text)
}

/// Quotes a path, and prefixes `./` if it would be taken for a flag. Its separators become `/`.
pub fn path(text: &str) -> String {
    Quoting::NATIVE.path(text)
}

#[derive(Clone, Copy)]
enum Quoting {
    Posix,
    /// The three shells share only double quotes, in which each still expands its variables.
    Windows,
}

impl Quoting {
    const NATIVE: Quoting = if cfg!(windows) { Quoting::Windows } else { Quoting::Posix };

    fn word(self, text: &str) -> String {
        let symbols = match self {
            Quoting::Posix => "-_.:+/,@",
            // PowerShell reads `a,b` as an array, and `@a` as a variable. Short names have a `~` inside.
            Quoting::Windows if text.starts_with('~') => "",
            Quoting::Windows => "-_.:+/~",
        };
        let is_plain = |ch: char| ch.is_alphanumeric() || symbols.contains(ch);
        match self {
            _ if !text.is_empty() && text.chars().all(is_plain) => text.to_string(),
            Quoting::Posix => format!("'{}'", text.replace('\'', r"'\''")),
            Quoting::Windows => format!("\"{}\"", text.replace('"', "\\\"")),
        }
    }

    fn path(self, text: &str) -> String {
        let text = match self {
            Quoting::Posix => text.to_string(),
            Quoting::Windows => without_verbatim_prefix(text).replace('\\', "/"),
        };
        if text.starts_with('-') { self.word(&format!("./{text}")) } else { self.word(&text) }
    }
}

/// Removes the prefix that `canonicalize` adds on Windows, and that no shell there understands.
fn without_verbatim_prefix(path: &str) -> String {
    match path.strip_prefix(r"\\?\UNC\") {
        Some(shared) => format!(r"\\{shared}"),
        None => path.strip_prefix(r"\\?\").unwrap_or(path).to_string(),
    }
}

/// Returns a command that copies a file into an existing folder on Windows.
///
/// No such command exists in all three shells. PowerShell has `copy` like cmd, and `cp` like Git Bash.
pub(crate) fn windows_copy(from: &str, to: &str, is_in_git_bash: bool) -> String {
    if is_in_git_bash {
        return format!("cp {} {}", Quoting::Windows.path(from), Quoting::Windows.path(to));
    }
    // `copy` takes a slash for the start of a flag.
    let [from, to] = [from, to].map(|path| without_verbatim_prefix(path).replace('/', "\\"));
    format!("copy \"{from}\" \"{to}\"")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_with_shell_metacharacters_are_quoted() {
        for (text, quoted) in [
            ("found/two-leaders.json", "found/two-leaders.json"),
            ("gefunden/zwölf.json", "gefunden/zwölf.json"),
            ("", "''"),
            ("my models/$HOME.json", "'my models/$HOME.json'"),
            ("it's", r"'it'\''s'"),
            ("~/a*;b", "'~/a*;b'"),
            ("-x", "-x"),
        ] {
            assert_eq!(Quoting::Posix.word(text), quoted);
        }
        let paths = ["-x.json", "- x", r"a\b"].map(|text| Quoting::Posix.path(text));
        assert_eq!(paths, ["./-x.json", "'./- x'", r"'a\b'"]);
    }

    #[test]
    fn paths_on_windows_have_slashes_and_double_quotes() {
        for (text, quoted) in [
            (r"found\chain.json", "found/chain.json"),
            (r"My Models\it's.json", r#""My Models/it's.json""#),
            (r"\\?\C:\a,b.json", r#""C:/a,b.json""#),
            (r"\\?\UNC\server\share\a.json", "//server/share/a.json"),
            (r"C:\PROGRA~1\a", "C:/PROGRA~1/a"),
            (r"~\a", r#""~/a""#),
            ("-x.json", "./-x.json"),
        ] {
            assert_eq!(Quoting::Windows.path(text), quoted);
        }

        let copy = |is_in_git_bash| windows_copy(r"C:\a b\x.json", r"C:\c/x.json", is_in_git_bash);
        assert_eq!(copy(false), r#"copy "C:\a b\x.json" "C:\c\x.json""#);
        assert_eq!(copy(true), r#"cp "C:/a b/x.json" C:/c/x.json"#);
    }
}
