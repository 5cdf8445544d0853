//! The result of a check in a test, and the assertions on it.

use std::fmt;
use std::sync::{Arc, OnceLock};

use crate::check::CheckReport;
use crate::counterexample::Counterexample;
use crate::counterexample::finish::Finished;
use crate::explain::{CompactDiagram, Highlights, RenderedTrace};
use crate::explore::coverage::Coverage;
use crate::protocol::{Protocol, Saved};
use crate::scenario::facts::{Facts, quote_all};
use crate::scenario::missed::{Missed, Seen};
use crate::scenario::rows::{Row, Withheld};
use crate::scenario::verdict::Verdict;
use crate::scenario::{DETERMINISTIC, NO_PANIC, Scenario};
use crate::system::untyped::{AnyProtocol, AnyScenario};
use crate::testing::engines::run_simulation;
use crate::testing::goal_trace::trace_to_goal;
use crate::testing::progress::{fail, print_captured, print_uncaptured};
use crate::testing::settings::{Settings, wants_details};
use crate::testing::text::ResultText;
use crate::testing::warnings::describe_denial;
use crate::testing::{CheckSize, Warning};

/// The result of [`Scenario::check`], [`Scenario::explore`] or [`Scenario::simulate`]. Call
/// [`assert_holds`](Checked::assert_holds), [`assert_no_violation`](Checked::assert_no_violation) or
/// [`assert_violates`](Checked::assert_violates) on it.
///
/// It is displayed as the text of `assert_no_violation`, and saves no file then. `{:#}` adds the details, as
/// `SPLITBRAIN_DETAILS=1` does for assertions.
///
/// # Example
///
/// A node adds 2 to a counter at every timeout, so it has infinitely many states.
///
/// ```
/// # use splitbrain::*;
/// use splitbrain::testing::CheckOptions;
/// # #[data(Saved)]
/// # struct Counter;
/// # impl Protocol for Counter {
/// #     type State = u64;
/// #     type Message = Nothing;
/// #     type Timer = ();
/// #     type Input = Nothing;
/// #     type Event = Nothing;
/// #     fn start(&self, out: &mut Outbox<Self>) -> u64 { out.set_timer((), 1.s()); 0 }
/// #     fn on_message(&self, _: &mut u64, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
/// #     fn on_timeout(&self, count: &mut u64, _: (), out: &mut Outbox<Self>) {
/// #         *count += 2;
/// #         out.set_timer((), 1.s());
/// #     }
/// # }
///
/// let even = Invariant::<Counter>::node("even", "The count is even.", |_, _, node| {
///     if node.state % 2 == 0 { Ok(()) } else { violated("it is odd") }
/// });
/// let draft = Scenario::new("counter", Counter, 1).invariant(even);
///
/// // Without a bound, a pass is only a sample.
/// draft.check_using(&CheckOptions::new().budget(0.001)).assert_no_violation();
/// draft.simulate(5, 1).assert_holds();
///
/// // With one, the search ends.
/// let bounded = draft.node_constraint("count ≤ 6", |_, _, node| node.state <= 6);
/// let proved = bounded.explore();
/// proved.assert_holds();
/// assert_eq!(proved.covered.states, 4);
///
/// // A violation has a trace.
/// let small = Invariant::<Counter>::node("small", "The count is below 4.", |_, _, node| {
///     if node.state < 4 { Ok(()) } else { violated("it has reached 4") }
/// });
/// let failed = bounded.invariant(small).check();
/// assert_eq!(failed.assert_violates("small").steps.len(), 2);
/// println!("{failed}");
/// ```
#[derive(Clone, Debug)]
#[must_use = "a check has no effect unless you assert on its result"]
pub struct Checked<P: Protocol = AnyProtocol> {
    /// The verdict.
    pub verdict: Verdict,
    /// How much the check covered.
    pub covered: CheckSize,
    /// The first violation after shrinking, and the scenario in which it replays. That scenario may
    /// have fewer nodes.
    pub counterexample: Option<(Scenario<P>, Counterexample<P>)>,
    /// The violations of other invariants, if a search has looked for all.
    others: Vec<(Scenario<P>, Counterexample<P>)>,
    scenario: Scenario<P>,
    report: Arc<CheckReport>,
    settings: Settings,
    /// The result of the simulation without added runs, once it is needed.
    repeated: OnceLock<Option<Box<Checked<P>>>>,
}

