//! Converts a [`Failure`] to and from text. No other file parses a reason.
//!
//! `Violation`, `Counterexample` and `Panicked` are exhaustive public types that hold only text, so
//! fixed words carry their other facts. These are part of the file formats: never reword them.
//!
//! ```text
//! after faults stop, a run ends: n0's handler panicked: overflow [with restarts]
//! └────────── context ─────────┘ └─────── cause ──────┘ └ text ┘ └── markers ──┘
//! ```
//!
//! Only a counterexample has markers. It also quotes a text that would be read as something else:
//! `[text] lost [with drops] [end of text]`. The site of a panic is never saved, so that a file
//! survives a moved line.

use std::fmt::{self, Debug, Display};

use crate::protocol::cuts::Cuts;
use crate::protocol::{NodeId, Panic, Panicked, Protocol};
use crate::scenario::failure::needs::{
    CheckBudget, LaterFaults, Markers, NodeBits, SimulationSetting,
};
use crate::scenario::failure::{
    Cause, Context, Failure, Loss, PanicSource, Reason, Unrecovering, ViolationKind,
};
use crate::scenario::{DETERMINISTIC, InvariantKind, Scenario, Violation};
use crate::util::words::{escape_controls, pluralize, stable_hash};

// Contexts.
const RECOVERY: &str = "after faults stop, ";
const LOSSY_RECOVERY: &str = "after faults stop with ";
const CUT_RECOVERY: &str = "after faults stop except for the cut ";
const CUT_AND_LOSS: &str = " and with ";
const LOST: &str = " lost";
const COULD_RECOVER: &str = "; it could recover, but nothing forces it to";

// Causes.
const HANDLER_PANIC: &str = "'s handler panicked: ";
const SYSTEM_PANIC: &str = "the transition system panicked: ";
const GOAL_PANIC: (&str, &str) = ("the goal `", "` panicked: ");
const CHECK_PANIC: &str = "its check panicked: ";
const ANY_PANIC: &str = " panicked: ";
const UNCONVERGED: (&str, &str) = ("without further faults, not within ", ": ");
const NONDETERMINISM: &str = "the handler of `";
const FAIRNESS: &str = "the specification's ";
pub(in crate::scenario) const TWO_VIEWS: &str = "equal changes give two views: ";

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
const REWORDED: [(&str, &str); 5] = [
    ("it is not so in ", "no action is enabled in "),
    ("has seen  now", "has seen nothing now"),
    ("not though 20000 things happened within", "not after 20000 steps, which take less than"),
    (" for ever (", " forever ("),
    (" after the storm: ", " after faults stop; expected: "),
];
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
    escape_controls(text) + &signature_marker(hash)
}

fn signature_marker(hash: u64) -> String {
    format!("{}{hash:016x}{}", SIGNATURE.0, SIGNATURE.1)
}

/// # Writing
impl Failure {
    /// Returns the reason as reports show it, but with node ids.
    pub(crate) fn text(&self) -> String {
        self.words_around(&self.reason.text)
    }

    /// Returns the reason as reports show it.
    pub(crate) fn describe<P: Protocol>(&self, scenario: &Scenario<P>) -> String {
        if self.is_signed() {
            return self.text();
        }

        // A process knows only host names, so its panic has no ids.
        if self.is_handler_panic() && scenario.profile().has_timeline() {
            let (before, after) = self.words();
            return scenario.with_node_names(&before) + &self.reason.text + after;
        }
        scenario.with_node_names(&self.text())
    }

    /// Returns the view of the released type, which has no markers.
    pub(crate) fn to_violation(&self) -> Violation {
        let reason = self.text() + &self.signature.map(signature_marker).unwrap_or_default();
        Violation { invariant: self.invariant.clone(), reason }
    }

    /// Like [`to_violation`](Self::to_violation), with the reason as reports show it.
    pub(crate) fn to_described<P: Protocol>(&self, scenario: &Scenario<P>) -> Violation {
        Violation { invariant: self.invariant.clone(), reason: self.describe(scenario) }
    }

    /// Returns the reason of a counterexample, which [`from_saved`](Self::from_saved) reads back.
    pub(crate) fn to_saved(&self) -> String {
        let signature = self.signature.map(signature_marker).unwrap_or_default();
        let with_text = |text: &str| self.words_around(text) + &signature + &self.markers.text();
        let plain = with_text(&self.reason.text);

        let is_former = REWORDED.iter().any(|(former, _)| self.reason.text.contains(former));
        let is_read_back = Failure::from_saved(&self.invariant, &plain) == self.as_saved();
        if is_read_back && (!is_former || self.is_signed()) {
            plain
        } else {
            with_text(&format!("{}{}{}", QUOTES.0, self.reason.text, QUOTES.1))
        }
    }

