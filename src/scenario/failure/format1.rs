//! Reads the reason of a file in format 1, which has its facts as fixed words. Never change these.
//!
//! ```text
//! after faults stop, a run ends: n0's handler panicked: overflow [with restarts]
//! └────────── context ─────────┘ └─────── cause ──────┘ └ text ┘ └── markers ──┘
//! ```
//!
//! Since 0.1.4, a text that would be read as something else is quoted:
//! `[text] lost [with drops] [end of text]`. Earlier releases quoted nothing, and worded some reasons
//! differently.

use crate::protocol::NodeId;
use crate::protocol::cuts::Cuts;
use crate::scenario::NodeBits;
use crate::scenario::failure::needs::{
    CheckBudget, FindingCheck, LaterFaults, Needs, SimulationSetting,
};
use crate::scenario::failure::{
    Cause, Context, Details, Loss, PanicSource, Unrecovering, ViolationKind,
};
use crate::scenario::{DETERMINISTIC, NO_PANIC, Violation};

// Contexts.
const RECOVERY: &str = "after faults stop, ";
const LOSSY_RECOVERY: &str = "after faults stop with ";
const CUT_RECOVERY: &str = "after faults stop except for the cut ";
const CUT_AND_LOSS: &str = " and with ";
const COULD_RECOVER: &str = "; it could recover, but nothing forces it to";

// Causes.
const HANDLER_PANIC: &str = "'s handler panicked: ";
const SYSTEM_PANIC: &str = "the transition system panicked: ";
const GOAL_PANIC: (&str, &str) = ("the goal `", "` panicked: ");
const CHECK_PANIC: &str = "its check panicked: ";
const UNCONVERGED: (&str, &str) = ("without further faults, not within ", ": ");
const NONDETERMINISM: &str = "the handler of `";
const FAIRNESS: &str = "the specification's ";
const TWO_VIEWS: &str = "equal changes give two views: ";

const QUOTES: (&str, &str) = ("[text] ", " [end of text]");
const SIGNATURE: (&str, &str) = (" [signature ", "]");

// Markers, in their order.
const INPUTS: (&str, &str) = (" [random inputs ", "]");
const EXCLUDED_CRASHES: (&str, &str) = (" [with crashes of ", "]");
const DRIFT: [(bool, &str); 1] = [(true, " [with drift]")];
/// It comes before the faults that follow it in time.
const LOSS_IN_FLIGHT: [(bool, &str); 1] = [(true, " [with drops]")];
const LATER_FAULTS: [(LaterFaults, &str); 2] = [
    (LaterFaults::Restart, " [with restarts]"),
    (LaterFaults::LossAndRestart, " [with restarts] [with drops]"),
];
const EFFORT: (&str, &str) = (" [simulation: found after ", " runs]");
const SIMULATION: [(SimulationSetting, &str); 3] = [
    (SimulationSetting::Off, " [simulation: off]"),
    (SimulationSetting::InputsOnce, " [simulation: inputs once]"),
    (SimulationSetting::InputsRepeat, " [simulation: inputs repeat]"),
];
const DEFAULT_CHECK: (&str, &str) = (" [found by check, budget ", "]");

// Only earlier releases wrote these.
const LEGACY_RECOVERY: &str = "once calm, ";
/// Former wordings, each with the current one.
const REWORDED: [(&str, &str); 7] = [
    (
        " cannot be placed: the only answer possible here is ",
        " is impossible in every order of the operations: it can only return ",
    ),
    (
        " cannot be placed: the answers possible here are ",
        " is impossible in every order of the operations: it can only return one of ",
    ),
    ("it is not so in ", "no action is enabled in "),
    ("has seen  now", "has seen nothing now"),
    ("not though 20000 things happened within", "not after 20000 steps, which take less than"),
    (" for ever (", " forever ("),
    (" after the storm: ", " after faults stop; expected: "),
];

/// What a file of format 1 says about its violation.
pub(crate) struct Read {
    /// The reason without its markers.
    pub(crate) reason: String,
    pub(crate) details: Details,
    pub(crate) check: FindingCheck,
    /// Whether 0.1.4 has quoted the text, which therefore has no former wording.
    pub(crate) is_quoted: bool,
}