impl<P: Protocol> Checked<P> {
    /// Converts a report to the protocol of `original`, which is the scenario that was checked.
    pub(super) fn new(original: &Scenario<P>, (report, settings): (CheckReport, Settings)) -> Self {
        let typed = |Finished { scenario, file, .. }: &Finished| {
            let (mut scenario, file) =
                (original.with_nodes(scenario.nodes), file.clone().typed::<P>());
            // A check may have widened the bounds of the scheduler.
            if let Some((wider, _)) = scenario.protocol.runtime().widened()
                && wider == file.protocol
            {
                scenario.protocol = wider;
            }
            (scenario, file)
        };

        Checked {
            verdict: report.verdict_with_known(),
            covered: report.size,
            counterexample: report.counterexamples.first().map(typed),
            others: report.counterexamples.iter().skip(1).map(typed).collect(),
            scenario: original.clone(),
            report: Arc::new(report),
            settings,
            repeated: OnceLock::new(),
        }
    }
}

impl<P: Saved> Checked<P> {
    /// Asserts that the check finished, no invariant was violated, and every goal was reached.
    /// What is proved of each property, the bounds and the assumptions are printed, for
    /// `--nocapture`. `SPLITBRAIN_DETAILS=1` adds the sizes, the advice and all other notes.
    ///
    /// The pass shows even without `--nocapture` if it has a [warning](Checked::warnings), a bound cut
    /// behaviours off from a temporal property, a refinement was checked for safety only, states were
    /// compared by keys, or there were too few simulated runs.
    ///
    /// For an example, see [`Checked`](Checked#example).
    ///
    /// # Panics
    /// If the verdict is violated, inconclusive or vacuous. For a violation, the message shows the
    /// invariant, the reason and the trace. The counterexample and a diagram are saved in
    /// `target/splitbrain`, or in the folder that `SPLITBRAIN_FOUND` names.
    #[doc(alias = "assert_properties")]
    #[track_caller]
    pub fn assert_holds(&self) {
        self.assert_pass(&self.verdict, Required::Holds);
    }

    /// Like [`assert_holds`](Checked::assert_holds), but also accepts a [`check`](Scenario::check)
    /// whose search was too large to finish. This is the test for a draft without bounds.
    ///
    /// Every property must have been sampled, or proved within bounds that the check chose. Every
    /// goal must have been reached, every requested fault must be possible, and no run may be
    /// undecided. The verdict stays inconclusive, and what was proved and what was sampled is
    /// printed even without `--nocapture`.
    ///
    /// For an example, see [`Checked`](Checked#example).
    ///
    /// # Panics
    /// If one of those conditions fails, a limit on time or memory has ended the required work, or
    /// there is a violation. The result of `explore` or `simulate` must hold.
    #[track_caller]
    pub fn assert_no_violation(&self) {
        self.assert_pass(&self.verdict, Required::NoViolation);
    }

    /// Like [`assert_no_violation`](Checked::assert_no_violation), but the properties with these
    /// `names` must be proved for every run within the bounds. Use it to pin a result such as "safety is
    /// proved, and liveness is sampled":
    ///
    /// ```
    /// # use splitbrain::{Saved, Scenario};
    /// fn safety_is_proved<P: Saved>(scenario: &Scenario<P>) {
    ///     scenario.check().assert_proves(["election-safety", "log-matching"]);
    /// }
    /// ```
    ///
    /// # Panics
    /// As `assert_no_violation`, or if one of these properties is unknown, only partly proved, only
    /// sampled or not exercised.
    #[track_caller]
    pub fn assert_proves(&self, names: impl IntoIterator<Item = impl AsRef<str>>) {
        let mut unproved = Vec::new();
        for name in names {
            let name = name.as_ref();
            if let Err(why) = self.scenario.require_property(name) {
                panic!("{why}");
            }
            if !self.proves(name) {
                unproved.push(name.to_string());
            }
        }

        let scenario = self.scenario.erased_saved();
        let result = self.text(&scenario, &self.verdict, Required::NoViolation);
        if !unproved.is_empty() && result.printer().is_pass() {
            let names = quote_all(unproved.iter().map(String::as_str));
            let text = self.text(&scenario, &self.verdict, Required::Holds).to_text();
            fail(&format!("{names} should be proved\n{}", text.trim_end()));
        }
        self.assert_no_violation();
    }

    fn proves(&self, name: &str) -> bool {
        // Every search checks these, so the proof of any property includes them.
        let is_implied = name == NO_PANIC || name == DETERMINISTIC;
        self.rows().iter().any(|row| row.is_proof() && (is_implied || row.property == name))
    }

    /// Like [`assert_no_violation`](Checked::assert_no_violation), but accepts the
    /// [known violations](super::CheckOptions::known_violation).
    ///
    /// # Panics
    /// As `assert_no_violation` for the other runs, or if there are none.
    #[track_caller]
    pub fn assert_no_violation_except_known(&self) {
        self.assert_pass(&self.report.verdict, Required::NoViolation);
    }

