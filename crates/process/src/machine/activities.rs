//! Records what a step does for its timeline. Nothing here runs unless one is being built.

use std::collections::BTreeSet;

use splitbrain::NodeId;
use splitbrain::internal::{Activity, Transfer};

use super::{Context, Machine};
use crate::files::{Change, Image};
use crate::packet::{Connection, Datagram, Segment};
use crate::wire::{Effect, ExitReason, GuestExit, Reply, Stimulus};
use crate::{compact, crash_points, describe};

/// What depends on the type of a program.
#[derive(Clone, Copy)]
pub(crate) struct Decoders {
    /// [`Program::describe`](crate::Program::describe).
    pub payload: fn(u16, &[u8]) -> Option<String>,
    /// Formats an event, given as JSON.
    pub event: fn(&[u8]) -> String,
    /// Returns whether a timeline leaves an effect out.
    pub is_routine: fn(&Effect) -> bool,
    /// The name of the setting that limits CPU time.
    pub cpu_limit: &'static str,
}

impl Machine {
    /// Describes the completion of the pending `fsync` with this index.
    pub(super) fn describe_sync(&self, index: usize) -> String {
        format!("fsync of {} completes", self.files.name_of_sync(index))
    }

    /// Describes the next completion of an `fsync`, unless there is a choice.
    pub(crate) fn describe_only_sync(&self) -> Option<String> {
        (self.files.pending_syncs() == 1).then(|| self.describe_sync(0))
    }

    /// Records the last effects of a process that fails, which are never applied.
    pub(super) fn record_failure(&self, reply: &Reply, context: &mut Context<'_>) {
        let is_event =
            matches!(&reply.end, Some(ExitReason::Guest(GuestExit::Failed { is_event: true, .. })));
        if !is_event && !matches!(reply.end, None | Some(ExitReason::Exited)) {
            self.record_effects(&reply.effects, None, context);
            context.choices.record(|| Activity::Event("the process fails".to_string()));
        }
    }

    /// Records why the process runs, except for segments and syncs.
    pub(super) fn record_stimulus(&self, stimulus: &Stimulus, context: &mut Context<'_>) {
        let Some(activities) = context.choices.activities() else { return };
        activities.push(match stimulus {
            Stimulus::Datagram(from, datagram) => {
                Activity::Receive { from: *from, transfer: datagram_transfer(datagram) }
            }
            Stimulus::Timer | Stimulus::TimersUntil(_) => {
                Activity::Trigger("a timer fires".to_string())
            }
            Stimulus::Unacknowledged(_) => Activity::Detail("a connection times out".to_string()),
            Stimulus::Unreachable(from, _) => {
                let peer = &context.settings.hosts[from.index()];
                Activity::Detail(format!("{peer} has refused a datagram"))
            }
            Stimulus::Boot(_) if self.restarts > 0 => {
                Activity::Detail("the process starts".to_string())
            }
            _ => return,
        });
    }

    /// Records the segments that a packet has made ready.
    pub(super) fn record_segments(
        &self,
        (from, connection, server): (NodeId, Connection, Option<u64>),
        segments: &[Segment],
        context: &mut Context<'_>,
    ) {
        let Some(activities) = context.choices.activities() else { return };
        let peer = &context.settings.hosts[from.index()];
        let id = stream_id(connection, from, server);
        for segment in segments {
            activities.push(match segment {
                Segment::Connect { .. } | Segment::Accept => {
                    Activity::Receive { from, transfer: handshake(&id) }
                }
                _ if !self.is_running() => continue,
                Segment::Data { bytes, .. } => {
                    let transfer = Transfer::Stream { id: id.clone(), length: bytes.0.len() };
                    Activity::Receive { from, transfer }
                }
                Segment::Finish => Activity::Trigger(format!("{peer} has closed a connection")),
                Segment::Abort => {
                    Activity::Detail(format!("{peer} has refused or reset a connection"))
                }
                Segment::Window(_)
                | Segment::Buffers(_)
                | Segment::Probe
                | Segment::Alive
                | Segment::AckRequest => {
                    continue;
                }
            });
        }
    }

