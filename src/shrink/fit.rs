//! Replays a trace whose steps may no longer be enabled.
//!
//! Removing steps shifts the terms and indices in later messages. A step whose exact message is
//! gone is rewritten to a message of the same kind on the same link. A step that matches nothing is
//! skipped.

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::protocol::mail::Letter;
use crate::protocol::{Data, NodeId};
use crate::scenario::invariant::{DETERMINISTIC, Violation};
use crate::simulate::campaign::kinds::kind_of;
use crate::system::situation::Situation;
use crate::system::starts::{Start, starts_in};
use crate::system::untyped::{AnyAct, AnyOutbox, AnyScenario, AnyStep, Value};

/// Which message to rewrite a step to when several match.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Rewriting {
    /// The one most similar to the original.
    MostSimilar,
    /// The first, by content.
    First,
    /// The last, by content.
    Last,
}

impl Rewriting {
    /// All strategies, the most promising first.
    pub(super) const ALL: [Rewriting; 3] =
        [Rewriting::MostSimilar, Rewriting::First, Rewriting::Last];

    fn pick<'a, M: Data>(
        self,
        among: &[&'a Letter<M>],
        like: &M,
        texts: &mut Texts<M>,
    ) -> Option<&'a Letter<M>> {
        match self {
            Rewriting::MostSimilar => {
                let like = texts.of(like);
                let alike = |letter: &&&Letter<M>| common(&texts.of(&letter.message), &like);
                among.iter().max_by_key(alike).copied()
            }
            Rewriting::First => among.first().copied(),
            Rewriting::Last => among.last().copied(),
        }
    }
}

/// Returns the length of the common prefix plus that of the common suffix.
fn common(one: &str, other: &str) -> usize {
    let (one, other) = (one.as_bytes(), other.as_bytes());
    let same = |(a, b): &(&u8, &u8)| a == b;
    one.iter().zip(other).take_while(same).count()
        + one.iter().rev().zip(other.iter().rev()).take_while(same).count()
}

/// A cache of the `Debug` output of messages. Shrinking compares the same few repeatedly, and
/// formatting would dominate its time.
pub(super) struct Texts<M>(BTreeMap<M, Rc<str>>);

impl<M: Data> Texts<M> {
    /// The cache is cleared at this size.
    const MOST: usize = 1 << 14;

    pub(super) fn new() -> Texts<M> {
        Texts(BTreeMap::new())
    }

    fn of(&mut self, message: &M) -> Rc<str> {
        if let Some(text) = self.0.get(message) {
            return Rc::clone(text);
        }
        if self.0.len() >= Self::MOST {
            self.0.clear();
        }
        let text: Rc<str> = format!("{message:?}").into();
        self.0.insert(message.clone(), Rc::clone(&text));
        text
    }
}

/// The rewriting strategy and reusable buffers of a replay.
pub(super) struct Following<'t> {
    rewriting: Rewriting,
    texts: &'t mut Texts<Value>,
    pub(super) out: AnyOutbox,
    /// Whether any step matched several messages.
    pub(super) has_picked: bool,
}

impl<'t> Following<'t> {
    pub(super) fn new(
        scenario: &AnyScenario,
        rewriting: Rewriting,
        texts: &'t mut Texts<Value>,
    ) -> Following<'t> {
        Following { rewriting, texts, out: scenario.outbox(), has_picked: false }
    }
}

/// Replays `steps` leniently. Returns the steps taken up to a violation of the same kind as `like`,
/// if there is one.
pub(super) fn fails(
    scenario: &AnyScenario,
    steps: &[AnyStep],
    like: &Violation,
    following: &mut Following<'_>,
) -> Option<(Vec<AnyStep>, Violation)> {
    let start = Start::of_trace(scenario, steps);
    let rest = &steps[starts_in(steps)..];
    fails_from(scenario, (start.here, start.steps), rest, like, following)
}

