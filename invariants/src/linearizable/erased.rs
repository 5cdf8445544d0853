//! The monitor's search on numbers in place of an object's values.
//!
//! Generic code is compiled in the crate that names the object, usually without optimisation. So a
//! large search replaces states, operations and outputs by numbers and runs in this crate, which a
//! profile can optimise. Only the conversion and the object's own methods stay in the user's crate.

use std::cell::RefCell;
use std::cmp::Ordering;
use std::marker::PhantomData;

use super::Specification;
use super::configuration::{self, Configuration, ConfigurationOf, Entry, Failure, SearchContext};
use super::frontier::Lookahead;

/// An index into one list of the [`Values`].
type Position = u32;
/// The number that an [`Interner`] gives to all equal values.
type Id = u32;
/// A configuration of positions in the [`Values`].
type Positions = Configuration<Position, Position, Position>;

/// Up to this many configurations times open operations, converting costs more than searching.
const MAX_DIRECT_SIZE: usize = 4;
/// Room for the distinct values of a small search. Lists with duplicates start with a multiple.
const INITIAL_CAPACITY: usize = 16;

/// Returns whether these configurations are worth converting.
pub(super) fn is_worthwhile<S: Specification>(configurations: &[ConfigurationOf<S>]) -> bool {
    let open = configurations[0].entries.len() + configurations[0].orphans.len();
    configurations.len() * open > MAX_DIRECT_SIZE
}

/// The arguments of [`configuration::advance`], as positions in the [`Values`].
struct Problem {
    configurations: Vec<Positions>,
    client: usize,
    output: Option<Position>,
    waiting: Vec<Option<Position>>,
    answers: Vec<Option<Position>>,
    budget: u64,
}

/// One of the three lists of [`Values`].
#[derive(Clone, Copy)]
enum Kind {
    State,
    Operation,
    Output,
}

/// Lists of states, operations and outputs, addressed by position. A value may occur more than
/// once.
trait Values {
    fn compare(&self, kind: Kind, one: Position, other: Position) -> Ordering;
    /// Appends the state after the operation and its output, and returns their positions.
    fn apply(&mut self, state: Position, operation: Position) -> (Position, Position);
    fn reads_only(&self, operation: Position) -> bool;
    fn related(&self, one: Position, other: Position) -> bool;
}

/// The [`Values`] of one specification.
struct Lists<S: Specification> {
    states: Vec<S>,
    operations: Vec<S::Operation>,
    outputs: Vec<S::Output>,
}

fn append<T>(list: &mut Vec<T>, value: T) -> u32 {
    list.push(value);
    list.len() as u32 - 1
}

impl<S: Specification> Values for Lists<S> {
    fn compare(&self, kind: Kind, one: Position, other: Position) -> Ordering {
        fn compare_in<T: Ord>(list: &[T], one: Position, other: Position) -> Ordering {
            list[one as usize].cmp(&list[other as usize])
        }
        match kind {
            Kind::State => compare_in(&self.states, one, other),
            Kind::Operation => compare_in(&self.operations, one, other),
            Kind::Output => compare_in(&self.outputs, one, other),
        }
    }

    fn apply(&mut self, state: Position, operation: Position) -> (Position, Position) {
        let mut after = self.states[state as usize].clone();
        let output = after.apply(&self.operations[operation as usize]);
        (append(&mut self.states, after), append(&mut self.outputs, output))
    }

    fn reads_only(&self, operation: Position) -> bool {
        S::reads_only(&self.operations[operation as usize])
    }

    fn related(&self, one: Position, other: Position) -> bool {
        S::related(&self.operations[one as usize], &self.operations[other as usize])
    }
}

impl<S, O, R> Configuration<S, O, R> {
    /// Converts the values. Plain loops are several times faster than iterator adapters in an
    /// unoptimised crate.
    fn convert<T, P, Q>(
        &self,
        state: T,
        mut operation: impl FnMut(&O) -> P,
        mut output: impl FnMut(&R) -> Q,
    ) -> Configuration<T, P, Q> {
        let mut entries = Vec::with_capacity(self.entries.len());
        for entry in &self.entries {
            entries.push(match entry {
                Entry::Done(done) => Entry::Done(output(done)),
                Entry::Open(open) => Entry::Open(map_vec(open, &mut output)),
            });
        }
        Configuration { state, entries, orphans: map_vec(&self.orphans, &mut operation) }
    }
}

fn map_vec<T, U>(values: &[T], mut convert: impl FnMut(&T) -> U) -> Vec<U> {
    if values.is_empty() {
        return Vec::new();
    }
    let mut converted = Vec::with_capacity(values.len());
    for value in values {
        converted.push(convert(value));
    }
    converted
}

