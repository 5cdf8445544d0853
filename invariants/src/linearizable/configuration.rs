//! Configurations of the monitor, the search for those that explain a response, and the subsumption
//! order that prunes them.

use super::searchable::Searchable;
use crate::interrupt::poll;
use std::cell::Cell;

/// The status of one waiting client's operation.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Entry<R> {
    /// The operation has not changed the state. It may have taken effect without a change, with any
    /// of these outputs (a sorted set that omits the output for the current state).
    Open(Vec<R>),
    /// The operation changed the state and produced this output.
    Done(R),
}

/// One possible state of the object and its pending operations.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Configuration<S, O, R> {
    pub(super) state: S,
    /// One for each waiting client, in the clients' order.
    pub(super) entries: Vec<Entry<R>>,
    /// The abandoned operations that have not taken effect, as a sorted multiset.
    pub(super) orphans: Vec<O>,
}

/// The configurations of a specification.
pub(super) type ConfigurationOf<S> =
    Configuration<S, <S as Searchable>::Operation, <S as Searchable>::Output>;

/// The waiting clients' operations and known responses, and the search budget.
pub(super) struct SearchContext<'a, S: Searchable> {
    context: &'a S::Context,
    /// `None` for an operation that is done in every configuration.
    operations: Vec<Option<&'a S::Operation>>,
    /// Responses already known from later events. Contradicting configurations are never built.
    answers: Vec<Option<&'a S::Output>>,
    /// How many configurations may still be built or compared. At zero, results are invalid.
    budget: Cell<u64>,
}

impl<'a, S: Searchable> SearchContext<'a, S> {
    pub(super) fn new(
        context: &'a S::Context,
        operations: Vec<Option<&'a S::Operation>>,
        answers: Vec<Option<&'a S::Output>>,
        budget: u64,
    ) -> Self {
        SearchContext { context, operations, answers, budget: Cell::new(budget) }
    }

    /// Removes a client that no longer waits.
    fn remove_client(&mut self, client: usize) {
        self.operations.remove(client);
        if client < self.answers.len() {
            self.answers.remove(client);
        }
    }

    /// How many configurations may still be made or compared.
    fn budget(&self) -> u64 {
        self.budget.get()
    }

    /// Spends one unit of budget, and returns whether any is left.
    fn spend(&self) -> bool {
        self.budget.set(self.budget.get().saturating_sub(1));
        self.budget.get() > 0
    }

    fn operation(&self, client: usize) -> &'a S::Operation {
        self.operations[client].expect("an operation is kept as long as it is open somewhere")
    }

    fn answer(&self, client: usize) -> Option<&'a S::Output> {
        self.answers.get(client).copied().flatten()
    }
}

/// An operation that can be linearized next.
#[derive(Clone, Copy)]
enum Choice {
    Client(usize),
    Orphan(usize),
}

impl<S, O, R> Configuration<S, O, R> {
    pub(super) fn new(state: S) -> Self {
        Configuration { state, entries: Vec::new(), orphans: Vec::new() }
    }
}

impl<S, O: Ord, R> Configuration<S, O, R> {
    fn add_orphan(&mut self, operation: O) {
        let index = self.orphans.partition_point(|orphan| *orphan < operation);
        self.orphans.insert(index, operation);
    }
}

/// Why there are no configurations after an event.
pub(super) enum Failure<R> {
    /// Nothing explains the response. Holds the outputs that were possible.
    Unexplained(Vec<R>),
    /// The search ran out of its budget.
    OverBudget,
}

