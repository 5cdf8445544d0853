//! Decides a history from the orders of [`Collections`], which are replayed on the specification.

use splitbrain_invariants::{History, Linearization, Part, Placement, Product, Unplaceable};

use super::collections::Collections;

/// Returns the violated part, an empty list if there is none, or `None` if the search must decide.
/// The search also reports a check that `should_continue` has stopped.
pub(super) fn decide<S: Product>(
    collections: &Collections<'_>,
    initial: impl Fn(&S::Key) -> S,
    history: &History<S::Operation, S::Output>,
    should_continue: &mut dyn FnMut() -> bool,
) -> Option<Vec<Part<S>>> {
    let ops = history.operations();
    // Every key of a collection starts empty, so one state serves all keys.
    let mut state = initial(&S::key(&ops.first()?.operation));
    if let Some(order) = collections.order(history.events()) {
        return history.is_explained_by(&state, &order).is_ok().then(Vec::new);
    }
    let mut ends: Vec<(usize, usize)> =
        ops.iter().enumerate().filter_map(|(number, op)| Some((op.ended()?, number))).collect();
    ends.sort_unstable();
    let mut is_stopped = false;
    let explained = ends.partition_point(|(end, _)| {
        is_stopped = is_stopped || !should_continue();
        !is_stopped && collections.order(end + 1).is_some()
    });
    let &(end, operation) = ends.get(explained).filter(|_| !is_stopped)?;
    let mut placed = collections.order(end)?;
    history.is_explained_until(end, &state, &placed).ok()?;
    let key = S::key(&ops[operation].operation);
    let has_key = |number: &usize| S::key(&ops[*number].operation) == key;
    placed.retain(has_key);
    for number in &placed {
        state.apply(&ops[*number].operation);
    }
    let output = state.clone().apply(&ops[operation].operation);
    if placed.contains(&operation) || ops[operation].outcome.output() == Some(&output) {
        return None;
    }
    let states = vec![(state, output)];
    let placement = Placement::Impossible(Unplaceable { operation, placed, situations: states });
    let operations = (0..ops.len()).filter(has_key).collect();
    Some(vec![Part { key, operations, linearization: Linearization { placement, states: 0 } }])
}
