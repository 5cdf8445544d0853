//! A reader for the subset of EDN that histories use, which tracks the position of each value.
//!
//! Existing crates do not keep positions, and an error in a history of thousands of operations
//! needs one.

use std::fmt;

use splitbrain_text::{head, is_blank};

use super::datum::Datum;
use super::number::number;
use super::time::instant;
use super::{MAX_DEPTH, MAX_EVENT_BYTES, POLL_INTERVAL, ParseError, Poll, Position};

/// Reads values one after the other.
pub(super) struct Reader<'a> {
    rest: &'a str,
    position: Position,
    /// The depth of the value being read, from 1.
    depth: usize,
    /// The number of values that have been read within the outermost one.
    values: usize,
    poll: Poll<'a>,
}

impl<'a> Reader<'a> {
    pub(super) fn new(text: &'a str, poll: Poll<'a>) -> Reader<'a> {
        Reader { rest: text, position: Position { line: 1, column: 1 }, depth: 1, values: 0, poll }
    }

    /// Returns the next value and its position, or `None` at the end of the text.
    pub(super) fn value(&mut self) -> Result<Option<(Position, Datum)>, ParseError> {
        self.skip_whitespace()?;
        let position = self.position;
        self.values = 0;
        self.peek().map(|_| Ok((position, self.datum()?))).transpose()
    }

    /// Returns the text that has not been read.
    pub(super) fn rest(&self) -> &'a str {
        self.rest
    }

    /// Enters the vector or list that begins here, if any, and returns its closing delimiter.
    pub(super) fn enter_list(&mut self) -> Result<Option<char>, ParseError> {
        self.skip_whitespace()?;
        let end = match self.peek() {
            Some('[') => ']',
            Some('(') => ')',
            Some(_) | None => return Ok(None),
        };
        self.next();
        Ok(Some(end))
    }

    /// Consumes `end` and returns `true` if the list ends here.
    pub(super) fn exit_list(&mut self, end: char) -> Result<bool, ParseError> {
        self.skip_whitespace()?;
        if self.peek().is_none() {
            return Err(self.unexpected_eof(format_args!("`{end}` at the end of the list")));
        }
        Ok(self.eat(end))
    }

    /// Consumes the next character if it is `expected`.
    fn eat(&mut self, expected: char) -> bool {
        self.peek() == Some(expected) && self.next().is_some()
    }

    /// Returns whether the collection that began at `start` continues, or else consumes `end`.
    fn has_element(&mut self, start: Position, end: char) -> Result<bool, ParseError> {
        self.skip_whitespace()?;
        self.peek().map(|_| !self.eat(end)).ok_or_else(|| unclosed(start, end))
    }

    fn peek(&self) -> Option<char> {
        self.rest.chars().next()
    }

    fn next(&mut self) -> Option<char> {
        let ch = self.peek()?;
        self.rest = &self.rest[ch.len_utf8()..];
        match ch {
            '\n' => self.position = Position { line: self.position.line + 1, column: 1 },
            _ => self.position.column += 1,
        }
        Some(ch)
    }

    fn skip(&mut self, chars: usize) {
        for _ in 0..chars {
            self.next();
        }
    }

    /// Skips blanks, commas, comments and values that are to be ignored (`#_`).
    fn skip_whitespace(&mut self) -> Result<(), ParseError> {
        loop {
            match self.peek() {
                Some(ch) if is_blank(ch) || ch == ',' => self.skip(1),
                Some(';') => while self.next().is_some_and(|ch| !matches!(ch, '\n' | '\r')) {},
                Some('#') if self.rest.starts_with("#_") => {
                    self.skip(2);
                    self.nested("a value after `#_`")?;
                }
                Some(_) | None => return Ok(()),
            }
        }
    }

    /// Reads a value that must be there, one level deeper. Every recursion of the reader passes
    /// here.
    fn nested(&mut self, expected: impl fmt::Display) -> Result<Datum, ParseError> {
        if self.depth == MAX_DEPTH {
            return Err(ParseError::too_deep(self.position));
        }
        self.values += 1;
        if self.values.is_multiple_of(POLL_INTERVAL) {
            (self.poll)()?;
        }
        self.depth += 1;
        self.skip_whitespace()?;
        if self.peek().is_none() {
            return Err(self.unexpected_eof(expected));
        }
        let datum = self.datum();
        self.depth -= 1;
        datum
    }

    /// Reads a value from as much of the text as an event may take.
    fn datum(&mut self) -> Result<Datum, ParseError> {
        if self.rest.len() <= MAX_EVENT_BYTES {
            return self.unlimited_datum();
        }
        let (text, position) = (self.rest, self.position);
        let window = head(text, MAX_EVENT_BYTES);
        self.rest = window;
        let datum = self.unlimited_datum();
        if self.rest.is_empty() {
            return Err(ParseError::too_large(position));
        }
        self.rest = &text[window.len() - self.rest.len()..];
        datum
    }

    fn unlimited_datum(&mut self) -> Result<Datum, ParseError> {
        let position = self.position;
        match self.peek().expect("there is something") {
            '[' => self.list(']').map(Datum::List),
            '(' => self.list(')').map(Datum::List),
            '{' => self.map(),
            '"' => self.text(),
            '\\' => self.character(),
            '#' => {
                self.next();
                match self.peek() {
                    Some('{') => self.list('}').map(Datum::set),
                    Some(':') => self.namespaced(),
                    Some('"') => self.regex(position),
                    Some(ch) if ch.is_alphabetic() => {
                        let tag = self.token();
                        let value = self.nested(format_args!("a value after #{tag}"))?;
                        Ok(tagged(tag, value))
                    }
                    Some('#') => {
                        self.next();
                        Ok(Datum::Number(format!("##{}", self.token())))
                    }
                    Some(_) | None => {
                        err_at!(position, "expected a tag or a set after `#`; see edn-format.org")
                    }
                }
            }
            ch @ (']' | ')' | '}') => err_at!(
                position,
                "expected a value, found `{ch}`, which closes nothing; take it out"
            ),
            _ => self.atom(),
        }
    }

    fn list(&mut self, end: char) -> Result<Vec<Datum>, ParseError> {
        let position = self.position;
        self.next();
        let mut values = Vec::new();
        while self.has_element(position, end)? {
            values.push(self.nested("a value")?);
        }
        Ok(values)
    }

    fn map(&mut self) -> Result<Datum, ParseError> {
        let position = self.position;
        self.next();
        let mut fields: Vec<(Datum, Position, Datum)> = Vec::with_capacity(8);
        while self.has_element(position, '}')? {
            let key_position = self.position;
            let key = self.nested("a key")?;
            self.skip_whitespace()?;
            if self.peek() == Some('}') {
                return err_at!(
                    self.position,
                    "expected a value for {key}, found `}}`; a map has keys and values"
                );
            }
            let value = self.nested(format_args!("a value for {key}"))?;
            fields.push((key, key_position, value));
        }
        fields.sort();
        if let Some(pair) = fields.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            let (key, position, _) = &pair[1];
            return err_at!(*position, "the key {key} appears twice; keep one");
        }
        Ok(Datum::Map(fields.into_iter().map(|(key, _, value)| (key, value)).collect()))
    }

    /// A map whose keys are all of one namespace: `#:a{:b 1}` is `{:a/b 1}`.
    fn namespaced(&mut self) -> Result<Datum, ParseError> {
        let namespace = self.token().trim_start_matches(':').to_string();
        self.skip_whitespace()?;
        let position = self.position;
        let Some('{') = self.peek() else {
            return err_at!(position, "expected a map after `#:{namespace}`");
        };
        let Datum::Map(fields) = self.map()? else { unreachable!("a map is read") };
        let key = |key: Datum| match key {
            Datum::Name(name) => Datum::Name(match name.split_once('/') {
                Some(("_", bare)) => bare.to_string(),
                Some(_) => name,
                None => format!("{namespace}/{name}"),
            }),
            other => other,
        };
        Ok(Datum::map(fields.into_iter().map(|(name, value)| (key(name), value)).collect()))
    }

    fn text(&mut self) -> Result<Datum, ParseError> {
        let start = self.position;
        self.next();
        let mut text = String::new();
        loop {
            let position = self.position;
            match self.next() {
                None => return Err(unclosed(start, '"')),
                Some('"') => return Ok(Datum::Text(text)),
                Some('\\') => text.push(self.escaped(position)?),
                Some(ch) => text.push(ch),
            }
        }
    }

    fn escaped(&mut self, position: Position) -> Result<char, ParseError> {
        match self.next() {
            Some('n') => Ok('\n'),
            Some('t') => Ok('\t'),
            Some('r') => Ok('\r'),
            Some('b') => Ok('\u{8}'),
            Some('f') => Ok('\u{c}'),
            Some(ch @ ('"' | '\\' | '/')) => Ok(ch),
            Some('u') => self.unicode(position),
            Some(ch) => err_at!(position, "unknown escape `\\{ch}`; write `\\\\` for a backslash"),
            None => Err(unclosed(position, '"')),
        }
    }

    /// Reads what follows `\u`. Java writes a character above U+FFFF as two such escapes.
    fn unicode(&mut self, position: Position) -> Result<char, ParseError> {
        let mut units = vec![self.code_unit(position)?];
        if char::from_u32(units[0].into()).is_none() && self.rest.starts_with("\\u") {
            self.skip(2);
            units.push(self.code_unit(position)?);
        }
        match char::decode_utf16(units).next() {
            Some(Ok(ch)) => Ok(ch),
            Some(Err(_)) | None => {
                err_at!(position, "this escape is half of a surrogate pair; write both halves")
            }
        }
    }

    fn code_unit(&mut self, position: Position) -> Result<u16, ParseError> {
        let unit = self.rest.get(..4).and_then(|digits| u16::from_str_radix(digits, 16).ok());
        let unit = unit.ok_or_else(|| {
            ParseError::at(position, "expected four hexadecimal digits after `\\u`")
        })?;
        self.skip(4);
        Ok(unit)
    }

    /// Reads Clojure's `#"…"`, in which a backslash stands for itself.
    fn regex(&mut self, start: Position) -> Result<Datum, ParseError> {
        self.next();
        let text = self.rest;
        loop {
            let source = &text[..text.len() - self.rest.len()];
            match self.next() {
                None => return Err(unclosed(start, '"')),
                Some('"') => return Ok(Datum::regex(source)),
                Some('\\') => self.skip(1),
                Some(_) => {}
            }
        }
    }

    fn character(&mut self) -> Result<Datum, ParseError> {
        self.next();
        let mut name = self.next().map(String::from).unwrap_or_default();
        name.push_str(self.token());
        let code = name.strip_prefix('u').filter(|digits| digits.len() == 4);
        let code = code.and_then(|digits| char::from_u32(u32::from_str_radix(digits, 16).ok()?));
        let name = code.map_or(name, String::from);
        Ok(Datum::character(match name.as_str() {
            "\n" => "newline".to_string(),
            " " => "space".to_string(),
            "\t" => "tab".to_string(),
            "\r" => "return".to_string(),
            "\u{8}" => "backspace".to_string(),
            "\u{c}" => "formfeed".to_string(),
            _ => name,
        }))
    }

    /// Reads up to the next whitespace or delimiter.
    fn token(&mut self) -> &'a str {
        let is_delimiter = |ch: char| {
            matches!(ch, ' ' | ',' | '}' | ']' | ')' | '\n' | ';' | '(' | '[' | '{' | '"')
                || ch.is_whitespace()
        };
        let length = self.rest.find(is_delimiter).unwrap_or(self.rest.len());
        let (token, rest) = self.rest.split_at(length);
        self.rest = rest;
        // A token contains no line break.
        self.position.column += token.chars().count();
        token
    }

    fn atom(&mut self) -> Result<Datum, ParseError> {
        let position = self.position;
        let token = self.token();
        let mut chars = token.chars();
        let (first, second) = (chars.next(), chars.next());
        let digit = |ch: Option<char>| ch.is_some_and(|ch| ch.is_ascii_digit());
        match token {
            "nil" => Ok(Datum::Nil),
            "true" => Ok(Datum::Bool(true)),
            "false" => Ok(Datum::Bool(false)),
            ":" => err_at!(position, "expected a keyword after `:`, such as :read"),
            _ if first == Some(':') => Ok(Datum::Name(token[1..].to_string())),
            _ if digit(first) || (matches!(first, Some('-' | '+')) && digit(second)) => {
                Ok(number(token))
            }
            _ => Ok(Datum::Name(token.to_string())),
        }
    }

    fn unexpected_eof(&self, expected: impl fmt::Display) -> ParseError {
        let message = format!("expected {expected}, and the text ends; is the file cut off?");
        ParseError::at(self.position, message)
    }
}

