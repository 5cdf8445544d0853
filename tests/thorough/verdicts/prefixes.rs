//! Simulated runs start after the prefix of their scenario.

use splitbrain::report::Assumption;

use super::*;

fn after_a_crash(refused: std::ops::Range<u32>) -> Scenario<Parser> {
    parser(refused).faults(CRASH).after("a crash", vec![Step::new(NodeId(2), Act::Crash)])
}

#[test]
fn after_a_prefix_a_tenth_of_the_strategy_panics() {
    check(&after_a_crash(100..200)).assert_violates("no-panic");
    after_a_crash(0..0).check_using(&options().budget(0.01)).assert_holds();
}

#[test]
fn that_is_no_fix() {
    let folder = keep("prefix", check(&after_a_crash(0..1000)), "no-panic");
    assert_rejected(&folder, after_a_crash(100..200));
}

#[test]
fn a_trace_that_has_lost_the_prefix_in_shrinking_says_so() {
    let lacks_prefix = |checked: &Checked<Parser>| {
        let mut exceeded = checked.facts().exceeded_bounds.iter();
        exceeded.any(|bound| matches!(bound, Assumption::Prefix { .. }))
    };

    let shrunk = check(&after_a_crash(100..200));
    assert!(shrunk.assert_violates("no-panic").steps.iter().all(|step| step.act != Act::Crash));
    assert!(lacks_prefix(&shrunk));

    let needs_crash = Invariant::history("late", "", false, |has_crashed, observed| {
        *has_crashed |= matches!(observed, Observed::Crash { node: NodeId(2), .. });
        let is_refused = matches!(observed, Observed::Input { input: 100..200, .. });
        require(!(*has_crashed && is_refused), "it comes after the crash")
    });
    let kept = check(&after_a_crash(0..0).invariant(needs_crash));
    assert_eq!(kept.assert_violates("late").steps[0].act, Act::Crash);
    assert!(!lacks_prefix(&kept));
}

/// Requires that the first thing to happen is the crash of n2.
fn crash_comes_first() -> Invariant<Parser> {
    Invariant::history("first", "", false, |has_crashed, observed: &Observed<'_, Parser>| {
        *has_crashed |= matches!(observed, Observed::Crash { node: NodeId(2), .. });
        require(*has_crashed, "something has happened before the crash")
    })
}

#[test]
fn every_run_begins_with_the_prefix() {
    let restarts = Goal::seen("restarts", "", |_, observed: &Observed<'_, Parser>| {
        matches!(observed, Observed::Restart { node: NodeId(2), .. })
    });
    sample(&after_a_crash(0..0).invariant(crash_comes_first()).goal(restarts), 100).assert_holds();
    sample(&parser(0..0).faults(CRASH).invariant(crash_comes_first()), 5).assert_violates("first");
}

#[test]
fn a_crash_in_the_prefix_counts_among_those_that_last() {
    let most_down = |most: usize| {
        Invariant::<Parser>::nodes_capturing("down", "", move |_, nodes| {
            require(nodes.iter().filter(|node| !node.up).count() <= most, "too many are down")
        })
    };
    let stays_down = Invariant::history("stays", "", (), |(), observed: &Observed<'_, Parser>| {
        require(!matches!(observed, Observed::Restart { .. }), "a node restarts")
    });
    let scenario = after_a_crash(0..0).faults(Faults { crashes: 2, ..Faults::NONE });
    sample(&scenario.clone().invariant(most_down(2)).invariant(stays_down), 100).assert_holds();
    sample(&scenario.invariant(most_down(1)), 100).assert_violates("down");
}

#[test]
fn a_client_continues_its_script_and_waits_for_its_answer() {
    let first = Step::new(NodeId(0), Act::Input { client: ClientId(0), input: 0 });
    let last = Goal::event("last", "", |request: &u32| *request == 2);
    let scenario = worker(5000, 3).after("a request", vec![first]).goal(last);
    let once = Invariant::history("once", "", 0, |next, observed: &Observed<'_, Worker>| {
        let Observed::Input { input, .. } = *observed else { return Ok(()) };
        *next += 1;
        require(*input + 1 == *next, "a request is out of order")
    });
    sample(&scenario.invariant(once), 100).assert_holds();
}

#[test]
fn a_prefix_that_cannot_happen_is_refused() {
    let scenario = parser(0..0).after("a restart", vec![Step::new(NodeId(2), Act::Restart)]);
    assert!(!passes(|| drop(sample(&scenario, 1))));
}
