//! Histories with many operations of unknown outcome: the stages and the refutations against brute
//! force, and their cost on long histories.

use std::collections::BTreeSet;

use super::super::frame::Stepper;
use super::super::path::Path;
use super::super::refutation::{Pass, find_anchor, is_ruled_out, pass};
use super::long::{Workload, altered};
use super::*;

/// Returns the first operation whose response no order explains. It tries every order of every
/// choice of operations, and uses none of the specification's hints.
fn brute_force<S: Specification>(initial: &S, history: &HistoryOf<S>) -> Option<usize> {
    let operations = history.operations();
    let mut seen = BTreeSet::new();
    let mut stack = vec![(initial.clone(), 0_u32)];
    let mut furthest = None;
    while let Some((state, placed)) = stack.pop() {
        let left = || (0..operations.len()).filter(|number| placed >> number & 1 == 0);
        let ends = left().filter_map(|number| Some((operations[number].ended()?, number)));
        let (deadline, due) = ends.min()?;
        furthest = furthest.max(Some((deadline, due)));
        for number in left().filter(|number| operations[*number].invoked < deadline) {
            let mut after = state.clone();
            let output = after.apply(&operations[number].operation);
            let next = (after, placed | 1 << number);
            let matches = operations[number].outcome.output().is_none_or(|seen| *seen == output);
            if matches && seen.insert(next.clone()) {
                stack.push(next);
            }
        }
    }
    furthest.map(|(_, number)| number)
}

/// Returns the history without the outputs of the operations that `is_blind` selects.
fn without_outputs<S: Specification>(
    history: &HistoryOf<S>,
    is_blind: impl Fn(&S::Operation) -> bool,
) -> HistoryOf<S> {
    let mut events = BTreeMap::new();
    for (number, op) in history.operations().iter().enumerate() {
        events.insert(op.invoked, number);
        events.extend(op.ended().map(|at| (at, number)));
    }
    let mut copy = History::new();
    for (at, number) in events {
        let op = &history.operations()[number];
        match op.outcome.output() {
            _ if at == op.invoked => drop(copy.invoke(op.process, op.operation.clone())),
            Some(output) if !is_blind(&op.operation) => copy.answer(number, output.clone()),
            _ => copy.end(number),
        }
    }
    copy
}

/// Checks the result of a search that is staged from its start.
fn check_stages<S: Specification>(initial: &S, history: &HistoryOf<S>, expected: Option<usize>) {
    let found = search(initial, history, Method::Staged { patience: 0 }, &mut |_| true);
    assert_eq!(first_violation(&found), expected, "{history:?}");
    match found.placement {
        Placement::Found { order } => {
            assert_eq!(history.is_explained_by(initial, &order), Ok(()), "{history:?}");
        }
        Placement::Impossible(Unplaceable { operation, placed, situations }) => {
            let end = history.operations()[operation].ended().expect("it has ended");
            assert_eq!(history.is_explained_until(end, initial, &placed), Ok(()), "{history:?}");
            assert!(!situations.is_empty(), "{history:?}");
            for (_, output) in situations {
                let fixed = altered::<S>(history, operation, |_| Some(output.clone()));
                let (fixed, _) = fixed.expect("it has an answer");
                let next = brute_force(initial, &fixed);
                let next_end = next.and_then(|number| fixed.operations()[number].ended());
                assert!(next_end.is_none_or(|next| next > end), "{output:?} in {history:?}");
            }
        }
        Placement::GaveUp { .. } => panic!("the search has no limit"),
    }
}

/// Checks that no refutation applies to a response that some order explains. Returns whether one
/// applies to the `violation`.
fn check_refutations<S: Specification>(
    initial: &S,
    history: &HistoryOf<S>,
    violation: Option<usize>,
) -> bool {
    let mut path = Path::new();
    path.order = match linearize_exhaustively(initial, history, &mut |_| true).placement {
        Placement::Found { order } => order,
        Placement::Impossible(unplaceable) => unplaceable.placed,
        Placement::GaveUp { .. } => panic!("the search has no limit"),
    };
    let mut interner = Interner::new(initial);
    let plan = Plan::new(history, &mut interner);
    let mut stepper = Stepper::new(&mut interner, plan);
    for response in 0..stepper.plan.responses.len() {
        let mut is_refuted = is_ruled_out(&stepper, response);
        for before in response.saturating_sub(3)..=response {
            let anchor = find_anchor(&mut stepper, &path, before);
            is_refuted |= pass(&mut stepper, anchor, response, &mut |_| true) == Pass::Refuted;
        }
        if Some(stepper.plan.responding(response).number) == violation {
            return is_refuted;
        }
        assert!(!is_refuted, "response {response} of {history:?}");
    }
    false
}

/// Compares with brute force on random histories, in which up to half of the operations time out.
/// In two of three, an answer is replaced by one that some operation has had.
fn compare<S: Specification>(
    initial: &S,
    operations: &[S::Operation],
    is_blind: impl Fn(&S::Operation) -> bool,
) {
    let rounds = test_support::effort::by_size(200, 200, 3_000);
    let (mut holding, mut violated, mut refuted) = (0, 0, 0);
    let mut outputs: BTreeMap<S::Operation, Vec<S::Output>> = BTreeMap::new();
    for seed in 0..rounds as u64 {
        let mut rng = Rng::mmix(seed);
        let processes = 2 + rng.below(3) as u64;
        let workload = Workload { operations: 12, processes, lost: 2 + rng.below(5), seed };
        let mut history = workload.history(initial, |rng, _| rng.pick(operations));
        for op in history.operations() {
            outputs.entry(op.operation.clone()).or_default().extend(op.outcome.output().cloned());
        }
        let answered = history.operations().iter().enumerate();
        let answered = answered.filter(|(_, op)| op.ended().is_some() && !is_blind(&op.operation));
        let answered = Vec::from_iter(answered.map(|(number, op)| (number, op.operation.clone())));
        if seed % 3 > 0 && !answered.is_empty() {
            let (number, operation) = rng.pick(&answered);
            let output = rng.pick(&outputs[&operation]);
            history =
                altered::<S>(&history, number, |_| Some(output.clone())).expect("an answer").0;
        }
        let history = without_outputs::<S>(&history, &is_blind);

        let expected = brute_force(initial, &history);
        check_stages(initial, &history, expected);
        refuted += usize::from(check_refutations(initial, &history, expected));
        holding += usize::from(expected.is_none());
        violated += usize::from(expected.is_some());
    }
    assert!(holding > rounds / 3 && violated > rounds / 20, "{holding} hold, {violated} do not");
    assert!(refuted > violated / 2, "{refuted} of {violated} are refuted");
}

