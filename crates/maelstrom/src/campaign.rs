//! Runs cases until one fails, and derives the verdict.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use splitbrain::engine::{Observer, Progress};
use splitbrain::{Evidence, Omission, Protocol, Span, Violation};
use splitbrain_summary::quantity;

use crate::case::{Case, Workload};
use crate::message::{Address, Message};
use crate::nemesis::Nemesis;
use crate::options::Logging;
use crate::protocol::{Cluster, Event};
use crate::report::{Counterexample, Report};
use crate::run::{Run, Runner};
use crate::statistics::Statistics;
use crate::{COUNTEREXAMPLE, check, shrink, store};

/// For how long after a time limit a failure may still be confirmed and rendered.
const GRACE: Duration = Duration::from_secs(5);
/// A longer counterexample is not rendered.
const MAX_RENDERED_STEPS: u64 = 200_000;

pub(crate) struct Campaign<'a> {
    runner: Runner,
    observer: &'a mut dyn Observer,
    evidence: Evidence,
    goals: BTreeMap<String, bool>,
    faults: BTreeMap<Nemesis, u64>,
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
        let kernel = Cluster::new(Arc::new(first.clone()), &runner.executable).assumes();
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
                self.evidence.omitted.push(Omission::Stopped(why));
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
        for (nemesis, times) in faults.filter(|(_, times)| *times > 0) {
            *self.faults.entry(nemesis).or_default() += times;
        }
    }

    /// Rules out a pass unless each type of request has succeeded, and each fault has occurred.
    pub fn require_coverage(&mut self, requested: &[Nemesis]) {
        let unmet = self.goals.iter().filter(|(_, is_met)| !**is_met);
        self.evidence.unreached.extend(unmet.map(|(goal, _)| goal.clone()));
        if self.vacuous_runs > 0 && self.evidence.unreached.is_empty() {
            let runs = quantity(self.vacuous_runs, "run");
            self.report.notes.push(format!("in {runs}, some type of request never succeeded"));
        }
        for nemesis in requested {
            if *self.faults.entry(*nemesis).or_default() > 0 {
                continue;
            }
            let name = nemesis.name();
            match nemesis {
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
                let original_reason = failure.reason.clone();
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

    /// Reports a failure as a violation if it repeats.
    fn confirm(&mut self, run: &Run, original_reason: String) {
        let failure = run.journal.failure.as_ref().expect("the run has failed");
        let repeated = self.observer.interrupt(GRACE).run(|| {
            if self.runner.run(Case::clone(&run.case)).journal.failure.as_ref() != Some(failure) {
                return Err("a second run differs, so a node is not deterministic".to_string());
            }
            let is_short = run.tally.steps <= MAX_RENDERED_STEPS;
            Ok(if is_short { self.runner.timeline(&run.case, failure) } else { None })
        });
        let timeline = match repeated.flatten() {
            Ok(timeline) => timeline,
            Err(why) => {
                let why = format!("a failure could not be repeated ({}): {why}", failure.reason);
                return self.evidence.omitted.push(Omission::Stopped(why));
            }
        };
        let invariant = failure.property.name().to_string();
        self.evidence.violation = Some(Violation { invariant, reason: failure.reason.clone() });
        let files = &mut self.report.files;
        files.insert(COUNTEREXAMPLE.to_string(), store::to_json(&run.case));
        let mut trace = format!("(the run has more than {MAX_RENDERED_STEPS} steps)");
        if let Some(timeline) = timeline {
            let summary = timeline.summary();
            trace = summary.to_string();
            files.insert("counterexample.txt".to_string(), timeline.to_string());
            files.insert("counterexample.svg".to_string(), summary.to_svg());
        }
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
