//! Liveness properties of transition systems.
//!
//! A property is a conjunction of [`Claim`]s, one for each value of its parameters. Each claim
//! labels states and steps, and the engines look only at those labels.

use std::any::Any;
use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;

use crate::protocol::{Embeds, Protocol, Transitions};
use crate::scenario::{Invariant, Scenario, Scope};

/// A temporal formula over the states of a transition system; see [`Scenario::temporal`].
#[doc(alias("LTL", "formula"))]
pub struct Temporal<'a, T: Transitions> {
    claim: Claim,
    /// The left side of "leads to".
    left: Option<Box<StatePredicate<'a, T>>>,
    condition: Box<StatePredicate<'a, T>>,
}

type StatePredicate<'a, T> = dyn Fn(&<T as Transitions>::State) -> bool + 'a;

impl<'a, T: Transitions> Temporal<'a, T> {
    fn new(kind: ClaimKind, condition: Box<StatePredicate<'a, T>>) -> Self {
        Temporal { claim: Claim { kind, label: String::new() }, left: None, condition }
    }

    /// Creates `<>holds`: the condition holds in some state.
    pub fn eventually(holds: impl Fn(&T::State) -> bool + 'a) -> Self {
        Temporal::new(ClaimKind::Eventually, Box::new(holds))
    }

    /// Creates `[]<>holds`: the condition holds infinitely often.
    pub fn always_eventually(holds: impl Fn(&T::State) -> bool + 'a) -> Self {
        Temporal::new(ClaimKind::AlwaysEventually, Box::new(holds))
    }

    /// Creates `<>[]holds`: from some state on, the condition holds forever.
    pub fn eventually_always(holds: impl Fn(&T::State) -> bool + 'a) -> Self {
        Temporal::new(ClaimKind::EventuallyAlways, Box::new(holds))
    }

    /// Creates `left ~> right`: whenever `left` holds, `right` holds then or later. If `left` never
    /// holds, the verdict is vacuous.
    pub fn leads_to(
        left: impl Fn(&T::State) -> bool + 'a,
        right: impl Fn(&T::State) -> bool + 'a,
    ) -> Self {
        Temporal {
            left: Some(Box::new(left)),
            ..Temporal::new(ClaimKind::LeadsTo, Box::new(right))
        }
    }

    /// Names the values of the formula's parameters in reports, such as `client 2`.
    #[must_use]
    pub fn labelled(mut self, label: impl Into<String>) -> Self {
        self.claim.label = label.into();
        self
    }
}

impl<T: Transitions> fmt::Debug for Temporal<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.claim.fmt(f)
    }
}

/// # Temporal properties
impl<T: Transitions> Scenario<T> {
    /// Adds the liveness property `<>holds`: every fair behaviour reaches a state in which `holds`
    /// returns `true`. See [`temporal`](Scenario::temporal) for how it is checked.
    pub fn eventually(
        self,
        name: &str,
        description: &str,
        holds: fn(&T, &T::State) -> bool,
    ) -> Scenario<T> {
        self.temporal_capturing(name, description, move |system| {
            vec![Temporal::eventually(move |state| holds(system, state))]
        })
    }

    /// Adds the liveness property `[]<>holds`: in every fair behaviour, `holds` returns `true`
    /// infinitely often. See [`temporal`](Scenario::temporal) for how it is checked.
    pub fn always_eventually(
        self,
        name: &str,
        description: &str,
        holds: fn(&T, &T::State) -> bool,
    ) -> Scenario<T> {
        self.temporal_capturing(name, description, move |system| {
            vec![Temporal::always_eventually(move |state| holds(system, state))]
        })
    }

    /// Adds the liveness property `<>[]holds`: in every fair behaviour, `holds` returns `true` from
    /// some state on. See [`temporal`](Scenario::temporal) for how it is checked.
    #[doc(alias = "stabilizes")]
    pub fn eventually_always(
        self,
        name: &str,
        description: &str,
        holds: fn(&T, &T::State) -> bool,
    ) -> Scenario<T> {
        self.temporal_capturing(name, description, move |system| {
            vec![Temporal::eventually_always(move |state| holds(system, state))]
        })
    }

    /// Adds the liveness property `left ~> right`: in every fair behaviour, whenever `left` holds,
    /// `right` holds then or later. If `left` never holds, the verdict is vacuous. See
    /// [`temporal`](Scenario::temporal) for how it is checked.
    pub fn leads_to(
        self,
        name: &str,
        description: &str,
        left: fn(&T, &T::State) -> bool,
        right: fn(&T, &T::State) -> bool,
    ) -> Scenario<T> {
        self.temporal_capturing(name, description, move |system| {
            let left = move |state: &_| left(system, state);
            let right = move |state: &_| right(system, state);
            vec![Temporal::leads_to(left, right)]
        })
    }

