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
use crate::protocol::{Chooser, Links, NodeId, Protocol, Shared};
use crate::scenario::{InvariantKind, RefinementKind};
use crate::system::untyped::{AnyNode, AnyOccurrence, AnyOutbox, AnyProtocol, AnyScenario};

/// Returns why obsolete messages must be kept in this scenario, if something other than their
/// receiver depends on them.
pub(super) fn reason_to_keep(scenario: &AnyScenario) -> Option<&'static str> {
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
    reasons.into_iter().find_map(|(applies, reason)| applies.then_some(reason))
}

/// Proves that the discarded messages were obsolete, or reports where the claim fails.
pub(super) fn prove_obsolete(values: &Values<'_>) -> ObsoleteMessages {
    let envelopes = values.nodes.iter().map(|node_data| node_data.discarded.len()).sum::<usize>();
    if envelopes == 0 {
        return ObsoleteMessages::None;
    }
    let mut checks = 0;
    for index in 0..values.nodes.len() {
        match prove_node(values, index) {
            Ok(additional) => checks += additional,
            Err(reason) => return ObsoleteMessages::Refuted { why: reason },
        }
    }
    if checks == 0 {
        let reason = "nothing could be checked".to_string();
        return ObsoleteMessages::Refuted { why: reason };
    }
    ObsoleteMessages::Forgotten { letters: envelopes, checks }
}

/// Proves the claims of one node. Returns the number of checks, or the claim that fails.
fn prove_node(values: &Values<'_>, index: usize) -> Result<u64, String> {
    let node_data = &values.nodes[index];
    let me = NodeId::at(index);
    if node_data.discarded.is_empty() {
        return Ok(0);
    }
    let protocol = &values.scenario.protocol;
    let mut out = values.scenario.outbox();
    let mut checks = 0;
    // By local state: a bit for each discarded message, set if it is claimed obsolete there.
    let mut claims: Vec<Vec<u64>> = Vec::with_capacity(node_data.locals.len());
    for node in node_data.locals.iter() {
        let mut claimed = vec![0; node_data.discarded.len().div_ceil(64)];
        for (bit, &envelope) in node_data.discarded.iter().enumerate() {
            let envelope = node_data.envelope(envelope);
            checks += 1;
            if protocol.ignores(me, &node.state, envelope.from, &envelope.message) {
                claimed[bit / 64] |= 1_u64 << (bit % 64);
                if node.can_receive(protocol, me, envelope.from, &envelope.message) {
                    let from = envelope.from;
                    let message = envelope.message.clone();
                    let cause = AnyOccurrence::Message { from, message };
                    check_no_effect(protocol, me, node, cause, &mut out)?;
                }
            }
        }
        claims.push(claimed);
    }
    let calls = &values.calls[index];
    for (before, claimed) in claims.iter().enumerate() {
        for (cause, range) in calls.cache.row(before as u32) {
            let (first, count) = calls.ranges[range as usize];
            for result in &calls.results[first as usize..(first + count) as usize] {
                checks += 1;
                let kept = &claims[result.local as usize];
                let lost = |(old, new): (&u64, &u64)| old & !new != 0;
                if !result.panicked() && claimed.iter().zip(kept).any(lost) {
                    let step = values.step_for(me, cause);
                    let old = node_data.local(before as u32);
                    let new = node_data.local(result.local);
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
fn check_no_effect(
    protocol: &AnyProtocol,
    me: NodeId,
    node: &Shared<AnyNode>,
    cause: AnyOccurrence,
    out: &mut AnyOutbox,
) -> Result<(), String> {
    let AnyOccurrence::Message { from, message } = &cause else {
        unreachable!("only messages are discarded");
    };
    let description = format!("{message:?} from {from}");
    out.choices.chooser = Chooser::Script(Vec::new());
    let mut after = AnyNode::clone(node);
    let result = after.try_handle(protocol, me, cause, out);
    let silent = out.sends.is_empty() && out.events.is_empty() && out.choices.recorded.is_empty();
    if result.is_ok() && silent && after == **node {
        return Ok(());
    }
    Err(format!(
        "{me} does not ignore {description} in {:?}, although Protocol::ignores says so",
        node.state
    ))
}
