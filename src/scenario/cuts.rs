//! Liveness properties that must hold although links stay cut.

use std::fmt::{self, Debug};
use std::sync::Arc;

use splitbrain_invariants::InvariantResult;

use crate::protocol::cuts::{Connectivity, Cuts};
use crate::protocol::{Data, Embeds, NodeId, Nodes, Protocol};
use crate::scenario::bounds::Assumption;
use crate::scenario::invariant::nodes_in;
use crate::scenario::responses::{AnyObligations, Obligations};
use crate::scenario::verdict::Omission;
use crate::scenario::{Invariant, Scenario, Scope};

/// The most combinations of cuts, each of which needs a search of its own.
const MAX_CASES: usize = 10_000;

/// The cuts under which a property is checked.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum CutRule {
    /// None, and all that have at most this many links.
    UpTo(u8),
    /// Only those of a counterexample.
    Recorded(Cuts),
}

type CutPredicate<P> = dyn Fn(&P, &Nodes<P>, &Connectivity) -> InvariantResult + Send + Sync;
pub(crate) type Excuse = dyn Fn(&mut dyn AnyObligations, &Connectivity) + Send + Sync;

/// What a property demands while a link is cut.
#[derive(Clone)]
pub(crate) enum WhenCut<P: Protocol> {
    Predicate(Arc<CutPredicate<P>>),
    /// Closes the obligations that need not be met.
    Excuse(Arc<Excuse>),
}

impl<P: Protocol> WhenCut<P> {
    pub(super) fn lifted<O: Embeds<P>>(self) -> WhenCut<O> {
        match self {
            WhenCut::Predicate(check) => {
                WhenCut::Predicate(Arc::new(move |outer, nodes, links| {
                    check(O::inner(outer), &nodes_in::<O, P>(nodes), links)
                }))
            }
            WhenCut::Excuse(excuse) => WhenCut::Excuse(excuse),
        }
    }
}

impl<P: Protocol> Debug for WhenCut<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("WhenCut")
    }
}

/// # Links that stay cut
impl<P: Protocol> Invariant<P> {
    /// Makes [`responds`](Invariant::responds), [`recovers`](Invariant::recovers) or
    /// [`stabilizes`](Invariant::stabilizes) also hold if up to `links` links stay cut when faults
    /// stop, each in one or both directions.
    ///
    /// A cut link loses every message from then on, including those in flight. Only cuts are tried that
    /// leave a [majority](Connectivity::majorities) of the cluster live and fully connected. If there
    /// is no such cut, as in a cluster of two, the check is inconclusive. A scenario with
    /// [`lost_only_when_down`](Scenario::lost_only_when_down) cannot have cuts.
    ///
    /// This adds no states to the safety search, but repeats the recovery search for each combination
    /// of cuts: nine for one link among three nodes. A simulated run samples a few.
    ///
    /// A node behind a cut may be unable to make progress. To demand less of it, use
    /// [`when_cut`](Invariant::when_cut) or [`excused_when_cut`](Invariant::excused_when_cut).
    ///
    /// For an example, see [`Invariant`](Invariant#example).
    ///
    /// # Panics
    /// If the invariant is of another kind.
    #[doc(alias("partial partition", "asymmetric partition"))]
    #[must_use]
    #[track_caller]
    pub fn despite_cuts(mut self, links: u8) -> Invariant<P> {
        self.recovery_rules_mut("despite_cuts").cuts = CutRule::UpTo(links);
        self
    }

