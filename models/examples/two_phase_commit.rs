//! A participant that voted yes must wait for the coordinator; shows what happens if it does not.
//! `cargo run --example two_phase_commit`

mod common;

use common::build;
use splitbrain_models::two_phase_commit::TwoPhaseCommitModel;

const DOWN: &str = "\
THE COORDINATOR STAYS DOWN

The coordinator requests votes and crashes. Two participants vote yes. They cannot rule out that
it received their votes and committed. They ask it and each other for the outcome, but no
running node knows it:
";

const RESTARTED: &str = "\
THE COORDINATOR RESTARTS

It finds its decision in its log, or aborts if there is none. Then it answers the participants:
";

const UNILATERAL: &str = "\
A PARTICIPANT THAT DOES NOT WAIT

With the bug `aborts-in-doubt`, n1 votes yes, times out and aborts. But its vote is still in
flight, and the coordinator counts it:
";

fn main() -> Result<(), String> {
    let stays_down = build(&TwoPhaseCommitModel, "crash", None, &[("restarts", 0)])?.explore();
    println!("{DOWN}\n{}", stays_down.render().ok_or("no participant is blocked")?.to_text());
    println!(
        "{RESTARTED}\n  {}\n",
        build(&TwoPhaseCommitModel, "crash", None, &[])?.explore().verdict
    );
    let unilateral = build(&TwoPhaseCommitModel, "votes", Some("aborts-in-doubt"), &[])?.explore();
    println!("{UNILATERAL}\n{}", unilateral.render().ok_or("all agree")?.to_text());
    Ok(())
}
