//! A value as a tree, so that the page can shorten and word it without parsing text.

use serde::Serialize;

use crate::util::scan::{is_literal, literal_len};
use crate::util::shape::{Shape, leading_name};

/// How the names of refusals begin, and the fields that refuse if they are `false`.
const REFUSALS: [&str; 4] = ["Refus", "Reject", "Nack", "Denied"];
const CONSENTS: [&str; 4] = ["granted", "success", "ok", "accepted"];

/// A value. Its leaves have the names of nodes in place of their ids.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(in crate::play) enum Tree {
    /// A string or a character, with its quotes.
    Literal {
        text: String,
    },
    Number {
        text: String,
    },
    Node {
        text: String,
    },
    /// A number and a node, which together order rounds: `2.n1`.
    Round {
        text: String,
        number: String,
        node: usize,
    },
    /// A variant without fields, or a boolean.
    Word {
        text: String,
    },
    /// A value of which a part is left out.
    Omitted {
        text: String,
    },
    /// Any other text, with the word that it starts with and its first number.
    Text {
        text: String,
        name: String,
        number: Option<String>,
    },
    /// A struct, or a tuple, whose fields have empty keys.
    Record {
        name: String,
        fields: Vec<(String, Tree)>,
    },
    List {
        items: Vec<Tree>,
    },
    Set {
        items: Vec<Tree>,
    },
    Map {
        entries: Vec<(Tree, Tree)>,
    },
}

impl Tree {
    /// Converts a shape. `named` replaces the ids of nodes in a text.
    pub(super) fn new(shape: &Shape, named: &dyn Fn(&str) -> String) -> Tree {
        let tree = |shape| Tree::new(shape, named);
        match shape {
            Shape::Atom(atom) => Tree::leaf(atom, named(atom)),
            Shape::Struct { name, fields } => Tree::Record {
                name: name.clone(),
                fields: fields.iter().map(|(key, value)| (key.clone(), tree(value))).collect(),
            },
            Shape::Tuple { name, items } => Tree::Record {
                name: name.clone(),
                fields: items.iter().map(|item| (String::new(), tree(item))).collect(),
            },
            Shape::List(items) => Tree::List { items: items.iter().map(tree).collect() },
            Shape::Set(items) => Tree::Set { items: items.iter().map(tree).collect() },
            Shape::Map(entries) => Tree::Map {
                entries: entries.iter().map(|(key, value)| (tree(key), tree(value))).collect(),
            },
        }
    }

    /// Classifies an atom, which is shown as `text`.
    fn leaf(atom: &str, text: String) -> Tree {
        let node_id = |text: &str| text.strip_prefix('n').filter(|it| is_number(it))?.parse().ok();
        let (round, owner) = atom.split_once('.').unwrap_or_default();
        let name = leading_name(atom);

        if is_literal(atom) && literal_len(atom) == Some(atom.len()) {
            Tree::Literal { text }
        } else if atom.contains('…') && !atom.contains('"') {
            Tree::Omitted { text }
        } else if is_number(atom) {
            Tree::Number { text }
        } else if node_id(atom).is_some() {
            Tree::Node { text }
        } else if let Some(node) = node_id(owner).filter(|_| is_number(round)) {
            Tree::Round { text, number: round.to_string(), node }
        } else if name == atom {
            Tree::Word { text }
        } else {
            Tree::Text { text, name, number: first_number(atom) }
        }
    }

    /// Returns whether a message looks like a refusal. Only the pace of the stage depends on it.
    pub(super) fn is_refusal(&self) -> bool {
        let refuses = |name: &str| REFUSALS.iter().any(|start| name.starts_with(start));
        match self {
            Tree::Word { text: name } | Tree::Text { name, .. } => refuses(name),
            Tree::Record { name, fields } => {
                let declines = |(key, value): &(String, Tree)| match value {
                    _ if key.is_empty() => fields.len() == 1 && value.is_refusal(),
                    Tree::Word { text } => text == "false" && CONSENTS.contains(&key.as_str()),
                    _ => false,
                };
                refuses(name) || fields.iter().any(declines)
            }
            _ => false,
        }
    }
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns the first number that is not part of a word. A string is the user's data, and has none.
fn first_number(text: &str) -> Option<String> {
    if text.contains('"') {
        return None;
    }
    let words = text.split(|ch: char| !ch.is_alphanumeric() && !"_.".contains(ch));
    words.filter_map(|word| word.split('.').next()).find(|it| is_number(it)).map(str::to_string)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn tree(text: &str) -> Tree {
        Tree::new(&Shape::parse(text), &str::to_string)
    }

    #[test]
    fn a_leaf_says_what_it_is() {
        for (text, kind) in [
            ("\"n0 → 1…\"", "literal"),
            ("'…'", "literal"),
            ("17", "number"),
            ("n2", "node"),
            ("2.n1", "round"),
            ("Follower", "word"),
            ("… 3 more", "omitted"),
            ("v2 in 1.n2", "text"),
            ("\"a\" or \"b\"", "text"),
        ] {
            assert_eq!(json!(tree(text))["kind"], kind, "{text}");
        }
        assert_eq!(json!(tree("v2 in 1.n2"))["number"], "1");
    }

    #[test]
    fn a_refusal_is_known_by_its_name_or_a_field() {
        for text in ["Nack", "Rejected { hint: 1 }", "Inner(Vote { term: 1, granted: false })"] {
            assert!(tree(text).is_refusal(), "{text}");
        }
        for text in ["Vote { granted: true }", "Put(\"Rejected\")", "Set { done: false }"] {
            assert!(!tree(text).is_refusal(), "{text}");
        }
    }
}