/// Does what [`configuration::advance`] does, on numbers.
pub(super) fn advance<S: Specification>(
    configurations: &[ConfigurationOf<S>],
    client: usize,
    output: Option<&S::Output>,
    waiting: Vec<Option<&S::Operation>>,
    lookahead: &Lookahead<'_, S::Output>,
) -> Result<Vec<ConfigurationOf<S>>, Failure<S::Output>> {
    let mut lists = Lists::<S> {
        states: Vec::with_capacity(2 * INITIAL_CAPACITY),
        operations: Vec::with_capacity(INITIAL_CAPACITY),
        outputs: Vec::with_capacity(2 * INITIAL_CAPACITY),
    };
    let Lists { states, operations, outputs } = &mut lists;
    let mut add_operation = |operation: &S::Operation| append(operations, operation.clone());
    let mut add_output = |output: &S::Output| append(outputs, output.clone());
    let problem = Problem {
        configurations: map_vec(configurations, |config| {
            let state = append(states, config.state.clone());
            config.convert(state, &mut add_operation, &mut add_output)
        }),
        client,
        output: output.map(&mut add_output),
        waiting: map_vec(&waiting, |operation| operation.map(&mut add_operation)),
        answers: map_vec(&lookahead.answers, |answer| answer.map(&mut add_output)),
        budget: lookahead.budget,
    };
    let solved = solve(&mut lists, problem);
    let operation = |at: &Position| lists.operations[*at as usize].clone();
    let output = |at: &Position| lists.outputs[*at as usize].clone();
    match solved {
        Ok(next) => Ok(map_vec(&next, |config| {
            config.convert(lists.states[config.state as usize].clone(), operation, output)
        })),
        Err(Failure::Unexplained(possible)) => {
            Err(Failure::Unexplained(map_vec(&possible, output)))
        }
        Err(Failure::OverBudget) => Err(Failure::OverBudget),
    }
}

/// Gives consecutive numbers to the distinct values of one list.
struct Interner {
    kind: Kind,
    /// The position of each number's value.
    positions: Vec<Position>,
    /// The numbers, in the order of their values.
    sorted: Vec<Id>,
}

impl Interner {
    #[inline]
    fn new(kind: Kind) -> Interner {
        Interner {
            kind,
            positions: Vec::with_capacity(INITIAL_CAPACITY),
            sorted: Vec::with_capacity(INITIAL_CAPACITY),
        }
    }

    /// Returns the number of the value at `position`.
    #[inline]
    fn intern(&mut self, values: &dyn Values, position: Position) -> Id {
        let (mut low, mut high) = (0, self.sorted.len());
        // Unlike `binary_search_by`, this stops at a match: each comparison is a slow call.
        while low < high {
            let middle = low.midpoint(high);
            let number = self.sorted[middle];
            match values.compare(self.kind, self.position(number), position) {
                Ordering::Less => low = middle + 1,
                Ordering::Equal => return number,
                Ordering::Greater => high = middle,
            }
        }
        let number = append(&mut self.positions, position);
        self.sorted.insert(low, number);
        number
    }

    #[inline]
    fn position(&self, number: Id) -> Position {
        self.positions[number as usize]
    }

    /// Returns the rank of each id in the order of the values, and the position of each rank.
    #[inline]
    fn into_ranks(mut self) -> (Vec<u32>, Vec<Position>) {
        let mut ranks = vec![0; self.sorted.len()];
        for (rank, number) in (0..).zip(&mut self.sorted) {
            ranks[*number as usize] = rank;
            *number = self.positions[*number as usize];
        }
        (ranks, self.sorted)
    }
}

/// The numbers of one search, and what operations do to states.
struct Numbering<'a> {
    values: &'a mut dyn Values,
    states: Interner,
    operations: Interner,
    outputs: Interner,
    /// By operation.
    reads_only: Vec<bool>,
    /// By state and operation: the next state and the output, once they are known.
    effects: Vec<Option<(Id, Id)>>,
}

impl Numbering<'_> {
    #[inline]
    fn effect(&mut self, state: Id, operation: Id) -> (Id, Id) {
        let at = state as usize * self.reads_only.len() + operation as usize;
        if let Some(Some(effect)) = self.effects.get(at) {
            return *effect;
        }
        let (after, output) =
            self.values.apply(self.states.position(state), self.operations.position(operation));
        let effect =
            (self.states.intern(self.values, after), self.outputs.intern(self.values, output));
        self.effects.resize(self.states.positions.len() * self.reads_only.len(), None);
        self.effects[at] = Some(effect);
        effect
    }
}

