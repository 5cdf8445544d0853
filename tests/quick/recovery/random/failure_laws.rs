//! The laws about failures and their files, for safety and liveness. `README.md` states
//! them.
//!
//! For other cases, run `FIRST_CASE=1000 PROPTEST_CASES=500 cargo test failure_laws`.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use serde_json::{Value, json};
use splitbrain::catalog::{AnyModel, Scenarios};
use splitbrain::engine::NoObserver;
use splitbrain::explain::{RenderedStep, StepKind, render};
use splitbrain::explore::Limits;
use splitbrain::play::Play;
use splitbrain::report::Note;
use splitbrain::shrink::Effort;
use splitbrain::simulate::Campaign;
use splitbrain::testing::{
    CheckOptions, Checked, SimulationOptions, assert_fixed_with, assert_reproduces,
};
use splitbrain::{Act, Goal, Links, NodeId, Omission, Saved, Scenario, Step, WithConnections};
use tempfile::TempDir;
use test_support::child::in_child;
use test_support::effort;
use test_support::engine::with_scripts;
use test_support::engine::{explore_model, request};
use test_support::random::Rng;

use super::courier::{Courier, Settings};
use super::features::{Network, Ring, System, VIEWS};

#[test]
#[ignore = "slow"]
fn a_finding_reproduces_and_has_only_allowed_faults() {
    check_cases(Law::Reproduces);
}

#[test]
#[ignore = "slow"]
fn assert_fixed_rejects_the_bug_and_does_not_accuse_the_repair() {
    check_cases(Law::JudgesFixes);
}

#[test]
fn a_test_and_the_command_line_save_the_same_facts() {
    check_cases(Law::SavesTheSame);
}

#[test]
#[ignore = "slow"]
fn the_result_of_a_check_does_not_depend_on_the_threads() {
    check_cases(Law::IgnoresThreads);
}

#[test]
fn a_check_does_not_pass_if_one_of_its_runs_fails_alone() {
    check_cases(Law::JudgesRuns);
}

#[test]
#[ignore = "slow"]
fn assert_fixed_rejects_what_the_default_check_refutes() {
    let law = || check_cases(Law::HasOneJudge);
    let Some((code, printed)) = in_child(&[("SPLITBRAIN_REFRESH", "1")], law) else { return };
    assert_eq!(code, Some(0), "{printed}");
}

#[test]
#[ignore = "slow"]
fn warnings_change_no_result_and_their_traces_reproduce() {
    check_cases(Law::OnlyWarns);
}

#[derive(Clone, Copy)]
enum Law {
    HasOneJudge,
    IgnoresThreads,
    Reproduces,
    JudgesFixes,
    JudgesRuns,
    OnlyWarns,
    SavesTheSame,
}

/// Asserts that the protocol's descriptions change only the wording of a counterexample: each step
/// keeps its message and its sender, and seems to have no effect only if it has none.
fn assert_descriptions_keep_the_steps<P: Saved>(checked: &Checked<P>) {
    let (scenario, file) = checked.counterexample.as_ref().expect("a failure");
    assert!(checked.diagram().is_some_and(|diagram| !diagram.to_text().is_empty()));
    assert!(checked.to_svg().is_some_and(|svg| svg.starts_with("<svg")));
    // A stalled run has a plan in place of steps, and its page would show the scenario's prefix.
    if file.steps.is_empty() {
        return;
    }

    let outline = |step: &RenderedStep| {
        let receivers = Vec::from_iter(step.sends.iter().map(|sent| sent.to));
        let is_idle = receivers.is_empty() && step.changes.is_empty() && step.events.is_empty();
        (step.node, step.kind, step.from, receivers, is_idle, step.choices().map(str::to_string))
    };
    let play = Play::new(scenario, &file.steps);
    // The page continues a trace with the run that does not converge.
    let mut described = play.look(&play.look("").recorded.join(".")).steps;
    let mut in_full = render(scenario, &file.steps, Some(&file.invariant)).steps;
    in_full.truncate(file.steps.len());
    in_full.retain(|step| step.kind != StepKind::Start);
    described.truncate(in_full.len());
    assert_eq!(
        Vec::from_iter(described.iter().map(|effect| outline(&effect.moment))),
        Vec::from_iter(in_full.iter().map(outline))
    );
}

/// A scenario that may have a bug, and its variants.
struct Case<P: Saved> {
    buggy: Scenario<P>,
    /// The same bug without `despite_cuts` and `despite_loss`, and perhaps with other messages.
    disguised: Scenario<P>,
    /// A twin that is correct beyond the bounds too, if one is known.
    correct: Option<Scenario<P>>,
    resets: u16,
    seed: u64,
}