/// Returns the configurations, in normal form, after a client stops waiting: it receives `output`,
/// or abandons its operation if that is `None`.
pub(super) fn advance<S: Searchable>(
    configurations: &[ConfigurationOf<S>],
    client: usize,
    output: Option<&S::Output>,
    mut cx: SearchContext<'_, S>,
) -> Result<Vec<ConfigurationOf<S>>, Failure<S::Output>> {
    let budget = cx.budget();
    let mut next = match output {
        Some(output) => {
            let mut search = Search::new(client, output, &cx);
            let explained = search.explain(configurations);
            if cx.budget() == 0 {
                return Err(Failure::OverBudget);
            }
            if explained.is_empty() {
                return Err(Failure::Unexplained(search.possible));
            }
            explained
        }
        None => configurations.to_vec(),
    };
    for configuration in &mut next {
        if let Entry::Open(_) = configuration.entries.remove(client)
            && !S::reads_only(cx.operation(client), cx.context)
        {
            configuration.add_orphan(cx.operation(client).clone());
        }
    }
    cx.remove_client(client);
    cx.budget.set(budget);
    normalize(&mut next, &cx);
    if cx.budget() == 0 { Err(Failure::OverBudget) } else { Ok(next) }
}

impl<S: Searchable> ConfigurationOf<S> {
    /// Linearizes an operation that changes the state. Records the outputs that open operations
    /// would have had by taking effect just before it without changing the state.
    fn linearize(&self, choice: Choice, cx: &SearchContext<'_, S>) -> Option<Self> {
        let operation = match choice {
            Choice::Client(client) => cx.operation(client),
            Choice::Orphan(orphan) => &self.orphans[orphan],
        };
        let (after, output) = self.state.applied(operation, cx.context);
        if !cx.spend() || self.is_contradicted(choice, operation, &output, cx) {
            return None;
        }
        let mut next = Configuration {
            state: after?,
            entries: self.entries.clone(),
            orphans: self.orphans.clone(),
        };
        match choice {
            Choice::Client(client) => next.entries[client] = Entry::Done(output),
            Choice::Orphan(orphan) => drop(next.orphans.remove(orphan)),
        }
        for (client, entry) in next.entries.iter_mut().enumerate() {
            let Entry::Open(outputs) = entry else { continue };
            let operation = cx.operation(client);
            if let (None, before) = self.state.applied(operation, cx.context)
                && cx.answer(client).is_none_or(|answer| *answer == before)
                && let Err(index) = outputs.binary_search(&before)
            {
                outputs.insert(index, before);
            }
            if let (None, now) = next.state.applied(operation, cx.context)
                && let Ok(index) = outputs.binary_search(&now)
            {
                outputs.remove(index);
            }
        }
        Some(next)
    }

    /// Returns whether later responses rule out `output` for this operation. They also do if an
    /// equal operation is known to return it: the two are symmetric, so that one is used instead.
    fn is_contradicted(
        &self,
        choice: Choice,
        operation: &S::Operation,
        output: &S::Output,
        cx: &SearchContext<'_, S>,
    ) -> bool {
        if let Choice::Client(client) = choice
            && let Some(answer) = cx.answer(client)
        {
            return answer != output;
        }
        (0..cx.answers.len()).any(|other| {
            cx.answer(other) == Some(output)
                && matches!(self.entries[other], Entry::Open(_))
                && cx.operation(other) == operation
        })
    }

    /// Returns whether this configuration subsumes `other` without further steps.
    #[inline]
    fn covers(&self, other: &Self, cx: &SearchContext<'_, S>) -> bool {
        // Most configurations differ in their states.
        cx.spend() && self.state == other.state && self.allows_all_of(other, cx)
    }

    /// Returns whether every operation status in `other` is also possible here.
    #[inline(never)]
    fn allows_all_of(&self, other: &Self, cx: &SearchContext<'_, S>) -> bool {
        includes(&self.orphans, &other.orphans)
            && (0..self.entries.len()).all(|client| {
                match (&self.entries[client], &other.entries[client]) {
                    (Entry::Done(left), Entry::Done(right)) => left == right,
                    (Entry::Open(superset), Entry::Open(subset)) => includes(superset, subset),
                    (Entry::Done(_), Entry::Open(_)) => false,
                    (Entry::Open(outputs), Entry::Done(output)) => {
                        outputs.binary_search(output).is_ok()
                            || self.state.applied(cx.operation(client), cx.context)
                                == (None, output.clone())
                    }
                }
            })
    }