/// The number of a state.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct State<'a>(Id, PhantomData<&'a ()>);

impl<'a> super::searchable::Searchable for State<'a> {
    type Operation = Id;
    type Output = Id;
    type Context = RefCell<Numbering<'a>>;

    #[inline]
    fn applied(&self, operation: &Id, context: &Self::Context) -> (Option<Self>, Id) {
        let (after, output) = context.borrow_mut().effect(self.0, *operation);
        ((after != self.0).then_some(State(after, PhantomData)), output)
    }

    #[inline]
    fn reads_only(operation: &Id, context: &Self::Context) -> bool {
        context.borrow().reads_only[*operation as usize]
    }

    #[inline]
    fn related(one: &Id, other: &Id, context: &Self::Context) -> bool {
        let Numbering { values, operations, .. } = &*context.borrow();
        values.related(operations.position(*one), operations.position(*other))
    }

    fn sort<T: Ord>(values: &mut [T]) {
        values.sort_unstable();
    }
}

impl<S> Configuration<S, u32, u32> {
    /// Replaces the numbers in place. This may leave the lists unsorted.
    fn renumber<T>(
        mut self,
        state: impl FnOnce(S) -> T,
        mut operation: impl FnMut(u32) -> u32,
        mut output: impl FnMut(u32) -> u32,
    ) -> Configuration<T, u32, u32> {
        for entry in &mut self.entries {
            match entry {
                Entry::Done(done) => *done = output(*done),
                Entry::Open(open) => open.iter_mut().for_each(|one| *one = output(*one)),
            }
        }
        self.orphans.iter_mut().for_each(|orphan| *orphan = operation(*orphan));
        Configuration { state: state(self.state), entries: self.entries, orphans: self.orphans }
    }

    fn with_sorted_lists(mut self) -> Self {
        for entry in &mut self.entries {
            if let Entry::Open(outputs) = entry {
                outputs.sort_unstable();
            }
        }
        self.orphans.sort_unstable();
        self
    }
}

/// Numbers the values, searches, and returns the configurations in the order of their values.
fn solve(values: &mut dyn Values, problem: Problem) -> Result<Vec<Positions>, Failure<Position>> {
    let [mut states, mut operations, mut outputs] =
        [Kind::State, Kind::Operation, Kind::Output].map(Interner::new);
    let mut operation = |at| operations.intern(values, at);
    let mut output = |at| outputs.intern(values, at);
    let numbered = problem.configurations.into_iter().map(|config| {
        let state = |at| State(states.intern(values, at), PhantomData);
        config.renumber(state, &mut operation, &mut output).with_sorted_lists()
    });
    let numbered: Vec<_> = numbered.collect();
    let response = problem.output.map(&mut output);
    let mut waiting = problem.waiting;
    let mut answers = problem.answers;
    waiting.iter_mut().flatten().for_each(|at| *at = operation(*at));
    answers.iter_mut().flatten().for_each(|at| *at = output(*at));

    let reads_only = operations.positions.iter().map(|at| values.reads_only(*at)).collect();
    let effects = Vec::with_capacity(4 * INITIAL_CAPACITY);
    let context =
        RefCell::new(Numbering { values, states, operations, outputs, reads_only, effects });
    let waiting = waiting.iter().map(Option::as_ref).collect();
    let answers = answers.iter().map(Option::as_ref).collect();
    let search_context =
        SearchContext::<State<'_>>::new(&context, waiting, answers, problem.budget);
    let next = configuration::advance(&numbered, problem.client, response.as_ref(), search_context);

    let Numbering { states, operations, outputs, .. } = context.into_inner();
    let next = next.map_err(|failure| match failure {
        Failure::Unexplained(all) => {
            Failure::Unexplained(map_vec(&all, |output| outputs.position(*output)))
        }
        Failure::OverBudget => Failure::OverBudget,
    })?;
    Ok(into_sorted_positions(next, [states, operations, outputs]))
}

