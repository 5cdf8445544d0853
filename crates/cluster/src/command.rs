//! Splits a command into arguments. No shell runs it, so what only a shell understands is refused.

use serde::Deserialize;

const SHELLS: [&str; 5] = ["ash", "bash", "dash", "sh", "zsh"];

#[derive(Debug, Deserialize)]
#[serde(untagged, expecting = "expected a string or a list of strings")]
pub(crate) enum CommandLine {
    Text(String),
    Words(Vec<String>),
}

impl CommandLine {
    pub fn words(&self) -> Result<Vec<String>, String> {
        let words = match self {
            CommandLine::Text(text) => return split(text),
            CommandLine::Words(words) => words,
        };
        // Docker Compose writes healthchecks with these first words.
        let words = match &words[..] {
            [first, script] if first == "CMD-SHELL" => &["sh".into(), "-c".into(), script.clone()],
            [first, ..] if first == "CMD-SHELL" => {
                return Err(r#"write the script as one string: ["CMD-SHELL", "..."]"#.into());
            }
            [first, rest @ ..] if first == "CMD" => rest,
            all => all,
        };
        match words.iter().find(|word| ["&&", "||", "|", ">>", "2>&1"].contains(&word.as_str())) {
            Some(operator) => Err(needs_shell(&format!("`{operator}`"), &words.join(" "))),
            None => Ok(words.to_vec()),
        }
    }
}

fn split(text: &str) -> Result<Vec<String>, String> {
    let words = shlex::split(text).ok_or("the command has an unclosed quote")?;
    if let Some((name, _)) = words.first().and_then(|word| word.split_once('='))
        && !name.contains('/')
    {
        return Err(format!("no shell interprets the `{name}=` in the command; set `env.{name}`"));
    }
    let is_shell = |word: &String| SHELLS.contains(&word.rsplit('/').next().unwrap_or_default());
    let has_script = words.windows(2).any(|pair| is_shell(&pair[0]) && pair[1].starts_with('-'));
    match find_shell_syntax(text.trim(), has_script) {
        Some('\n') => Err(needs_shell("line break", text)
            + ", or end the line with a backslash if the command continues"),
        Some(letter) => Err(needs_shell(&format!("`{letter}`"), text)
            + ", or put single quotes around the argument that has it"),
        None => Ok(words),
    }
}

/// With `-e`, the failure of any command fails the script.
fn needs_shell(what: &str, script: &str) -> String {
    format!(
        r#"no shell interprets the {what} in the command; write ["sh", "-ec", {:?}]"#,
        script.trim()
    )
}

/// Returns the first character that a shell would take for an operator or a substitution. If the
/// command `has_script` for a shell, that shell substitutes what is in double quotes.
fn find_shell_syntax(text: &str, has_script: bool) -> Option<char> {
    let (mut letters, mut quote, mut previous) = (text.chars(), None, ' ');
    let mut has_words = false;
    while let Some(letter) = letters.next() {
        let rest = letters.as_str();
        let is_variable = rest.starts_with(|it: char| it.is_ascii_uppercase() || "{(".contains(it));
        match (quote, letter) {
            (Some(open), _) if letter == open => quote = None,
            (Some('\''), _) => {}
            (_, '\\') => drop(letters.next()),
            (Some(_), '$') if is_variable && !has_script => return Some(letter),
            (Some(_), _) => {}
            (None, '\'' | '"') => quote = Some(letter),
            (None, '#') if previous.is_whitespace() => {
                letters = rest[rest.find('\n').unwrap_or(rest.len())..].chars();
                continue;
            }
            // No command starts with an option, so such a line continues the one before it.
            (None, '\n') if has_words && !rest.trim_start().starts_with(['-', '#']) => {
                return Some(letter);
            }
            (None, '$') if rest.starts_with(|it: char| !it.is_whitespace()) => return Some(letter),
            (None, ';' | '|' | '&' | '<' | '>' | '`') => return Some(letter),
            (None, _) => {}
        }
        has_words |= !letter.is_whitespace();
        previous = letter;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_runs_as_written_or_is_refused() {
        for (text, words) in [
            ("a b\n", Some(2)),
            ("a\n  --flag b\n  # It's a comment.\n  -c", Some(4)),
            ("# A comment.\na b\\\nc", Some(2)),
            (r#"a ';' "b|c" d\&e lib/* end$"#, Some(6)),
            (r#"sh -c "a $B; c""#, Some(3)),
            ("a\nb", None),
            ("a # A comment.\nb", None),
            ("a; b", None),
            ("a|b", None),
            ("a&&b", None),
            ("a >/dev/null", None),
            ("a $b", None),
            ("a `b`", None),
            (r#"a "${B}""#, None),
            ("sh -c 'a'; b", None),
            ("A=1 b", None),
        ] {
            assert_eq!(split(text).ok().map(|words| words.len()), words, "{text}");
        }
        for operator in ["&&", "|"] {
            assert!(
                CommandLine::Words(["a", operator, "b"].map(String::from).into()).words().is_err()
            );
        }
    }
}
