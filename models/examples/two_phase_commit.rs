//! A participant that voted yes must wait for the coordinator; shows what happens if it does not.
//! `cargo run --example two_phase_commit`

use std::collections::BTreeMap;

use splitbrain::Scenario;
use splitbrain::catalog::build;
use splitbrain_models::two_phase_commit::{TwoPhaseCommit, TwoPhaseCommitModel};

const DOWN: &str = "\
THE COORDINATOR STAYS DOWN

The coordinator asks for votes, and crashes. Two participants vote yes. For all they know, it has
their votes and has committed. So they ask, each other as well, and nobody can answer:
";

const BACK: &str = "\
IT COMES BACK

Then it finds its decision in its log, or none and aborts; and whoever asks is told:
";

const ALONE: &str = "\
WHO DOES NOT WAIT

With the bug `aborts-in-doubt` n1 votes yes, times out, and aborts. But its vote is
in flight, and counts:
";

fn main() -> Result<(), String> {
    let stays_down = scenario("crash", None, &[("restarts", 0)])?.explore();
    println!("{DOWN}\n{}", stays_down.story().ok_or("nobody is blocked")?.to_text());
    println!("{BACK}\n  {}\n", scenario("crash", None, &[])?.explore().verdict);
    let alone = scenario("votes", Some("aborts-in-doubt"), &[])?.explore();
    println!("{ALONE}\n{}", alone.story().ok_or("all agree")?.to_text());
    Ok(())
}

fn scenario(
    name: &str,
    bug: Option<&str>,
    settings: &[(&str, u64)],
) -> Result<Scenario<TwoPhaseCommit>, String> {
    let given: BTreeMap<String, u64> =
        settings.iter().map(|(name, value)| ((*name).to_string(), *value)).collect();
    build(&TwoPhaseCommitModel, name, bug, &given).map_err(|misfit| misfit.to_string())
}
