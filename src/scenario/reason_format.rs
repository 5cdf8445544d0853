//! The frozen markers in a violation's reason. They are part of the file formats: never reword them.
//!
//! `Violation`, `Counterexample` and `Panicked` are exhaustive public types that hold only text, so
//! markers carry their other facts. The engine converts them to `FailureFacts`.

use std::fmt::{self, Debug};

use serde::{Deserialize, Serialize};

use crate::protocol::NodeId;
use crate::protocol::cuts::Cuts;
use crate::protocol::node::{HANDLER_PANIC, SYSTEM_PANIC};
use crate::scenario::failure::{LaterFaults, NodeBits, SimulationSetting};

const RECOVERY: &str = "after faults stop, ";
const LOSSY_RECOVERY: &str = "after faults stop with ";
const CUT_RECOVERY: &str = "after faults stop except for the cut ";
pub(crate) const COULD_RECOVER: &str = "; it could recover, but nothing forces it to";
const LOST: &str = " lost";
pub(crate) const FAIRNESS: &str = "the specification's";
pub(crate) const DEADLOCK: &str = "no action is enabled in ";
pub(crate) const NONDETERMINISM: &str = "the handler of `";
pub(crate) const TWO_VIEWS: &str = "equal changes give two views: ";
/// Marks the panic of a handler, an invariant or a goal.
const PANIC: &str = " panicked: ";
const NOT_LINEARIZABLE: &str = " cannot be placed: ";
const SIGNATURE: &str = " [signature ";
const INPUTS: (&str, &str) = (" [random inputs ", "]");
const EXCLUDED_CRASHES: (&str, &str) = (" [with crashes of ", "]");
/// It comes before the faults that follow it in time.
const LOSS_IN_FLIGHT: [(bool, &str); 1] = [(true, " [with drops]")];
const EFFORT: (&str, &str) = (" [simulation: found after ", " runs]");
const LATER_FAULTS: [(LaterFaults, &str); 2] = [
    (LaterFaults::Restart, " [with restarts]"),
    (LaterFaults::LossAndRestart, " [with restarts] [with drops]"),
];
const SIMULATION: [(SimulationSetting, &str); 3] = [
    (SimulationSetting::Off, " [simulation: off]"),
    (SimulationSetting::InputsOnce, " [simulation: inputs once]"),
    (SimulationSetting::InputsRepeat, " [simulation: inputs repeat]"),
];

// Only earlier releases wrote these.
const LEGACY_RECOVERY: &str = "once calm, ";
const LEGACY_CONVERGENCE: &str = "without further faults, not within ";
const LEGACY_DEADLOCK: &str = "it is not so in ";
/// Parts of the reasons in which the bundled models quoted `Debug` output.
const LEGACY_DUMPS: [&str; 10] = [
    "Request { client: c",
    "Entry { term: Term(",
    "Configuration { voters: [",
    "Applied { machine: ",
    "(the term before it, and what it says)",
    ", and its past {",
    "} means ",
    ", and one has ",
    "}, and n",
    " hold NoOp: ",
];

/// Returns the reason for a failure of a real program. Reports show `text` as written, with control
/// characters escaped, so it must use host names and not node ids.
///
/// Shrinking and campaigns take two such failures for the same if they have the same `signature`,
/// whatever their text. The reason carries its hash, which reports leave out.
#[inline]
pub fn signed_reason(text: &str, signature: &dyn Debug) -> String {
    let hash = stable_hash(&format!("{signature:?}"));
    format!("{}{SIGNATURE}{hash:016x}]", escape_controls(text))
}

/// Returns a hash that is the same in every build: FNV-1a.
pub(crate) fn stable_hash(text: &str) -> u64 {
    let fnv = |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
    text.bytes().fold(0xcbf2_9ce4_8422_2325, fnv)
}

/// Splits a [`signed_reason`] into its text and its signature.
pub(crate) fn split_signature(reason: &str) -> Option<(&str, &str)> {
    let (text, hash) = reason.strip_suffix(']')?.rsplit_once(SIGNATURE)?;
    (hash.len() == 16 && hash.bytes().all(|digit| digit.is_ascii_hexdigit()))
        .then_some((text, hash))
}

/// Returns a reason without its signature, if it has one.
pub(crate) fn without_signature(reason: &str) -> &str {
    split_signature(reason).map_or(reason, |(text, _)| text)
}

/// The reason of a counterexample, split from the markers that end it. Reports leave those out.
pub(crate) struct MarkedReason<'a> {
    pub(crate) text: &'a str,
    pub(crate) markers: Markers,
}