/// Reads a reason. `kind` is the file's field `violation`, which overrides the reason's.
#[inline]
pub(crate) fn read(invariant: &str, mut rest: &str, kind: Option<ViolationKind>) -> Read {
    let (needs, check) = take_markers(&mut rest);
    let signature = take_hash(&mut rest, SIGNATURE);
    let whole = rest;

    let context = if let Some(run) = take_recovery(&mut rest) {
        Context::Recovery(Box::new(run))
    } else if invariant == DETERMINISTIC
        && let Some(end) = rest.find(&format!("; {NONDETERMINISM}"))
    {
        let noticed = rest[..end].to_string();
        rest = &rest[end + "; ".len()..];
        Context::Repetition(noticed)
    } else {
        Context::Steps
    };
    let cause = signature.map_or_else(|| take_cause(&mut rest, invariant), Cause::Signed);
    let quoted = rest.strip_prefix(QUOTES.0).and_then(|text| text.strip_suffix(QUOTES.1));
    let text = quoted.unwrap_or(rest).to_string();

    let details = Details { text: Some(text), cause, context, needs };
    let mut found = Violation::from_parts(invariant, whole, &details);
    let is_overridden = kind.is_some() && kind != found.kind();
    if let Some(kind) = kind.filter(|_| is_overridden) {
        found = Violation::from_parts(invariant, whole, &with_kind(details, whole, kind));
    }

    // The scenario may show that the facts are only text, so that must stay as it was.
    let reason = if quoted.is_some() || is_overridden { &found.reason } else { whole }.to_string();
    let text = Some(found.own_text().to_string()).filter(|text| *text != reason);
    let mut details = Details { text, ..found.details().clone() };
    details.needs.has_former_rules = is_about_liveness(&found);
    Read { reason, details, check, is_quoted: quoted.is_some() }
}

/// Returns whether a violation has happened after faults stopped.
#[inline]
fn is_about_liveness(found: &Violation) -> bool {
    found.unrecovering().is_some()
        || matches!(found.details.cause, Cause::Unconverged(_))
        || found.is_handler_panic() && found.invariant != NO_PANIC
        || found.own_text().starts_with("without further faults, not after ")
}

/// Returns the details of a reason that was edited, so that only the field `violation` has its kind.
#[inline]
fn with_kind(mut details: Details, reason: &str, kind: ViolationKind) -> Details {
    let (is_lossy, cuts) = match kind {
        ViolationKind::Fairness => {
            let text = Some(format!("fairness is violated: {reason}"));
            return Details { text, cause: Cause::Fairness, context: Context::Steps, ..details };
        }
        ViolationKind::Recovery { loss } => (loss, Cuts::default()),
        ViolationKind::RecoveryDespiteCuts { loss, cuts } => (loss, cuts),
    };
    let loss = if is_lossy { Loss::Uncounted } else { Loss::None };
    let run = match details.context {
        Context::Recovery(run) => Unrecovering { cuts, loss, ..*run },
        Context::Steps | Context::Repetition(_) => Unrecovering {
            cuts,
            loss,
            ending: None,
            could_recover: false,
            replaces: None,
            had_drops: false,
            outdated: None,
        },
    };
    details.context = Context::Recovery(Box::new(run));
    details
}

/// Removes the markers from the end of `rest`.
#[inline]
fn take_markers(rest: &mut &str) -> (Needs, FindingCheck) {
    fn take_fixed<T: Copy + Default>(rest: &mut &str, markers: &[(T, &str)]) -> T {
        let split = |(value, marker): &(T, &str)| Some((rest.strip_suffix(marker)?, *value));
        let (before, value) = markers.iter().find_map(split).unwrap_or((rest, T::default()));
        *rest = before;
        value
    }
    let nodes = |ids: &str| ids.split(", ").map(NodeId::parse_exact).collect::<Option<NodeBits>>();

    let budget = take_value(rest, DEFAULT_CHECK, |text| {
        let budget = CheckBudget::new(text.parse().ok()?).min(CheckBudget::DEFAULT);
        (budget.factor().to_string() == text).then_some(budget)
    });
    let simulation = take_fixed(rest, &SIMULATION);
    let effort_to_find = take_value(rest, EFFORT, |runs| runs.parse().ok());
    let later = take_fixed(rest, &LATER_FAULTS);
    let loses_in_flight = take_fixed(rest, &LOSS_IN_FLIGHT);
    let has_drift = take_fixed(rest, &DRIFT);
    let excluded_crashes = take_value(rest, EXCLUDED_CRASHES, nodes).unwrap_or_default();
    let inputs = take_hash(rest, INPUTS);
    let needs =
        Needs { inputs, excluded_crashes, has_drift, loses_in_flight, later, ..Needs::default() };
    (needs, FindingCheck { budget, simulation, effort_to_find, ..FindingCheck::default() })
}

