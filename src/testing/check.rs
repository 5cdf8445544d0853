//! [`Scenario::check`]: converts its options to a request, and the report to a [`Checked`].

use std::any::type_name;
use std::time::Duration;

use crate::check::fix::{FixEffort, FixSettings};
use crate::check::{CheckReport, CheckRequest};
use crate::counterexample::{Counterexample, FoundBy};
use crate::protocol::{Protocol, Saved};
use crate::scenario::audit::KnownViolation;
use crate::scenario::facts::Note;
use crate::scenario::{DETERMINISTIC, Scenario};
use crate::system::untyped::AnyScenario;
use crate::testing::environment::{BUDGET_ENV_VAR, Environment, SEED_ENV_VAR, is_budget};
use crate::testing::error::TestError;
use crate::testing::progress::TestObserver;
use crate::testing::settings::{Settings, default_effort, run_request, use_this_machine};
use crate::testing::{Checked, LimitReached, WarningKind};

/// The time after which the default budget counts as spent, however slow the handlers are.
pub(super) const DEFAULT_TIME: Duration = Duration::from_secs(300);

const KNOCKOUTS_ADVICE: &str =
    "CheckOptions::knockouts tests whether any property needs each timer and durable state";

/// # The default check
// With the bound on each method, the compiler's error says what to write.
impl<P: Protocol> Scenario<P> {
    /// Checks the scenario with searches and simulations, which take turns. Start here: it needs no
    /// bounds, and its budget takes about a minute on two cores.
    ///
    /// - It stops at the first **violation**. A simulated run may have more faults and timeouts than
    ///   the scenario's bounds allow a search, and the report then says so.
    /// - It **holds** only if every property was searched to the end, every requested fault could be
    ///   injected, and no simulated run was left undecided.
    /// - Otherwise it is **inconclusive**. It then says what keeps growing, what was sampled, and
    ///   what was proved within narrower bounds that it chose itself. A draft that is too large to
    ///   search can still pass [`assert_no_violation`](Checked::assert_no_violation).
    ///
    /// Clients send each scripted input once, unless the [simulation settings](Scenario::simulation)
    /// have retries, a progress goal, or `repeats(true)`; see [`CheckOptions::repeats`].
    ///
    /// A pass also has [warnings](Checked::warnings) of what the scenario did not ask. The short
    /// checks for them add a few seconds to a proof.
    ///
    /// To look further, set [`SPLITBRAIN_BUDGET` or `SPLITBRAIN_SEED`](crate::testing#more-work-and-other-seeds).
    /// The module `testing` says [how the budget is spent](crate::testing#how-the-budget-is-spent).
    ///
    /// For an example, see the [crate documentation](crate#example).
    ///
    /// # Panics
    /// If the scenario is [invalid](Scenario::validate), or the value of one of these variables is.
    #[track_caller]
    pub fn check(&self) -> Checked<P>
    where
        P: Saved,
    {
        self.check_using(&CheckOptions::new())
    }

    /// Like [`check`](Scenario::check), with settings such as a larger budget.
    ///
    /// For an example, see [`Checked`](crate::testing::Checked#example).
    ///
    /// # Panics
    /// If the scenario is invalid, or the value of a variable is.
    #[track_caller]
    pub fn check_using(&self, options: &CheckOptions) -> Checked<P>
    where
        P: Saved,
    {
        match run_check(&self.erased_saved(), type_name::<P::Timer>(), options) {
            Ok(outcome) => Checked::new(self, outcome),
            Err(why) => panic!("{why}"),
        }
    }
}

/// The settings of [`Scenario::check_using`] and [`assert_fixed_with`](super::assert_fixed_with).
///
/// ```
/// # use splitbrain::{Saved, Scenario};
/// use splitbrain::testing::CheckOptions;
///
/// fn check_for_longer<P: Saved>(scenario: &Scenario<P>) {
///     scenario.check_using(&CheckOptions::new().budget(10.0)).assert_holds();
/// }
/// ```
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct CheckOptions {
    request: CheckRequest,
    time: Option<Duration>,
    seed: Option<u64>,
    budget: Option<f64>,
    denies_warnings: bool,
    /// Applies only to the check of a fix.
    effort: FixEffort,
}