/// What only the check that has found a failure knows, in the order of the markers.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Markers {
    /// The digest of the inputs that a stalled run has sampled from a strategy.
    pub(crate) inputs: Option<u64>,
    /// The nodes that a short check has crashed, although `may_crash` excludes them.
    pub(crate) excluded_crashes: NodeBits,
    /// Whether a violation of `converges` needs the loss of the messages in flight.
    pub(crate) loses_in_flight: bool,
    pub(crate) later: LaterFaults,
    /// The number of runs that it took to find, if that exceeds the number of its own run.
    pub(crate) effort_to_find: Option<u64>,
    pub(crate) simulation: SimulationSetting,
}

impl MarkedReason<'_> {
    pub(crate) fn parse(reason: &str) -> MarkedReason<'_> {
        fn strip<'a, T: Copy + Default>(text: &'a str, markers: &[(T, &str)]) -> (&'a str, T) {
            let split = |(value, marker): &(T, &str)| Some((text.strip_suffix(marker)?, *value));
            markers.iter().find_map(split).unwrap_or((text, T::default()))
        }
        let (rest, simulation) = strip(reason, &SIMULATION);
        let effort = || {
            let (rest, runs) = rest.strip_suffix(EFFORT.1)?.rsplit_once(EFFORT.0)?;
            Some((rest, Some(runs.parse().ok()?)))
        };
        let (rest, effort_to_find) = effort().unwrap_or((rest, None));
        let (rest, later) = strip(rest, &LATER_FAULTS);
        let (rest, loses_in_flight) = strip(rest, &LOSS_IN_FLIGHT);
        let crashes = || {
            let (rest, ids) =
                rest.strip_suffix(EXCLUDED_CRASHES.1)?.rsplit_once(EXCLUDED_CRASHES.0)?;
            let ids = ids.split(", ").map(|id| id.strip_prefix('n')?.parse().ok().map(NodeId));
            Some((rest, ids.collect::<Option<NodeBits>>()?))
        };
        let (rest, excluded_crashes) = crashes().unwrap_or((rest, NodeBits::default()));
        let digest = || {
            let (rest, digest) = rest.strip_suffix(INPUTS.1)?.rsplit_once(INPUTS.0)?;
            Some((rest, Some(u64::from_str_radix(digest, 16).ok()?)))
        };
        let (text, inputs) = digest().unwrap_or((rest, None));
        MarkedReason {
            text,
            markers: Markers {
                inputs,
                excluded_crashes,
                loses_in_flight,
                later,
                effort_to_find,
                simulation,
            },
        }
    }

    /// Returns the kind that the start of the text stands for.
    pub(crate) fn kind(&self) -> Option<ViolationKind> {
        ViolationKind::from_reason(self.text)
    }

    /// Returns whether that kind is from a release that did not record whether messages were lost.
    pub(crate) fn has_legacy_kind(&self) -> bool {
        self.text.starts_with(LEGACY_RECOVERY)
    }
}

