//! The CASPaxos example is linearizable, and both engines catch each of its bugs.

#[path = "../../../examples/caspaxos.rs"]
#[expect(dead_code, reason = "the tests do what its `main` does")]
mod example;

use example::{Bug, CasPaxos, crash, random, reads, retry};
use splitbrain::invariants::{CasRegister, Linearizable};
use splitbrain::{ClientId, Invariant, InvariantResult, NodeId, Observed};

const SOURCE: &str = include_str!("../../../examples/caspaxos.rs");
const PAGE: &str = include_str!("../../../docs/modelling.md");

#[test]
fn caspaxos_is_linearizable() {
    for (scenario, states) in [(retry(None), 12_996), (reads(None), 30_002), (crash(None), 8_097)] {
        let checked = scenario.explore();
        checked.assert_holds();
        assert_eq!(checked.covered.states, states, "{}", scenario.name);
    }
    random(None).simulate(100, 1).assert_holds();
}

#[test]
fn both_engines_catch_each_bug() {
    for (bug, scenario, steps) in [
        (Bug::AppliesRetryTwice, retry as fn(_) -> _, 8),
        (Bug::ReadSkipsAccept, reads, 9),
        (Bug::ForgetsAccepted, crash, 12),
    ] {
        let explored = scenario(Some(bug)).explore();
        assert_eq!(explored.assert_violates("linearizable").steps.len(), steps, "{bug:?}");
        random(Some(bug)).simulate(2_000, 1).assert_violates("linearizable");
    }
}

type ByAttempt = Linearizable<CasRegister<u8>, ClientId>;

fn observe_attempts(monitor: &mut ByAttempt, observed: &Observed<'_, CasPaxos>) -> InvariantResult {
    match observed {
        Observed::Input { input, .. } => monitor.invoke(input.client, input.operation),
        Observed::Event { event, .. } => monitor.respond(event.request.client, event.output)?,
        Observed::Crash { .. } | Observed::Restart { .. } => {}
    }
    Ok(())
}

#[test]
fn a_monitor_without_request_numbers_misjudges_retries() {
    let explore = |bug, observe: fn(&mut ByAttempt, &Observed<'_, CasPaxos>) -> InvariantResult| {
        let invariant =
            Invariant::history("by-attempt", "By attempt.", ByAttempt::default(), observe);
        let mut scenario = retry(bug);
        scenario.invariants = vec![invariant];
        scenario.explore()
    };
    // It rejects the correct protocol: a response to the first attempt does not match the second.
    explore(None, observe_attempts).assert_violates("by-attempt");
    // If the client listens only to its last attempt, the monitor accepts the bug.
    let last_attempt_only: fn(&mut _, &Observed<'_, _>) -> _ = |monitor, observed| match observed {
        Observed::Event { node: NodeId(0), .. } => Ok(()),
        _ => observe_attempts(monitor, observed),
    };
    explore(Some(Bug::AppliesRetryTwice), last_attempt_only).assert_holds();
}

#[test]
fn the_page_quotes_the_output() {
    assert!(SOURCE.lines().count() < 250);
    let verdict = retry(Some(Bug::AppliesRetryTwice)).explore().verdict.to_string();
    let page = PAGE.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(page.contains(&verdict), "{verdict}");
}