    /// Replaces the predicate of [`recovers`](Invariant::recovers) or
    /// [`stabilizes`](Invariant::stabilizes) while a link stays cut.
    ///
    /// ```
    /// use splitbrain::{Invariant, NodeId, Protocol, RecoveryConfig, violated};
    ///
    /// // The state of a node is whether it knows the decision.
    /// fn decided<P: Protocol<State = bool>>() -> Invariant<P> {
    ///     let config = RecoveryConfig::default();
    ///     Invariant::<P>::recovers("decided", "Connected nodes decide.", config, |_, nodes| {
    ///         if nodes.iter().all(|node| node.state) { Ok(()) } else { violated("a node waits") }
    ///     })
    ///     .despite_cuts(1)
    ///     .when_cut(|_, nodes, links| {
    ///         let decides = |majority: &Vec<NodeId>| majority.iter().all(|id| nodes[*id].state);
    ///         if links.majorities().iter().any(decides) { Ok(()) } else { violated("no majority") }
    ///     })
    /// }
    /// ```
    ///
    /// # Panics
    /// If the invariant is of another kind.
    #[must_use]
    #[track_caller]
    pub fn when_cut(
        mut self,
        predicate: fn(&P, &Nodes<P>, &Connectivity) -> InvariantResult,
    ) -> Invariant<P> {
        assert!(
            matches!(self.scope, Scope::Recovers(..)),
            "`{}`: when_cut applies only to recovers and stabilizes; responds has excused_when_cut",
            self.name
        );
        self.when_cut = Some(WhenCut::Predicate(Arc::new(predicate)));
        self
    }

    /// Lets the obligations of [`responds`](Invariant::responds) for which `is_excused` returns `true`
    /// stay open while a link stays cut: `|node: &NodeId, links| !links.is_in_majority(*node)`.
    ///
    /// # Panics
    /// If the invariant is of another kind, or if its keys are not of the type `K`.
    #[must_use]
    #[track_caller]
    pub fn excused_when_cut<K: Data>(
        mut self,
        is_excused: fn(&K, &Connectivity) -> bool,
    ) -> Invariant<P> {
        let obligations = match &mut self.scope {
            Scope::History(monitor) => monitor.obligations(),
            _ => None,
        };
        assert!(
            obligations.is_some_and(|any| any.as_any().is::<Obligations<K>>()),
            "`{}`: excused_when_cut applies only to responds, here with keys of the type `{}`",
            self.name,
            std::any::type_name::<K>()
        );
        self.when_cut = Some(WhenCut::Excuse(Arc::new(move |any, links| {
            let obligations = any.as_any().downcast_mut::<Obligations<K>>();
            obligations.expect("the type was checked").close_if(|key| is_excused(key, links));
        })));
        self
    }

    /// Returns the most links that may stay cut.
    pub(crate) fn max_cuts(&self) -> u8 {
        match self.recovery_rules().map(|rules| rules.cuts) {
            Some(CutRule::UpTo(links)) => links,
            Some(CutRule::Recorded(_)) | None => 0,
        }
    }

    /// Whether renaming nodes may change the result, even if the protocol is symmetric.
    pub(crate) fn depends_on_cuts(&self) -> bool {
        self.recovery_rules().is_some_and(|rules| match rules.cuts {
            CutRule::UpTo(links) => links > 0 && self.when_cut.is_some(),
            CutRule::Recorded(cuts) => !cuts.is_empty(),
        })
    }
}

impl<P: Protocol> Scenario<P> {
    /// Returns the cuts under which a recovery invariant is checked. The empty one comes first.
    pub(crate) fn cuts_of(&self, invariant: &Invariant<P>) -> Vec<Cuts> {
        match invariant.recovery_rules().map(|rules| rules.cuts) {
            None => Vec::new(),
            Some(CutRule::Recorded(cuts)) => vec![cuts],
            Some(CutRule::UpTo(0)) => vec![Cuts::default()],
            Some(CutRule::UpTo(links)) => {
                // `validate` refuses too many.
                let mut all = Cuts::all(self.nodes, links, MAX_CASES).unwrap_or_default();
                all.insert(0, Cuts::default());
                all.retain(|cuts| self.is_viable(*cuts, |_| true));
                all
            }
        }
    }