impl fmt::Display for MarkedReason<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fn marker<T: PartialEq>(value: T, markers: &[(T, &'static str)]) -> &'static str {
            markers.iter().find(|(marked, _)| *marked == value).map_or("", |(_, marker)| marker)
        }
        let Markers {
            inputs,
            excluded_crashes,
            loses_in_flight,
            later,
            effort_to_find,
            simulation,
        } = self.markers;
        f.write_str(self.text)?;
        if let Some(digest) = inputs {
            write!(f, "{}{digest:016x}{}", INPUTS.0, INPUTS.1)?;
        }
        let ids = Vec::from_iter(excluded_crashes.iter().map(|id| id.to_string()));
        if !ids.is_empty() {
            write!(f, "{}{}{}", EXCLUDED_CRASHES.0, ids.join(", "), EXCLUDED_CRASHES.1)?;
        }
        f.write_str(marker(loses_in_flight, &LOSS_IN_FLIGHT))?;
        f.write_str(marker(later, &LATER_FAULTS))?;
        if let Some(runs) = effort_to_find {
            write!(f, "{}{runs}{}", EFFORT.0, EFFORT.1)?;
        }
        f.write_str(marker(simulation, &SIMULATION))
    }
}

/// Returns a reason without the markers of a [`MarkedReason`].
pub(crate) fn without_markers(reason: &str) -> &str {
    MarkedReason::parse(reason).text
}

/// Escapes the control characters in a program's output, so that no terminal interprets them.
pub fn escape_controls(text: &str) -> String {
    let mut escaped = String::new();
    for ch in text.chars() {
        if ch.is_control() { escaped.extend(ch.escape_default()) } else { escaped.push(ch) }
    }
    escaped
}

/// Removes the list of possible answers from a violation of linearizability.
pub(crate) fn without_possible_answers(reason: &str) -> &str {
    reason.split_once(NOT_LINEARIZABLE).map_or(reason, |(operation, _)| operation)
}

/// A kind of violation that the steps and the invariant's name do not determine. It decides how a
/// counterexample is replayed, and is saved as the field `violation`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case", deny_unknown_fields)]
#[non_exhaustive]
pub enum ViolationKind {
    /// The system does not recover after faults stop.
    Recovery {
        /// Whether the messages in flight may be lost when faults stop, whatever the scenario allows.
        loss: bool,
    },
    /// The steps form a lasso that violates the fairness of a specification.
    Fairness,
    /// The system does not recover while some links stay cut.
    #[non_exhaustive]
    RecoveryDespiteCuts {
        /// As in [`Recovery`](ViolationKind::Recovery).
        loss: bool,
        /// The links.
        cuts: Cuts,
    },
}

impl ViolationKind {
    /// Returns the kind that `reason` is marked with.
    fn from_reason(reason: &str) -> Option<ViolationKind> {
        if let Some((faults, _)) =
            reason.strip_prefix(CUT_RECOVERY).and_then(|it| it.split_once(", "))
        {
            let (loss, cuts) = (faults.ends_with(LOST), cuts_in(faults)?);
            return Some(ViolationKind::RecoveryDespiteCuts { loss, cuts });
        }
        let kinds = [
            (RECOVERY, ViolationKind::Recovery { loss: false }),
            (LOSSY_RECOVERY, ViolationKind::Recovery { loss: true }),
            (LEGACY_RECOVERY, ViolationKind::Recovery { loss: true }),
            (FAIRNESS, ViolationKind::Fairness),
        ];
        kinds.iter().find(|(prefix, _)| reason.starts_with(prefix)).map(|(_, kind)| *kind)
    }

    /// Whether the messages in flight may be lost when faults stop.
    pub(crate) fn may_lose(self) -> bool {
        match self {
            ViolationKind::Recovery { loss } | ViolationKind::RecoveryDespiteCuts { loss, .. } => {
                loss
            }
            ViolationKind::Fairness => false,
        }
    }

    /// Returns `reason` marked with this kind.
    pub(crate) fn mark_reason(self, reason: &str) -> String {
        match self {
            _ if ViolationKind::from_reason(reason) == Some(self) => reason.to_string(),
            ViolationKind::Recovery { loss } => {
                recovery_prefix(Cuts::default(), loss.then_some("messages"))
                    + without_recovery_prefix(reason)
            }
            ViolationKind::RecoveryDespiteCuts { loss, cuts } => {
                recovery_prefix(cuts, loss.then_some("messages")) + without_recovery_prefix(reason)
            }
            ViolationKind::Fairness => format!("{FAIRNESS} fairness is violated: {reason}"),
        }
    }
}

/// Returns the prefix for a run that does not recover. `lost` describes the messages that it loses.
pub(crate) fn recovery_prefix(cuts: Cuts, lost: Option<&str>) -> String {
    match lost {
        None if cuts.is_empty() => RECOVERY.to_string(),
        None => format!("{CUT_RECOVERY}{cuts}, "),
        Some(lost) if cuts.is_empty() => format!("{LOSSY_RECOVERY}{lost}{LOST}, "),
        Some(lost) => format!("{CUT_RECOVERY}{cuts} and with {lost}{LOST}, "),
    }
}

/// Returns the links that a [`recovery_prefix`] names.
fn cuts_in(prefix: &str) -> Option<Cuts> {
    let words = Vec::from_iter(prefix.split(' '));
    let mut links =
        words.windows(3).filter(|link| [Cuts::ONE_WAY, Cuts::BOTH_WAYS].contains(&link[1]));
    links.try_fold(Cuts::default(), |cuts, link| {
        let (from, to) = (NodeId::parse_exact(link[0])?, NodeId::parse_exact(link[2])?);
        let cuts = cuts.with(from, to)?;
        if link[1] == Cuts::BOTH_WAYS { cuts.with(to, from) } else { Some(cuts) }
    })
}

/// Removes a [`recovery_prefix`], if there is one.
pub(crate) fn without_recovery_prefix(reason: &str) -> &str {
    let rest = after(reason, LOSSY_RECOVERY, ", ").or(after(reason, CUT_RECOVERY, ", "));
    rest.or(reason.strip_prefix(RECOVERY)).unwrap_or(reason)
}

/// Removes what the reason of a run that does not recover says about its losses and its loop.
pub(crate) fn without_run_ending(reason: &str) -> &str {
    let rest = without_recovery_prefix(reason);
    match rest.split_once(": ") {
        Some((_, own)) if rest.len() < reason.len() => own.trim_end_matches(COULD_RECOVER),
        _ => reason,
    }
}

/// Splits the reason for a handler's panic after the node's id. A transition system has none.
pub(crate) fn split_handler_panic(reason: &str) -> Option<(&str, &str)> {
    reason.find(HANDLER_PANIC).or(reason.find(SYSTEM_PANIC)).map(|end| reason.split_at(end))
}

/// Returns whether `reason` reports a panic.
pub(crate) fn is_panic(reason: &str) -> bool {
    reason.contains(PANIC)
}

/// Replaces the part of `reason` that describes a nondeterministic handler with `cause`. Returns
/// `None` if the reason has no such part.
pub(crate) fn replace_cause(reason: &str, cause: &str) -> Option<String> {
    let (before, _) = reason.split_once(NONDETERMINISM)?;
    Some(format!("{before}{cause}"))
}

/// Returns whether `reason` is the one that a file recorded, perhaps with an earlier release.
pub(crate) fn matches_recorded(reason: &str, recorded: &str) -> bool {
    let recorded = without_markers(recorded);
    if reworded(reason) == reworded(recorded) || restates_dump(reason, recorded) {
        true
    } else if reason.starts_with(TWO_VIEWS) {
        // Each replay may find another two of many views.
        recorded.starts_with(TWO_VIEWS)
    } else if split_signature(reason).is_some() {
        // Earlier releases had no signatures, and other wording.
        split_signature(recorded).is_none()
    } else if let Some(state) = reason.strip_prefix(DEADLOCK) {
        recorded.strip_prefix(LEGACY_DEADLOCK) == Some(state)
    } else if let Some(state) =
        after(reason, RECOVERY, ": ").or(after(reason, LOSSY_RECOVERY, ": "))
    {
        // Earlier releases chose another run after the same steps. Before that, the model may have
        // used `Invariant::converges` or `Invariant::quiescent`.
        recorded.starts_with(LEGACY_RECOVERY)
            || state == after(recorded, LEGACY_CONVERGENCE, ": ").unwrap_or(recorded)
    } else {
        false
    }
}

/// Returns whether `recorded` has one of the [`LEGACY_DUMPS`], and `reason` is a sentence about the
/// same numbers, clients and nodes. It may name nodes where the dump named none.
fn restates_dump(reason: &str, recorded: &str) -> bool {
    fn values(text: &str) -> Vec<&str> {
        let words = text.split(|ch: char| !ch.is_alphanumeric());
        words.filter(|word| word.ends_with(|ch: char| ch.is_ascii_digit())).collect()
    }
    let is_dump = |text: &str| LEGACY_DUMPS.iter().any(|part| text.contains(part));
    let known = values(recorded);
    let has_nodes = known.iter().any(|value| value.starts_with('n'));
    let is_known = |value: &&str| known.contains(value) || !has_nodes && value.starts_with('n');
    let stated = values(reason);
    is_dump(recorded) && !is_dump(reason) && !stated.is_empty() && stated.iter().all(is_known)
}

/// Replaces the wording of earlier releases with the current one, and removes the line numbers by
/// which an async service names its tasks and panics.
fn reworded(reason: &str) -> String {
    let mut parts = Vec::from_iter(reason.split(".rs:"));
    for part in &mut parts[1..] {
        *part = part.trim_start_matches(|ch: char| ch.is_ascii_digit());
    }
    parts
        .join(".rs:")
        .replace(SYSTEM_PANIC, &format!("n0{HANDLER_PANIC}"))
        .replace("has seen  now", "has seen nothing now")
        .replace(
            "not though 20000 things happened within",
            "not after 20000 steps, which take less than",
        )
        .replace(" for ever (", " forever (")
        .replace(" after the storm: ", " after faults stop; expected: ")
}

/// Returns what follows the first `separator` in a text that starts with `prefix`.
fn after<'a>(text: &'a str, prefix: &str, separator: &str) -> Option<&'a str> {
    Some(text.strip_prefix(prefix)?.split_once(separator)?.1)
}

#[cfg(test)]
mod tests {
    use super::matches_recorded;

    #[test]
    fn reasons_match_those_that_earlier_releases_worded_differently() {
        for (reason, recorded) in [
            ("not within 2s after faults stop; expected: A.", "not within 2s after the storm: A."),
            (
                "n1 lacks request 0 of c2, which was acknowledged",
                "Request { client: c2, serial: Serial(0) } was acknowledged and is gone",
            ),
            ("task 2 at a.rs:70: empty", "task 2 at a.rs:9: empty"),
            ("a run loops forever (2 steps): a", "a run loops for ever (2 steps): a"),
        ] {
            assert!(matches_recorded(reason, recorded));
            assert!(!matches_recorded(&reason.replace('2', "3"), recorded));
        }
    }
}
