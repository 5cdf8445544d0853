//! The witness for any object: a linearization, and the state after it.

use std::collections::BTreeSet;

use splitbrain_invariants::{History, Outcome, Placement, Specification, linearize};

use super::deferred::{self, Explain};
use super::{NoOrder, Witness, entry, events, has_timed_out, is_ok, move_timed_out};
use crate::calls::{Call, Completion};
use crate::function::Function;
use crate::objects::Object;
use crate::objects::collections::{Collections, Entry};
use crate::objects::kinds::{Atom, Atoms, Kind};
use crate::online::{MAX_STEPS, is_within};
use crate::{Datum, ParseError};

/// The general search is fast with up to this many distinct operations of unknown outcome.
const FEW_UNKNOWN: usize = 2;
/// With more than this many, each of its steps is slow.
const MANY_UNKNOWN: usize = 16;

struct Parsed<S: Specification> {
    operation: S::Operation,
    /// The answer or, while there is none, the output in the order.
    output: Option<S::Output>,
    /// Its index in the order.
    position: Option<usize>,
    /// The length of the order at its invocation.
    invoked_after: usize,
}

pub(super) struct Sequence<K: Kind> {
    object: Object,
    kind: K,
    atoms: Atoms,
    key: Atom,
    explain: Option<Explain<K::Spec>>,
    operations: Vec<Parsed<K::Spec>>,
    order: Vec<usize>,
    /// The state after the order, if that is complete.
    state: Option<K::Spec>,
    /// The states after some prefixes of the order, by their lengths. Older ones are further apart.
    checkpoints: Vec<(usize, K::Spec)>,
    /// The operations that are not in the order, except for those that failed or are `spare`.
    unplaced: BTreeSet<usize>,
    /// The timed-out updates that the last complete order did not need.
    spare: BTreeSet<usize>,
    has_removals: bool,
    expected: Option<<K::Spec as Specification>::Output>,
}

impl<K: Kind + Send + 'static> Sequence<K> {
    pub(super) fn boxed(
        object: Object,
        kind: K,
        mut atoms: Atoms,
        explain: Option<Explain<K::Spec>>,
    ) -> Box<dyn Witness>
    where
        Self: Send,
    {
        let key = atoms.intern(&Datum::Nil);
        Box::new(Sequence {
            checkpoints: vec![(0, kind.initial(key))],
            object,
            kind,
            atoms,
            key,
            explain,
            operations: Vec::new(),
            order: Vec::new(),
            state: None,
            unplaced: BTreeSet::new(),
            spare: BTreeSet::new(),
            has_removals: false,
            expected: None,
        })
    }

    fn place(&mut self, index: usize) {
        self.operations[index].position = Some(self.order.len());
        self.order.push(index);
        self.unplaced.remove(&index);
        self.spare.remove(&index);
    }

    fn truncate(&mut self, length: usize) {
        self.state = None;
        for index in self.order.drain(length.min(self.order.len())..) {
            self.operations[index].position = None;
            self.unplaced.insert(index);
        }
        self.checkpoints.retain(|(prefix, _)| *prefix <= length);
    }

    /// Returns the state after the order, and keeps it as a checkpoint.
    fn checkpoint(&mut self) -> K::Spec {
        let (prefix, mut state) = self.checkpoints.last().expect("the initial state stays").clone();
        for &index in &self.order[prefix..] {
            state.apply(&self.operations[index].operation);
        }
        let length = self.order.len();
        if prefix < length {
            self.checkpoints.push((length, state.clone()));
        }
        // A gap may be as long as its distance from the end, so a replay costs as much as a rewind.
        for index in (1..self.checkpoints.len() - 1).rev() {
            let (before, after) = (self.checkpoints[index - 1].0, self.checkpoints[index + 1].0);
            if after - before <= length - after {
                self.checkpoints.remove(index);
            }
        }
        state
    }

    /// Orders the `suffix` of a set that only grows, which needs no search.
    fn order_set(&self, calls: &[Call], suffix: &[usize]) -> Option<Vec<usize>> {
        let earlier = self.order.iter().map(|index| &calls[*index]);
        let adds = Vec::from_iter(earlier.filter(|call| call.function == Function::Add));
        let entries = adds.iter().map(|call| Entry { call, start: 0, end: Some(1) });
        let mut entries = entries.chain(suffix.iter().map(|index| entry(&calls[*index])));
        let order = Collections::new(Object::Set, &mut entries)?.order(usize::MAX)?;
        let mut order = Vec::from_iter(order.iter().filter_map(|at| at.checked_sub(adds.len())));
        // An add of unknown outcome is needed only if a read follows it.
        let last_read = order.iter().rposition(|at| calls[suffix[*at]].function == Function::Read);
        let unread = order.split_off(last_read.unwrap_or(0));
        order.extend(unread.into_iter().filter(|at| is_ok(&calls[suffix[*at]])));
        Some(order)
    }

    /// Orders `suffix` from `state`. Both searches are exact, and take turns with growing limits.
    fn search(
        &self,
        calls: &[Call],
        suffix: &[usize],
        state: &K::Spec,
        is_last_resort: bool,
    ) -> Result<Vec<usize>, NoOrder> {
        let mut history = History::new();
        for number in events(&mut suffix.iter().map(|index| &calls[*index])) {
            let parsed = &self.operations[suffix[number]];
            if number == history.operations().len() {
                history.invoke(number as u64, parsed.operation.clone());
            } else if let Some(output) = &parsed.output {
                history.answer(number, output.clone());
            } else {
                history.end(number);
            }
        }
        let unknown = history.operations().iter().filter(|op| op.outcome == Outcome::Unknown);
        let updates = unknown.map(|op| &op.operation).filter(|op| !K::Spec::reads_only(op));
        let unknown = BTreeSet::from_iter(updates).len();
        let explain = self.explain.filter(|_| unknown > FEW_UNKNOWN);
        let brief = 20_000 + 64 * suffix.len() as u64;
        for limit in [brief].into_iter().chain(is_last_resort.then_some(MAX_STEPS + brief)) {
            let limit =
                match explain.map(|explain| deferred::search(state, &history, explain, limit)) {
                    Some(Err(NoOrder::GaveUp)) if unknown > MANY_UNKNOWN => brief,
                    Some(Err(NoOrder::GaveUp)) | None => limit,
                    Some(decided) => return decided,
                };
            match linearize(state, &history, &mut |steps| is_within(steps, limit)).placement {
                Placement::Found { order } => return Ok(order),
                Placement::Impossible(_) => return Err(NoOrder::Impossible),
                Placement::GaveUp { .. } => {}
            }
        }
        Err(NoOrder::GaveUp)
    }
}

