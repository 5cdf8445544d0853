//! Replaying a trace whose steps may no longer fit.
//!
//! When steps are left out, terms and indices inside later messages shift. A step whose exact
//! content is gone is matched by its link and the kind of its message, and rewritten; a step that
//! fits nothing is left out.

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::protocol::mail::Letter;
use crate::protocol::{Data, NodeId};
use crate::scenario::invariant::{DETERMINISTIC, Violation};
use crate::simulate::campaign::kinds::kind_of;
use crate::system::situation::Situation;
use crate::system::starts::{Start, starts_in};
use crate::system::untyped::{AnyAct, AnyOutbox, AnyScenario, AnyStep, Value};

/// Which message a step is rewritten to, where several of its kind are on the same link.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Rewriting {
    /// The one whose content is most like the step's.
    MostAlike,
    /// The first, by content.
    First,
    /// The last, by content.
    Last,
}

impl Rewriting {
    /// All of them, the most promising first.
    pub(super) const ALL: [Rewriting; 3] =
        [Rewriting::MostAlike, Rewriting::First, Rewriting::Last];

    fn pick<'a, M: Data>(
        self,
        among: &[&'a Letter<M>],
        like: &M,
        texts: &mut Texts<M>,
    ) -> Option<&'a Letter<M>> {
        match self {
            Rewriting::MostAlike => {
                let like = texts.of(like);
                let alike = |letter: &&&Letter<M>| common(&texts.of(&letter.message), &like);
                among.iter().max_by_key(alike).copied()
            }
            Rewriting::First => among.first().copied(),
            Rewriting::Last => among.last().copied(),
        }
    }
}

/// How many bytes two texts have in common at their beginning and their end.
fn common(one: &str, other: &str) -> usize {
    let (one, other) = (one.as_bytes(), other.as_bytes());
    let same = |(a, b): &(&u8, &u8)| a == b;
    one.iter().zip(other).take_while(same).count()
        + one.iter().rev().zip(other.iter().rev()).take_while(same).count()
}

/// What messages print. The same few are compared over and over while a trace shrinks, and printing
/// them took most of the time.
pub(super) struct Texts<M>(BTreeMap<M, Rc<str>>);

impl<M: Data> Texts<M> {
    /// They are printed again when they are forgotten, so some will do.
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

/// What following a trace takes: how steps are rewritten, and what is used again.
pub(super) struct Following<'t> {
    rewriting: Rewriting,
    texts: &'t mut Texts<Value>,
    pub(super) out: AnyOutbox,
    /// Whether a step could be rewritten to several messages.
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

/// The steps that happen when this trace is followed as well as it goes, up to where the same
/// invariant breaks for the same kind of reason; nothing if it does not.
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

/// As [`fails`], from a situation that these steps have led to.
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

/// The violation here that is of the same invariant and the same kind of reason.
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

/// Whether two violations are of one invariant and one kind of reason.
pub(super) fn same_kind(scenario: &AnyScenario, one: &Violation, other: &Violation) -> bool {
    let kind = |violation: &Violation| kind_of(&violation.reason, scenario);
    // What a handler that is no function answers is another matter each time.
    one.invariant == other.invariant && (one.invariant == DETERMINISTIC || kind(one) == kind(other))
}

/// The step itself if it can happen here; else the same kind of thing on the same link; else none.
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
