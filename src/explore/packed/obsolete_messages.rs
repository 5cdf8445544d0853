//! Obsolete messages: those whose delivery has no effect, now or later.
//!
//! A model declares such messages with [`Protocol::ignores`]. The search discards them, which
//! merges states that differ only in obsolete messages. This is sound if delivering a discarded
//! message has no effect in any local state that claims it, and if every step of the node keeps the
//! claim.
//!
//! Both conditions concern one node and no schedule. The proof therefore visits each local state
//! and each cached handler call once, for all messages that were ever discarded at that node.

use crate::explore::ObsoleteMessages;
use crate::explore::packed::values::Values;
use crate::protocol::choices::Chooser;
use crate::protocol::mailbox::Links;
use crate::protocol::shared::Shared;
use crate::protocol::{NodeId, Protocol};
use crate::scenario::invariant::InvariantKind;
use crate::scenario::refinement::RefinementKind;
use crate::system::untyped::{AnyNode, AnyOccurrence, AnyOutbox, AnyProtocol, AnyScenario};

/// Returns why obsolete messages must be kept in this scenario, if something other than their
/// receiver depends on them.
pub(super) fn must_stay(scenario: &AnyScenario) -> Option<&'static str> {
    let reasons = [
        (scenario.links == Links::Fifo, "on FIFO links they delay other messages"),
        (!scenario.patience.is_empty(), "timers wait for messages in flight"),
        (scenario.has_global_constraint(), "the state constraint reads messages in flight"),
        (scenario.guard_reads_messages(), "clients depend on messages in flight"),
        (scenario.has_invariant(InvariantKind::World), "an invariant reads messages in flight"),
        (scenario.has_refinement(RefinementKind::World), "a mapping reads messages in flight"),
        (scenario.quiescent_invariant().is_some(), "an invariant applies to quiescent states"),
        (!scenario.waypoints.is_empty(), "the search uses waypoints"),
    ];
    reasons.into_iter().find_map(|(stays, why)| stays.then_some(why))
}

/// Proves that the discarded messages were obsolete, or reports where the claim fails.
pub(super) fn proved(values: &Values<'_>) -> ObsoleteMessages {
    let letters = values.places.iter().map(|place| place.discarded.len()).sum::<usize>();
    if letters == 0 {
        return ObsoleteMessages::None;
    }
    let mut checks = 0;
    for at in 0..values.places.len() {
        match proved_at(values, at) {
            Ok(more) => checks += more,
            Err(why) => return ObsoleteMessages::Refuted { why },
        }
    }
    if checks == 0 {
        let why = "nothing could be checked".to_string();
        return ObsoleteMessages::Refuted { why };
    }
    ObsoleteMessages::Forgotten { letters, checks }
}

/// Proves the claims of one node. Returns the number of checks, or the claim that fails.
fn proved_at(values: &Values<'_>, at: usize) -> Result<u64, String> {
    let (place, me) = (&values.places[at], NodeId::at(at));
    if place.discarded.is_empty() {
        return Ok(0);
    }
    let protocol = &values.scenario.protocol;
    let mut out = values.scenario.outbox();
    let mut checks = 0;
    // By local state: a bit for each discarded message, set if it is claimed obsolete there.
    let mut claims: Vec<Vec<u64>> = Vec::with_capacity(place.locals.len());
    for node in place.locals.iter() {
        let mut claimed = vec![0; place.discarded.len().div_ceil(64)];
        for (number, &letter) in place.discarded.iter().enumerate() {
            let letter = place.letter(letter);
            checks += 1;
            if protocol.ignores(me, &node.state, letter.from, &letter.message) {
                claimed[number / 64] |= 1_u64 << (number % 64);
                if node.can_receive(protocol, me, letter.from, &letter.message) {
                    let (from, message) = (letter.from, letter.message.clone());
                    let what = AnyOccurrence::Message { from, message };
                    does_nothing(protocol, me, node, what, &mut out)?;
                }
            }
        }
        claims.push(claimed);
    }
    let calls = &values.calls[at];
    for (before, claimed) in claims.iter().enumerate() {
        for (what, range) in calls.known.row(before as u32) {
            let (first, count) = calls.ranges[range as usize];
            for answer in &calls.answers[first as usize..(first + count) as usize] {
                checks += 1;
                let kept = &claims[answer.local as usize];
                let lost = |(old, new): (&u64, &u64)| old & !new != 0;
                if !answer.panicked() && claimed.iter().zip(kept).any(lost) {
                    let step = values.seen_step(me, what);
                    let (old, new) = (place.local(before as u32), place.local(answer.local));
                    return Err(format!(
                        "{me} ignores a message in {:?}, but after `{step}` no longer does, in \
                         {:?}",
                        old.state, new.state
                    ));
                }
            }
        }
    }
    Ok(checks)
}

/// Checks that delivering a message that is claimed obsolete has no effect.
fn does_nothing(
    protocol: &AnyProtocol,
    me: NodeId,
    node: &Shared<AnyNode>,
    what: AnyOccurrence,
    out: &mut AnyOutbox,
) -> Result<(), String> {
    let AnyOccurrence::Message { from, message } = &what else {
        unreachable!("only messages are discarded");
    };
    let said = format!("{message:?} from {from}");
    out.choices.chooser = Chooser::Script(Vec::new());
    let mut after = AnyNode::clone(node);
    let came = after.try_handle(protocol, me, what, out);
    let silent = out.sends.is_empty() && out.events.is_empty() && out.choices.recorded.is_empty();
    if came.is_ok() && silent && after == **node {
        return Ok(());
    }
    Err(format!(
        "{me} does not ignore {said} in {:?}, although Protocol::ignores says so",
        node.state
    ))
}