    /// Returns a copy without the facts that no file records.
    fn as_saved(&self) -> Failure {
        let mut copy = self.clone();
        if let Context::Recovery(run) = &mut copy.context {
            run.replaces = None;
        }
        if let Cause::Panic { site, .. } = &mut *copy.reason.cause {
            *site = None;
        }
        copy
    }

    fn words_around(&self, text: &str) -> String {
        let (before, after) = self.words();
        before + text + after
    }

    /// Returns the engine's words before and after the text of the reason.
    fn words(&self) -> (String, &'static str) {
        let cause = self.reason.cause.words();
        match &self.context {
            Context::Steps => (cause, ""),
            Context::Repetition(noticed) => (format!("{noticed}; {cause}"), ""),
            Context::Recovery(run) => {
                let ending = run.ending.as_ref().map(|ending| format!("{ending}: "));
                let before = recovery_words(run.cuts, run.loss) + &ending.unwrap_or_default();
                (before + &cause, if run.could_recover { COULD_RECOVER } else { "" })
            }
        }
    }
}

impl Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.cause.words(), self.text)
    }
}

impl Cause {
    fn words(&self) -> String {
        match self {
            Cause::Predicate => String::new(),
            Cause::Panic { source, .. } => match source {
                PanicSource::Handler(node) => format!("{node}{HANDLER_PANIC}"),
                PanicSource::TransitionSystem => SYSTEM_PANIC.to_string(),
                PanicSource::Goal(goal) => format!("{}{goal}{}", GOAL_PANIC.0, GOAL_PANIC.1),
                PanicSource::Check => CHECK_PANIC.to_string(),
            },
            Cause::Unconverged(time) => format!("{}{time}{}", UNCONVERGED.0, UNCONVERGED.1),
            Cause::Nondeterminism => NONDETERMINISM.to_string(),
            Cause::TwoViews => TWO_VIEWS.to_string(),
            Cause::Fairness => FAIRNESS.to_string(),
        }
    }
}

fn recovery_words(cuts: Cuts, loss: Loss) -> String {
    let lost = match loss {
        Loss::Assumed => return LEGACY_RECOVERY.to_string(),
        Loss::None => None,
        Loss::Messages(count) => Some(pluralize(count, "message")),
        Loss::Uncounted => Some("messages".to_string()),
    };
    match lost {
        None if cuts.is_empty() => RECOVERY.to_string(),
        None => format!("{CUT_RECOVERY}{cuts}, "),
        Some(lost) if cuts.is_empty() => format!("{LOSSY_RECOVERY}{lost}{LOST}, "),
        Some(lost) => format!("{CUT_RECOVERY}{cuts}{CUT_AND_LOSS}{lost}{LOST}, "),
    }
}