impl From<&CheckOptions> for CheckOptions {
    fn from(options: &CheckOptions) -> Self {
        options.clone()
    }
}

impl CheckOptions {
    /// Creates the settings of [`Scenario::check`].
    pub fn new() -> Self {
        CheckOptions::default()
    }

    /// Sets the budget as a multiple of the default, which takes about a minute on two cores.
    /// It is counted in steps and states, so the result does not depend on the machine's speed.
    /// `SPLITBRAIN_BUDGET` multiplies it.
    ///
    /// # Panics
    /// Unless `factor` is positive and finite.
    #[track_caller]
    pub fn budget(mut self, factor: f64) -> Self {
        assert!(is_budget(&factor), "a budget is positive and finite, not {factor}");
        self.budget = Some(factor);
        self
    }

    /// Stops after this time on the wall clock, even if some budget is left. The default is five
    /// minutes, and grows with the budget. A `SPLITBRAIN_BUDGET` above 1 multiplies this time too. If it
    /// ends only the work that is added for lack of a proof, the result has a note, and can still pass.
    pub fn time(self, time: Duration) -> Self {
        CheckOptions { time: Some(time), ..self }
    }

    /// Sets the seed of the simulation, which `SPLITBRAIN_SEED` changes. The default is 1. Checks with
    /// different seeds have unrelated runs.
    pub fn seed(mut self, seed: u64) -> Self {
        self.seed = Some(seed);
        self
    }

    /// Sets whether simulated clients repeat their scripts, whatever the scenario says.
    pub fn repeats(mut self, repeats: bool) -> Self {
        self.request.repeats = Some(repeats);
        self
    }

    /// Makes the runs of [`Scenario::simulate`], as `splitbrain check --runs` does, instead of
    /// sampling runs within the budget. The search and these runs must each hold by
    /// themselves, and the runs are the check of a progress goal. `SPLITBRAIN_BUDGET` multiplies them.
    ///
    /// # Panics
    /// If `runs` is 0.
    #[track_caller]
    pub fn runs(mut self, runs: u64) -> Self {
        assert!(runs > 0, "a simulation needs at least one run; see `no_simulation`");
        self.request.runs = Some(runs);
        self
    }

    /// Only searches, so that every counterexample is within the scenario's bounds. Use it if they
    /// are assumptions of the protocol, such as "at most two messages are ever lost".
    pub fn no_simulation(mut self) -> Self {
        self.request.simulates = false;
        self
    }

    /// Sets the number of threads, which does not affect the result. The default, 0, is all cores.
    /// With 1, every simulated run is on the calling thread.
    pub fn threads(mut self, threads: usize) -> Self {
        self.request.threads = threads;
        self
    }

    /// Limits the memory for the states and tables of a search.
    pub fn memory(mut self, bytes: usize) -> Self {
        self.request.memory = Some(bytes);
        self
    }

    /// Continues past the violations of `invariant` whose reason contains `text`, so that one bug does
    /// not hide the next. Each ends its own run, or its path in a search. For a panic, `text` may also be
    /// its line, such as `"node.rs:70"`.
    ///
    /// If one occurs, the verdict is still *violated*. To assert that nothing else is wrong, call
    /// [`assert_no_violation_except_known`](Checked::assert_no_violation_except_known) or
    /// [`assert_holds_except_known`](Checked::assert_holds_except_known).
    ///
    /// The search is then not reduced. Unless `invariant` is `no-panic`, it is the slower
    /// [reference search](crate::explore::reference). The check refuses `deterministic` and temporal
    /// properties, and a search of recovery that meets a known violation is inconclusive.
    #[doc(alias("keep_going", "expected failure"))]
    pub fn known_violation(mut self, invariant: &str, text: &str) -> Self {
        self.request.known.push(KnownViolation { invariant: invariant.into(), text: text.into() });
        self
    }