/// Interprets the tags that EDN and Jepsen define.
fn tagged(tag: &str, value: Datum) -> Datum {
    let value = match (tag, value) {
        // An event printed as a Clojure record.
        ("jepsen.history.Op" | "jepsen.history/Op", value) => return value,
        ("inst", Datum::Text(text)) => Datum::Text(instant(&text).unwrap_or(text)),
        ("uuid", Datum::Text(text)) => Datum::Text(text.to_ascii_lowercase()),
        (_, value) => value,
    };
    Datum::Tagged(tag.to_string(), Box::new(value))
}

pub(super) fn unclosed(start: Position, end: char) -> ParseError {
    ParseError::at(
        start,
        format!("the value that begins here has no `{end}` at its end; is the file cut off?"),
    )
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin;

    use super::*;

    fn read(text: &str) -> Result<Vec<String>, String> {
        let mut reader = Reader::new(text, &|| Ok(()));
        let mut values = Vec::new();
        while let Some((position, value)) = reader.value().map_err(|error| error.to_string())? {
            values.push(format!("{}:{} {value}", position.line, position.column));
        }
        Ok(values)
    }

    #[test]
    fn values_are_read_with_their_positions() {
        for (text, expected) in [
            ("", vec![]),
            (" ; nothing\n,", vec![]),
            ("; a\r7", vec!["1:5 7"]),
            ("nil true -7 +7 7N", vec!["1:1 nil", "1:5 true", "1:10 -7", "1:13 7", "1:16 7"]),
            (
                "1.5 1/2 99999999999999999999 ##NaN",
                vec!["1:1 1.5", "1:5 1/2", "1:9 99999999999999999999", "1:30 ##NaN"],
            ),
            (":read\n  :a/b sym - -a", vec!["1:1 read", "2:3 a/b", "2:8 sym", "2:12 -", "2:14 -a"]),
            (
                r#""a\n\"é\u0041" \a \newline"#,
                vec![r#"1:1 "a\n\"éA""#, r"1:16 \a", r"1:19 \newline"],
            ),
            ("[1 (2 #{3}) {:a 1, :b [nil]}]", vec!["1:1 [1 [2 #{3}] {a 1, b [nil]}]"]),
            ("#{2 1 2} {:b 1 :a 2}", vec!["1:1 #{1 2}", "1:10 {a 2, b 1}"]),
            ("#:a{:b 1 :_/c 2} \\u0041", vec!["1:1 {a/b 1, c 2}", "1:18 \\A"]),
            (r#""\ud83d\ude00\u0041" 1"#, vec![r#"1:1 "😀A""#, "1:22 1"]),
            (r#"#"a\"\d.*" 1"#, vec![r#"1:1 #"a\"\d.*""#, "1:12 1"]),
            ("\u{feff}1 \u{feff}2", vec!["1:2 1", "1:5 2"]),
            ("#_ 1 2 [#_{:a 1} 3 #_4]", vec!["1:6 2", "1:8 [3]"]),
            ("#jepsen.history.Op{:a 1} #inst \"x\"", vec!["1:1 {a 1}", "1:26 #inst \"x\""]),
        ] {
            assert_eq!(read(text).expect(text), expected, "{text}");
        }
    }

    #[test]
    fn invalid_edn_is_rejected_with_position() {
        for text in [
            "]",
            "\n [1 2",
            "{:a 1",
            "{:a}",
            "{:a 1 :a 2}",
            "[1 }",
            "\"abc",
            r#""\q""#,
            r#""\u00z0""#,
            "# 1",
            "#inst",
            "[:]",
            &"[".repeat(200),
            r#""\ud83d""#,
            r#""\ud83d\u0041""#,
            r#"#"a\""#,
        ] {
            pin(&read(text).expect_err(text));
        }
    }
}