impl Markers {
    fn text(&self) -> String {
        fn marker<T: PartialEq>(value: T, markers: &[(T, &'static str)]) -> &'static str {
            markers.iter().find(|(marked, _)| *marked == value).map_or("", |(_, marker)| marker)
        }

        let mut text = String::new();
        if let Some(digest) = self.inputs {
            text += &format!("{}{digest:016x}{}", INPUTS.0, INPUTS.1);
        }
        let ids = Vec::from_iter(self.excluded_crashes.iter().map(|id| id.to_string()));
        if !ids.is_empty() {
            text += &format!("{}{}{}", EXCLUDED_CRASHES.0, ids.join(", "), EXCLUDED_CRASHES.1);
        }
        text += marker(self.has_drift, &DRIFT);
        text += marker(self.loses_in_flight, &LOSS_IN_FLIGHT);
        text += marker(self.later, &LATER_FAULTS);
        if let Some(runs) = self.effort_to_find {
            text += &format!("{}{runs}{}", EFFORT.0, EFFORT.1);
        }
        text += marker(self.simulation, &SIMULATION);
        if let Some(budget) = self.default_check {
            text += &format!("{}{}{}", DEFAULT_CHECK.0, budget.factor(), DEFAULT_CHECK.1);
        }
        text
    }
}

impl Panic {
    /// Returns the view of the released type.
    pub(crate) fn to_panicked(&self) -> Panicked {
        Panicked(match self.goal {
            Some(_) => Reason::of_check_panic(self.clone()).to_string(),
            None => self.message.clone(),
        })
    }

    /// Reads the released type, which has no site.
    pub(crate) fn from_panicked(Panicked(text): &Panicked) -> Panic {
        let (goal, message) = match between(text, GOAL_PANIC) {
            Some((goal, message)) => (Some(goal.to_string()), message),
            None => (None, text.as_str()),
        };
        Panic { message: message.to_string(), goal, site: None }
    }
}

/// What the reason of a property can say. Everything else is text, whatever it looks like.
#[derive(Clone, Copy)]
struct Grammar {
    recovery: bool,
    fairness: bool,
    two_views: bool,
    signature: bool,
    /// Markers and quotes.
    is_saved: bool,
}

impl Grammar {
    /// For a property that is known only by its name.
    const ANY: Grammar = Grammar {
        recovery: true,
        fairness: true,
        two_views: true,
        signature: true,
        is_saved: false,
    };

    fn of<P: Protocol>(scenario: &Scenario<P>, invariant: &str) -> Grammar {
        let property = scenario.find_invariant(invariant);
        Grammar {
            recovery: property.is_some_and(|it| it.kind() == InvariantKind::Recovers),
            fairness: property.is_some_and(|it| it.refinement().is_some()),
            two_views: property.is_some_and(|it| it.rebuild.is_some()),
            signature: scenario.runs_programs(),
            is_saved: false,
        }
    }

    fn saved(self) -> Grammar {
        Grammar { is_saved: true, ..self }
    }
}

/// # Reading
impl Failure {
    /// Reads the released type. It has no quotes, so a text that imitates a panic is taken for one:
    /// where that matters, get the failure from a replay.
    pub(crate) fn from_violation<P: Protocol>(scenario: &Scenario<P>, found: &Violation) -> Self {
        Failure::read(&found.invariant, &found.reason, Grammar::of(scenario, &found.invariant)).0
    }

    /// Like [`from_violation`](Self::from_violation), where only the protocol is known.
    pub(crate) fn from_violation_of(protocol: &impl Protocol, found: &Violation) -> Failure {
        let signature = protocol.runtime().profile().runs_programs();
        Failure::read(&found.invariant, &found.reason, Grammar { signature, ..Grammar::ANY }).0
    }

    /// Reads the reason of a counterexample.
    pub(crate) fn from_saved(invariant: &str, reason: &str) -> Failure {
        Failure::read(invariant, reason, Grammar::ANY.saved()).0
    }

    /// Like [`from_saved`](Self::from_saved). Earlier releases quoted no text, but the scenario rules
    /// out the facts that only the wording suggests.
    pub(crate) fn from_saved_in<P: Protocol>(
        scenario: &Scenario<P>,
        invariant: &str,
        reason: &str,
    ) -> Failure {
        Failure::read(invariant, reason, Grammar::of(scenario, invariant).saved()).0
    }

    /// Takes from the text of a predicate what a released interface lets it return only there.
    pub(super) fn with_returned_facts<P: Protocol>(mut self, scenario: &Scenario<P>) -> Failure {
        if *self.reason.cause != Cause::Predicate {
            return self;
        }

        let grammar = Grammar::of(scenario, &self.invariant);
        let mut rest = self.reason.text.as_str();
        if grammar.signature {
            self.signature = take_hash(&mut rest, SIGNATURE);
        }
        self.reason = match rest.strip_prefix(TWO_VIEWS) {
            Some(views) if grammar.two_views => Reason::new(Cause::TwoViews, views.to_string()),
            _ => Reason::stated(rest.to_string()),
        };
        self
    }

    fn read(invariant: &str, mut rest: &str, grammar: Grammar) -> (Failure, Quoting) {
        let mut failure = Failure::stated(invariant, String::new());
        if grammar.is_saved {
            *failure.markers = take_markers(&mut rest);
        }
        if grammar.signature {
            failure.signature = take_hash(&mut rest, SIGNATURE);
        }

        if grammar.recovery
            && let Some(run) = take_recovery(&mut rest)
        {
            failure = failure.after(run);
        } else if invariant == DETERMINISTIC
            && let Some(end) = rest.find(&format!("; {NONDETERMINISM}"))
        {
            failure.context = Context::Repetition(rest[..end].to_string());
            rest = &rest[end + "; ".len()..];
        }
        let cause = take_cause(&mut rest, invariant, grammar);

        let quoted = rest.strip_prefix(QUOTES.0).and_then(|text| text.strip_suffix(QUOTES.1));
        let (text, quoting) = match quoted {
            Some(text) if grammar.is_saved => (text, Quoting::Quoted),
            _ => (rest, Quoting::Plain),
        };
        failure.reason = Reason::new(cause, text.to_string());
        (failure, quoting)
    }
}

#[derive(PartialEq, Eq)]
enum Quoting {
    Plain,
    Quoted,
}

/// Removes the markers from the end of `rest`.
fn take_markers(rest: &mut &str) -> Markers {
    fn take_fixed<T: Copy + Default>(rest: &mut &str, markers: &[(T, &str)]) -> T {
        let split = |(value, marker): &(T, &str)| Some((rest.strip_suffix(marker)?, *value));
        let (before, value) = markers.iter().find_map(split).unwrap_or((rest, T::default()));
        *rest = before;
        value
    }
    let nodes = |ids: &str| ids.split(", ").map(NodeId::parse_exact).collect::<Option<NodeBits>>();

    let default_check = take_value(rest, DEFAULT_CHECK, |text| {
        Some(CheckBudget::new(text.parse().ok()?)).filter(|it| it.factor().to_string() == text)
    });
    let simulation = take_fixed(rest, &SIMULATION);
    let effort_to_find = take_value(rest, EFFORT, |runs| runs.parse().ok());
    let later = take_fixed(rest, &LATER_FAULTS);
    let loses_in_flight = take_fixed(rest, &LOSS_IN_FLIGHT);
    let has_drift = take_fixed(rest, &DRIFT);
    let excluded_crashes = take_value(rest, EXCLUDED_CRASHES, nodes).unwrap_or_default();
    let inputs = take_hash(rest, INPUTS);
    Markers {
        inputs,
        excluded_crashes,
        has_drift,
        loses_in_flight,
        later,
        effort_to_find,
        simulation,
        default_check,
    }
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
    Some(Unrecovering { cuts, loss, ending, could_recover: before.is_some(), replaces: None })
}

/// Removes [`recovery_words`] from the start of `rest`.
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

/// Removes the [words](Cause::words) of a cause from the start of `rest`.
fn take_cause(rest: &mut &str, invariant: &str, grammar: Grammar) -> Cause {
    let panic = |source| Cause::Panic { source, site: None };
    let node = rest.split_once(HANDLER_PANIC).and_then(|(id, _)| NodeId::parse_exact(id));
    let goal = between(rest, GOAL_PANIC).map(|(goal, _)| goal.to_string());
    let time = between(rest, UNCONVERGED).map(|(time, _)| time.to_string());
    let possible = [
        node.map(|node| panic(PanicSource::Handler(node))),
        goal.map(|goal| panic(PanicSource::Goal(goal))),
        Some(panic(PanicSource::TransitionSystem)),
        Some(panic(PanicSource::Check)),
        time.map(Cause::Unconverged),
        (invariant == DETERMINISTIC).then_some(Cause::Nondeterminism),
        grammar.two_views.then_some(Cause::TwoViews),
        grammar.fairness.then_some(Cause::Fairness),
    ];

    for cause in possible.into_iter().flatten() {
        if let Some(text) = rest.strip_prefix(&cause.words()) {
            *rest = text;
            return cause;
        }
    }
    Cause::Predicate
}

/// If `text` starts with `open`, returns what follows up to `close`, and what follows that.
fn between<'a>(text: &'a str, (open, close): (&str, &str)) -> Option<(&'a str, &'a str)> {
    text.strip_prefix(open)?.split_once(close)
}

/// Returns whether a reason that reports [show](Failure::describe) may be a panic.
pub(crate) fn may_describe_panic(reason: &str) -> bool {
    reason.contains(ANY_PANIC)
}

/// Returns the reason of a file whose field `violation` has `kind`, which overrides the reason's.
pub(crate) fn with_kind(reason: String, kind: ViolationKind) -> String {
    if Failure::from_saved("", &reason).kind() == Some(kind) {
        return reason;
    }

    let (loss, cuts) = match kind {
        ViolationKind::Fairness => return format!("{FAIRNESS}fairness is violated: {reason}"),
        ViolationKind::Recovery { loss } => (loss, Cuts::default()),
        ViolationKind::RecoveryDespiteCuts { loss, cuts } => (loss, cuts),
    };
    let mut rest = reason.as_str();
    take_lasting_faults(&mut rest);
    recovery_words(cuts, if loss { Loss::Uncounted } else { Loss::None }) + rest
}

/// Returns the reason of a file with other markers.
pub(crate) fn with_markers(mut reason: &str, markers: Markers) -> String {
    take_markers(&mut reason);
    reason.to_string() + &markers.text()
}

/// What a counterexample has recorded of its failure, perhaps with an earlier release.
pub(crate) struct Recorded<'a> {
    pub(crate) invariant: &'a str,
    pub(crate) reason: &'a str,
    /// Whether it is of a bundled model, whose reasons have changed with the releases.
    pub(crate) is_bundled: bool,
}

impl Recorded<'_> {
    /// Returns whether `found` has the recorded reason. `abbreviate` is the notation of diagrams.
    pub(crate) fn matches(&self, found: &Failure, abbreviate: fn(&str) -> String) -> bool {
        // A nondeterministic handler gives a different reason each time.
        if self.invariant == DETERMINISTIC && found.invariant == DETERMINISTIC {
            return true;
        }

        let (recorded, quoting) = Failure::read(self.invariant, self.reason, Grammar::ANY.saved());
        let (then, now) = (recorded.to_violation().reason, found.to_violation().reason);
        // Each replay may find another two of many views.
        let have_two_views = recorded.has_two_views() && found.has_two_views();
        if without_lines(&then) == without_lines(&now) || have_two_views {
            return true;
        }

        let replaced = found.unrecovering().and_then(|run| run.replaces.as_ref());
        replaced.is_some_and(|replaced| self.matches(replaced, abbreviate))
            || quoting == Quoting::Plain
                && (recorded.may_become(found)
                    || without_lines(&reworded(&then)) == without_lines(&now)
                    || self.is_bundled
                        && (restates_dump(&now, &then)
                            || [&then, &abbreviate(&then)].iter().any(|it| is_renamed(it, &now))))
    }
}