impl<P: Saved> Case<P> {
    /// Asserts a law. Returns `None` if there was no failure to assert it of.
    fn assert(&self, law: Law) -> Option<()> {
        match law {
            Law::HasOneJudge => self.assert_has_one_judge(),
            Law::IgnoresThreads => self.assert_ignores_threads(),
            Law::Reproduces => self.assert_reproduces(),
            Law::JudgesFixes => self.assert_judges_fixes(),
            Law::JudgesRuns => self.assert_judges_runs(),
            Law::OnlyWarns => self.assert_only_warns(),
            Law::SavesTheSame => self.assert_saves_the_same(),
        }
    }

    fn check(&self) -> Checked<P> {
        self.buggy.check_using(&CheckOptions::new().budget(0.03).seed(self.seed).threads(1))
    }

    fn assert_ignores_threads(&self) -> Option<()> {
        let scenario = self.correct.as_ref().unwrap_or(&self.buggy);
        let result = |threads| {
            let options = CheckOptions::new().budget(0.005).seed(self.seed).threads(threads);
            let checked = scenario.check_using(&options);
            (checked.facts().clone(), checked.verdict, checked.covered)
        };
        assert_eq!(result(1), result(2));
        Some(())
    }

    fn assert_reproduces(&self) -> Option<()> {
        let checked = self.check();
        let is_refusal = |omission: &Omission| json!(omission).get("Unconfirmed").is_some();
        assert!(!checked.facts().omitted.iter().any(is_refusal), "{}", checked.verdict);
        assert_reproduces(saved(&checked)?, std::slice::from_ref(&self.buggy));

        assert_descriptions_keep_the_steps(&checked);

        let Scenario { faults, links, .. } = self.buggy;
        for step in checked.counterexample?.1.steps {
            let is_allowed = match &step.act {
                Act::Crash => faults.crashes > 0,
                Act::Restart => faults.restarts > 0,
                Act::Wiped => faults.wipes > 0,
                Act::Drop { .. } => faults.drops > 0 || links == Links::Set,
                Act::Duplicate { .. } => faults.duplicates > 0 || links == Links::Set,
                Act::Timeout(timer) => {
                    let is_reset = |name| json!(timer).get(name).is_some();
                    self.resets > 0
                        || !["reset", "reset_closed", "timed_out"].into_iter().any(is_reset)
                }
                Act::Deliver { .. } | Act::Input { .. } | Act::Tick => true,
            };
            assert!(is_allowed, "{step}");
        }
        Some(())
    }

    fn assert_judges_fixes(&self) -> Option<()> {
        let folder = saved(&self.check())?;
        let objection = |scenario: &Scenario<P>, effort| {
            let assert = || assert_fixed_with(&folder, std::slice::from_ref(scenario), effort);
            catch_unwind(AssertUnwindSafe(assert)).err().map(|it| *it.downcast::<String>().unwrap())
        };
        let effort = CheckOptions::new().budget(0.01).states(5_000);
        assert!(objection(&self.buggy, effort.clone().accept_sample()).is_some(), "the bug passes");
        assert!(objection(&self.disguised, effort.clone()).is_some(), "the disguised bug passes");
        if let Some(correct) = &self.correct
            && let Some(objection) = objection(correct, effort.clone().accept_sample())
        {
            assert!(!objection.contains("violates"), "the repair is accused");
        }
        Some(())
    }

    fn assert_has_one_judge(&self) -> Option<()> {
        let checked = self.check();
        let invariant = &checked.counterexample.as_ref()?.1.invariant;
        let only = |scenario: &Scenario<P>| {
            let mut scenario = scenario.clone();
            scenario.invariants.retain(|it| it.name == invariant);
            scenario.simulation_config_mut().progress.take_if(|goal| goal.name != invariant);
            scenario
        };

        let buggy = only(&self.buggy);
        let limits = Limits { states: Some(5_000), ..Limits::default() };
        let explored = buggy.explore_using(&limits.into());
        let simulated =
            buggy.simulate_using(&SimulationOptions::new(20, self.seed).shrink_tries(300));
        let mut folders =
            Vec::from_iter([&checked, &explored, &simulated].into_iter().flat_map(saved));
        folders.extend(refreshed(&checked, &self.buggy));

        // The last two only move the bug beyond the bounds.
        let mut shallow = self.buggy.clone().depth(2);
        shallow.goals.clear();
        let mut edits = vec![self.disguised.clone(), self.buggy.clone().depth(1), shallow];
        if let Some(correct) = &self.correct {
            let never = Goal::nodes("never", "A fix has ruled it out.", |_, _| false);
            edits.extend([correct.clone(), correct.clone().depth(4).goal(never)]);
        }

        let options = CheckOptions::new().budget(0.005).threads(1).no_warnings().accept_sample();
        for (index, edit) in edits.iter().enumerate() {
            if passes(|| only(edit).check_using(&options).assert_no_violation()) {
                continue;
            }
            for (file, folder) in folders.iter().enumerate() {
                let assertion = || assert_fixed_with(folder, std::slice::from_ref(edit), &options);
                assert!(!passes(assertion), "edit {index} is accepted for file {file}");
            }
        }
        Some(())
    }

