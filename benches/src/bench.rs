//! The `bench` command, which compares engines.

use clap::Args;
use serde_json::{Value, json};
use splitbrain_cli::inside::{CliError, Page, Session, exit};

use crate::engines::Engine;
use crate::measure::Outcome;
use crate::print;
use crate::rows::{self, Row};
use crate::workloads::{self, WORKLOADS, Workload};

/// Selects the benchmarks and how often to run them.
#[derive(Args, Clone, Debug)]
pub(crate) struct Bench {
    /// The benchmarks, by name or by kind [default: all of full size]
    #[arg(value_name = "WORK")]
    works: Vec<String>,
    /// Use the small sizes, which take less than a minute in total
    #[arg(long)]
    short: bool,
    /// Include the benchmarks that take minutes
    #[arg(long, conflicts_with = "short")]
    long: bool,
    /// Run each row N times and report the median
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..))]
    repeat: u16,
    /// Skip the other checkers
    #[arg(long)]
    only_ours: bool,
    /// List the benchmarks with their expected counts
    #[arg(long)]
    list: bool,
    /// Measure one row in this process, and print it as a line of JSON
    #[arg(long, hide = true, num_args = 2, value_names = ["WORK", "ENGINE"])]
    row: Option<Vec<String>>,
}

/// Measures every engine on each selected workload.
pub(crate) fn bench(session: &mut Session<'_>, options: &Bench) -> Result<u8, CliError> {
    if let Some([workload, engine]) = options.row.as_deref() {
        let row = rows::measure_in_process(workloads::find(workload).map_err(CliError)?, engine)
            .map_err(CliError)?;
        session.print(&format!("{}\n", serde_json::to_string(&row)?))?;
        return Ok(exit::HOLDS);
    }
    let selected =
        workloads::select(&options.works, options.short, options.long).map_err(CliError)?;
    if options.list {
        return list(
            session,
            if options.works.is_empty() { WORKLOADS.iter().collect() } else { selected },
        );
    }
    if selected.is_empty() {
        let message =
            "no size of this workload is selected; pass --long, or name a size from --list";
        return Err(CliError(message.to_string()));
    }
    table(session, options, &selected, rows::measure_in_subprocess)
}

/// Measures every row and prints the table. The exit code reports whether the counts agree.
fn table(
    session: &mut Session<'_>,
    options: &Bench,
    selected: &[&Workload],
    measure: impl Fn(&Workload, Engine) -> Row,
) -> Result<u8, CliError> {
    let mut results = Vec::new();
    for workload in selected {
        let rows = measure_rows(session, options, workload, &measure);
        let differences = rows::differences(workload, &rows);
        if !session.json {
            let mut page = Page::new(session.colour);
            print::workload(&mut page, workload, &rows, &differences);
            session.print(&page.finish())?;
        }
        results.push((workload, rows, differences));
    }
    if !session.json {
        let mut page = Page::new(session.colour);
        print::legend(&mut page);
        session.print(&page.finish())?;
    }
    let code = results.iter().map(|(_, rows, differences)| exit_code(rows, differences));
    let code = code.fold(exit::HOLDS, exit::most_severe);
    if session.json {
        let workloads: Vec<Value> = results
            .iter()
            .map(|(workload, rows, differences)| to_json(workload, rows, differences))
            .collect::<Result<_, _>>()?;
        session.print_json(&json!({ "works": workloads, "exit_code": code }))?;
    }
    Ok(code)
}

/// Measures the rows of one workload, and reports progress as each starts.
fn measure_rows(
    session: &mut Session<'_>,
    options: &Bench,
    workload: &Workload,
    measure: impl Fn(&Workload, Engine) -> Row,
) -> Vec<Row> {
    let engines = workload.engines(options.long, options.only_ours);
    let mut runs = vec![Vec::new(); engines.len()];
    // The engines take turns, so that a change in the machine's load affects all of them.
    for _ in 0..options.repeat {
        for (&engine, runs) in engines.iter().zip(&mut runs) {
            if session.progress {
                session.eprintln(&format!("{}: running {}", workload.name, engine.name()));
            }
            runs.push(measure(workload, engine));
        }
    }
    runs.into_iter().map(rows::median).collect()
}