    /// Adds a liveness property with parameters: every fair behaviour must satisfy all the formulas
    /// that `formulas` returns.
    ///
    /// A behaviour is an infinite sequence of states. As in TLA+, it may stutter, even forever,
    /// unless [`Transitions::fairness`] forbids that. A counterexample is a lasso: a shortest
    /// prefix, followed by a fair loop or by stuttering.
    ///
    /// Only [exploration](Scenario::explore) checks liveness, so a simulation of the scenario is
    /// inconclusive. With a state constraint or a depth limit, a pass covers the behaviours that
    /// stay within those bounds, and says so.
    ///
    /// ```
    /// use splitbrain::{Enabled, Fairness, Scenario, Temporal, Transitions, data};
    ///
    /// #[data(Saved)]
    /// struct Lock { clients: u8, strong: bool }
    ///
    /// #[data(Saved)]
    /// enum Action { Acquire(u8), Release }
    ///
    /// impl Transitions for Lock {
    ///     type State = Option<u8>; // The holder.
    ///     type Action = Action;
    ///
    ///     fn first(&self) -> Vec<Option<u8>> {
    ///         vec![None]
    ///     }
    ///
    ///     fn next(&self, holder: &Option<u8>, enabled: &mut Enabled<'_, Self>) {
    ///         if holder.is_some() {
    ///             return enabled.add(Action::Release, |holder| *holder = None);
    ///         }
    ///         for client in 0..self.clients {
    ///             enabled.add(Action::Acquire(client), |holder| *holder = Some(client));
    ///         }
    ///     }
    ///
    ///     fn fairness(&self) -> Vec<Fairness<'_, Self>> {
    ///         let mut all = vec![Fairness::weak("Release", |_, action| *action == Action::Release)];
    ///         for client in 0..self.clients {
    ///             let fair = if self.strong { Fairness::strong } else { Fairness::weak };
    ///             let acquires = move |_: &_, it: &Action| *it == Action::Acquire(client);
    ///             all.push(fair(format!("Acquire({client})"), acquires));
    ///         }
    ///         all
    ///     }
    /// }
    ///
    /// let scenario = |strong| {
    ///     let lock = Scenario::of("lock", Lock { clients: 2, strong });
    ///     lock.temporal("no-starvation", "Each client gets the lock again and again.", |lock| {
    ///         let served = |client| {
    ///             Temporal::always_eventually(move |holder| *holder == Some(client))
    ///                 .labelled(format!("client {client}"))
    ///         };
    ///         (0..lock.clients).map(served).collect()
    ///     })
    /// };
    /// scenario(true).explore().assert_holds();
    /// scenario(false).explore().assert_violates("no-starvation");
    /// ```
    #[doc(alias("PROPERTY", "liveness"))]
    pub fn temporal(
        self,
        name: &str,
        description: &str,
        formulas: fn(&T) -> Vec<Temporal<'_, T>>,
    ) -> Scenario<T> {
        self.temporal_capturing(name, description, formulas)
    }

    /// Adds a liveness property with one formula for each of `values`, like `\A v \in values : …` in
    /// TLA+. Reports name a formula by its value, unless it is [labelled](Temporal::labelled). See
    /// [`temporal`](Scenario::temporal) for how it is checked.
    ///
    /// For example, with `0..clients` as the values: `|_, client|
    /// Temporal::always_eventually(move |holder| *holder == Some(client))`.
    #[doc(alias = "forall")]
    pub fn temporal_for_each<V: Clone + fmt::Debug + Send + Sync + 'static>(
        self,
        name: &str,
        description: &str,
        values: impl IntoIterator<Item = V>,
        formula: impl Fn(&T, V) -> Temporal<'_, T> + Send + Sync + 'static,
    ) -> Scenario<T> {
        let values = Vec::from_iter(values);
        self.temporal_capturing(name, description, move |system| {
            let labelled = |value: &V| {
                let mut formula = formula(system, value.clone());
                if formula.claim.label.is_empty() {
                    formula.claim.label = format!("{value:?}");
                }
                formula
            };
            values.iter().map(labelled).collect()
        })
    }
}

impl<P: Protocol> Scenario<P> {
    /// Returns the names of the invariants that have [claims](Invariant::claims), or only of the
    /// one called `only`.
    pub(crate) fn temporal_names(&self, only: Option<&str>) -> Vec<&'static str> {
        let mut names = Vec::new();
        for invariant in &self.invariants {
            let is_selected = only.is_none_or(|only| only == invariant.name);
            if is_selected && invariant.has_claims(&self.protocol) {
                names.push(invariant.name);
            }
        }
        names
    }
}

impl<P: Protocol> Invariant<P> {
    /// Returns the claims of a liveness property, or those of a refinement whose specification has
    /// fairness.
    pub(crate) fn claims<'a>(&'a self, system: &'a P) -> Option<Box<dyn Claims + 'a>> {
        match &self.scope {
            Scope::Temporal(property) => Some(property.claims(system)),
            Scope::History(monitor) => monitor.fairness(system),
            _ => None,
        }
    }

