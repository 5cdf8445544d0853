//! Decides a history from the orders of [`Collections`], which are replayed on the specification.

use splitbrain_invariants::{History, Linearization, Part, Placement, Product, Unplaceable};

use super::collections::Collections;

/// Returns the violated part, an empty list if there is none, or `None` if the search must decide.
/// The search also reports a check that `may_go_on` has stopped.
pub(super) fn decide<S: Product>(
    collections: &Collections<'_>,
    initial: impl Fn(&S::Key) -> S,
    history: &History<S::Operation, S::Output>,
    may_go_on: &mut dyn FnMut() -> bool,
) -> Option<Vec<Part<S>>> {
    let all = history.operations();
    // Every key of a collection starts empty, so one state serves all keys.
    let mut state = initial(&S::key(&all.first()?.operation));
    if let Some(order) = collections.order(history.events()) {
        return history.is_explained_by(&state, &order).is_ok().then(Vec::new);
    }
    let mut ends: Vec<(usize, usize)> =
        all.iter().enumerate().filter_map(|(number, one)| Some((one.ended()?, number))).collect();
    ends.sort_unstable();
    let mut is_stopped = false;
    let explained = ends.partition_point(|(end, _)| {
        is_stopped = is_stopped || !may_go_on();
        !is_stopped && collections.order(end + 1).is_some()
    });
    let &(end, operation) = ends.get(explained).filter(|_| !is_stopped)?;
    let mut placed = collections.order(end)?;
    history.is_explained_until(end, &state, &placed).ok()?;
    let key = S::key(&all[operation].operation);
    let is_own = |number: &usize| S::key(&all[*number].operation) == key;
    placed.retain(is_own);
    for number in &placed {
        state.apply(&all[*number].operation);
    }
    let output = state.clone().apply(&all[operation].operation);
    if placed.contains(&operation) || all[operation].outcome.output() == Some(&output) {
        return None;
    }
    let situations = vec![(state, output)];
    let placement = Placement::Impossible(Unplaceable { operation, placed, situations });
    let operations = (0..all.len()).filter(is_own).collect();
    Some(vec![Part { key, operations, linearization: Linearization { placement, states: 0 } }])
}