    /// Allows the [warning](WarningKind) with this name, such as `"no-progress"`. It is then not
    /// reported, and its short check is skipped.
    ///
    /// # Panics
    /// If no warning has this name.
    #[track_caller]
    pub fn allow(mut self, warning: &str) -> Self {
        match warning.parse::<WarningKind>() {
            Ok(kind) => self.request.warnings.allowed.push(kind),
            Err(why) => panic!("{why}"),
        }
        self
    }

    /// [Allows](Self::allow) every warning, so that none of their short checks runs.
    pub fn no_warnings(mut self) -> Self {
        self.request.warnings.allowed = WarningKind::all().collect();
        self
    }

    /// Makes [`assert_holds`](Checked::assert_holds) and
    /// [`assert_no_violation`](Checked::assert_no_violation) fail if there is a warning that is not
    /// [allowed](Self::allow). The verdict stays the same.
    pub fn deny_warnings(self) -> Self {
        CheckOptions { denies_warnings: true, ..self }
    }

    /// Tests the properties after a pass, with *knockouts*: one kind of timer never fires, or one node
    /// forgets everything when it restarts. If no property notices, a warning says so. Either the
    /// protocol does not need that part, or a property is missing. A goal does not count as a property.
    /// If the check of a knockout is undecided, a note says why.
    ///
    /// Each knockout gets a hundredth of the budget, and never less than that of the default.
    #[doc(alias = "mutation")]
    pub fn knockouts(mut self) -> Self {
        self.request.warnings.knockouts = true;
        self
    }

    /// Lets [`assert_fixed_with`](super::assert_fixed_with) pass if the check lacks only a proof, as
    /// [`assert_no_violation`](Checked::assert_no_violation) does. It has no effect on other assertions.
    pub fn accept_sample(mut self) -> Self {
        self.effort.accepts_sample = true;
        self
    }

    /// Sets the number of states up to which [`assert_fixed_with`](super::assert_fixed_with) continues a
    /// search if the check lacks only a proof. It has no effect on other assertions.
    ///
    /// The default is a million, or 20,000 for an unmodified program, whose steps cost much more. Unless
    /// you set a [`budget`](Self::budget) or [`runs`](Self::runs), that changes by the same factor.
    pub fn states(mut self, states: usize) -> Self {
        self.effort.states = Some(states);
        self
    }

    /// Returns the settings for the check of a fix in `declared`.
    #[inline]
    pub(super) fn for_fix(
        &self,
        declared: &AnyScenario,
        environment: Environment,
    ) -> Result<FixSettings, TestError> {
        self.setting_aside(declared)?;
        Ok(self.fix_settings(&declared.name, environment))
    }

    pub(super) fn fix_settings(&self, name: &str, environment: Environment) -> FixSettings {
        FixSettings {
            request: self.prepare(name, environment).0,
            effort: self.effort.multiplied(environment.budget),
            has_own_effort: self.budget.is_some() || self.request.runs.is_some(),
        }
    }

    /// Returns a copy of the scenario in which all engines continue past the known violations.
    fn setting_aside(&self, scenario: &AnyScenario) -> Result<AnyScenario, TestError> {
        for KnownViolation { invariant, .. } in &self.request.known {
            scenario.require_property(invariant).map_err(TestError::UnknownProperty)?;
            if invariant == DETERMINISTIC || !scenario.temporal_names(Some(invariant)).is_empty() {
                return Err(TestError::CannotSetAside(invariant.clone()));
            }
        }
        Ok(AnyScenario {
            protocol: scenario.protocol.setting_aside(&self.request.known),
            ..scenario.clone()
        })
    }

    fn own_seed(&self) -> u64 {
        self.seed.unwrap_or(self.request.seed)
    }

