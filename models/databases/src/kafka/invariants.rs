//! The invariants and goals.

use splitbrain::invariants::{LeaderCompleteness, common_prefix};
use splitbrain::{
    Goal, Invariant, InvariantResult, NodeId, Nodes, Observed, RecoveryConfig, violated,
};

use super::{Broker, CONTROLLER, Epoch, Event, Kafka, Partition, State};

/// Returns the controller's view of the partition.
fn partition(nodes: &Nodes<Kafka>) -> &Partition {
    match &nodes[CONTROLLER.index()].state {
        State::Controller(partition) => partition,
        State::Broker(_) => unreachable!("n0 is the controller"),
    }
}

/// Returns all brokers, including crashed ones, whose logs are on disk.
fn brokers(nodes: &Nodes<Kafka>) -> impl Iterator<Item = (NodeId, &Broker)> {
    nodes.iter().enumerate().filter_map(|(index, node)| match &node.state {
        State::Broker(broker) => Some((NodeId::at(index), broker)),
        State::Controller(_) => None,
    })
}

/// Returns the records that `broker` considers committed.
fn committed(broker: &Broker) -> &[Epoch] {
    &broker.log.0[..broker.high_watermark]
}

/// `StrongIsr` of the specification.
pub(super) fn strong_isr() -> Invariant<Kafka> {
    Invariant::nodes(
        "strong-isr",
        "What a broker that thinks it leads has below its high watermark, every member of the \
         controller's ISR has.",
        |_, nodes| {
            let isr = &partition(nodes).isr;
            for (id, leader) in brokers(nodes).filter(|(_, broker)| broker.leads()) {
                for (other, member) in brokers(nodes).filter(|(other, _)| isr.contains(other)) {
                    let offset = common_prefix(committed(leader), &member.log.0);
                    if let Some(epoch) = committed(leader).get(offset) {
                        return violated(format!(
                            "{id} has committed a record of epoch {epoch} at offset {offset}, and \
                             {other} is in the ISR without it"
                        ));
                    }
                }
            }
            Ok(())
        },
    )
}

/// No acknowledged record is lost.
pub(super) fn leader_completeness() -> Invariant<Kafka> {
    Invariant::history(
        "leader-completeness",
        "A new leader has every record that was committed in an earlier epoch.",
        LeaderCompleteness::<usize, Epoch, Epoch>::new(),
        |committed, observed| {
            let Observed::Event { node, event, state: State::Broker(broker) } = observed else {
                return Ok(());
            };
            let log = &broker.log.0;
            let epoch = &broker.partition.epoch;
            match event {
                Event::Committed { offset } => {
                    committed.commit(offset, &log[*offset], epoch);
                    Ok(())
                }
                Event::Leads => {
                    let has = |offset: &usize, record: &Epoch| log.get(*offset) == Some(record);
                    committed.lead(node, epoch, has).or_else(|lost| {
                        // The monitor speaks of Raft's terms and entries.
                        let reason = lost.reason().replace("term", "epoch");
                        violated(reason.replace("entry", "the record at offset"))
                    })
                }
                Event::Truncated | Event::Shrunk | Event::Expanded => Ok(()),
            }
        },
    )
}

/// A consumer reads the same, whichever replica leads.
pub(super) fn no_divergence() -> Invariant<Kafka> {
    Invariant::nodes(
        "no-divergence",
        "Below their high watermarks, any two brokers have the same records.",
        |_, nodes| {
            for (id, first) in brokers(nodes) {
                for (other, second) in brokers(nodes).filter(|(other, _)| *other > id) {
                    let (first, second) = (committed(first), committed(second));
                    let offset = common_prefix(first, second);
                    if let (Some(left), Some(right)) = (first.get(offset), second.get(offset)) {
                        return violated(format!(
                            "at offset {offset}, {id} has committed a record of epoch {left}, and \
                             {other} one of epoch {right}"
                        ));
                    }
                }
            }
            Ok(())
        },
    )
}

/// The partition recovers after faults stop.
pub(super) fn in_sync_in_the_end() -> Invariant<Kafka> {
    Invariant::<Kafka>::recovers(
        "in-sync-in-the-end",
        "Without further faults every broker that runs comes to be in the ISR, to have the \
         leader's log, and to know that all of it is committed, unless the last member of the ISR \
         stays down.",
        RecoveryConfig::default(),
        |_, nodes| are_in_sync(nodes),
    )
    .despite_loss()
}

fn are_in_sync(nodes: &Nodes<Kafka>) -> InvariantResult {
    let Partition { epoch, leader, isr, .. } = partition(nodes);
    let is_up = |broker: &NodeId| nodes[broker.index()].up;
    let Some((_, leader_state)) = brokers(nodes).find(|(id, _)| id == leader && is_up(id)) else {
        return if isr.len() == 1 {
            Ok(())
        } else {
            violated(format!("{leader} leads, and is down"))
        };
    };
    if !leader_state.leads() {
        return violated(format!("{leader} does not lead"));
    }
    for (id, broker) in brokers(nodes).filter(|(id, _)| is_up(id)) {
        if broker.partition.epoch != *epoch || !isr.contains(&id) {
            return violated(format!("{id} is not in the ISR of epoch {epoch}"));
        }
        if broker.log != leader_state.log {
            return violated(format!("{id} has another log than {leader}, which leads"));
        }
        if broker.high_watermark < broker.log.end() {
            return violated(format!("{id} has not committed offset {}", broker.high_watermark));
        }
    }
    Ok(())
}

/// The normal case.
pub(super) fn record_committed() -> Goal<Kafka> {
    Goal::event("committed", "A record is committed.", |event| {
        matches!(event, Event::Committed { .. })
    })
}

/// A new leader finishes what an earlier one began.
pub(super) fn inherited() -> Goal<Kafka> {
    Goal::seen("inherited", "A leader commits a record of an earlier epoch.", |_, observed| {
        matches!(observed, Observed::Event {
            event: Event::Committed { offset },
            state: State::Broker(broker),
            ..
        } if broker.log.0[*offset] < broker.partition.epoch)
    })
}

/// A follower had more than its leader.
pub(super) fn truncated() -> Goal<Kafka> {
    Goal::event("truncated", "A follower cuts a record that its leader lacks.", |event| {
        *event == Event::Truncated
    })
}

/// A follower lags.
pub(super) fn shrunk() -> Goal<Kafka> {
    Goal::event("shrunk", "A leader drops a follower from the ISR.", |event| {
        *event == Event::Shrunk
    })
}

/// A follower catches up.
pub(super) fn expanded() -> Goal<Kafka> {
    Goal::event("expanded", "A leader takes a follower back into the ISR.", |event| {
        *event == Event::Expanded
    })
}
