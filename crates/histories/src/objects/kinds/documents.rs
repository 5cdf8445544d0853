//! Registers and stores whose values grow.

use splitbrain_invariants::{
    Append, Document, DocumentOperation, DocumentOutput, KeyValueOperation, KeyValueOutput, Keyed,
};

use super::{Atom, Atoms, Kind, Output, Parsed, Request, Stores, check_success, required_value};
use crate::ParseError;
use crate::calls::{Call, Completion};
use crate::datum::Datum;
use crate::function::Function;

/// A value that may be appended to.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(in crate::objects) enum Content {
    Text(String),
    List(Vec<Atom>),
}

impl Append for Content {
    fn append(&mut self, suffix: &Content) {
        match (self, suffix) {
            (Content::Text(text), Content::Text(suffix)) => text.append(suffix),
            (Content::List(values), Content::List(suffix)) => Append::append(values, suffix),
            _ => unreachable!("the values of a history grow in one way"),
        }
    }

    fn behind(&self, prefix: &Content) -> Option<Content> {
        match (self, prefix) {
            (Content::Text(text), Content::Text(head)) => text.behind(head).map(Content::Text),
            (Content::List(values), Content::List(head)) => values.behind(head).map(Content::List),
            _ => None,
        }
    }
}

/// How the values of a history grow.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum ContentKind {
    /// Strings are concatenated. The empty string counts as absent.
    Text,
    /// Elements are appended to lists. The empty list counts as absent.
    List,
}

/// Stores with appends. Other operations are parsed by [`Stores`].
pub(in crate::objects) struct Documents {
    stores: Stores,
    content_kind: ContentKind,
    initial: Option<Content>,
}

impl Documents {
    /// Returns whether a history has appends.
    pub(in crate::objects) fn has_appends(calls: &[Call]) -> bool {
        calls.iter().any(|call| call.function == Function::Append)
    }

    /// Infers from the reads whether values are strings or lists.
    pub(in crate::objects) fn new(
        stores: Stores,
        calls: &[Call],
        atoms: &mut Atoms,
    ) -> Parsed<Documents> {
        let finds_list = |call: &Call| {
            call.function == Function::Read
                && matches!(call.outcome, Completion::Ok(Some(Datum::List(_))))
        };
        // Before the first read, only the appended values show the kind.
        let is_text = |value: &Datum| matches!(value, Datum::Text(_));
        let has_text = |call: &Call| is_text(&call.value) || call.response().is_some_and(is_text);
        let content_kind = if calls.iter().any(finds_list) || !calls.iter().any(has_text) {
            ContentKind::List
        } else {
            ContentKind::Text
        };
        let mut documents = Documents { stores, content_kind, initial: None };
        documents.initial = documents
            .content(Some(documents.stores.initial), atoms)
            .map_err(ParseError::in_file)?;
        Ok(documents)
    }

    /// A value as it may grow.
    fn content(&self, value: Option<Atom>, atoms: &mut Atoms) -> Result<Option<Content>, String> {
        let Some(atom) = value else { return Ok(None) };
        match (self.content_kind, atoms.value(atom).clone()) {
            (_, Datum::Nil) => Ok(None),
            (ContentKind::Text, Datum::Text(text)) => {
                Ok((!text.is_empty()).then_some(Content::Text(text)))
            }
            (ContentKind::List, Datum::List(values)) => {
                let values: Vec<Atom> = values.iter().map(|value| atoms.intern(value)).collect();
                Ok((!values.is_empty()).then_some(Content::List(values)))
            }
            (content_kind, other) => {
                let kind = if content_kind == ContentKind::Text { "strings" } else { "lists" };
                Err(format!(
                    "this history has appends, so values must be {kind}, found {other}; append \
                     strings to strings, or values to lists"
                ))
            }
        }
    }
}

impl Kind for Documents {
    type Spec = Keyed<Atom, Document<Content>>;

    fn initial(&self, _key: Atom) -> Self::Spec {
        Keyed::new(Document::new(self.initial.clone()))
    }

    fn parse_request(&self, call: &Call, key: Atom, atoms: &mut Atoms) -> Parsed<Request<Self>> {
        let error = |message: String| call.request_error(message);
        if call.function == Function::Delete {
            return Ok(Request::new((key, DocumentOperation::Delete), "delete"));
        }
        if call.function == Function::Append {
            let value = required_value(call, "the one to append")?;
            let atom = match self.content_kind {
                ContentKind::List => atoms.intern(&Datum::List(vec![value.clone()])),
                ContentKind::Text => atoms.intern(value),
            };
            let operation = match self.content(Some(atom), atoms).map_err(error)? {
                Some(content) => DocumentOperation::Append(content),
                None => DocumentOperation::Read,
            };
            return Ok(Request::new((key, operation), format!("append {value}")));
        }
        let Request { operation, text } = self.stores.parse_request(call, key, atoms)?;
        let mut content = |value| self.content(value, atoms).map_err(error);
        let operation = match operation {
            KeyValueOperation::Get(_) => DocumentOperation::Read,
            KeyValueOperation::Put(_, value) => {
                content(Some(value))?.map_or(DocumentOperation::Delete, DocumentOperation::Write)
            }
            KeyValueOperation::CompareAndSwap { expected, new, .. } => {
                let expected = content(expected)?;
                let new = content(Some(new))?.ok_or_else(|| {
                    error("a cas to an empty value is not supported: write a delete".to_string())
                })?;
                DocumentOperation::CompareAndSwap { expected, new }
            }
        };
        Ok(Request::new((key, operation), text))
    }

    fn parse_response(&self, call: &Call, atoms: &mut Atoms) -> Parsed<Option<Output<Self>>> {
        if call.function == Function::Append || call.function == Function::Delete {
            check_success(call)?;
            return Ok(None);
        }
        Ok(match self.stores.parse_response(call, atoms)? {
            None => None,
            Some(KeyValueOutput::Found(value)) => {
                let error = |message| call.response_error(message);
                Some(DocumentOutput::Holds(self.content(value, atoms).map_err(error)?))
            }
            Some(_) => Some(DocumentOutput::Done),
        })
    }

    fn refusal(&self) -> Option<DocumentOutput<Content>> {
        Some(DocumentOutput::Differs(None))
    }

    fn format_state(&self, state: &Self::Spec, key: Atom, atoms: &Atoms) -> String {
        text(state.object(&key).value(), atoms)
    }

    fn format_output(&self, output: &DocumentOutput<Content>, atoms: &Atoms) -> String {
        match output {
            DocumentOutput::Holds(value) => text(value.as_ref(), atoms),
            DocumentOutput::Done => "done".to_string(),
            DocumentOutput::Differs(value) => {
                format!("a refusal (the value is {})", text(value.as_ref(), atoms))
            }
        }
    }
}

fn text(value: Option<&Content>, atoms: &Atoms) -> String {
    match value {
        None => "nil".to_string(),
        Some(Content::Text(text)) => format!("{text:?}"),
        Some(Content::List(values)) => {
            let values = values.iter().map(|value| atoms.value(*value).clone());
            Datum::List(values.collect()).to_string()
        }
    }
}