    /// Like [`assert_holds`](Checked::assert_holds), but accepts the
    /// [known violations](super::SimulationOptions::known_violation). It prints how many runs each
    /// has ended, even without `--nocapture`.
    ///
    /// # Panics
    /// As `assert_holds` for the other runs, or if there are none.
    #[track_caller]
    pub fn assert_holds_except_known(&self) {
        self.assert_pass(&self.report.verdict, Required::Holds);
    }

    /// Asserts that the invariant called `invariant` is violated, and returns the counterexample.
    ///
    /// After a search for [all invariants](crate::explore::ExploreOptions::all_invariants), it accepts
    /// each one that is violated.
    ///
    /// If a tail run or a paced run ended a simulation by violating another invariant, the
    /// simulation is repeated without that kind of run.
    ///
    /// For an example, see [`Checked`](Checked#example).
    ///
    /// # Panics
    /// If nothing or a different invariant is violated, or if the scenario has no such invariant.
    #[doc(alias = "assert_any_discovery")]
    #[track_caller]
    pub fn assert_violates(&self, invariant: &str) -> &Counterexample<P> {
        self.scenario.require_property(invariant).unwrap_or_else(|why| panic!("{why}"));

        let mut files = self.counterexample.iter().chain(&self.others).map(|(_, file)| file);
        if let Some(file) = files.find(|file| file.invariant == invariant) {
            return file;
        }
        if let Some(preempted) = self.preempted_counterexample(invariant) {
            return preempted;
        }

        let other = if self.counterexample.is_some() { ", but another invariant is" } else { "" };
        let scenario = self.scenario.erased_saved();
        let text = self.text(&scenario, &self.verdict, Required::NoViolation).to_text();
        fail(&format!("`{invariant}` should be violated{other}\n{}", text.trim_end()))
    }

    /// Asserts that the [outline](Scenario::outline) can happen up to the waypoint with this
    /// description, but that no run within the bounds continues with that one. This is the regression
    /// test of an incident.
    ///
    /// # Panics
    /// If that waypoint happens, an earlier one does not, the search has not ended, a property is
    /// violated or a goal is not reached. Also if the search has [withheld](Withheld) random values or
    /// inputs, or if the outline does not have exactly one such waypoint.
    #[doc(alias = "assert_no_discovery")]
    #[track_caller]
    pub fn assert_cannot_happen(&self, waypoint: &str) {
        let scenario = self.scenario.erased_saved();
        let index = scenario.find_waypoint(waypoint).unwrap_or_else(|why| panic!("{why}"));
        let result = self.text(&scenario, &self.verdict, Required::NoViolation);
        let run = self.facts().furthest_run.as_ref();
        let withholds = |what| self.rows().iter().any(|row| row.withheld.contains(&what));
        // The impossible waypoint may be the very input, answer or event that is missed.
        let decisive = scenario.decisive(&self.facts().missed, Seen::Everything, None);
        let may_follow =
            |miss: &&Missed| !miss.is_needed_by_copies() && !matches!(miss, Missed::Fault(_));
        let consequences = decisive.into_iter().filter(may_follow).count();

        let why = match (&self.verdict, run) {
            (Verdict::Violated { .. }, _) => "a property is violated",
            (_, Some(run)) if run.reached.len() > index => fail(&format!(
                "`{waypoint}` should be impossible, but it happens\n\n{}",
                run.diagram
            )),
            _ if withholds(Withheld::Samples) => {
                "that is not proved, because a search tries only one value of Outbox::sample"
            }
            _ if withholds(Withheld::RandomInputs) => {
                "that is not proved, because a search does not send the inputs of the strategy"
            }
            _ if withholds(Withheld::GeneratedRequests) => {
                "that is not proved, because a search sends no generated requests"
            }
            (Verdict::Vacuous { .. }, Some(run)) if run.reached.len() < index => {
                "an earlier waypoint already is, so the test says nothing about it"
            }
            (Verdict::Vacuous { missing }, Some(_)) if missing.len() == 1 + consequences => {
                return print_captured(&result.of_impossible(waypoint));
            }
            (Verdict::Vacuous { .. }, _) => "the check has missed more than that",
            (Verdict::Holds { .. } | Verdict::Inconclusive { .. }, _) => "that is not proved",
        };
        fail(&format!(
            "`{waypoint}` should be impossible, but {why}\n{}",
            result.to_text().trim_end()
        ))
    }

    /// Returns what each engine has shown of each property. For an example, see [`Row`].
    pub fn rows(&self) -> &[Row] {
        &self.report.facts.rows
    }

    /// Returns the bounds, notes and omissions that qualify the verdict.
    pub fn facts(&self) -> &Facts {
        &self.report.facts
    }

