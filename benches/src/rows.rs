//! Measures the rows of the table and compares their counts. Each row runs in its own process, so
//! that its memory and CPU time are isolated.

use std::process::{Child, Command, Stdio};

use serde::{Deserialize, Serialize};
use splitbrain_cli::inside::count;

use super::engines::{Engine, search};
use super::measure::{Counts, Measured, Outcome};
use super::phases::{ParallelPhases, timed};
use super::workloads::Workload;

/// The result of one engine on one workload.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Row {
    /// The engine.
    pub engine: Engine,
    /// The outcome.
    #[serde(flatten)]
    pub outcome: Outcome,
    /// The time of the phases that splitbrain ran on several threads.
    #[serde(default, skip_serializing_if = "ParallelPhases::is_empty")]
    pub phases: ParallelPhases,
}

impl Row {
    /// Creates a row without the times of phases.
    pub fn new(engine: Engine, outcome: Outcome) -> Row {
        Row { engine, outcome, phases: ParallelPhases::new() }
    }

    /// Returns the measurement, if the search completed.
    pub fn measured(&self) -> Option<&Measured> {
        match &self.outcome {
            Outcome::Measured(measured) => Some(measured),
            Outcome::Unavailable { .. } | Outcome::Failed { .. } => None,
        }
    }

    /// Returns the time to report. That is CPU time for one thread, because other processes affect
    /// it least, and wall-clock time for several threads.
    pub fn seconds(&self) -> Option<f64> {
        let measured = self.measured()?;
        Some(if self.engine.sequential() != self.engine {
            measured.clock
        } else {
            measured.seconds
        })
    }
}

/// Measures a row in this process.
///
/// # Errors
/// If the engine is unknown. The message lists the valid names.
pub fn measure_in_process(workload: &Workload, engine: &str) -> Result<Row, String> {
    let found = Engine::ALL.into_iter().find(|known| known.id() == engine);
    let engine = found.ok_or_else(|| {
        let ids: Vec<String> = Engine::ALL.into_iter().map(Engine::id).collect();
        format!("there is no engine `{engine}`; choose one of: {}", ids.join(", "))
    })?;
    // Only these rows pay for the subscriber.
    if engine.is_ours() && engine.threads() > 1 {
        let (outcome, phases) = timed(|| search(workload.subject, engine));
        return Ok(Row { engine, outcome, phases });
    }
    Ok(Row::new(engine, search(workload.subject, engine)))
}

/// Measures a row once, in a new process.
pub fn measure_in_subprocess(workload: &Workload, engine: Engine) -> Row {
    let row = start(workload, engine).and_then(|process| {
        if engine != Engine::TwoProcesses {
            return finish(process);
        }
        let other = start(workload, engine).and_then(finish);
        let mut row = finish(process)?;
        let other = other?;
        let Some(second) = other.measured() else { return Ok(other) };
        if let Outcome::Measured(measured) = &mut row.outcome {
            // The mean of both times, halved because two searches completed in it.
            measured.clock = (measured.clock + second.clock) / 4.0;
        }
        Ok(row)
    });
    row.unwrap_or_else(|why| Row::new(engine, Outcome::Failed { why }))
}

/// Returns the run with the median time, or else the first that was not measured.
///
/// # Panics
/// If there are no runs.
pub fn median(mut runs: Vec<Row>) -> Row {
    if let Some(failed) = runs.iter().position(|run| run.measured().is_none()) {
        return runs.swap_remove(failed);
    }
    let counts: Vec<Counts> = runs.iter().filter_map(|run| Some(run.measured()?.counts)).collect();
    if let Some(&other) = counts.iter().find(|other| **other != counts[0]) {
        let why = format!(
            "one run counted {}, and another {}",
            format_counts(counts[0]),
            format_counts(other)
        );
        return Row::new(runs[0].engine, Outcome::Failed { why });
    }
    runs.sort_by(|one, other| one.seconds().partial_cmp(&other.seconds()).expect("times"));
    runs.swap_remove((runs.len() - 1) / 2)
}