/// Removes the appends of unknown outcome that no operation of `suffix` can have seen.
fn remove_unread_appends(calls: &[Call], suffix: &mut Vec<usize>) {
    let seen = Vec::from_iter(suffix.iter().filter_map(|&index| match calls[index].function {
        Function::Read => calls[index].response(),
        Function::Cas => calls[index].value.pair().map(|(expected, _)| expected),
        _ => None,
    }));
    suffix.retain(|&index| {
        let call = &calls[index];
        let has_piece = |value: &&Datum| match (value, &call.value) {
            (Datum::List(values), piece) => values.contains(piece),
            (Datum::Text(text), Datum::Text(piece)) => text.contains(piece),
            _ => false,
        };
        call.function != Function::Append || is_ok(call) || seen.iter().any(has_piece)
    });
}

impl<K: Kind + Send + 'static> Witness for Sequence<K>
where
    Self: Send,
{
    fn update(&mut self, calls: &[Call], index: usize) -> Result<(), ParseError> {
        let call = &calls[index];
        // The operation of an unordered queue depends on the answer.
        let operation = self.kind.parse_request(call, self.key, &mut self.atoms)?.operation;
        if index == self.operations.len() {
            let (operation, invoked_after) = (operation.clone(), self.order.len());
            self.operations.push(Parsed { operation, output: None, position: None, invoked_after });
            self.unplaced.insert(index);
            self.has_removals |= matches!(call.function, Function::Remove | Function::Delete);
        }
        let parsed = &mut self.operations[index];
        let position = parsed.position;
        if is_ok(call) {
            let answer = self.kind.parse_response(call, &mut self.atoms)?;
            self.expected = match position {
                Some(_) => parsed.output.take().filter(|_| parsed.operation == operation),
                None => self.state.as_mut().map(|state| state.apply(&operation)),
            };
            let fits = self.expected.is_some() && (answer.is_none() || answer == self.expected);
            (parsed.operation, parsed.output) = (operation, answer);
            let unaffected = parsed.invoked_after.min(position.unwrap_or(usize::MAX));
            if !fits {
                self.truncate(unaffected);
            } else if position.is_none() {
                self.place(index);
            }
        } else if call.outcome == Completion::Fail {
            if let Some(position) = position {
                self.truncate(position);
            }
            self.unplaced.remove(&index);
        } else if has_timed_out(call)
            && self.unplaced.remove(&index)
            && !K::Spec::reads_only(&operation)
        {
            self.spare.insert(index);
        }
        Ok(())
    }

    fn is_complete(&self) -> bool {
        self.state.is_some()
    }

    fn rewind(&mut self, _calls: &[Call], count: usize) -> bool {
        self.truncate(self.order.len().saturating_sub(count));
        self.order.is_empty()
    }

    fn complete(&mut self, calls: &[Call], uses_spare: bool) -> Result<(), NoOrder> {
        let spare = if uses_spare { &self.spare } else { &BTreeSet::new() };
        let mut suffix = Vec::from_iter(self.unplaced.union(spare).copied());
        remove_unread_appends(calls, &mut suffix);
        let mut state = self.checkpoint();
        let order = if self.object == Object::Set && !self.has_removals {
            self.order_set(calls, &suffix).ok_or(NoOrder::Impossible)?
        } else {
            self.search(calls, &suffix, &state, uses_spare && self.order.is_empty())?
        };
        for index in order.into_iter().map(|number| suffix[number]) {
            let parsed = &mut self.operations[index];
            let output = Some(state.apply(&parsed.operation));
            if is_ok(&calls[index]) {
                assert!(parsed.output.is_none() || parsed.output == output, "the order is wrong");
            } else {
                parsed.output = output;
            }
            self.place(index);
        }
        move_timed_out(calls, &mut self.unplaced, &mut self.spare);
        self.state = Some(state);
        self.expected = None;
        Ok(())
    }

    fn expected_answer(&self) -> Option<String> {
        self.expected.as_ref().map(|output| self.kind.format_output(output, &self.atoms))
    }
}