/// Removes a marker with a value from the end of `rest`, if the value is valid.
fn take_value<T>(
    rest: &mut &str,
    (open, close): (&str, &str),
    parse: impl FnOnce(&str) -> Option<T>,
) -> Option<T> {
    let (before, value) = rest.strip_suffix(close)?.rsplit_once(open)?;
    let value = parse(value)?;
    *rest = before;
    Some(value)
}

fn take_hash(rest: &mut &str, marker: (&str, &str)) -> Option<u64> {
    take_value(rest, marker, |digits| {
        let hash = u64::from_str_radix(digits, 16).ok()?;
        (format!("{hash:016x}") == digits).then_some(hash)
    })
}

/// Removes the account of a run that does not recover from both ends of `rest`.
fn take_recovery(rest: &mut &str) -> Option<Unrecovering> {
    let (cuts, loss) = take_lasting_faults(rest)?;

    let mut ending = None;
    if let Some((words, own)) = rest.split_once(": ") {
        (ending, *rest) = (Some(words.to_string()), own);
    }
    let before = rest.strip_suffix(COULD_RECOVER);
    *rest = before.unwrap_or(rest);
    Some(Unrecovering {
        cuts,
        loss,
        ending,
        could_recover: before.is_some(),
        replaces: None,
        had_drops: false,
        outdated: None,
    })
}

/// Removes the cuts and the losses from the start of `rest`.
fn take_lasting_faults(rest: &mut &str) -> Option<(Cuts, Loss)> {
    let loss_in = |words: &str| {
        let count = words.split(' ').next().and_then(|count| count.parse().ok());
        count.map_or(Loss::Uncounted, Loss::Messages)
    };
    let (faults, after) = if let Some(after) = rest.strip_prefix(RECOVERY) {
        ((Cuts::default(), Loss::None), after)
    } else if let Some(after) = rest.strip_prefix(LEGACY_RECOVERY) {
        ((Cuts::default(), Loss::Assumed), after)
    } else if let Some((lost, after)) = between(rest, (LOSSY_RECOVERY, ", ")) {
        ((Cuts::default(), loss_in(lost)), after)
    } else {
        let (words, after) = between(rest, (CUT_RECOVERY, ", "))?;
        let loss = words.split_once(CUT_AND_LOSS).map_or(Loss::None, |(_, lost)| loss_in(lost));
        ((cuts_in(words)?, loss), after)
    };
    *rest = after;
    Some(faults)
}

fn cuts_in(words: &str) -> Option<Cuts> {
    let words = Vec::from_iter(words.split(' '));
    let mut links =
        words.windows(3).filter(|link| [Cuts::ONE_WAY, Cuts::BOTH_WAYS].contains(&link[1]));
    links.try_fold(Cuts::default(), |cuts, link| {
        let (from, to) = (NodeId::parse_exact(link[0])?, NodeId::parse_exact(link[2])?);
        let cuts = cuts.with(from, to)?;
        if link[1] == Cuts::BOTH_WAYS { cuts.with(to, from) } else { Some(cuts) }
    })
}

/// Removes the words of a cause from the start of `rest`.
#[inline]
fn take_cause(rest: &mut &str, invariant: &str) -> Cause {
    let panic = |source| Cause::Panic { source, site: None };
    let fixed = |words, cause| Some((cause, rest.strip_prefix(words)?));
    let handler = rest
        .split_once(HANDLER_PANIC)
        .and_then(|(id, text)| Some((panic(PanicSource::Handler(NodeId::parse_exact(id)?)), text)));
    let possible = [
        handler,
        between(rest, GOAL_PANIC).map(|(goal, text)| (panic(PanicSource::Goal(goal.into())), text)),
        fixed(SYSTEM_PANIC, panic(PanicSource::TransitionSystem)),
        fixed(CHECK_PANIC, panic(PanicSource::Check)),
        between(rest, UNCONVERGED).map(|(time, text)| (Cause::Unconverged(time.into()), text)),
        fixed(NONDETERMINISM, Cause::Nondeterminism).filter(|_| invariant == DETERMINISTIC),
        fixed(TWO_VIEWS, Cause::TwoViews),
        fixed(FAIRNESS, Cause::Fairness),
    ];

    let (cause, text) = possible.into_iter().flatten().next().unwrap_or((Cause::Predicate, rest));
    *rest = text;
    cause
}