fn start(workload: &Workload, engine: Engine) -> Result<Child, String> {
    let process = std::env::current_exe().and_then(|program| {
        Command::new(program)
            .args(["bench", "--row", workload.name, &engine.id()])
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
    });
    process.map_err(|error| format!("cannot start the benchmark process: {error}"))
}

fn finish(process: Child) -> Result<Row, String> {
    let output =
        process.wait_with_output().map_err(|error| format!("its process is lost: {error}"))?;
    let stdout = String::from_utf8_lossy(&output.stdout);
    serde_json::from_str(stdout.trim()).map_err(|_| {
        let stderr = String::from_utf8_lossy(&output.stderr);
        let last = stderr.lines().last().unwrap_or("no error output");
        format!("its process ended with {}: {last}", output.status)
    })
}

/// Returns a message for each row whose counts differ from the published ones. If none are
/// published, the first engine that completed is the reference.
pub fn differences(workload: &Workload, rows: &[Row]) -> Vec<String> {
    let measured = || rows.iter().filter_map(|row| Some((row.engine, row.measured()?.counts)));
    let published = workload.counts.map(|counts| (counts, "the published count".to_string()));
    let first = measured().next().map(|(engine, counts)| (counts, engine.name().to_string()));
    let Some((expected, source)) = published.or(first) else { return Vec::new() };
    let differs = |counts: &Counts| {
        let depths = counts.depth.zip(expected.depth);
        (counts.states, counts.transitions) != (expected.states, expected.transitions)
            || depths.is_some_and(|(one, other)| one != other)
    };
    measured()
        .filter(|(_, counts)| differs(counts))
        .map(|(engine, counts)| {
            format!(
                "{}: {} counts {}, but expected {} (from {source}): the state spaces differ",
                workload.name,
                engine.name(),
                format_counts(counts),
                format_counts(expected)
            )
        })
        .collect()
}

/// Formats counts for a message.
pub(crate) fn format_counts(counts: Counts) -> String {
    let depth = counts.depth.map(|depth| format!(", depth {depth}")).unwrap_or_default();
    format!("{} states, {} transitions{depth}", count(counts.states), count(counts.transitions))
}

/// Returns a row's time relative to splitbrain's explorer on one thread. For a row with several
/// threads, both times are wall-clock times.
pub fn relative_time(row: &Row, rows: &[Row]) -> Option<f64> {
    let ours = rows.iter().find(|row| row.engine == Engine::Splitbrain)?.measured()?;
    let ours = if row.engine.sequential() != row.engine { ours.clock } else { ours.seconds };
    Some(row.seconds()? / ours.max(f64::EPSILON))
}

/// How a row with two threads or processes compares with the same engine on one thread.
#[derive(Clone, Copy, PartialEq, Debug, Serialize)]
pub struct Scaling {
    /// The ratio of the wall-clock times.
    pub speedup: f64,
    /// The time outside the parallel phases, as a share of the time on one thread.
    pub serial_share: Option<f64>,
}