    /// Records effects before they are applied. Those from the index `stall` on are suspended.
    pub(super) fn record_effects(
        &self,
        effects: &[Effect],
        stall: Option<usize>,
        context: &mut Context<'_>,
    ) {
        let Context { decoders, me, .. } = *context;
        let Some(activities) = context.choices.activities() else { return };
        let mut image = self.files.current.clone();
        let mut written = BTreeSet::new();
        for (index, effect) in effects.iter().enumerate() {
            if stall == Some(index) {
                activities.push(Activity::Suspend);
                let mut done = effects.to_vec();
                crash_points::withhold(&mut done, index);
                for &(to, connection) in &written {
                    let (length, text) = message(&done, connection, decoders);
                    let id = stream_id(connection, me, Some(self.incarnation));
                    activities.push(Activity::Truncated { to, id, length, text });
                }
            }
            match effect {
                &Effect::Segment(to, connection, ref segment) => {
                    let id = stream_id(connection, me, Some(self.incarnation));
                    let (transfer, text) = match segment {
                        Segment::Connect { .. } | Segment::Accept => (handshake(&id), None),
                        Segment::Data { .. } if written.insert((to, connection)) => {
                            let (length, text) = message(&effects[index..], connection, decoders);
                            (Transfer::Stream { id, length }, text)
                        }
                        _ => continue,
                    };
                    activities.push(Activity::Send { to, transfer, text });
                }
                Effect::Datagram(to, datagram @ Datagram { to_port, bytes, .. }) => {
                    let text = (decoders.payload)(*to_port, &bytes.0);
                    let text = text.or_else(|| Some(compact::payload(&bytes.0)));
                    let transfer = datagram_transfer(datagram);
                    activities.push(Activity::Send { to: *to, transfer, text });
                }
                _ if (decoders.is_routine)(effect) => {}
                Effect::Event(json) => activities.push(Activity::Event((decoders.event)(json))),
                Effect::Log(line) => activities.push(compact::log(line)),
                Effect::Changes(group) | Effect::Stores(group) => {
                    activities.extend(group.iter().filter_map(|change| apply(change, &mut image)));
                }
                Effect::Sync(..) | Effect::Appended(..) | Effect::Unreachable(..) => {}
                Effect::CopyUp(changes) => changes.iter().for_each(|change| image.apply(change)),
            }
        }
        activities.push(Activity::Time(self.clock()));
    }
}

/// Identifies what `sender` writes to a connection. Two incarnations of a server can accept the
/// same one.
fn stream_id(connection: Connection, sender: NodeId, server: Option<u64>) -> Vec<u8> {
    format!("{connection:?} {:?}", server.filter(|_| sender != connection.client)).into()
}

fn handshake(id: &[u8]) -> Transfer {
    Transfer::Datagram([b"SYN ", id].concat())
}

fn datagram_transfer(datagram: &Datagram) -> Transfer {
    Transfer::Datagram([&datagram.to_port.to_be_bytes(), &datagram.bytes.0[..]].concat())
}

/// Returns the length and the description of all that `effects` write to a connection.
fn message(effects: &[Effect], target: Connection, decoders: Decoders) -> (usize, Option<String>) {
    let mut payload = Vec::new();
    let mut notes = Vec::new();
    for effect in effects {
        if let Effect::Segment(_, connection, Segment::Data { bytes, note }) = effect
            && *connection == target
        {
            payload.extend(&bytes.0);
            notes.extend(note.as_deref());
        }
    }
    let text = (decoders.payload)(target.port, &payload).or_else(|| match notes[..] {
        [] => Some(compact::payload(&payload)),
        _ => compact::http2(&payload, &notes),
    });
    (payload.len(), text)
}

/// Applies a change to `image`, and describes it.
fn apply(change: &Change, image: &mut Image) -> Option<Activity> {
    image.apply(change);
    let text = describe::change(change);
    Some(Activity::Detail(match (change, change.file()) {
        (Change::Create { .. } | Change::Attributes { .. }, _) => return None,
        (Change::Write { bytes, .. }, Some(inode)) => {
            format!("{} gets {text}: {}", image.describe(inode), compact::payload(&bytes.0))
        }
        (_, Some(inode)) => format!("{} gets {text}", image.describe(inode)),
        (_, None) => text,
    }))
}