    /// Returns the limit on time, if the test has set one.
    pub(super) fn own_time(&self, environment: Environment) -> Option<Duration> {
        self.time.map(|time| environment.time(time))
    }

    /// Returns the request for this machine, and the observer that enforces its limits.
    fn prepare(&self, name: &str, environment: Environment) -> (CheckRequest, TestObserver) {
        let mut request = self.request.clone();
        request.warnings.short_checks = true;
        request.seed = environment.seed(self.own_seed());
        request.budget = self.budget.unwrap_or(request.budget) * environment.budget;
        request.runs = request.runs.map(|runs| environment.runs(runs));

        let observer = self.observer(name, &mut request, environment);
        (request, observer)
    }

    /// Adapts a request to this machine, and returns the observer that enforces its limits.
    pub(super) fn observer(
        &self,
        name: &str,
        request: &mut CheckRequest,
        environment: Environment,
    ) -> TestObserver {
        use_this_machine(&mut request.threads, &mut request.memory);

        // Requested runs are multiplied however small the budget is.
        let budgets = request.budget.max(environment.budget).ceil() as u32;
        let time = self.own_time(environment).unwrap_or(DEFAULT_TIME.saturating_mul(budgets));
        let mut observer = TestObserver::with_time_limit(name, time);
        observer.is_default_check = true;
        observer.threads = request.threads;
        observer.limits.limit_states(request.memory);
        observer
    }

    /// Says how to look further than these settings.
    fn advice_after_pass(&self, environment: Environment) -> String {
        let budget = (self.budget.unwrap_or(environment.budget) * 10.0).ceil();
        let seed = self.seed.unwrap_or(environment.seed).wrapping_add(1);
        let longer = match self.budget {
            Some(_) => format!("CheckOptions::budget({budget:?}) checks for longer"),
            None => format!("{BUDGET_ENV_VAR}={budget} checks for longer"),
        };
        match self.seed {
            _ if !self.request.simulates => longer,
            Some(_) => format!("{longer}, and CheckOptions::seed({seed}) samples other runs"),
            None => format!("{longer}, and {SEED_ENV_VAR}={seed} samples other runs"),
        }
    }
}

fn run_check(
    scenario: &AnyScenario,
    timer_type: &'static str,
    options: &CheckOptions,
) -> Result<(CheckReport, Settings), TestError> {
    let environment = Environment::read()?;
    let (mut request, mut observer) = options.prepare(&scenario.name, environment);
    request.shrinking = Some(default_effort(scenario));
    let scenario = &options.setting_aside(scenario)?;
    let (mut report, mut settings) = run_request(scenario, timer_type, &request, &mut observer)?;

    if let Some(found) = report.counterexamples.first() {
        report.facts.notes.extend(seed_note(options, environment, &found.file));
    }
    environment.add_note(&mut report);

    if report.passes() && !report.verdict.holds() {
        settings.further.push(match observer.limits.reached() {
            Some(LimitReached::Time(_)) => "CheckOptions::time allows more time".to_string(),
            _ => options.advice_after_pass(environment),
        });
    }
    if report.passes() && report.may_have_knockouts && !request.warnings.knockouts {
        settings.further.push(KNOCKOUTS_ADVICE.to_string());
    }
    settings.denies_warnings = options.denies_warnings;
    Ok((report, settings))
}

/// Returns a note if the seed in a counterexample is not the one that repeats its check.
fn seed_note(
    options: &CheckOptions,
    environment: Environment,
    file: &Counterexample,
) -> Option<Note> {
    let FoundBy::Simulate { seed: derived, .. } = file.found_by else { return None };
    let setting = match options.seed {
        Some(seed) if environment.seed == 1 => format!("CheckOptions::seed({seed})"),
        Some(_) | None => format!("{SEED_ENV_VAR}={}", environment.seed),
    };
    let note = format!("{setting} repeats this check; the run's seed {derived} is derived from it");
    (derived != environment.seed(options.own_seed())).then_some(Note::Other(note))
}