/// Sorts configurations by their values, and replaces their ids by positions.
fn into_sorted_positions(
    configurations: Vec<Configuration<State<'_>, Id, Id>>,
    interners: [Interner; 3],
) -> Vec<Positions> {
    let tables = interners.map(Interner::into_ranks);
    let [state_rank, operation_rank, output_rank] =
        tables.each_ref().map(|(ranks, _)| move |id: Id| ranks[id as usize]);
    let ranked = configurations
        .into_iter()
        .map(|config| config.renumber(|state| state_rank(state.0), operation_rank, output_rank));
    let mut ranked: Vec<_> = ranked.map(Configuration::with_sorted_lists).collect();
    ranked.sort_unstable();
    let [state, operation, output] =
        tables.each_ref().map(|(_, positions)| move |rank: u32| positions[rank as usize]);
    ranked.into_iter().map(|config| config.renumber(state, operation, output)).collect()
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use test_support::random::Rng;

    use super::super::frontier::Possible;
    use super::*;
    use crate::sorted::sort;
    use crate::{CasRegister, CasRegisterOperation, KeyValue, KeyValueOperation};
    use crate::{Linearizable, Queue, QueueOperation};

    fn comparable<T, R: Ord>(result: Result<T, Failure<R>>) -> Result<T, Vec<R>> {
        result.map_err(|failure| {
            let Failure::Unexplained(mut possible) = failure else { panic!("out of budget") };
            sort(&mut possible);
            possible.dedup();
            possible
        })
    }

    /// Runs both searches at each event of random histories, and compares their results.
    fn compare<S: Specification>(initial: &S, operations: &[S::Operation]) {
        let mut rng = Rng::mmix(7);
        let mut large = 0;
        let mut unexplained = 0;
        for _ in 0..60 {
            let mut possible = Possible::<S, usize>::new(initial.clone());
            for _ in 0..20 {
                // The orders of a queue grow too fast for an unoptimised test.
                if possible.configurations.len() > 12 {
                    break;
                }
                let client = rng.below(4);
                let at = match possible.position(&client) {
                    Ok(at) => at,
                    Err(at) => {
                        possible.invoke(at, client, rng.pick(operations));
                        continue;
                    }
                };
                // A plausible output: that of the client's operation, perhaps after another one.
                let mut state = rng.pick(&possible.configurations).state;
                let mut output = state.apply(&rng.pick(operations));
                if let Some(operation) = &possible.waiting[at].1 {
                    output = state.apply(operation);
                }
                let output = Some(&output).filter(|_| rng.below(8) > 0);
                let mut lookahead = Lookahead { answers: Vec::new(), budget: u64::MAX };
                let waiting: Vec<_> =
                    possible.waiting.iter().map(|(_, operation)| operation.as_ref()).collect();
                let before = &possible.configurations;
                let search_context =
                    SearchContext::<S>::new(&(), waiting.clone(), Vec::new(), lookahead.budget);
                let direct = comparable(configuration::advance(before, at, output, search_context));
                let erased = comparable(advance(before, at, output, waiting, &lookahead));
                assert_eq!(erased, direct, "{possible:?}, client {client}, {output:?}");
                large += usize::from(direct.as_ref().is_ok_and(|next| next.len() > 1));
                unexplained += usize::from(direct.is_err());
                match output {
                    Some(output) => drop(possible.respond(at, output, &mut lookahead)),
                    None => drop(possible.abandon(at, &mut lookahead)),
                }
            }
        }
        assert!(large > 10 && unexplained > 10, "{large} large, {unexplained} unexplained");
    }

    thread_local! {
        static APPLIED: Cell<usize> = const { Cell::new(0) };
    }

    /// A register with only writes, which counts how often it is called.
    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    struct Counted(u8);

    impl Specification for Counted {
        type Operation = u8;
        type Output = ();

        fn apply(&mut self, value: &u8) {
            APPLIED.set(APPLIED.get() + 1);
            self.0 = *value;
        }
    }

    #[test]
    fn a_large_search_calls_the_specification_once_for_each_state_and_operation() {
        let mut monitor = Linearizable::new(Counted(0));
        (1..=5).for_each(|client| monitor.invoke(client, client));
        monitor.respond(1, ()).expect("any write may be first");
        assert!(APPLIED.get() <= 6 * 5, "{} calls", APPLIED.get());
    }

    #[test]
    fn erased_search_matches_direct_search() {
        use CasRegisterOperation::{CompareAndSet, Read, Write};
        let swap = |expected, new| CompareAndSet { expected, new };
        compare(
            &CasRegister::new(1),
            &[Read, Write(2), Write(0), Write(1), swap(2, 0), swap(1, 2)],
        );
        use KeyValueOperation::{Get, Put};
        compare(&KeyValue::new(), &[Get('y'), Get('x'), Put('x', 2), Put('x', 1), Put('y', 1)]);
        use QueueOperation::{Dequeue, Enqueue};
        compare(&Queue::default(), &[Enqueue(2), Enqueue(1), Enqueue(3), Dequeue]);
    }
}