    /// Returns whether this configuration subsumes `other`, possibly after linearizing operations
    /// that `other` has already linearized.
    fn subsumes(&self, other: &Self, cx: &SearchContext<'_, S>) -> bool {
        if !includes(&self.orphans, &other.orphans) {
            return false;
        }
        let can_catch_up = |client: usize| match (&self.entries[client], &other.entries[client]) {
            (Entry::Done(left), Entry::Done(right)) => left == right,
            (Entry::Done(_), Entry::Open(_)) => false,
            (Entry::Open(_), _) => true,
        };
        if !(0..self.entries.len()).all(can_catch_up) {
            return false;
        }
        // A step leaves fewer operations open, so none leads back to `self`.
        let mut reached: Vec<Self> = Vec::new();
        let mut next = 0;
        let mut steps = Vec::new();
        let mut current = self;
        loop {
            if current.covers(other, cx) {
                return true;
            }
            steps.extend(current.steps_towards(other).filter_map(|choice| {
                current.linearize(choice, cx).filter(|step| step.agrees_with(other, choice))
            }));
            for step in steps.drain(..) {
                if !reached.contains(&step) {
                    reached.push(step);
                }
            }
            let Some(step) = reached.get(next) else { return false };
            current = step;
            next += 1;
        }
    }

    /// Returns the operations open here that `other` has linearized or lacks.
    fn steps_towards(&self, other: &Self) -> impl Iterator<Item = Choice> {
        let ahead = |&client: &usize| {
            matches!(
                (&self.entries[client], &other.entries[client]),
                (Entry::Open(_), Entry::Done(_))
            )
        };
        let clients = (0..self.entries.len()).filter(ahead).map(Choice::Client);
        let spare = |&orphan: &usize| {
            let operation = &self.orphans[orphan];
            let first = orphan == 0 || self.orphans[orphan - 1] != *operation;
            first && count(&self.orphans, operation) > count(&other.orphans, operation)
        };
        clients.chain((0..self.orphans.len()).filter(spare).map(Choice::Orphan))
    }

    fn agrees_with(&self, other: &Self, choice: Choice) -> bool {
        match choice {
            Choice::Client(client) => self.entries[client] == other.entries[client],
            Choice::Orphan(_) => true,
        }
    }

    /// Returns whether the representation is unique. It may not be if two open operations with
    /// recorded outputs could have changed the state and changed it back.
    fn has_unique_form(&self, cx: &SearchContext<'_, S>) -> bool {
        let writes = |&client: &usize| {
            matches!(&self.entries[client], Entry::Open(outputs) if !outputs.is_empty())
                && !S::reads_only(cx.operation(client), cx.context)
        };
        (0..self.entries.len()).filter(writes).count() < 2
    }
}

fn count<T: Ord>(sorted: &[T], item: &T) -> usize {
    sorted.partition_point(|other| other <= item) - sorted.partition_point(|other| other < item)
}

/// Whether the first multiset, in order, contains the second.
fn includes<T: Ord>(superset: &[T], subset: &[T]) -> bool {
    let mut rest = superset.iter();
    subset.len() <= superset.len() && subset.iter().all(|item| rest.any(|other| other == item))
}

/// Brings the configurations into a normal form that depends only on their possible futures.
///
/// Output sets merge many configurations into one, but the same possibilities can be grouped in
/// several ways. So if several configurations remain, they are split into single possibilities,
/// pruned, and merged again in a fixed order.
///
/// Subsumption is a partial order: each linearization step leaves fewer operations open, so two
/// distinct possibilities never subsume each other, and pruning order does not matter.
fn normalize<S: Searchable>(
    configurations: &mut Vec<ConfigurationOf<S>>,
    cx: &SearchContext<'_, S>,
) {
    drop_subsumed(configurations, cx);
    if let [only] = configurations.as_slice()
        && only.has_unique_form(cx)
    {
        return;
    }
    let clients = cx.operations.len();
    for client in 0..clients {
        split_outputs(configurations, client);
        if configurations.len() as u64 > cx.budget() {
            return cx.budget.set(0);
        }
    }
    drop_subsumed(configurations, cx);
    for client in 0..clients {
        merge_outputs(configurations, client);
    }
    S::sort(configurations);
}

