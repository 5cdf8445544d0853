//! Runs cases until one fails, and derives the verdict.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use splitbrain::engine::{Interrupt, Observer, Progress};
use splitbrain::internal::{escape_controls, quantity};
use splitbrain::{Evidence, Omission, Protocol, Span, Violation};

use crate::case::{Case, Workload};
use crate::check::{Property, exposure};
use crate::failure::Failure;
use crate::message::{Address, Message};
use crate::nemesis::Nemesis;
use crate::options::Logging;
use crate::protocol::{Cluster, Event};
use crate::report::{Counterexample, Report};
use crate::run::{Run, Runner};
use crate::statistics::Statistics;
use crate::{COUNTEREXAMPLE, check, shrink, store, summary};

/// For how long after a time limit a timeline may still be rendered. No verdict depends on it.
const GRACE: Duration = Duration::from_secs(5);
/// A longer counterexample gets no timeline.
const MAX_RENDERED_STEPS: u64 = 200_000;
/// Stands for the kernel's assumptions, most of which concern faults that no nemesis injects.
const KERNEL: &str = "the simulated kernel (--json has the details)";

pub(crate) struct Campaign<'a> {
    runner: Runner,
    observer: &'a mut dyn Observer,
    evidence: Evidence,
    goals: BTreeMap<String, bool>,
    faults: BTreeMap<Nemesis, u64>,
    /// The faults that have come at a time at which a history could show their effect.
    exposed: BTreeSet<Nemesis>,
    workload: Workload,
    /// Whether any node has sent a message to another.
    has_peer_messages: bool,
    vacuous_runs: u64,
    steps: u64,
    lasted: Span,
    last: Option<Run>,
    report: Report,
}

