//! Quoting for printed shell commands.

/// Quotes `text` as one shell word, if necessary: `'my file.json'`.
pub fn word(text: &str) -> String {
    let plain =
        |ch: char| ch.is_alphanumeric() || "-_.,:+@".contains(ch) || std::path::is_separator(ch);
    if !text.is_empty() && text.chars().all(plain) {
        text.to_string()
    } else {
        format!("'{}'", text.replace('\'', r"'\''"))
    }
}

/// Quotes a path, and prefixes `./` if it would be taken for a flag.
pub fn path(text: &str) -> String {
    if text.starts_with('-') { word(&format!("./{text}")) } else { word(text) }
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
            assert_eq!(word(text), quoted);
        }
        assert_eq!([path("-x.json"), path("- x")], ["./-x.json", "'./- x'"]);
    }
}
