//! `replay`: checks whether saved counterexamples still violate their invariants.

use serde_json::{Value, json};
use splitbrain::report::{Recheck, ReplayReport};

use crate::arguments::{RecheckFlags, Replay};
use crate::files::{name_of, text_of};
use crate::print::{self, Page};
use crate::progress::{Watch, interrupted};
use crate::session::{Problem, Session, exit};

/// Replays the files. An unreadable file does not stop the others from being replayed.
pub(super) fn replay(session: &mut Session<'_>, replay: &Replay) -> Result<u8, Problem> {
    let mut code = exit::HOLDS;
    let mut values: Vec<Value> = Vec::new();
    for (place, file) in replay.files.iter().enumerate() {
        if session.closed || interrupted() {
            code = exit::graver(code, exit::INCONCLUSIVE);
            break;
        }
        let printed = text_of(file)
            .and_then(|(path, text)| Ok((replayed(session, replay, &text, &path)?, path)));
        match printed {
            Ok((report, path)) => {
                let its = code_of(&report);
                code = exit::graver(code, its);
                let mut value = serde_json::to_value(&report)?;
                value["file"] = json!(path);
                value["exit_code"] = json!(its);
                values.push(value);
                if !session.json {
                    let mut page = Page::new(session.colour);
                    print::replay::replayed(&mut page, &path, &report);
                    let gap = if place > 0 { "\n" } else { "" };
                    session.say(&format!("{gap}{}", page.done()))?;
                }
            }
            Err(problem) => {
                code = exit::MISTAKEN;
                session.remark(&format!("error: {}", problem.0));
                values.push(json!({
                    "file": name_of(file), "error": problem.0, "exit_code": exit::MISTAKEN,
                }));
            }
        }
    }
    if session.json {
        session.say_json(&json!({ "replays": values, "exit_code": code }))?;
    }
    Ok(code)
}

fn replayed(
    session: &Session<'_>,
    replay: &Replay,
    text: &str,
    path: &str,
) -> Result<ReplayReport, Problem> {
    let RecheckFlags { states, runs, accept_sample, resources } = &replay.again;
    let mut effort = states.map_or(Recheck::default(), |states| Recheck::default().states(states));
    if let Some(runs) = runs {
        effort = effort.runs(*runs);
    }
    if *accept_sample {
        effort = effort.accept_sample();
    }
    let model = crate::files::model_of(session.catalog, text, path)?;
    let mut watch = Watch::new(path, resources, session.progress)?;
    Ok(model.recheck(text, path, replay.without_bug, &effort, &mut watch)?)
}

fn code_of(report: &ReplayReport) -> u8 {
    // It is not a pass if a known bug no longer shows. A saved run without a violation is exempt.
    let bug = report.bug.as_deref().filter(|_| !report.invariant.is_empty());
    crate::session::code_of(&report.result, bug)
}