/// Sorts the configurations and drops those that another subsumes.
fn drop_subsumed<S: Searchable>(
    configurations: &mut Vec<ConfigurationOf<S>>,
    cx: &SearchContext<'_, S>,
) {
    if configurations.len() < 2 {
        return;
    }
    S::sort(configurations);
    configurations.dedup();
    // Those before `kept` stay, those from `index` on are still to be tested, and the rest are
    // dropped.
    let mut kept = 0;
    for index in 0..configurations.len() {
        poll();
        let mut others = configurations[..kept].iter().chain(&configurations[index + 1..]);
        if !others.any(|other| other.subsumes(&configurations[index], cx)) {
            configurations.swap(kept, index);
            kept += 1;
        }
    }
    configurations.truncate(kept);
}

/// Splits off one configuration for each possible output of the client's operation.
fn split_outputs<S: Clone, O: Clone, R: Clone>(
    configurations: &mut Vec<Configuration<S, O, R>>,
    client: usize,
) {
    for index in 0..configurations.len() {
        let Entry::Open(outputs) = &mut configurations[index].entries[client] else { continue };
        for output in std::mem::take(outputs) {
            let mut split = configurations[index].clone();
            split.entries[client] = Entry::Done(output);
            configurations.push(split);
        }
    }
}

/// Merges configurations that differ only in the client's output into one where it is still open.
fn merge_outputs<S: Searchable>(configurations: &mut Vec<ConfigurationOf<S>>, client: usize) {
    let mut parts: Vec<_> = std::mem::take(configurations)
        .into_iter()
        .map(|mut configuration| {
            let entry = configuration.entries.remove(client);
            (configuration, entry)
        })
        .collect();
    // Among otherwise equal configurations, the open entry sorts first, then the outputs.
    S::sort(&mut parts);
    let mut merged: Vec<(ConfigurationOf<S>, Entry<S::Output>)> = Vec::with_capacity(parts.len());
    for (rest, entry) in parts {
        match (merged.last_mut(), entry) {
            (Some((same, Entry::Open(outputs))), Entry::Done(output)) if *same == rest => {
                outputs.push(output);
            }
            (_, entry) => merged.push((rest, entry)),
        }
    }
    configurations.extend(merged.into_iter().map(|(mut configuration, entry)| {
        configuration.entries.insert(client, entry);
        configuration
    }));
}

/// The search for what explains one response.
struct Search<'a, S: Searchable> {
    client: usize,
    output: &'a S::Output,
    cx: &'a SearchContext<'a, S>,
    /// The configurations in which the client's operation has not changed the state, except
    /// subsumed ones. The order is breadth first, so earlier ones have more operations open.
    reached: Vec<ConfigurationOf<S>>,
    /// The configurations in which the client's operation returned the output, except subsumed
    /// ones.
    explained: Vec<ConfigurationOf<S>>,
    /// Other outputs that the operation could have had. Complete if nothing explains the response.
    possible: Vec<S::Output>,
}

impl<'a, S: Searchable> Search<'a, S> {
    fn new(client: usize, output: &'a S::Output, cx: &'a SearchContext<'a, S>) -> Self {
        Search {
            client,
            output,
            cx,
            reached: Vec::new(),
            explained: Vec::new(),
            possible: Vec::new(),
        }
    }