    fn assert_judges_runs(&self) -> Option<()> {
        // The search ends at once, and leaves the bug to the simulation.
        let mut scenario = self.buggy.clone().depth(1);
        scenario.goals.clear();
        scenario.prefix = None;
        scenario.simulation_config_mut().repeats = Some(false);

        // With seed 1, the first 100 rounds of a check are those of `simulate`.
        let alone = scenario.simulate_using(&SimulationOptions::new(100, 1).shrink_tries(0));
        let (_, file) = alone.counterexample?;
        // With several invariants, a check would also count the rounds of another seed.
        scenario.invariants.retain(|invariant| invariant.name == file.invariant);

        for budget in [0.001, 0.03, 1.0] {
            // The time limit only shortens shrinking.
            let options = CheckOptions::new().budget(budget).seed(1).time(Duration::from_secs(2));
            let checked = scenario.check_using(&options);
            if checked.counterexample.is_some() || !passes(|| checked.assert_no_violation()) {
                break;
            }
            let has_other_plans =
                checked.facts().notes.iter().any(|note| matches!(note, Note::ShortenedRuns { .. }));
            let counted = SimulationOptions::new(checked.covered.runs.clamp(1, 100), 1);
            let failure = scenario.simulate_using(&counted.shrink_tries(0)).counterexample;
            assert!(failure.is_none() || has_other_plans, "budget {budget}: {}", checked.verdict);
        }
        Some(())
    }

    fn assert_only_warns(&self) -> Option<()> {
        let scenarios = self.correct.iter().chain([&self.buggy]);
        scenarios.filter_map(|scenario| self.assert_only_warns_of(scenario)).last()
    }

    fn assert_only_warns_of(&self, scenario: &Scenario<P>) -> Option<()> {
        // This hides the violations that need a crash or a second input.
        let mut narrow = scenario.clone().may_crash([]);
        (narrow.faults.crashes, narrow.faults.restarts, narrow.faults.wipes) = (0, 0, 0);
        narrow.prefix = None;
        narrow = with_scripts(narrow, |scripts| scripts.iter_mut().for_each(|it| it.truncate(1)));
        let options = CheckOptions::new().budget(0.01).seed(self.seed).threads(1);
        let checked = narrow.check_using(&options);
        let silent = narrow.check_using(&options.no_warnings());
        assert_eq!((&checked.verdict, checked.covered), (&silent.verdict, silent.covered));
        assert_eq!(checked.facts(), silent.facts());

        let (folder, scenarios) = (tempfile::tempdir().unwrap(), [narrow]);
        let traces = checked.warnings().iter().filter_map(|it| it.save(&folder).unwrap());
        if traces.count() == 0 {
            return None;
        }
        assert_reproduces(&folder, &scenarios);
        let effort = CheckOptions::new().budget(0.01).accept_sample();
        assert!(!passes(|| assert_fixed_with(&folder, &scenarios, effort)), "the bug passes");
        Some(())
    }

    fn assert_saves_the_same(&self) -> Option<()> {
        let model: &dyn AnyModel = &Scenarios::new("random").check(self.buggy.clone());
        let request = request("random", None);
        let parse = |file: String| serde_json::from_str::<Value>(&file).unwrap();
        let of_test = |it: Checked<P>| it.counterexample.map(|(_, file)| parse(file.to_json()));

        let limits = Limits { states: Some(5_000), ..Limits::default() };
        let explored = explore_model(model, &request, &limits).counterexamples.pop();
        let explored = explored.map(|found| parse(found.file));
        assert_eq!(of_test(self.buggy.explore_using(&limits.into())), explored);

        let effort = Effort { tries: 300, ..Effort::default() };
        let campaign = Campaign::new(3, self.seed);
        let report = model.simulate(&request, &campaign, Some(effort), &mut NoObserver).unwrap();
        let simulated = report.failure.map(|failure| parse(failure.counterexample.unwrap().file));
        let options = SimulationOptions::new(campaign.runs, self.seed).shrink_tries(effort.tries);
        let checked = self.buggy.simulate_using(&options);
        // The command line has the short check too, but `AnyModel::simulate` does not.
        let is_short_check = |note: &Note| note.to_string().contains("short checks");
        if !checked.facts().notes.iter().any(is_short_check) {
            assert_eq!(of_test(checked), simulated);
        }
        explored.or(simulated).map(drop)
    }
}

