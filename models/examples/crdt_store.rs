//! A keyed store that gossips: the cost of push, pull and push-pull, and what a digest must record.
//! `cargo run --example crdt_store`

mod common;

use common::{build, trace_to_goal};
use splitbrain::explain::RenderedTrace;
use splitbrain_models::crdt_store::CrdtStoreModel;

const COST: &str = "\
THE COST OF CONVERGENCE

During a partition, each of two replicas has updated a counter, a, and a set, b. These are the
fewest steps until both have all updates, and the messages that they send:

             steps   messages   of them digests alone";

const COST_NOTES: &str = "
Push sends the whole state, one message each way, however little is missing. With pull, a
replica sends a digest and receives what it lacks, so each replica must ask once. Push-pull
needs one request for both directions.";

const PUSH_PULL_NOTES: &str = "
A digest is short: n0:2 stands for the first two updates of n0, whatever their keys. The reply
carries the missing updates and the responder's own digest.";

const GAP: &str = "
A LOST UPDATE MESSAGE

Each update is sent to the other replica at once, and may be lost. n0 updates a and then b, and
only the second update arrives.
";

const GAP_NOTES: &str = "
n1 has seen n0.2 but not n0.1. Its digest records that gap, so n0 replies with a. A version
vector records only each replica's last update. It would claim that both were seen, and the
first would never be resent. That is the bug `version-vector-gap`.";

fn main() -> Result<(), String> {
    println!("{COST}");
    for name in ["push", "pull", "push-pull"] {
        println!("{name:<10}{}", cost(&convergence(name)?));
    }
    println!("{COST_NOTES}\n");
    show(&convergence("push-pull")?, PUSH_PULL_NOTES);
    println!("{GAP}");
    show(&gap()?, GAP_NOTES);
    Ok(())
}

/// Returns a shortest trace in which the replicas converge after concurrent updates.
fn convergence(name: &str) -> Result<RenderedTrace, String> {
    trace_to_goal(&build(&CrdtStoreModel, name, None, &[("updates", 2)])?, "in-step")
}

/// Returns a trace in which n0's first update is lost and its second arrives.
fn gap() -> Result<RenderedTrace, String> {
    trace_to_goal(&build(&CrdtStoreModel, "mail", None, &[])?, "gap")
}

/// Formats the numbers of steps, messages and digests in a trace.
fn cost(trace: &RenderedTrace) -> String {
    let sent: Vec<&str> =
        trace.steps.iter().flat_map(|step| &step.sends).map(|sent| &sent.message[..]).collect();
    let digests = sent.iter().filter(|message| message.starts_with("Digest")).count();
    format!("{:>8}{:>11}{digests:>14}", trace.steps.len(), sent.len())
}

/// Prints a trace as a list of steps and as a diagram, followed by a commentary.
fn show(trace: &RenderedTrace, notes: &str) {
    println!("{}\n\n{}{notes}", trace.steps_in_words().join("\n"), trace.to_text());
}