impl<'a> Campaign<'a> {
    /// Starts a campaign of cases like `first`.
    pub fn new(runner: Runner, first: &Case, observer: &'a mut dyn Observer) -> Campaign<'a> {
        let mut assumptions =
            vec!["a node gets its next message only when all its threads wait".to_string()];
        if first.workload.has_final_reads() {
            assumptions.push(format!("final reads {} after faults stop", first.recovery()));
        }
        if first.workload == Workload::Kafka {
            assumptions.push("listed offsets may be stale, so a lost commit passes".to_string());
        }
        if first.workload == Workload::TxnRwRegister {
            assumptions.push("any order of writes that the reads do not contradict".to_string());
        }
        let printed_assumptions = [&assumptions[..], &[KERNEL.to_string()]].concat();
        let kernel =
            Cluster::new(Arc::new(first.clone()), &runner.executable, runner.cpu_seconds).assumes();
        assumptions.extend(kernel.iter().flat_map(|text| text.lines().map(String::from)));
        let evidence = Evidence::default();
        let report = Report {
            workload: first.workload.name(),
            result: evidence.verdict(),
            nodes: first.nodes.len(),
            clients: first.clients.len(),
            runs: Vec::new(),
            faults: BTreeMap::new(),
            counterexample: None,
            assumptions,
            printed_assumptions,
            notes: Vec::new(),
            log: String::new(),
            files: BTreeMap::new(),
        };
        Campaign {
            runner,
            observer,
            evidence,
            goals: BTreeMap::new(),
            faults: BTreeMap::new(),
            exposed: BTreeSet::new(),
            workload: first.workload,
            has_peer_messages: false,
            vacuous_runs: 0,
            steps: 0,
            lasted: Span::ZERO,
            last: None,
            report,
        }
    }

    /// Executes one of `runs` cases, and returns whether to continue.
    pub fn run(&mut self, case: Case, runs: u64) -> bool {
        self.last = None;
        let stopped = self.observer.look(&Progress::Simulating {
            runs: self.report.runs.len() as u64,
            of: Some(runs),
            steps: self.steps,
            lasted: self.lasted,
            of_time: None,
            reached: self.goals.values().filter(|is_met| **is_met).count(),
            goals: self.goals.len(),
            failures: 0,
            faults: self.faults.len(),
            shown: None,
        });
        let execute = || self.observer.interrupt(Duration::ZERO).run(|| self.runner.run(case));
        match stopped.map_or_else(execute, Err) {
            Ok(run) => {
                self.add(&run);
                self.last.insert(run).journal.failure.is_none()
            }
            Err(why) => {
                self.evidence.omitted.push(Omission::Stopped(escape_controls(&why)));
                if self.runner.progress.requests()[0] == 0 {
                    self.report.notes.append(&mut self.runner.hints);
                }
                false
            }
        }
    }

    fn add(&mut self, run: &Run) {
        let Run { case, tally, .. } = run;
        self.report.runs.push(Statistics::new(run));
        self.has_peer_messages |= run.journal.events.iter().any(|(from, event)| {
            let Event::Sent(_, Message { dest: Address::Node(to), .. }) = event else {
                return false;
            };
            from.index() < case.nodes.len() && from.index() != *to
        });
        self.steps += tally.steps;
        self.lasted = self.lasted + run.lasted;
        self.evidence.omitted.extend(run.undecided.iter().cloned().map(Omission::Unchecked));
        self.evidence.omitted.dedup();
        let goals = check::goals(case, &run.journal.history);
        self.vacuous_runs +=
            u64::from(run.journal.failure.is_none() && goals.values().any(|is_met| !is_met));
        for (goal, is_met) in goals {
            *self.goals.entry(goal).or_default() |= is_met;
        }
        let begun = case.faults.iter().filter(|due| case.start + due.at <= run.lasted);
        let faults = begun.map(|due| (due.fault.nemesis(), 1)).chain([
            (Nemesis::Loss, tally.lost),
            (Nemesis::Duplicate, tally.duplicated),
            (Nemesis::Clock, case.clock_faults.into()),
        ]);
        let mut occurred = BTreeSet::new();
        for (nemesis, times) in faults.filter(|(_, times)| *times > 0) {
            *self.faults.entry(nemesis).or_default() += times;
            occurred.insert(nemesis);
        }
        occurred.retain(|nemesis| exposure::is_exposed(case, &run.journal.history, *nemesis));
        self.exposed.extend(occurred);
    }

    /// Rules out a pass unless each type of request has succeeded, and each fault could have shown.
    pub fn require_coverage(&mut self, requested: &[Nemesis]) {
        let unmet = self.goals.iter().filter(|(_, is_met)| !**is_met);
        self.evidence.unreached.extend(unmet.map(|(goal, _)| goal.clone()));
        if self.vacuous_runs > 0 && self.evidence.unreached.is_empty() {
            let runs = quantity(self.vacuous_runs, "run");
            self.report.notes.push(format!("in {runs}, some type of request never succeeded"));
        }
        for nemesis in requested {
            let times = *self.faults.entry(*nemesis).or_default();
            if self.exposed.contains(nemesis) {
                continue;
            }
            let name = nemesis.name();
            match nemesis {
                _ if times > 0 => self.evidence.unreached.push(format!(
                    "the fault `{name}`{} (raise --time-limit, --rate or --runs)",
                    exposure::requirement(self.workload)
                )),
                Nemesis::Partition | Nemesis::Loss | Nemesis::Duplicate
                    if self.report.nodes == 1 =>
                {
                    let why = format!("`{name}` needs at least two nodes");
                    self.evidence.omitted.push(Omission::FaultNotInjected(why));
                }
                Nemesis::Loss | Nemesis::Duplicate if !self.has_peer_messages => {
                    self.report
                        .notes
                        .push(format!("`{name}` had no effect: no node sent to another"));
                }
                _ => self.evidence.unreached.push(format!("the fault `{name}`")),
            }
        }
    }

    pub fn finish(mut self, shrink_tries: u64, logging: Logging) -> Report {
        if let Some(run) = self.last.take() {
            self.report.files = store::files(&run);
            self.report.log = store::log(&run, logging);
            if let Some(failure) = &run.journal.failure {
                self.observer.found(&format!("`{}` is violated", failure.property.name()));
                let shrinks =
                    shrink_tries > 0 && shrink::is_shrinkable(&run.case, failure.property);
                if failure.is_at_start || failure.property == Property::NoCrash {
                    self.report.notes.append(&mut self.runner.hints);
                }
                let original_reason = failure.to_string();
                let run = if shrinks { self.shrink(run, shrink_tries) } else { run };
                self.confirm(&run, original_reason);
            }
        }
        self.evidence.covered = format!("in {}", quantity(self.report.runs.len() as u64, "run"));
        let faults = self.faults.iter().map(|(nemesis, times)| (nemesis.name(), *times)).collect();
        Report { result: self.evidence.verdict(), faults, ..self.report }
    }

    fn shrink(&mut self, run: Run, tries: u64) -> Run {
        let (shrunk, is_complete) = shrink::shrink(&self.runner, run, tries, self.observer);
        if !is_complete {
            self.report.notes.push("shrinking stopped early; see --shrink-tries".to_string());
        }
        shrunk
    }

    /// Repeats a failed run, and returns an error if it ends otherwise. A limit or a signal says
    /// nothing against the failure, so it only adds a note.
    fn repeat(&mut self, run: &Run) -> Result<(), String> {
        let limit = self.observer.interrupt(Duration::ZERO);
        let reached = OnceLock::new();
        // A limit on memory is no longer exceeded once the run has been dropped.
        let interrupt = Interrupt::when(move || {
            limit.reason().map(|why| reached.get_or_init(|| why)).or(reached.get()).cloned()
        });
        match (interrupt.run(|| self.runner.run(Case::clone(&run.case))), interrupt.reason()) {
            (Ok(second), _)
                if second.signature() == run.signature()
                    && second.journal.history == run.journal.history => {}
            (_, Some(why)) => {
                self.report.notes.push(format!("the failure was not repeated: {why}"))
            }
            (Ok(_), None) => {
                return Err("a second run differs, so a node is not deterministic".into());
            }
            (Err(why), None) => return Err(escape_controls(&why)),
        }
        Ok(())
    }

    /// Adds the files with the trace of a failed run, and returns the part to print.
    fn render(&mut self, run: &Run, failure: &Failure) -> String {
        let timeline = if run.tally.steps <= MAX_RENDERED_STEPS {
            self.observer.interrupt(GRACE).run(|| self.runner.timeline(&run.case, failure))
        } else {
            Err(format!("the run has more than {MAX_RENDERED_STEPS} steps"))
        };
        let Ok(Some(timeline)) = timeline else {
            let note = |why| format!("the trace has no messages: {why}");
            self.report.notes.extend(timeline.err().map(note));
            return summary::outline(run, failure);
        };
        let summary = summary::abridge(&timeline, run, failure);
        self.report.files.insert("counterexample.txt".to_string(), timeline.to_string());
        self.report.files.insert("counterexample.svg".to_string(), summary.to_svg());
        summary.to_string()
    }

    /// Reports a failure as a violation, unless a second run contradicts it.
    fn confirm(&mut self, run: &Run, original_reason: String) {
        let failure = run.journal.failure.as_ref().expect("the run has failed");
        if let Err(why) = self.repeat(run) {
            let why = format!("a failure could not be repeated ({failure}): {why}");
            return self.evidence.omitted.push(Omission::Stopped(why));
        }
        let invariant = failure.property.name().to_string();
        self.evidence.violation = Some(Violation::new(invariant, failure.to_string()));
        self.report.files.insert(COUNTEREXAMPLE.to_string(), store::to_json(&run.case));
        let trace = self.render(run, failure);
        self.report.counterexample = Some(Counterexample {
            property: failure.property,
            original_reason,
            nodes: run.case.nodes.len(),
            requests: run.case.requests.len(),
            faults: run.case.faults.len(),
            trace,
        });
    }
}