/// Returns the exit code: violated if counts differ, inconclusive if a row failed.
fn exit_code(rows: &[Row], differences: &[String]) -> u8 {
    let failed = rows.iter().any(|row| matches!(row.outcome, Outcome::Failed { .. }));
    match (differences.is_empty(), failed) {
        (false, _) => exit::VIOLATED,
        (true, true) => exit::INCONCLUSIVE,
        (true, false) => exit::HOLDS,
    }
}

fn to_json(workload: &Workload, rows: &[Row], differences: &[String]) -> Result<Value, CliError> {
    let rows = rows.iter().map(|row| {
        let mut value = serde_json::to_value(row)?;
        value["slower"] = json!(rows::relative_time(row, rows));
        value["scaling"] = json!(rows::scaling(row, rows));
        Ok(value)
    });
    Ok(json!({
        "work": workload.name, "kind": workload.subject.kind(),
        "about": workload.subject.about(), "published": workload.counts,
        "rows": rows.collect::<Result<Vec<Value>, CliError>>()?, "differences": differences,
    }))
}

fn list(session: &mut Session<'_>, selected: Vec<&Workload>) -> Result<u8, CliError> {
    if session.json {
        let workloads: Result<Vec<Value>, CliError> =
            selected.into_iter().map(|workload| to_json(workload, &[], &[])).collect();
        session.print_json(&json!({ "works": workloads? }))?;
    } else {
        let mut page = Page::new(session.colour);
        print::list(&mut page, &selected);
        session.print(&page.finish())?;
    }
    Ok(exit::HOLDS)
}

#[cfg(test)]
mod tests {
    use splitbrain_cli::inside::Common;

    use super::*;
    use crate::engines::search;
    use crate::measure::Counts;

    #[test]
    fn differing_counts_are_a_violation_and_a_failed_row_is_inconclusive() {
        let why = || "no".to_string();
        let row = |outcome| Row::new(Engine::Spin, outcome);
        let unavailable = [row(Outcome::Unavailable { why: why() })];
        let failed = [row(Outcome::Failed { why: why() })];
        assert_eq!(exit_code(&unavailable, &[]), exit::HOLDS);
        assert_eq!(exit_code(&failed, &[]), exit::INCONCLUSIVE);
        assert_eq!(exit_code(&failed, &[why()]), exit::VIOLATED);
    }

    /// Runs the command on a workload in this process, and returns its output and exit code.
    fn run_bench(workload: &Workload, json: bool) -> (String, u8) {
        let options = Bench {
            works: Vec::new(),
            short: true,
            long: false,
            repeat: 1,
            only_ours: false,
            list: false,
            row: None,
        };
        let common = Common { json, verbose: 0, no_progress: true };
        let catalog = splitbrain_cli::inside::catalog();
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let mut session = Session::new("splitbrain", "0", &catalog, &common, &mut out, &mut err);
        let measure =
            |workload: &Workload, engine| Row::new(engine, search(workload.subject, engine));
        let code = table(&mut session, &options, &[workload], measure).expect("a table");
        (String::from_utf8(out).expect("text"), code)
    }

    #[test]
    fn counts_that_differ_from_the_published_ones_fail_the_command() {
        let correct = workloads::find("register-whole-2x2").expect("a workload").clone();
        let counts = correct.counts.expect("they are known");
        let (text, code) = run_bench(&correct, false);
        assert_eq!(code, exit::HOLDS, "{text}");
        for wrong in [
            Counts { states: counts.states + 1, ..counts },
            Counts { transitions: counts.transitions - 1, ..counts },
            Counts { depth: Some(3), ..counts },
        ] {
            let workload = Workload { counts: Some(wrong), ..correct.clone() };
            let (text, code) = run_bench(&workload, false);
            assert_eq!(code, exit::VIOLATED, "{text}");
            assert!(text.contains(&rows::format_counts(counts)), "{text}");
            let (json, code) = run_bench(&workload, true);
            assert_eq!(code, exit::VIOLATED, "{json}");
            assert_eq!(json.parse::<Value>().expect("JSON")["exit_code"], exit::VIOLATED);
        }
    }
}
