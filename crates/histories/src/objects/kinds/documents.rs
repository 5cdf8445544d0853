//! Registers and stores whose values grow.

use splitbrain_invariants::{
    Append, Document, DocumentOperation, DocumentOutput, KeyValueOperation, KeyValueOutput, Keyed,
};

use super::{Asked, Atom, Atoms, Kind, Stores, done, needed};
use crate::Misread;
use crate::calls::{Call, End};
use crate::datum::Datum;
use crate::function::Function;

/// A value that may be appended to.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(in crate::objects) enum Piece {
    Text(String),
    List(Vec<Atom>),
}

impl Append for Piece {
    fn append(&mut self, more: &Piece) {
        match (self, more) {
            (Piece::Text(text), Piece::Text(more)) => text.append(more),
            (Piece::List(values), Piece::List(more)) => Append::append(values, more),
            _ => unreachable!("the values of a history grow in one way"),
        }
    }

    fn behind(&self, beginning: &Piece) -> Option<Piece> {
        match (self, beginning) {
            (Piece::Text(text), Piece::Text(begins)) => text.behind(begins).map(Piece::Text),
            (Piece::List(values), Piece::List(begins)) => values.behind(begins).map(Piece::List),
            _ => None,
        }
    }
}

/// How the values of a history grow.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Growth {
    /// Strings are concatenated. The empty string counts as absent.
    Text,
    /// Elements are appended to lists. The empty list counts as absent.
    List,
}

/// Stores with appends. Other operations are parsed by [`Stores`].
pub(in crate::objects) struct Documents {
    stores: Stores,
    growth: Growth,
    initial: Option<Piece>,
}

impl Documents {
    /// Returns whether a history has appends.
    pub(in crate::objects) fn are_in(calls: &[Call]) -> bool {
        calls.iter().any(|call| call.function == Function::Append)
    }

    /// Infers from the reads whether values are strings or lists.
    pub(in crate::objects) fn new(
        stores: Stores,
        calls: &[Call],
        atoms: &mut Atoms,
    ) -> Result<Documents, Misread> {
        let finds_list = |call: &Call| {
            call.function == Function::Read && matches!(call.end, End::Ok(Some(Datum::List(_))))
        };
        let growth = if calls.iter().any(finds_list) { Growth::List } else { Growth::Text };
        let mut documents = Documents { stores, growth, initial: None };
        documents.initial =
            documents.piece(Some(documents.stores.initial), atoms).map_err(Misread::whole)?;
        Ok(documents)
    }

    /// A value as it may grow.
    fn piece(&self, value: Option<Atom>, atoms: &mut Atoms) -> Result<Option<Piece>, String> {
        let Some(atom) = value else { return Ok(None) };
        match (self.growth, atoms.value(atom).clone()) {
            (_, Datum::Nil) => Ok(None),
            (Growth::Text, Datum::Text(text)) => {
                Ok((!text.is_empty()).then_some(Piece::Text(text)))
            }
            (Growth::List, Datum::List(values)) => {
                let values: Vec<Atom> = values.iter().map(|value| atoms.atom(value)).collect();
                Ok((!values.is_empty()).then_some(Piece::List(values)))
            }
            (growth, other) => {
                let kind = if growth == Growth::Text { "strings" } else { "lists" };
                Err(format!(
                    "this history has appends, so values must be {kind}, found {other}; append \
                     strings to strings, or values to lists"
                ))
            }
        }
    }
}

impl Kind for Documents {
    type Spec = Keyed<Atom, Document<Piece>>;

    fn initial(&self, _key: Atom) -> Self::Spec {
        Keyed::new(Document::new(self.initial.clone()))
    }

    fn asked(
        &mut self,
        call: &Call,
        key: Atom,
        atoms: &mut Atoms,
    ) -> Result<Asked<Self::Spec>, Misread> {
        let wrong = |what: String| Misread::at(call.begun, what);
        if call.function == Function::Delete {
            let operation = (key, DocumentOperation::Delete);
            return Ok(Asked { operation, text: "delete".to_string() });
        }
        if call.function == Function::Append {
            let value = needed(call, "the one to append")?;
            let atom = match self.growth {
                Growth::List => atoms.atom(&Datum::List(vec![value.clone()])),
                Growth::Text => atoms.atom(value),
            };
            let operation = match self.piece(Some(atom), atoms).map_err(wrong)? {
                Some(piece) => DocumentOperation::Append(piece),
                None => DocumentOperation::Read,
            };
            return Ok(Asked { operation: (key, operation), text: format!("append {value}") });
        }
        let Asked { operation, text } = self.stores.asked(call, key, atoms)?;
        let mut piece = |value| self.piece(value, atoms).map_err(wrong);
        let operation = match operation {
            KeyValueOperation::Get(_) => DocumentOperation::Read,
            KeyValueOperation::Put(_, value) => {
                piece(Some(value))?.map_or(DocumentOperation::Delete, DocumentOperation::Write)
            }
            KeyValueOperation::CompareAndSwap { expected, new, .. } => {
                let expected = piece(expected)?;
                let new = piece(Some(new))?.ok_or_else(|| {
                    wrong("a cas to an empty value is not supported: write a delete".to_string())
                })?;
                DocumentOperation::CompareAndSwap { expected, new }
            }
        };
        Ok(Asked { operation: (key, operation), text })
    }

    fn answered(
        &mut self,
        call: &Call,
        value: Option<&Datum>,
        atoms: &mut Atoms,
    ) -> Result<Option<DocumentOutput<Piece>>, Misread> {
        if call.function == Function::Append || call.function == Function::Delete {
            done(call, value)?;
            return Ok(None);
        }
        Ok(match self.stores.answered(call, value, atoms)? {
            None => None,
            Some(KeyValueOutput::Found(value)) => {
                let wrong = |what| Misread::at(call.ended.unwrap_or(call.begun), what);
                Some(DocumentOutput::Holds(self.piece(value, atoms).map_err(wrong)?))
            }
            Some(_) => Some(DocumentOutput::Done),
        })
    }

    fn refusal(&self) -> Option<DocumentOutput<Piece>> {
        Some(DocumentOutput::Differs(None))
    }

    fn state(&self, state: &Self::Spec, key: Atom, atoms: &Atoms) -> String {
        text(state.object(&key).value(), atoms)
    }

    fn answer(&self, output: &DocumentOutput<Piece>, atoms: &Atoms) -> String {
        match output {
            DocumentOutput::Holds(value) => text(value.as_ref(), atoms),
            DocumentOutput::Done => "done".to_string(),
            DocumentOutput::Differs(value) => {
                format!("refused: it is {}", text(value.as_ref(), atoms))
            }
        }
    }
}

fn text(value: Option<&Piece>, atoms: &Atoms) -> String {
    match value {
        None => "nil".to_string(),
        Some(Piece::Text(text)) => format!("{text:?}"),
        Some(Piece::List(values)) => {
            let values = values.iter().map(|value| atoms.value(*value).clone());
            Datum::List(values.collect()).to_string()
        }
    }
}