#[test]
fn registers_with_timeouts_agree_with_brute_force() {
    use CasRegisterOperation::{CompareAndSet, Read, Write};
    let swap = |expected, new| CompareAndSet { expected, new };
    let operations = [Read, Read, Read, Write(1), Write(2), Write(3), swap(1, 2), swap(2, 0)];
    compare(&CasRegister::new(0), &operations, |_| false);
    let (initial, operations, _) = store();
    compare(&initial, &operations, |_| false);
    compare(&VersionedRegister::default(), &versioned_register(), |_| false);
    compare(&Document::default(), &document(), |_| false);
}

#[test]
fn sums_with_timeouts_agree_with_brute_force() {
    use SumOperation::{Add, Read};
    compare(&Sum::default(), &[Read, Read, Add(1), Add(2), Add(3)], |op| *op != Read);
    compare(&Sum::new(i64::MAX - 2), &[Read, Add(2), Add(-1)], |op| *op != Read);
    let keyed = [(0, Read), (0, Add(1)), (0, Add(-2)), (1, Read), (1, Add(3))];
    compare(&Keyed::new(Sum::default()), &keyed, |_| false);
    compare(&Bank::new([('a', 2), ('b', 0)]), &bank(), |op| *op != BankOperation::Read);
}

#[test]
fn other_objects_with_timeouts_agree_with_brute_force() {
    let (initial, operations, _) = lock();
    compare(&initial, &operations, |_| false);
    compare(&Mutex::default(), &mutex(), |_| false);
    let (initial, operations, _) = queue();
    compare(&initial, &operations, |_| false);
    compare(&Set::default(), &set(), |op| *op != SetOperation::Read);
    compare(&Flags([false; 2]), &[None, None, Some(0), Some(1)], Option::is_some);
}

/// Turns an answer into a wrong one, if it is of the right kind.
type Corruption<R> = fn(&R) -> Option<R>;

/// Checks that 2,000 operations, of which one in 25 times out, take at most 150,000 states. The same
/// applies with each wrong answer, for which the search must report that operation.
fn check_cost<S: Specification>(
    initial: &S,
    generate: impl FnMut(&mut Rng, usize) -> S::Operation,
    wrong: &[Corruption<S::Output>],
) {
    let workload = Workload { operations: 2_000, processes: 4, lost: 25, seed: 1 };
    let history = workload.history(initial, generate);
    let check = |history: &HistoryOf<S>| {
        let found = linearize(initial, history, &mut |states| states < 150_000);
        assert!(!matches!(found.placement, Placement::GaveUp { .. }), "{initial:?}");
        first_violation(&found)
    };
    assert_eq!(check(&history), None);
    for alter in wrong {
        let (history, changed) = altered::<S>(&history, 1_800, alter).expect("an answer");
        assert_eq!(check(&history), Some(changed));
    }
}

/// A sum whose additions return nothing, as in a recorded history.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct BlindSum(Sum);

impl Specification for BlindSum {
    type Operation = SumOperation;
    type Output = Option<i64>;

    fn apply(&mut self, operation: &SumOperation) -> Option<i64> {
        let total = self.0.apply(operation);
        (*operation == SumOperation::Read).then_some(total)
    }

    fn reads_only(operation: &SumOperation) -> bool {
        Sum::reads_only(operation)
    }

    fn reveals_state(_: &SumOperation, output: &Option<i64>) -> bool {
        output.is_some()
    }
}

#[test]
fn long_histories_with_timeouts_need_few_states() {
    use CasRegisterOperation::{CompareAndSet, Read, Write};
    check_cost(
        &CasRegister::new(0),
        |rng, _| match rng.below(3) {
            0 => Read,
            1 => Write(rng.below(5)),
            _ => CompareAndSet { expected: rng.below(5), new: rng.below(5) },
        },
        &[|output| {
            matches!(output, CasRegisterOutput::Holds(_)).then_some(CasRegisterOutput::Holds(7))
        }],
    );
    check_cost(
        &BlindSum::default(),
        |rng, _| {
            if rng.one_in(3) {
                SumOperation::Read
            } else {
                SumOperation::Add(1 + rng.below(5) as i64)
            }
        },
        &[|total| total.map(|total| Some(total - 100))],
    );
    check_cost(
        &Bank::new((0..4).map(|account| (account, 10))),
        |rng, _| {
            let (from, to, amount) = (rng.below(4), rng.below(4), 1 + rng.below(5) as i64);
            if rng.one_in(2) {
                BankOperation::Read
            } else {
                BankOperation::Transfer { from, to, amount }
            }
        },
        &[|output| {
            let BankOutput::Balances(mut balances) = output.clone() else { return None };
            *balances.entry(0).or_default() += 1;
            Some(BankOutput::Balances(balances))
        }],
    );
}