    /// Returns the warnings of a [`check`](Scenario::check) that passes: what its scenario did not ask.
    /// `explore` and `simulate` can have `unexercised`, and `simulate` also `repeated-inputs`. They do not
    /// affect the verdict. The assertions print them even without `--nocapture`, and save their traces
    /// in `target/splitbrain/warnings`.
    ///
    /// [`CheckOptions::allow`](super::CheckOptions::allow) turns one off, and
    /// [`deny_warnings`](super::CheckOptions::deny_warnings) makes them fail the test.
    pub fn warnings(&self) -> &[Warning] {
        &self.report.warnings.found
    }

    /// Returns the coverage of the search, if
    /// [`ExploreOptions::coverage`](crate::explore::ExploreOptions::coverage) has asked for it.
    /// Assertions print it, for `--nocapture`.
    pub fn coverage(&self) -> Option<&Coverage> {
        self.report.finding.searched()?.coverage.as_ref()
    }

    /// Returns the counterexample as a trace that can be rendered as text or as a diagram.
    #[doc(alias = "trace")]
    pub fn render(&self) -> Option<RenderedTrace> {
        let (scenario, file) = self.counterexample.as_ref()?;
        Some(file.render(scenario))
    }

    /// Returns a trace that reaches the goal called `goal`. It prints as a diagram:
    /// `println!("{}", checked.trace_to("elected").unwrap())`.
    ///
    /// This searches again, and gives a shortest trace. For a goal that is beyond that search, it
    /// simulates and shrinks. Returns `None` if neither reaches the goal.
    ///
    /// # Panics
    /// If the scenario has no such goal.
    #[doc(alias("witness", "discovery"))]
    #[track_caller]
    pub fn trace_to(&self, goal: &str) -> Option<RenderedTrace> {
        let limits = (self.covered.states, self.settings.time_limit);
        match trace_to_goal(&self.scenario.erased_saved(), goal, limits) {
            Ok(trace) => trace,
            Err(why) => panic!("the scenario `{}`: {why}", self.scenario.name),
        }
    }

    /// Returns the compact diagram of the counterexample, which a failed assertion prints.
    ///
    /// For an example, see [`Checked`](Checked#example).
    pub fn diagram(&self) -> Option<CompactDiagram> {
        let (scenario, file) = self.counterexample.as_ref()?;
        Some(file.diagram(scenario))
    }

    /// Returns the counterexample as the SVG diagram that a failed assertion saves.
    pub fn to_svg(&self) -> Option<String> {
        let (scenario, file) = self.counterexample.as_ref()?;
        Some(file.to_svg(scenario, &Highlights::USUAL))
    }

    /// Prints a pass, or else fails the test.
    #[track_caller]
    fn assert_pass(&self, verdict: &Verdict, required: Required) {
        let scenario = self.scenario.erased_saved();
        let result = self.text(&scenario, verdict, required);
        let text = result.to_text();

        if !result.printer().is_pass() {
            fail(text.trim_end());
        } else if self.settings.denies_warnings && !self.warnings().is_empty() {
            fail(&describe_denial(&text, self.warnings()));
        } else if result.needs_attention() {
            print_uncaptured(&text);
        } else {
            print_captured(&text);
        }
    }

    /// Returns the text of an assertion.
    fn text<'a>(
        &'a self,
        scenario: &'a AnyScenario,
        verdict: &'a Verdict,
        required: Required,
    ) -> ResultText<'a> {
        ResultText {
            scenario,
            report: &self.report,
            settings: &self.settings,
            verdict,
            accepts_sample: required == Required::NoViolation,
            details: wants_details(),
            saves: true,
        }
    }

    /// Returns the violation of `invariant` that the simulation finds with fewer kinds of run.
    fn preempted_counterexample(&self, invariant: &str) -> Option<&Counterexample<P>> {
        let options = self.settings.preempted.as_ref()?;
        let simulate = || {
            let repeated = run_simulation(&self.scenario.erased_saved(), options).ok()?;
            Some(Box::new(Checked::new(&self.scenario, repeated)))
        };
        let repeated = self.repeated.get_or_init(simulate).as_ref()?;
        let (_, file) = repeated.counterexample.as_ref()?;
        if file.invariant == invariant {
            Some(file)
        } else {
            repeated.preempted_counterexample(invariant)
        }
    }
}

impl<P: Saved> fmt::Display for Checked<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scenario = self.scenario.erased_saved();
        let asserted = self.text(&scenario, &self.verdict, Required::NoViolation);
        let result = ResultText { details: f.alternate(), saves: false, ..asserted };
        f.write_str(result.to_text().trim_end())
    }
}

/// What an assertion requires.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Required {
    Holds,
    NoViolation,
}