    /// Returns who reaches whom if faults stop while the nodes for which `is_up` holds are up.
    pub(crate) fn connectivity(&self, cuts: Cuts, is_up: impl Fn(NodeId) -> bool) -> Connectivity {
        Connectivity::new(cuts, self.nodes, |node| {
            (self.restarts_down_nodes() || is_up(node)) && !self.is_byzantine_node(node)
        })
    }

    /// Whether recovery is checked under these cuts. It always is if there are none.
    pub(crate) fn is_viable(&self, cuts: Cuts, is_up: impl Fn(NodeId) -> bool) -> bool {
        cuts.is_empty() || self.connectivity(cuts, is_up).is_viable()
    }

    /// Evaluates the predicate of `recovers` or `stabilizes`. Returns `None` for other invariants.
    pub(crate) fn has_recovered(
        &self,
        invariant: &Invariant<P>,
        nodes: &Nodes<P>,
        cuts: Cuts,
    ) -> Option<InvariantResult> {
        Some(match (&invariant.when_cut, &invariant.scope) {
            (Some(WhenCut::Predicate(predicate)), _) if !cuts.is_empty() => {
                predicate(&self.protocol, nodes, &self.connectivity(cuts, |node| nodes[node].up))
            }
            (_, Scope::Recovers(_, predicate)) => predicate(&self.protocol, nodes),
            _ => return None,
        })
    }

    /// Returns the scenario without `despite_cuts` and `despite_loss`.
    pub(crate) fn without_lasting_faults(&self) -> Scenario<P> {
        let mut healed = self.clone();
        for invariant in &mut healed.invariants {
            if let Some(despite_loss) = invariant.despite_loss_mut() {
                *despite_loss = false;
            }
            if invariant.recovery_rules().is_some() {
                invariant.recovery_rules_mut("a lasting fault").cuts = CutRule::UpTo(0);
            }
        }
        healed
    }

    /// Returns an omission if the invariant `only`, or any, must hold despite cuts, and none between
    /// live nodes is tried. The nodes in `down` are down whenever faults stop, unless they restart.
    pub(crate) fn impossible_cuts(&self, only: Option<&str>, down: &[NodeId]) -> Option<Omission> {
        let is_tried = |cuts: &Cuts| {
            let links = self.connectivity(*cuts, |node| !down.contains(&node));
            links.separates_live_nodes() && links.is_viable()
        };
        let invariant = self.invariants.iter().find(|invariant| {
            only.is_none_or(|only| only == invariant.name)
                && invariant.max_cuts() > 0
                && !self.cuts_of(invariant).iter().any(is_tried)
        })?;
        Some(Omission::FaultNotInjected(format!(
            "despite_cuts of `{}` cuts nothing, because no cut between live nodes leaves a \
             majority of the cluster connected: add a node",
            invariant.name
        )))
    }

    /// Returns the bound on cuts of each invariant that has one.
    pub(super) fn cut_bounds(&self) -> impl Iterator<Item = Assumption> {
        let cut = self.invariants.iter().filter(|invariant| invariant.max_cuts() > 0);
        cut.map(|invariant| Assumption::Cuts {
            invariant: invariant.name,
            links: invariant.max_cuts(),
        })
    }

    /// Rejects cuts that contradict the scenario, or that are too many to try.
    pub(super) fn check_cuts(&self) -> Result<(), String> {
        for invariant in self.invariants.iter().filter(|invariant| invariant.max_cuts() > 0) {
            let why = if self.lost_only_when_down {
                "loses messages between live nodes, which `lost_only_when_down` rules out: check \
                 the cuts in a second scenario, without that and without `drops`"
                    .into()
            } else if self.nodes > Cuts::MAX_NODES {
                format!("needs a cluster of at most {} nodes", Cuts::MAX_NODES)
            } else if Cuts::all(self.nodes, invariant.max_cuts(), MAX_CASES).is_none() {
                format!("has more than {MAX_CASES} combinations of cuts: cut fewer links")
            } else {
                continue;
            };
            return Err(format!("despite_cuts of `{}` {why}", invariant.name));
        }
        Ok(())
    }
}
