//! A reader for the subset of EDN that histories use, which tracks the position of each value.
//!
//! Existing crates do not keep positions, and an error in a history of thousands of operations
//! needs one.

use std::fmt;

use super::datum::Datum;
use super::number::number;
use super::time::instant;
use super::{MAX_DEPTH, Misread, Place};

/// Reads values one after the other.
pub(super) struct Reader<'a> {
    rest: &'a str,
    place: Place,
    /// The depth of the value being read, from 1.
    depth: usize,
}

impl<'a> Reader<'a> {
    pub(super) fn new(text: &'a str) -> Reader<'a> {
        Reader { rest: text, place: Place { line: 1, column: 1 }, depth: 1 }
    }

    /// Returns the next value and its position, or `None` at the end of the text.
    pub(super) fn value(&mut self) -> Result<Option<(Place, Datum)>, Misread> {
        self.skip_blanks()?;
        let place = self.place;
        match self.peek() {
            None => Ok(None),
            Some(_) => Ok(Some((place, self.datum()?))),
        }
    }

    /// Returns the text that has not been read.
    pub(super) fn rest(&self) -> &'a str {
        self.rest
    }

    /// Enters the vector or list that begins here, if any, and returns its closing delimiter.
    pub(super) fn steps_into_list(&mut self) -> Result<Option<char>, Misread> {
        self.skip_blanks()?;
        let end = match self.peek() {
            Some('[') => ']',
            Some('(') => ')',
            Some(_) | None => return Ok(None),
        };
        self.next();
        Ok(Some(end))
    }

    /// Consumes `end` and returns `true` if the list ends here.
    pub(super) fn ends_list(&mut self, end: char) -> Result<bool, Misread> {
        self.skip_blanks()?;
        match self.peek() {
            None => Err(self.unfinished("the list", end)),
            Some(sign) => {
                let ends = sign == end;
                if ends {
                    self.next();
                }
                Ok(ends)
            }
        }
    }

    fn peek(&self) -> Option<char> {
        self.rest.chars().next()
    }

    fn next(&mut self) -> Option<char> {
        let sign = self.peek()?;
        self.rest = &self.rest[sign.len_utf8()..];
        match sign {
            '\n' => self.place = Place { line: self.place.line + 1, column: 1 },
            _ => self.place.column += 1,
        }
        Some(sign)
    }

    fn skip(&mut self, chars: usize) {
        for _ in 0..chars {
            self.next();
        }
    }

    /// Skips blanks, commas, comments and values that are to be ignored (`#_`).
    fn skip_blanks(&mut self) -> Result<(), Misread> {
        loop {
            match self.peek() {
                Some(sign) if sign.is_whitespace() || sign == ',' => self.skip(1),
                Some(';') => while self.next().is_some_and(|sign| !matches!(sign, '\n' | '\r')) {},
                Some('#') if self.rest.starts_with("#_") => {
                    self.next();
                    self.next();
                    self.inner("a value after `#_`")?;
                }
                Some(_) | None => return Ok(()),
            }
        }
    }

    /// Reads a value that must be there, one level deeper. Every recursion of the reader passes
    /// here.
    fn inner(&mut self, expected: impl fmt::Display) -> Result<Datum, Misread> {
        if self.depth == MAX_DEPTH {
            return Err(Misread::too_deep(self.place));
        }
        self.depth += 1;
        self.skip_blanks()?;
        if self.peek().is_none() {
            return Err(Misread::at(
                self.place,
                format!("expected {expected}, and the text ends; is the file cut off?"),
            ));
        }
        let datum = self.datum();
        self.depth -= 1;
        datum
    }