/// Like [`fails`], but starts from a state and the steps that led to it.
pub(super) fn fails_from(
    scenario: &AnyScenario,
    (mut here, mut taken): (Situation, Vec<AnyStep>),
    steps: &[AnyStep],
    like: &Violation,
    following: &mut Following<'_>,
) -> Option<(Vec<AnyStep>, Violation)> {
    if let Some(violation) = same_failure(scenario, &here, None, like) {
        return Some((taken, violation));
    }
    if here.panicked.is_some() {
        return None;
    }
    for step in steps {
        let Some(mut step) = fitting(scenario, &here, step, following) else { continue };
        here.take(scenario, &step, &mut following.out);
        step.choices = following.out.choices.taken();
        let node = step.node;
        taken.push(step);
        if let Some(violation) = same_failure(scenario, &here, Some(node), like) {
            return Some((taken, violation));
        }
        if here.panicked.is_some() {
            return None;
        }
    }
    None
}

/// Returns the violation in this state that is of the same kind as `like`.
pub(super) fn same_failure(
    scenario: &AnyScenario,
    here: &Situation,
    changed: Option<NodeId>,
    like: &Violation,
) -> Option<Violation> {
    let name = Some(like.invariant.as_str());
    let found =
        here.violation(scenario, changed, name).or_else(|| here.seems_lost(scenario, name).ok()?);
    found.filter(|violation| same_kind(scenario, violation, like))
}

/// Returns whether two violations have the same invariant and kind of reason.
pub(super) fn same_kind(scenario: &AnyScenario, one: &Violation, other: &Violation) -> bool {
    let kind = |violation: &Violation| kind_of(&violation.reason, scenario);
    // A nondeterministic handler gives a different reason each time.
    one.invariant == other.invariant && (one.invariant == DETERMINISTIC || kind(one) == kind(other))
}

/// Returns the step if it is enabled, or else a step with the same kind of message on the same
/// link, if there is one.
pub(super) fn fitting(
    scenario: &AnyScenario,
    here: &Situation,
    step: &AnyStep,
    following: &mut Following<'_>,
) -> Option<AnyStep> {
    if here.world.possible(scenario, step).is_ok() {
        return Some(step.clone());
    }
    let rewritten = |act| AnyStep { node: step.node, act, choices: step.choices.clone() };
    let arrives = matches!(step.act, AnyAct::Deliver { .. });
    let mut similar = |from: NodeId, message: &Value| {
        let (me, protocol) = (step.node, &scenario.protocol);
        let mail = here.world.mail.get(me.index())?;
        let node = &here.world.nodes[me.index()];
        let alike = |letter: &&Letter<Value>| {
            letter.from == from
                && letter.message.is_alike(message)
                && (!arrives || node.takes(protocol, me, from, &letter.message))
        };
        let alike: Vec<&Letter<Value>> = mail.deliverable(scenario.links).filter(alike).collect();
        let letter = match &alike[..] {
            [] => return None,
            [only] => only,
            several => {
                following.has_picked = true;
                following.rewriting.pick(several, message, following.texts)?
            }
        };
        Some(letter.message.clone())
    };
    let step = match &step.act {
        AnyAct::Deliver { from, message } => {
            let message = similar(*from, message)?;
            rewritten(AnyAct::Deliver { from: *from, message })
        }
        AnyAct::Drop { from, message } => {
            let message = similar(*from, message)?;
            rewritten(AnyAct::Drop { from: *from, message })
        }
        AnyAct::Duplicate { from, message } => {
            let message = similar(*from, message)?;
            rewritten(AnyAct::Duplicate { from: *from, message })
        }
        AnyAct::Timeout(_)
        | AnyAct::Input { .. }
        | AnyAct::Tick
        | AnyAct::Crash
        | AnyAct::Restart
        | AnyAct::Wiped => return None,
    };
    here.world.possible(scenario, &step).is_ok().then_some(step)
}