/// Returns how a row scales, if it uses several threads or processes.
pub fn scaling(row: &Row, rows: &[Row]) -> Option<Scaling> {
    let sequential = rows
        .iter()
        .find(|other| other.engine == row.engine.sequential() && other.engine != row.engine);
    let sequential = sequential?.measured()?.clock;
    let clock = row.measured()?.clock;
    let serial = (!row.phases.is_empty()).then(|| clock - row.phases.values().sum::<f64>());
    Some(Scaling {
        speedup: sequential / clock,
        serial_share: serial.map(|serial| serial / sequential),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workloads::find;

    fn row(engine: Engine, states: u64, depth: Option<u32>) -> Row {
        let counts = Counts { states, transitions: 32_970, depth };
        let measured = Measured { counts, seconds: 2.0, clock: 3.0, bytes: None };
        Row::new(engine, Outcome::Measured(measured))
    }

    #[test]
    fn a_count_that_differs_from_the_published_one_is_reported() {
        let paxos = find("paxos-2").expect("a workload");
        let expected = row(Engine::Splitbrain, 16_668, Some(20));
        let without_depth = row(Engine::StaterightDfs, 16_668, None);
        assert_eq!(differences(paxos, &[expected.clone(), without_depth]), [""; 0]);
        for wrong in [
            row(Engine::StaterightBfs, 16_667, Some(20)),
            row(Engine::StaterightBfs, 16_668, Some(19)),
        ] {
            let found = differences(paxos, &[expected.clone(), wrong]);
            assert_eq!(found.len(), 1, "{found:?}");
            assert!(found[0].contains(Engine::StaterightBfs.name()), "{found:?}");
        }
    }

    #[test]
    fn engines_are_compared_with_each_other_without_published_counts() {
        let raft = find("raft-crash").expect("a workload");
        let rows = |other| [row(Engine::Splitbrain, 5, None), row(Engine::AdapterBfs, other, None)];
        assert_eq!(differences(raft, &rows(5)), [""; 0]);
        assert_eq!(differences(raft, &rows(6)).len(), 1);
        assert_eq!(differences(raft, &[]), [""; 0]);
    }

    #[test]
    fn a_row_survives_a_json_round_trip() {
        let unavailable = Outcome::Unavailable { why: "no".to_string() };
        for row in [row(Engine::Plain, 7, Some(3)), Row::new(Engine::Spin, unavailable)] {
            let text = serde_json::to_string(&row).expect("a line");
            assert_eq!(serde_json::from_str::<Row>(&text).expect("a row"), row, "{text}");
        }
    }

    #[test]
    fn ratios_are_to_our_own_explorer() {
        let rows = [row(Engine::Splitbrain, 1, None), row(Engine::Spin, 1, None)];
        assert_eq!(relative_time(&rows[1], &rows), Some(1.0));
        assert_eq!(relative_time(&rows[1], &rows[1..]), None);
    }

    #[test]
    fn several_threads_are_compared_by_wall_clock_time() {
        let one = row(Engine::Splitbrain, 1, None);
        let mut two = row(Engine::TwoThreads, 1, None);
        let Outcome::Measured(measured) = &mut two.outcome else { unreachable!("it is one") };
        measured.seconds = 2.4;
        measured.clock = 1.5;
        assert_eq!((one.seconds(), two.seconds()), (Some(2.0), Some(1.5)));
        assert_eq!(relative_time(&two, &[one, two.clone()]), Some(0.5));
    }

    #[test]
    fn the_serial_share_is_relative_to_the_time_on_one_thread() {
        let one = row(Engine::Symmetry, 1, None);
        let mut two = timed(Engine::SymmetryTwoThreads, 2.0);
        two.phases = [("expand".to_string(), 1.0), ("lookup".to_string(), 0.25)].into();
        let rows = [timed(Engine::Splitbrain, 9.0), one];
        assert_eq!(scaling(&two, &rows), Some(Scaling { speedup: 1.5, serial_share: Some(0.25) }));
        assert_eq!(scaling(&rows[1], &rows), None);
    }

    #[test]
    fn repeated_runs_give_their_median_and_must_agree() {
        let mut runs =
            [5.0, 1.0, 9.0, 2.0, 3.0].map(|clock| timed(Engine::TwoThreads, clock)).to_vec();
        assert_eq!(median(runs.clone()).seconds(), Some(3.0));
        runs.push(row(Engine::TwoThreads, 2, None));
        assert!(matches!(median(runs).outcome, Outcome::Failed { .. }));
    }

    /// Returns a row with this wall-clock time.
    fn timed(engine: Engine, clock: f64) -> Row {
        let measured = *row(engine, 1, None).measured().expect("it is measured");
        Row::new(engine, Outcome::Measured(Measured { clock, ..measured }))
    }
}
