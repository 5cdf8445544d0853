//! What Go programs write: zero values in unused fields, and Porcupine's events.

use std::collections::BTreeMap;

use crate::datum::Datum;
use crate::function::field;
use crate::record::Records;
use crate::{ParseError, Position};

/// Returns whether Go writes this for a field or a struct that was never set.
pub(crate) fn is_zero(value: &Datum) -> bool {
    match value {
        Datum::Nil | Datum::Bool(false) | Datum::Int(0) => true,
        Datum::Text(text) => text.is_empty(),
        Datum::Map(fields) => fields.iter().all(|(_, value)| is_zero(value)),
        _ => false,
    }
}

/// Returns whether a record is a `porcupine.Event`.
pub(crate) fn is_go_event(event: &Datum) -> bool {
    field(event, &["type"]).is_none()
        && matches!(field(event, &["kind"]), Some(Datum::Bool(_)))
        && field(event, &["id"]).is_some()
}

/// Pairs Porcupine's events by `Id` into whole operations, whose times are positions in the file.
#[derive(Default)]
pub(crate) struct GoEvents {
    /// The fields of the operations that have not returned.
    open: BTreeMap<Datum, (Position, Vec<(Datum, Datum)>)>,
    clock: i64,
    first: Option<Position>,
    /// The number of records that came from such events.
    added: usize,
}

impl GoEvents {
    pub(crate) fn add(
        &mut self,
        records: &mut Records,
        position: Position,
        event: Datum,
    ) -> Result<(), ParseError> {
        let get = |name| field(&event, &[name]).cloned().unwrap_or(Datum::Nil);
        let entry = |name: &str, value| (Datum::Name(name.to_string()), value);
        self.first.get_or_insert(position);
        self.clock += 1;
        let id = get("id");
        let now = Datum::Int(self.clock);
        let error = |message| err_at!(position, "the event with `Id` {id} {message}");
        match (get("kind") == Datum::Bool(true), self.open.remove(&id)) {
            (false, None) => {
                let client = get("client-id");
                let input = get("value");
                let fields = [entry("client", client), entry("input", input), entry("call", now)];
                self.open.insert(id, (position, fields.into()));
                Ok(())
            }
            (true, Some((start, mut fields))) => {
                fields.extend([entry("output", get("value")), entry("return", now)]);
                self.add_operation(records, [start, position], fields)
            }
            (false, Some(_)) => error("is a second call; give each operation its own `Id`"),
            (true, None) => error("is a return without a call; write the call first"),
        }
    }

    fn add_operation(
        &mut self,
        records: &mut Records,
        positions: [Position; 2],
        fields: Vec<(Datum, Datum)>,
    ) -> Result<(), ParseError> {
        let before = records.records.len();
        records.add_interval(positions, &Datum::map(fields))?;
        self.added += records.records.len() - before;
        Ok(())
    }

    /// Adds the operations that never returned.
    pub(crate) fn finish(mut self, records: &mut Records) -> Result<(), ParseError> {
        for (position, fields) in std::mem::take(&mut self.open).into_values() {
            self.add_operation(records, [position; 2], fields)?;
        }
        match self.first.filter(|_| self.added < records.records.len()) {
            Some(position) => err_at!(
                position,
                "events with `Kind` and `Id` have no time, so they cannot be ordered among the \
                 other records; keep one format in a file"
            ),
            None => Ok(()),
        }
    }
}