/// If `text` starts with `open`, returns what follows up to `close`, and what follows that.
fn between<'a>(text: &'a str, (open, close): (&str, &str)) -> Option<(&'a str, &'a str)> {
    text.strip_prefix(open)?.split_once(close)
}

/// The mark of a file from format 1, whose reason an earlier release may have worded.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct FormerWording;

impl FormerWording {
    /// Returns whether an earlier release may have recorded `found` as `recorded`.
    #[inline]
    pub(crate) fn may_become(self, recorded: &Violation, found: &Violation) -> bool {
        let reads_alike =
            found.reads_as(&recorded.reason) || found.reads_as(&reworded(&recorded.reason));
        let replaced = found.unrecovering().and_then(|run| run.replaces.as_ref());

        reads_alike && recorded.signature() == found.signature()
            || has_other_facts(recorded, found)
            || replaced.is_some_and(|it| self.may_become(recorded, it))
    }
}

/// Returns whether an earlier release gave the violation `found` the facts of `recorded`.
fn has_other_facts(recorded: &Violation, found: &Violation) -> bool {
    if found.is_signed() {
        // Earlier releases had no signatures, and other wording.
        return !recorded.is_signed();
    }
    if let Some(hash) = recorded.signature() {
        // The text of a model has only looked like a signature.
        return found.reason
            == format!("{}{}{hash:016x}{}", recorded.reason, SIGNATURE.0, SIGNATURE.1);
    }
    let has_same_text = recorded.own_text() == found.own_text();
    if let Cause::Panic { source: PanicSource::TransitionSystem, .. } = found.details().cause {
        // They also named its only node.
        return recorded.is_handler_panic() && has_same_text;
    }

    if let (Some(then), Some(now)) = (recorded.unrecovering(), found.unrecovering())
        && now.had_drops
        && then.ending.as_ref().is_some_and(|ending| ending.contains(" forever "))
        && (then.cuts, then.loss, then.could_recover) == (now.cuts, now.loss, now.could_recover)
        && has_same_text
    {
        return true;
    }

    // They chose another run after the same steps. Before that, the model may have used
    // `Invariant::converges` or `Invariant::quiescent`.
    let Some(run) = found.unrecovering().filter(|run| run.cuts.is_empty()) else {
        return false;
    };
    let Details { context, cause, .. } = recorded.details();
    let is_of_state = *context == Context::Steps
        && matches!(cause, Cause::Predicate | Cause::Unconverged(_))
        && has_same_text;
    recorded.unrecovering().is_some_and(|run| run.loss == Loss::Assumed)
        || is_of_state && !run.could_recover
}

/// Replaces the wording of earlier releases with the current one.
pub(super) fn reworded(recorded: &str) -> String {
    REWORDED.iter().fold(recorded.to_string(), |text, (former, now)| text.replace(former, now))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn matches(recorded: &str, now: &str) -> bool {
        FormerWording.may_become(&Violation::new("safe", recorded), &Violation::new("safe", now))
    }

    #[test]
    fn reasons_match_those_that_earlier_releases_worded_differently() {
        for (reason, recorded) in [
            ("not within 2s after faults stop; expected: A.", "not within 2s after the storm: A."),
            ("task 2 at a.rs:70: empty", "task 2 at a.rs:9: empty"),
            ("a run loops forever (2 steps): a", "a run loops for ever (2 steps): a"),
            (
                "c2: Read → 0 is impossible in every order of the operations: it can only return 1",
                "c2: Read → 0 cannot be placed: the only answer possible here is 1",
            ),
        ] {
            assert!(matches(recorded, reason));
            assert!(!matches(recorded, &reason.replace('2', "3")));
        }
    }
}