fn passes(assertion: impl FnOnce()) -> bool {
    catch_unwind(AssertUnwindSafe(assertion)).is_ok()
}

fn saved<P: Saved>(checked: &Checked<P>) -> Option<TempDir> {
    let (_, file) = checked.counterexample.as_ref()?;
    let folder = tempfile::tempdir().unwrap();
    file.save(&folder.path().join("bug.json")).unwrap();
    Some(folder)
}

/// Returns a folder with only what a refresh makes of a trace whose first step cannot happen.
fn refreshed<P: Saved>(checked: &Checked<P>, buggy: &Scenario<P>) -> Option<TempDir> {
    let mut file = checked.counterexample.as_ref()?.1.clone();
    let first = file.steps.iter().position(|step| step.choices.is_empty())?;
    file.steps.insert(first, Step::new(NodeId(0), Act::Restart));

    let folder = tempfile::tempdir().unwrap();
    let outdated = folder.path().join("outdated.json");
    file.save(&outdated).unwrap();
    assert_reproduces(&folder, std::slice::from_ref(buggy));
    std::fs::remove_file(outdated).unwrap();
    assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 1);
    Some(folder)
}

fn ring<N: Network>(number: u32, random: &mut Rng) -> Case<N> {
    let mut system = System::<N>::new(number, random);
    for _ in 0..VIEWS / 2 {
        system.ring.good &= !(1 << random.below(VIEWS));
    }
    let disguised = system.changed(|system| (system.cuts, system.despite_loss) = (0, false));
    Case {
        buggy: system.scenario(),
        disguised: disguised.scenario(),
        correct: None,
        resets: system.resets,
        seed: number.into(),
    }
}

fn courier<P: Saved>(
    number: u32,
    settings: &Settings,
    wrap: impl Fn(Scenario<Courier>) -> Scenario<P>,
) -> Case<P> {
    let mut disguised = settings.clone();
    (disguised.cuts, disguised.despite_loss, disguised.courier.version) = (0, false, 2);
    let mut correct = settings.clone();
    correct.courier.bug = None;
    Case {
        buggy: wrap(settings.scenario()),
        disguised: wrap(disguised.scenario()),
        correct: Some(wrap(correct.scenario())),
        resets: settings.resets.unwrap_or(0),
        seed: number.into(),
    }
}

fn assert_case(law: Law, number: u32) -> Option<()> {
    // The tables and the other laws use lower seeds.
    let random = &mut Rng::xorshift(u64::from(number) + (2 << 32));
    let mut settings = Settings::new(random);
    settings.courier.has_strategy = number % 4 == 1;
    match (number % 3, settings.resets) {
        (0, None) => ring::<Ring>(number, random).assert(law),
        (0, Some(_)) => ring::<WithConnections<Ring>>(number, random).assert(law),
        (_, None) => courier(number, &settings, |plain| plain).assert(law),
        (_, Some(resets)) => {
            let rules = if number.is_multiple_of(2) {
                Scenario::with_tcp
            } else {
                Scenario::with_connections
            };
            courier(number, &settings, |plain| rules(plain, resets)).assert(law)
        }
    }
}

fn check_cases(law: Law) {
    let first = std::env::var("FIRST_CASE").map_or(0, |first| first.parse().expect("a number"));
    let count = effort::cases(effort::by_size(12, 30, 30));
    let mut tested = 0;
    let mut failed = Vec::new();
    for number in first..first + count {
        println!("case {number}");
        match catch_unwind(|| assert_case(law, number)) {
            Ok(found) => tested += u32::from(found.is_some()),
            Err(_) => failed.push(number),
        }
    }
    println!("{tested} of {count} cases have a failure that obeys the law");
    assert_eq!(failed, [0_u32; 0], "these cases break the law");
    assert!(tested >= count / 3, "too few cases have a failure");
}
