//! What Go programs write: zero values in unused fields, and Porcupine's events.

use std::collections::BTreeMap;

use crate::datum::Datum;
use crate::function::field;
use crate::record::Records;
use crate::{Misread, Place};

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
    open: BTreeMap<Datum, (Place, Vec<(Datum, Datum)>)>,
    position: i64,
    first: Option<Place>,
    /// The number of records that came from such events.
    added: usize,
}

impl GoEvents {
    pub(crate) fn add(
        &mut self,
        records: &mut Records,
        place: Place,
        event: Datum,
    ) -> Result<(), Misread> {
        let get = |name| field(&event, &[name]).cloned().unwrap_or(Datum::Nil);
        let entry = |name: &str, value| (Datum::Name(name.to_string()), value);
        self.first.get_or_insert(place);
        self.position += 1;
        let (id, now) = (get("id"), Datum::Int(self.position));
        let wrong = |what| Err(Misread::at(place, format!("the event with `Id` {id} {what}")));
        match (get("kind") == Datum::Bool(true), self.open.remove(&id)) {
            (false, None) => {
                let (client, input) = (get("client-id"), get("value"));
                let fields = [entry("client", client), entry("input", input), entry("call", now)];
                self.open.insert(id, (place, fields.into()));
                Ok(())
            }
            (true, Some((begun, mut fields))) => {
                fields.extend([entry("output", get("value")), entry("return", now)]);
                self.add_operation(records, [begun, place], fields)
            }
            (false, Some(_)) => wrong("is a second call; give each operation its own `Id`"),
            (true, None) => wrong("is a return without a call; write the call first"),
        }
    }

    fn add_operation(
        &mut self,
        records: &mut Records,
        places: [Place; 2],
        fields: Vec<(Datum, Datum)>,
    ) -> Result<(), Misread> {
        let before = records.records.len();
        records.add_interval(places, &Datum::map(fields))?;
        self.added += records.records.len() - before;
        Ok(())
    }

    /// Adds the operations that never returned.
    pub(crate) fn finish(mut self, records: &mut Records) -> Result<(), Misread> {
        for (place, fields) in std::mem::take(&mut self.open).into_values() {
            self.add_operation(records, [place; 2], fields)?;
        }
        match self.first.filter(|_| self.added < records.records.len()) {
            Some(place) => Err(Misread::at(
                place,
                "events with `Kind` and `Id` have no time, so they cannot be ordered among the \
                 other records; keep one format in a file",
            )),
            None => Ok(()),
        }
    }
}
