//! The `bench` command, which compares engines.

use serde_json::{Value, json};
use splitbrain_cli::inside::{Bench, Page, Problem, Session, exit};

use crate::engines::Engine;
use crate::measure::Outcome;
use crate::print;
use crate::rows::{self, Row};
use crate::works::{self, WORKS, Work};

/// Measures every engine on each selected workload.
pub(crate) fn bench(session: &mut Session<'_>, options: &Bench) -> Result<u8, Problem> {
    if let Some([work, engine]) = options.row.as_deref() {
        let row = rows::here(works::work(work).map_err(Problem)?, engine).map_err(Problem)?;
        session.say(&format!("{}\n", serde_json::to_string(&row)?))?;
        return Ok(exit::HOLDS);
    }
    let chosen = works::chosen(&options.works, options.short, options.long).map_err(Problem)?;
    if options.list {
        return list(
            session,
            if options.works.is_empty() { WORKS.iter().collect() } else { chosen },
        );
    }
    if chosen.is_empty() {
        let message =
            "no size of this workload is selected; pass --long, or name a size from --list";
        return Err(Problem(message.to_string()));
    }
    table(session, options, &chosen, rows::apart)
}

/// Measures every row and prints the table. The exit code reports whether the counts agree.
fn table(
    session: &mut Session<'_>,
    options: &Bench,
    chosen: &[&Work],
    measure: impl Fn(&Work, Engine) -> Row,
) -> Result<u8, Problem> {
    let mut done = Vec::new();
    for work in chosen {
        let rows = rows_of(session, options, work, &measure);
        let differences = rows::differences(work, &rows);
        if !session.json {
            let mut page = Page::new(session.colour);
            print::work(&mut page, work, &rows, &differences);
            session.say(&page.done())?;
        }
        done.push((work, rows, differences));
    }
    if !session.json {
        let mut page = Page::new(session.colour);
        print::legend(&mut page);
        session.say(&page.done())?;
    }
    let code = done.iter().map(|(_, rows, differences)| code_of(rows, differences));
    let code = code.fold(exit::HOLDS, exit::graver);
    if session.json {
        let works: Vec<Value> = done
            .iter()
            .map(|(work, rows, differences)| in_json(work, rows, differences))
            .collect::<Result<_, _>>()?;
        session.say_json(&json!({ "works": works, "exit_code": code }))?;
    }
    Ok(code)
}

/// Measures the rows of one workload, and reports progress as each starts.
fn rows_of(
    session: &mut Session<'_>,
    options: &Bench,
    work: &Work,
    measure: impl Fn(&Work, Engine) -> Row,
) -> Vec<Row> {
    let engines = work.engines(options.long, options.only_ours);
    let mut runs = vec![Vec::new(); engines.len()];
    // The engines take turns, so that a change in the machine's load affects all of them.
    for _ in 0..options.repeat {
        for (&engine, runs) in engines.iter().zip(&mut runs) {
            if session.progress {
                session.remark(&format!("{}: running {}", work.name, engine.name()));
            }
            runs.push(measure(work, engine));
        }
    }
    runs.into_iter().map(rows::median).collect()
}

/// Returns the exit code: violated if counts differ, inconclusive if a row failed.
fn code_of(rows: &[Row], differences: &[String]) -> u8 {
    let failed = rows.iter().any(|row| matches!(row.outcome, Outcome::Failed { .. }));
    match (differences.is_empty(), failed) {
        (false, _) => exit::VIOLATED,
        (true, true) => exit::INCONCLUSIVE,
        (true, false) => exit::HOLDS,
    }
}

fn in_json(work: &Work, rows: &[Row], differences: &[String]) -> Result<Value, Problem> {
    let rows = rows.iter().map(|row| {
        let mut value = serde_json::to_value(row)?;
        value["slower"] = json!(rows::slower(row, rows));
        value["scaling"] = json!(rows::scaling(row, rows));
        Ok(value)
    });
    Ok(json!({
        "work": work.name, "kind": work.kind, "about": work.about, "published": work.counts,
        "rows": rows.collect::<Result<Vec<Value>, Problem>>()?, "differences": differences,
    }))
}

fn list(session: &mut Session<'_>, chosen: Vec<&Work>) -> Result<u8, Problem> {
    if session.json {
        let works: Result<Vec<Value>, Problem> =
            chosen.into_iter().map(|work| in_json(work, &[], &[])).collect();
        session.say_json(&json!({ "works": works? }))?;
    } else {
        let mut page = Page::new(session.colour);
        print::list(&mut page, &chosen);
        session.say(&page.done())?;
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
        assert_eq!(code_of(&unavailable, &[]), exit::HOLDS);
        assert_eq!(code_of(&failed, &[]), exit::INCONCLUSIVE);
        assert_eq!(code_of(&failed, &[why()]), exit::VIOLATED);
    }

    /// Runs the command on a workload in this process, and returns its output and exit code.
    fn run_bench(work: &Work, json: bool) -> (String, u8) {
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
        let catalog = splitbrain_models::catalog();
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let mut session = Session::new("splitbrain", "0", &catalog, &common, &mut out, &mut err);
        let measure = |work: &Work, engine| Row::new(engine, search(work.subject, engine));
        let code = table(&mut session, &options, &[work], measure).expect("a table");
        (String::from_utf8(out).expect("text"), code)
    }

    #[test]
    fn counts_that_differ_from_the_published_ones_fail_the_command() {
        let right = works::work("register-whole-2x2").expect("a work").clone();
        let counts = right.counts.expect("they are known");
        let (text, code) = run_bench(&right, false);
        assert_eq!(code, exit::HOLDS, "{text}");
        assert!(!text.contains("state spaces differ"), "{text}");
        for wrong in [
            Counts { states: counts.states + 1, ..counts },
            Counts { transitions: counts.transitions - 1, ..counts },
            Counts { depth: Some(3), ..counts },
        ] {
            let work = Work { counts: Some(wrong), ..right.clone() };
            let (text, code) = run_bench(&work, false);
            assert_eq!(code, exit::VIOLATED, "{text}");
            assert!(text.contains("splitbrain counts 544 states, 874 transitions"), "{text}");
            let (json, code) = run_bench(&work, true);
            assert_eq!(code, exit::VIOLATED, "{json}");
            assert!(json.contains("\"exit_code\": 1"), "{json}");
        }
    }
}
