//! Converts TOML to JSON. Counterexamples store plans in JSON, so this avoids compiling a second
//! deserializer.

use std::collections::BTreeMap;

use serde_json::Number;
use toml::Spanned;
use toml::de::{DeTable, DeValue, Error};

use crate::protocol::NodeId;

/// The keys whose values are nodes, or lists of nodes.
const NODE_KEYS: &[&str] = &[
    "bridge",
    "crash",
    "from",
    "isolate",
    "kill",
    "node",
    "nodes",
    "partition",
    "pause",
    "power-failure",
    "power_cut",
    "side",
    "split",
    "star",
    "stuck",
    "to",
    "wipe",
];

/// The unit variants. In TOML, they may have an empty table or list as their value.
const UNIT_VARIANTS: [&str; 4] = ["mesh", "ring", "one", "never"];

/// A TOML document as one line of JSON, with a map back to its lines.
pub(super) struct Json {
    pub(super) text: String,
    /// Offsets in the JSON, in order, each with its TOML line.
    source_map: Vec<(usize, usize)>,
    /// Where each line of the TOML text ends.
    ends: Vec<usize>,
    /// The line of each top-level key or, for an array, of each element.
    key_lines: BTreeMap<String, Vec<usize>>,
    /// The names of the nodes, which are converted to ids.
    names: Vec<&'static str>,
    /// The first word that should be a node but is none, with its line.
    pub(super) unknown_node: Option<(usize, String)>,
}

impl Json {
    /// Converts `toml`, or returns its syntax error with the line.
    #[inline]
    pub(super) fn from_toml(
        toml: &str,
        names: &[&'static str],
    ) -> Result<Json, (Option<usize>, Error)> {
        let ends = toml.match_indices('\n').map(|(at, _)| at).collect();
        let mut json = Json {
            text: String::new(),
            source_map: Vec::new(),
            ends,
            key_lines: BTreeMap::new(),
            names: names.to_vec(),
            unknown_node: None,
        };
        let table = DeTable::parse(toml)
            .map_err(|error| (error.span().map(|span| json.line(span.start)), error))?;
        for (name, value) in table.get_ref() {
            let lines = match value.get_ref() {
                DeValue::Array(items) => {
                    items.iter().map(|item| json.line(item.span().start)).collect()
                }
                _ => vec![json.line(value.span().start)],
            };
            json.key_lines.insert(name.get_ref().to_string(), lines);
        }
        json.put_table(json.line(table.span().start), table.get_ref());
        Ok(json)
    }

    /// Removes and returns the lines of a top-level key.
    #[inline]
    pub(super) fn take_lines_of(&mut self, key: &str) -> Vec<usize> {
        self.key_lines.remove(key).unwrap_or_default()
    }

    /// Returns the TOML line that contains offset `at`.
    fn line(&self, at: usize) -> usize {
        self.ends.partition_point(|end| *end < at) + 1
    }

    /// Returns the TOML line of the last token before `offset` in the JSON. A missing field
    /// (`is_missing`) is detected at the end of its table, but reported at the table's first line.
    pub(super) fn line_at(&self, offset: usize, is_missing: bool) -> usize {
        let after = self.source_map.partition_point(|(at, _)| *at < offset);
        let closes = |at: usize| self.text.as_bytes()[at] == b'}';
        let last = self.source_map[..after].iter().rfind(|(at, _)| is_missing || !closes(*at));
        last.map_or(1, |(_, line)| *line)
    }

    fn put(&mut self, line: usize, text: &str) {
        self.source_map.push((self.text.len(), line));
        self.text.push_str(text);
    }

    fn put_table(&mut self, line: usize, table: &DeTable<'_>) {
        self.put(line, "{");
        for (number, (name, value)) in table.iter().enumerate() {
            self.text.push_str(if number > 0 { "," } else { "" });
            self.put(self.line(name.span().start), &quoted(name.get_ref()));
            self.text.push(':');
            let is_empty = match value.get_ref() {
                DeValue::Table(table) => table.is_empty(),
                DeValue::Array(array) => array.is_empty(),
                _ => false,
            };
            if is_empty && UNIT_VARIANTS.contains(&name.get_ref().as_ref()) {
                self.text.push_str("null")
            } else {
                self.put_value(name.get_ref(), value)
            }
        }
        self.put(line, "}");
    }

    fn put_node(&mut self, line: usize, word: &str) {
        // An id takes precedence over a name, because saved plans have ids.
        if word.parse::<NodeId>().is_ok() || self.names.is_empty() {
            self.put(line, &quoted(word));
        } else if let Some(index) = self.names.iter().position(|name| *name == word) {
            self.put(line, &quoted(&NodeId::at(index).to_string()));
        } else if self.unknown_node.is_none() {
            self.unknown_node = Some((line, word.to_string()));
        }
    }

    fn put_value(&mut self, key: &str, value: &Spanned<DeValue<'_>>) {
        let line = self.line(value.span().start);
        match value.get_ref() {
            DeValue::Table(table) => self.put_table(line, table),
            DeValue::Array(array) => {
                self.put(line, "[");
                for (number, value) in array.iter().enumerate() {
                    self.text.push_str(if number > 0 { "," } else { "" });
                    self.put_value(key, value);
                }
                self.put(line, "]");
            }
            DeValue::Boolean(flag) => self.put(line, if *flag { "true" } else { "false" }),
            DeValue::Integer(number) => {
                let digits = i128::from_str_radix(number.as_str(), number.radix());
                self.put(
                    line,
                    &digits.map_or_else(|_| quoted(number.as_str()), |value| value.to_string()),
                );
            }
            DeValue::Float(number) => {
                let finite = number.as_str().parse().ok().and_then(Number::from_f64);
                self.put(
                    line,
                    &finite.map_or_else(|| quoted(number.as_str()), |value| value.to_string()),
                );
            }
            DeValue::Datetime(date) => self.put(line, &quoted(&date.to_string())),
            DeValue::String(word) if NODE_KEYS.contains(&key) => self.put_node(line, word),
            DeValue::String(text) => self.put(line, &quoted(text)),
        }
    }
}

fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}