    fn datum(&mut self) -> Result<Datum, Misread> {
        let place = self.place;
        match self.peek().expect("there is something") {
            '[' => self.list(']'),
            '(' => self.list(')'),
            '{' => self.map(),
            '"' => self.text(),
            '\\' => self.character(),
            '#' => {
                self.next();
                match self.peek() {
                    Some('{') => self.list('}').map(|set| match set {
                        Datum::List(values) => Datum::set(values),
                        other => other,
                    }),
                    Some(':') => self.namespaced(),
                    Some(sign) if sign.is_alphabetic() => {
                        let tag = self.token();
                        let value = self.inner(format_args!("a value after #{tag}"))?;
                        Ok(tagged(tag, value))
                    }
                    Some('#') => {
                        self.next();
                        Ok(Datum::Number(format!("##{}", self.token())))
                    }
                    Some(_) | None => Err(Misread::at(
                        place,
                        "expected a tag or a set after `#`; see edn-format.org",
                    )),
                }
            }
            sign @ (']' | ')' | '}') => Err(Misread::at(
                place,
                format!("expected a value, found `{sign}`, which closes nothing; take it out"),
            )),
            _ => self.atom(),
        }
    }

    fn list(&mut self, end: char) -> Result<Datum, Misread> {
        let place = self.place;
        self.next();
        let mut values = Vec::new();
        loop {
            self.skip_blanks()?;
            match self.peek() {
                None => return Err(unclosed(place, end)),
                Some(sign) if sign == end => {
                    self.next();
                    return Ok(Datum::List(values));
                }
                Some(_) => values.push(self.inner("a value")?),
            }
        }
    }

    fn map(&mut self) -> Result<Datum, Misread> {
        let place = self.place;
        self.next();
        let mut fields: Vec<(Datum, Place, Datum)> = Vec::with_capacity(8);
        loop {
            self.skip_blanks()?;
            let here = self.place;
            match self.peek() {
                None => return Err(unclosed(place, '}')),
                Some('}') => {
                    self.next();
                    fields.sort();
                    if let Some(two) = fields.windows(2).find(|two| two[0].0 == two[1].0) {
                        let (key, place, _) = &two[1];
                        let what = format!("the key {key} appears twice; keep one");
                        return Err(Misread::at(*place, what));
                    }
                    let fields = fields.into_iter().map(|(key, _, value)| (key, value));
                    return Ok(Datum::Map(fields.collect()));
                }
                Some(_) => {}
            }
            let key = self.inner("a key")?;
            self.skip_blanks()?;
            if self.peek() == Some('}') {
                return Err(Misread::at(
                    self.place,
                    format!("expected a value for {key}, found `}}`; a map has keys and values"),
                ));
            }
            let value = self.inner(format_args!("a value for {key}"))?;
            fields.push((key, here, value));
        }
    }