impl Failure {
    /// Returns whether an earlier release may have recorded `found` as this failure.
    fn may_become(&self, found: &Failure) -> bool {
        if found.is_signed() {
            // Earlier releases had no signatures, and other wording.
            return !self.is_signed();
        }
        if let Cause::Panic { source: PanicSource::TransitionSystem, .. } = *found.reason.cause {
            // They also named its only node.
            return self.is_handler_panic() && self.reason.text == found.reason.text;
        }

        // They chose another run after the same steps. Before that, the model may have used
        // `Invariant::converges` or `Invariant::quiescent`.
        let Some(run) = found.unrecovering().filter(|run| run.cuts.is_empty()) else {
            return false;
        };
        let is_of_state = self.context == Context::Steps
            && matches!(*self.reason.cause, Cause::Predicate | Cause::Unconverged(_))
            && self.reason.text == found.reason.text;
        self.unrecovering().is_some_and(|recorded| recorded.loss == Loss::Assumed)
            || is_of_state && !run.could_recover
    }
}

/// Replaces the wording of earlier releases with the current one.
fn reworded(recorded: &str) -> String {
    REWORDED.iter().fold(recorded.to_string(), |text, (former, now)| text.replace(former, now))
}

/// Returns whether a bundled model's reason is the `recorded` one, apart from the names that a read
/// of a counter and an empty set of updates have been given since.
fn is_renamed(recorded: &str, reason: &str) -> bool {
    let mut renamed = recorded.replace("Add(0)", "Read").replace("seen ,", "seen nothing,");
    if renamed.contains(" has seen ") && renamed.ends_with(' ') {
        renamed += "nothing";
    }
    recorded == reason || renamed == reason
}

/// Removes the numbers of source lines, by which an async service names its tasks and panics.
fn without_lines(reason: &str) -> String {
    let mut parts = Vec::from_iter(reason.split(".rs:"));
    for part in &mut parts[1..] {
        *part = part.trim_start_matches(|ch: char| ch.is_ascii_digit());
    }
    parts.join(".rs:")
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

#[cfg(test)]
mod tests {
    use super::*;

    fn matches(is_bundled: bool, recorded: &str, now: &str) -> bool {
        let file = Recorded { invariant: "safe", reason: recorded, is_bundled };
        file.matches(&Failure::stated("safe", now.to_string()), str::to_string)
    }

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
            assert!(matches(true, recorded, reason));
            assert!(!matches(true, recorded, &reason.replace('2', "3")));
        }
    }

    #[test]
    fn only_a_bundled_model_restates_a_dump() {
        let (recorded, now) = ("n0 has {1}, and n1 has {2}", "n1 has lost write 2");
        assert!(matches(true, recorded, now));
        assert!(!matches(false, recorded, now));
    }
}
