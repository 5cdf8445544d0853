//! The places within a step at which a node can crash.
//!
//! The engines crash a node only between steps, and an output cannot be taken back. So a step may
//! *stall* before an output: its remaining effects wait for a timer, and a crash discards them.
//! File changes need no stall, because a kill can undo those that no output has followed.

use std::collections::BTreeMap;

use crate::packet::{Bytes, Connection, Segment};
use crate::wire::Effect;

/// Returns the indices of the effects before which a step may stall. The exit of the process counts
/// as an output after the last effect.
pub(crate) fn stall_points(effects: &[Effect], exits: bool) -> Vec<usize> {
    let is_point = |index: &usize| match (&effects[index - 1], effects.get(*index)) {
        (previous, None) => exits && !previous.is_output(),
        (Effect::Event(_) | Effect::Log(_), Some(Effect::Event(_) | Effect::Log(_))) => false,
        (_, Some(Effect::Segment(_, _, segment))) if segment.is_bare_ack() => false,
        // The network has split one segment.
        (
            Effect::Segment(_, previous, Segment::Data { .. }),
            Some(Effect::Segment(_, next, Segment::Data { .. })),
        ) => previous != next,
        (_, Some(next)) => next.is_output(),
    };
    (1..=effects.len()).filter(is_point).collect()
}

/// Removes and returns the effects from `index` on, including the bytes that they have appended to
/// earlier segments.
pub(crate) fn withhold(effects: &mut Vec<Effect>, index: usize) -> Vec<Effect> {
    let later = effects.split_off(index);
    let mut withheld = Vec::new();
    let mut appended = appended_bytes(&later);
    for effect in effects.iter_mut().rev() {
        if let Effect::Segment(to, connection, Segment::Data { bytes, note }) = effect
            && let Some(length @ 1..) = appended.get_mut(connection)
        {
            let bytes = Bytes(bytes.0.split_off(bytes.0.len().saturating_sub(*length)));
            *length -= bytes.0.len();
            let rest = Segment::Data { bytes, note: note.take() };
            withheld.push(Effect::Segment(*to, *connection, rest));
        }
    }
    effects.retain(|effect| {
        !matches!(effect, Effect::Segment(_, _, Segment::Data { bytes, .. }) if bytes.0.is_empty())
    });
    withheld.reverse();
    withheld.extend(later);
    withheld
}

/// Returns the number of bytes that `effects` append to segments that came before them.
fn appended_bytes(effects: &[Effect]) -> BTreeMap<Connection, usize> {
    let mut appended = BTreeMap::new();
    for effect in effects.iter().rev() {
        match effect {
            Effect::Appended(connection, length) => {
                *appended.entry(*connection).or_default() += length;
            }
            Effect::Segment(_, connection, _) => drop(appended.remove(connection)),
            _ => {}
        }
    }
    appended
}

#[cfg(test)]
mod tests {
    use splitbrain::NodeId;

    use super::*;

    #[test]
    fn a_stream_is_cut_between_writes_however_it_is_segmented() {
        let connection =
            Connection { client: NodeId(0), incarnation: 0, number: 1, port: 1, is_ipv6: false };
        let segment = |segment| Effect::Segment(NodeId(1), connection, segment);
        let data = |text: &str| segment(Segment::Data { bytes: Bytes(text.into()), note: None });
        let append = || Effect::Appended(connection, 2);
        let window = segment(Segment::Window(1));
        let effects =
            [data("aab"), data("bcc"), append(), append(), window, data("ddee"), append()];
        let text = |effects: Vec<Effect>| {
            let parts = effects.into_iter().filter_map(|effect| match effect {
                Effect::Segment(_, _, Segment::Data { bytes, .. }) => {
                    String::from_utf8(bytes.0).ok()
                }
                _ => None,
            });
            parts.collect::<String>()
        };
        let cuts = stall_points(&effects, false).into_iter().map(|index| {
            let mut sent = effects.to_vec();
            let withheld = withhold(&mut sent, index);
            format!("{}|{}", text(sent), text(withheld))
        });
        assert_eq!(
            Vec::from_iter(cuts),
            ["aa|bbccddee", "aabb|ccddee", "aabbcc|ddee", "aabbccdd|ee"]
        );
    }
}