    /// A map whose keys are all of one namespace: `#:a{:b 1}` is `{:a/b 1}`.
    fn namespaced(&mut self) -> Result<Datum, Misread> {
        let namespace = self.token().trim_start_matches(':').to_string();
        self.skip_blanks()?;
        let place = self.place;
        let Some('{') = self.peek() else {
            return Err(Misread::at(place, format!("expected a map after `#:{namespace}`")));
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

    fn text(&mut self) -> Result<Datum, Misread> {
        let begun = self.place;
        self.next();
        let mut text = String::new();
        loop {
            let place = self.place;
            match self.next() {
                None => return Err(unclosed(begun, '"')),
                Some('"') => return Ok(Datum::Text(text)),
                Some('\\') => text.push(self.escaped(place)?),
                Some(sign) => text.push(sign),
            }
        }
    }

    fn escaped(&mut self, place: Place) -> Result<char, Misread> {
        match self.next() {
            Some('n') => Ok('\n'),
            Some('t') => Ok('\t'),
            Some('r') => Ok('\r'),
            Some('b') => Ok('\u{8}'),
            Some('f') => Ok('\u{c}'),
            Some(sign @ ('"' | '\\' | '/')) => Ok(sign),
            Some('u') => {
                let digits: String = self.rest.chars().take(4).collect();
                let sign = u32::from_str_radix(&digits, 16).ok().and_then(char::from_u32);
                let sign = sign.ok_or_else(|| {
                    Misread::at(place, "expected four hexadecimal digits after `\\u`")
                })?;
                self.skip(4);
                Ok(sign)
            }
            Some(sign) => Err(Misread::at(
                place,
                format!("unknown escape `\\{sign}`; write `\\\\` for a backslash"),
            )),
            None => Err(unclosed(place, '"')),
        }
    }

    fn character(&mut self) -> Result<Datum, Misread> {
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
        let ends = |sign: char| {
            matches!(sign, ' ' | ',' | '}' | ']' | ')' | '\n' | ';' | '(' | '[' | '{' | '"')
                || sign.is_whitespace()
        };
        let length = self.rest.find(ends).unwrap_or(self.rest.len());
        let (token, rest) = self.rest.split_at(length);
        self.rest = rest;
        // A token contains no line break.
        self.place.column += token.chars().count();
        token
    }

    fn atom(&mut self) -> Result<Datum, Misread> {
        let place = self.place;
        let token = self.token();
        let mut chars = token.chars();
        let (first, second) = (chars.next(), chars.next());
        let digit = |sign: Option<char>| sign.is_some_and(|sign| sign.is_ascii_digit());
        match token {
            "nil" => Ok(Datum::Nil),
            "true" => Ok(Datum::Bool(true)),
            "false" => Ok(Datum::Bool(false)),
            ":" => Err(Misread::at(place, "expected a keyword after `:`, such as :read")),
            _ if first == Some(':') => Ok(Datum::Name(token[1..].to_string())),
            _ if digit(first) || (matches!(first, Some('-' | '+')) && digit(second)) => {
                Ok(number(token))
            }
            _ => Ok(Datum::Name(token.to_string())),
        }
    }

    fn unfinished(&self, what: &str, end: char) -> Misread {
        Misread::at(
            self.place,
            format!(
                "expected `{end}` at the end of {what}, and the text ends; is the file cut off?"
            ),
        )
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

pub(super) fn unclosed(begun: Place, end: char) -> Misread {
    Misread::at(
        begun,
        format!("the value that begins here has no `{end}` at its end; is the file cut off?"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Vec<String>, String> {
        let mut reader = Reader::new(text);
        let mut values = Vec::new();
        while let Some((place, value)) = reader.value().map_err(|misread| misread.to_string())? {
            values.push(format!("{}:{} {value}", place.line, place.column));
        }
        Ok(values)
    }

    #[test]
    fn values_are_read_with_their_places() {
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
            ("#_ 1 2 [#_{:a 1} 3 #_4]", vec!["1:6 2", "1:8 [3]"]),
            ("#jepsen.history.Op{:a 1} #inst \"x\"", vec!["1:1 {a 1}", "1:26 #inst \"x\""]),
        ] {
            assert_eq!(read(text).expect(text), expected, "{text}");
        }
    }

    #[test]
    fn what_is_no_edn_is_refused_with_the_place() {
        for (text, expected) in [
            ("]", "line 1, column 1: expected a value, found `]`"),
            ("\n [1 2", "line 2, column 2: the value that begins here has no `]` at its end"),
            ("{:a 1", "line 1, column 1: the value that begins here has no `}` at its end"),
            ("{:a}", "line 1, column 4: expected a value for a, found `}`"),
            ("{:a 1 :a 2}", "line 1, column 7: the key a appears twice"),
            ("[1 }", "line 1, column 4: expected a value, found `}`"),
            ("\"abc", "line 1, column 1: the value that begins here has no `\"` at its end"),
            (r#""\q""#, "line 1, column 2: unknown escape `\\q`"),
            (r#""\u00z0""#, "line 1, column 2: expected four hexadecimal digits"),
            ("# 1", "line 1, column 1: expected a tag or a set after `#`"),
            ("#inst", "line 1, column 6: expected a value after #inst, and the text ends"),
            ("[:]", "line 1, column 2: expected a keyword after `:`"),
            (&"[".repeat(200), "line 1, column 129: values are nested more than 128 deep"),
        ] {
            let refused = read(text).expect_err(text);
            assert!(refused.starts_with(expected), "{text}: {refused}");
        }
    }
}