    /// Whether it has [claims](Self::claims). Unlike that function, this does not run the function
    /// that builds the formulas of a liveness property.
    pub(crate) fn has_claims(&self, system: &P) -> bool {
        matches!(self.scope, Scope::Temporal(_)) || self.claims(system).is_some()
    }
}

/// One conjunct of a liveness property.
///
/// It labels some states as *requests*, and some states and steps as *responses*. A behaviour that
/// ends in a loop violates it if the loop has no response, and either has a request or is entered
/// with one [pending](ClaimKind::is_pending).
#[derive(Clone, Debug)]
pub(crate) struct Claim {
    pub(crate) kind: ClaimKind,
    /// The values of its parameters, or the name of a specification's fair action. May be empty.
    pub(crate) label: String,
}

/// The temporal operator of a [`Claim`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ClaimKind {
    /// One request is pending at the start. The condition responds.
    Eventually,
    /// The left side requests, and the right side responds.
    LeadsTo,
    /// Every state requests. The condition responds.
    AlwaysEventually,
    /// A state without the condition requests. Nothing responds.
    EventuallyAlways,
    /// Weak fairness of a specification. Every state requests. The fair action responds, and so
    /// does a state in which it is disabled.
    WeaklyFair,
    /// Strong fairness of a specification. A state in which the fair action is enabled requests.
    /// The action responds.
    StronglyFair,
}

impl ClaimKind {
    /// Whether even a single request needs a response, and not only infinitely many.
    pub(crate) fn tracks_pending(self) -> bool {
        matches!(self, ClaimKind::Eventually | ClaimKind::LeadsTo)
    }

    /// Whether steps can be responses.
    pub(crate) fn reads_steps(self) -> bool {
        matches!(self, ClaimKind::WeaklyFair | ClaimKind::StronglyFair)
    }

    /// Returns whether a request is pending in a state, given whether one was before.
    #[inline]
    pub(crate) fn is_pending(self, was_pending: bool, requests: bool, responds: bool) -> bool {
        self.tracks_pending() && (was_pending || requests) && !responds
    }
}

/// A liveness property of the transition system `P`.
pub(crate) trait LivenessProperty<P>: Send + Sync {
    fn claims<'a>(&'a self, system: &'a P) -> Box<dyn Claims + 'a>;
}

/// The claims of one property. Each state is a [`Transitions::State`] of its system.
pub(crate) trait Claims {
    fn list(&self) -> Vec<Claim>;
    /// Calls `label` for each claim in order, with whether the state is a request and whether it is
    /// a response.
    fn label_state(&mut self, state: &dyn Any, label: &mut dyn FnMut(bool, bool));
    /// Calls `responds` with the index of each claim for which the step from the last labelled
    /// state to `next` is a response.
    fn label_step(&mut self, _next: &dyn Any, _responds: &mut dyn FnMut(usize)) {}
}

/// Downcasts a state that an engine passes to [`Claims`].
pub(crate) fn state_of<P: Protocol>(state: &dyn Any) -> &P::State {
    state.downcast_ref().expect("a state of this system")
}

pub(crate) struct Formulas<F>(pub(crate) F);

impl<T: Transitions, F> LivenessProperty<T> for Formulas<F>
where
    F: Fn(&T) -> Vec<Temporal<'_, T>> + Send + Sync,
{
    fn claims<'a>(&'a self, system: &'a T) -> Box<dyn Claims + 'a> {
        Box::new(self.0(system))
    }
}

impl<T: Transitions> Claims for Vec<Temporal<'_, T>> {
    fn list(&self) -> Vec<Claim> {
        self.iter().map(|formula| formula.claim.clone()).collect()
    }

    fn label_state(&mut self, state: &dyn Any, label: &mut dyn FnMut(bool, bool)) {
        let state = state_of::<T>(state);
        for Temporal { claim, left, condition } in &*self {
            let holds = condition(state);
            match claim.kind {
                ClaimKind::AlwaysEventually => label(true, holds),
                ClaimKind::EventuallyAlways => label(!holds, false),
                _ => label(left.as_ref().is_some_and(|left| left(state)), holds),
            }
        }
    }
}

/// A property of an inner protocol, lifted to the outer one.
pub(super) struct InnerLiveness<O, P>(Arc<dyn LivenessProperty<P>>, PhantomData<fn(&O)>);

impl<O, P> InnerLiveness<O, P> {
    pub(super) fn new(property: Arc<dyn LivenessProperty<P>>) -> Self {
        InnerLiveness(property, PhantomData)
    }
}

impl<O: Embeds<P>, P: Protocol> LivenessProperty<O> for InnerLiveness<O, P> {
    fn claims<'a>(&'a self, outer: &'a O) -> Box<dyn Claims + 'a> {
        self.0.claims(outer.inner())
    }
}