    /// Returns the configurations after the response. Empty if its output is impossible.
    fn explain(&mut self, configurations: &[ConfigurationOf<S>]) -> Vec<ConfigurationOf<S>> {
        for configuration in configurations {
            match &configuration.entries[self.client] {
                Entry::Open(outputs) => self.begin(configuration, outputs),
                Entry::Done(output) if output == self.output => {
                    self.add_explanation(configuration.clone());
                }
                Entry::Done(output) => self.possible.push(output.clone()),
            }
        }
        let mut next = 0;
        while next < self.reached.len() && self.cx.budget() > 0 {
            poll();
            if !self.try_respond(next) {
                self.expand(next);
            }
            next += 1;
        }
        std::mem::take(&mut self.explained)
    }

    /// Starts from a configuration in which the client's operation is open, and may already have
    /// returned one of `outputs`.
    fn begin(&mut self, configuration: &ConfigurationOf<S>, outputs: &[S::Output]) {
        let is_recorded = outputs.binary_search(self.output).is_ok();
        if is_recorded {
            self.add_explanation(configuration.clone());
        } else {
            self.possible.extend_from_slice(outputs);
        }
        let operation = self.cx.operation(self.client);
        if !(is_recorded && S::reads_only(operation, self.cx.context)) {
            self.reached.push(configuration.clone());
        }
    }

    fn add_explanation(&mut self, mut configuration: ConfigurationOf<S>) {
        configuration.entries[self.client] = Entry::Done(self.output.clone());
        if !self.explained.iter().any(|other| other.covers(&configuration, self.cx)) {
            self.explained.push(configuration);
        }
    }

    /// Linearizes the client's operation at node `next`. Returns `true` if there is no need to try
    /// other operations before it.
    fn try_respond(&mut self, next: usize) -> bool {
        let current = &self.reached[next];
        let operation = self.cx.operation(self.client);
        let (after, output) = current.state.applied(operation, self.cx.context);
        let matches = output == *self.output;
        if matches {
            let step = match after {
                None => Some(current.clone()),
                Some(_) => current.linearize(Choice::Client(self.client), self.cx),
            };
            step.into_iter().for_each(|step| self.add_explanation(step));
        } else {
            self.possible.push(output);
        }
        matches && S::reads_only(operation, self.cx.context)
    }

    /// Tries each other operation that may affect the client's.
    fn expand(&mut self, next: usize) {
        for choice in self.related_to_client(&self.reached[next]) {
            if let Some(step) = self.reached[next].linearize(choice, self.cx)
                && !self.reached.iter().any(|other| other.covers(&step, self.cx))
            {
                self.reached.push(step);
            }
        }
    }

    /// Returns the open operations that are transitively related to the client's.
    fn related_to_client(&self, current: &ConfigurationOf<S>) -> Vec<Choice> {
        let clients = (0..current.entries.len())
            .filter(|&client| client != self.client)
            .filter(|&client| matches!(current.entries[client], Entry::Open(_)))
            .map(Choice::Client);
        let orphans = (0..current.orphans.len())
            .filter(|&index| index == 0 || current.orphans[index - 1] != current.orphans[index])
            .map(Choice::Orphan);
        let operation = |choice: Choice| match choice {
            Choice::Client(client) => self.cx.operation(client),
            Choice::Orphan(orphan) => &current.orphans[orphan],
        };
        let writes = |choice: &Choice| !S::reads_only(operation(*choice), self.cx.context);
        let mut choices: Vec<Choice> = clients.chain(orphans).filter(writes).collect();
        // Breadth first. The first `related` choices are the queue.
        let mut from = Choice::Client(self.client);
        let mut next = 0;
        let mut related = 0;
        while related < choices.len() {
            let first = related;
            for index in first..choices.len() {
                if S::related(operation(from), operation(choices[index]), self.cx.context) {
                    choices.swap(related, index);
                    related += 1;
                }
            }
            if next == related {
                break;
            }
            from = choices[next];
            next += 1;
        }
        choices.truncate(related);
        choices
    }
}
