//! Campaigns that end after a given time, keep several failures, and are saved and resumed.

use std::cell::Cell;

use splitbrain::engine::{NoObserver, Observer, Progress, Shared};
use splitbrain::shrink::{Effort, shrink};
use splitbrain::simulate::{
    Campaign, CampaignState, FaultKinds, Simulation, SimulationConfig, Until, simulate,
};
use splitbrain::{Goal, Invariant, Node, NodeId, Observed, Scenario, Units, Verdict, violated};
use test_support::engine::{require, run_campaign, without_faults};
use test_support::golden::pin;
use test_support::protocols::beacon::{Beacon, Heard, beacons};

use super::measures::shop;

#[test]
fn a_campaign_by_virtual_time_ends_with_the_run_that_reaches_it() {
    let scenario = shop();
    let target = 90.s();
    let by_time = Campaign { until: Until::Lasted(target), ..Campaign::new(1, 5) };
    let whole = run_campaign(&scenario, &by_time);
    assert!(whole.lasted >= target && whole.verdict.holds(), "{}", whole.verdict);
    let one_less = run_campaign(&scenario, &Campaign::new(whole.runs - 1, 5));
    assert!(one_less.lasted < target, "{:?} after {} runs", one_less.lasted, one_less.runs);
    for threads in [2, 3] {
        let other = run_campaign(&scenario, &Campaign { threads, ..by_time.clone() });
        assert_eq!((other.runs, other.digest), (whole.runs, whole.digest), "{threads} threads");
    }
    let same = run_campaign(&scenario, &Campaign::new(whole.runs, 5));
    assert_eq!((same.digest, &same.measures), (whole.digest, &whole.measures));
}

/// Ends a campaign after a number of checks, with or without a reason, and keeps its saved state.
#[derive(Default)]
struct Stopper {
    polls: u32,
    enough_after: u32,
    aborts_after: u32,
    saves: Vec<CampaignState>,
    last: Cell<u32>,
}

impl Observer for Stopper {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        let Progress::Simulating { of, of_time, reached, goals, .. } = progress else {
            panic!("it is a simulation")
        };
        assert!(of.is_none() || of_time.is_none());
        assert!(reached <= goals);
        self.polls += 1;
        (self.polls == self.aborts_after).then(|| "requested".to_string())
    }
    fn enough(&mut self) -> bool {
        self.polls == self.enough_after
    }
    fn keep(&mut self, saved: &dyn Fn() -> CampaignState, last: bool) {
        self.saves.push(saved());
        self.last.set(self.last.get() + u32::from(last));
    }
}

#[test]
fn an_open_ended_campaign_runs_until_its_observer_ends_it_and_then_holds() {
    let scenario = shop();
    let open = Campaign { until: Until::Enough, ..Campaign::new(1, 5) };
    let mut observer = Stopper { enough_after: 3, ..Stopper::default() };
    let ended = simulate(&scenario, &open, &mut observer).expect("a valid scenario");
    assert_eq!((ended.runs, observer.last.get()), (96, 1));
    let Verdict::Holds { covered } = ended.verdict else { panic!("{}", ended.verdict) };
    pin(&covered);

    let mut observer = Stopper { aborts_after: 2, ..Stopper::default() };
    let aborted = simulate(&scenario, &open, &mut observer).expect("a valid scenario");
    assert!(
        matches!(&aborted.verdict, Verdict::Inconclusive { why: error, .. } if error == "requested")
    );
    assert_eq!(run_campaign(&scenario, &open).runs, 32, "who does not know has enough at once");
}

/// Beacons that violate one of two invariants, each for several kinds of reason.
fn failing_beacons() -> Scenario<Beacon> {
    let early =
        Invariant::history("early", "Nothing is heard.", (), |(), observed| match observed {
            Observed::Event { node: NodeId(0), event: Heard(number), .. } if *number > 90 => {
                violated(format!("n0 hears {number}"))
            }
            Observed::Event { node, event: Heard(number), .. } if *number > 90 => {
                violated(format!("{node} is told {number} by another"))
            }
            _ => Ok(()),
        });
    let late =
        Invariant::node("late", "It beats fewer than 50 times.", |_, me, node: &Node<Beacon>| {
            require(node.state.beats < 50, format_args!("{me} beats on"))
        });
    let mut scenario = beacons(3).invariant(late).invariant(early);
    *scenario.simulation_config_mut() = SimulationConfig::default()
        .lasts(5.s(), 0.s())
        .fault_kinds(FaultKinds { crashes: true, partitions: true, ..FaultKinds::NONE })
        .repeats(false);
    scenario
}

#[test]
fn failures_of_one_kind_are_kept_once_and_counted() {
    let keep_going = Campaign { keep_going: true, ..Campaign::new(200, 1) };
    let found = run_campaign(&failing_beacons(), &keep_going);
    let first = found.failure.as_ref().expect("it fails");
    assert_eq!((first.run, first.alike), (0, found.failures));
    assert!(found.others.is_empty(), "numbers and names are no difference: {:?}", found.others);

    let only = Campaign { only: Some("early".to_string()), ..keep_going };
    let found = run_campaign(&failing_beacons(), &only);
    let kinds: Vec<&str> =
        found.failure.iter().chain(&found.others).map(|one| &one.violation.reason[..]).collect();
    assert_eq!(kinds.len(), 2, "{kinds:?}");
    assert!(kinds.iter().any(|kind| kind.starts_with("n0 hears")), "{kinds:?}");
    let similar: u64 = found.failure.iter().chain(&found.others).map(|one| one.alike).sum();
    assert_eq!(similar, found.failures);
    assert!(found.others[0].replays, "each has its trace");
    let fewer = run_campaign(&failing_beacons(), &Campaign { keeps: 1, ..only.clone() });
    assert!(fewer.others.is_empty() && fewer.failures == found.failures);
    let ended = run_campaign(&failing_beacons(), &Campaign { keep_going: false, ..only });
    assert!(ended.others.is_empty() && ended.failures == 1);
}

#[test]
fn the_campaign_file_of_a_changed_model_is_refused() {
    let beating = |nodes| {
        let mut scenario = beacons(nodes);
        *scenario.simulation_config_mut() = without_faults(5.s(), 0.s());
        scenario
    };
    let mut observer = Stopper::default();
    let campaign = Campaign::new(40, 1);
    simulate(&beating(3), &campaign, &mut observer).expect("a valid scenario");
    let saved = observer.saves.pop().expect("the last ones");
    let more = Campaign { from: Some(Box::new(saved)), ..Campaign::new(80, 1) };
    assert_eq!(run_campaign(&beating(3), &more).runs, 80);
    pin(&simulate(&beating(4), &more, &mut NoObserver).expect_err("it is another model"));
}

/// Returns the verdict and everything else that a campaign file records.
fn totals<P: splitbrain::Protocol>(simulation: &Simulation<P>, last: &CampaignState) -> String {
    let runs: Vec<(u64, u64)> = simulation
        .failure
        .iter()
        .chain(&simulation.others)
        .map(|one| (one.run, one.alike))
        .collect();
    format!(
        "{} {runs:?} {}",
        simulation.verdict,
        serde_json::to_string(last).expect("serializable")
    )
}

/// Runs a campaign in one piece, and again by stopping after each batch and resuming from its
/// serialized state.
fn in_parts<P: splitbrain::Protocol>(
    scenario: &Scenario<P>,
    campaign: &Campaign,
) -> (String, String) {
    let mut observer = Stopper::default();
    let whole = simulate(scenario, campaign, &mut observer).expect("a valid scenario");
    let whole = totals(&whole, observer.saves.last().expect("its saved state"));
    let mut from: Option<Box<CampaignState>> = None;
    loop {
        let mut observer = Stopper { aborts_after: 1, ..Stopper::default() };
        let part = Campaign { from: from.clone(), ..campaign.clone() };
        let result = simulate(scenario, &part, &mut observer).expect("a valid scenario");
        let last = observer.saves.pop().expect("its saved state");
        if from.as_deref() == Some(&last) {
            return (whole, totals(&result, &last));
        }
        let text = serde_json::to_string(&last).expect("serializable");
        from = Some(Box::new(serde_json::from_str(&text).expect("its own text")));
    }
}

#[test]
fn a_resumed_campaign_gives_the_same_result_as_an_uninterrupted_one() {
    let (whole, parts) = in_parts(&shop(), &Campaign { first: 7, ..Campaign::new(150, 3) });
    assert_eq!(parts, whole);
    let by_time = Campaign { until: Until::Lasted(800.s()), ..Campaign::new(1, 3) };
    let (whole, parts) = in_parts(&shop(), &by_time);
    assert_eq!(parts, whole);
    let failing =
        Campaign { keep_going: true, only: Some("early".to_string()), ..Campaign::new(150, 1) };
    let (whole, parts) = in_parts(&failing_beacons(), &failing);
    assert!(whole.contains("early"), "{whole}");
    assert_eq!(parts, whole);
    let (whole, parts) = in_parts(&failing_beacons(), &Campaign { keep_going: false, ..failing });
    assert_eq!(parts, whole);
}

#[test]
fn the_file_of_another_campaign_is_refused() {
    let campaign = Campaign { keep_going: true, ..Campaign::new(40, 1) };
    let mut observer = Stopper::default();
    simulate(&shop(), &campaign, &mut observer).expect("a valid scenario");
    let valid = observer.saves.pop().expect("its saved state");
    let refused = |change: fn(&mut CampaignState)| {
        let mut saved = valid.clone();
        change(&mut saved);
        let from = Some(Box::new(saved));
        let error = simulate(&shop(), &Campaign { from, ..campaign.clone() }, &mut NoObserver);
        pin(&error.unwrap_err());
    };
    refused(|saved| saved.goals.clear());
    refused(|saved| saved.digest = "none".to_string());
    refused(|saved| saved.measures.counts.clear());
    refused(|saved| saved.failures = 3);
    let goal = shop().goal(Goal::nodes("other", "Another.", |_, _| true));
    let from = Some(Box::new(valid));
    let error = simulate(&goal, &Campaign { from, ..campaign }, &mut NoObserver);
    pin(&error.expect_err("another goal"));
}

/// Counts how often it is given the campaign state.
#[derive(Default)]
struct SaveCounter {
    saved: u32,
}

impl Observer for SaveCounter {
    fn look(&mut self, _: &Progress<'_>) -> Option<String> {
        None
    }
    fn keep(&mut self, _: &dyn Fn() -> CampaignState, _: bool) {
        self.saved += 1;
    }
}

#[test]
fn runs_for_shrinking_do_not_update_the_campaign_state() {
    let mut scenario = beacons(5).invariant(Invariant::nodes("few", "Few beats.", |_, nodes| {
        let beats: u32 = nodes.iter().map(|node: &Shared<Node<Beacon>>| node.state.beats).sum();
        require(beats < 40, format_args!("{beats} beats"))
    }));
    *scenario.simulation_config_mut() = without_faults(5.s(), 0.s());
    scenario = scenario.shrinks_to(1);
    let mut counter = SaveCounter::default();
    let found = simulate(&scenario, &Campaign::new(40, 1), &mut counter).expect("a valid scenario");
    let trace = found.failure.expect("they beat").trace;
    assert_eq!(std::mem::take(&mut counter.saved), 2, "after its batch, and at its end");
    // No subsequence of the trace fails, so the shrinker looks for the failure in new runs with
    // fewer nodes.
    let effort = Effort { tries: 5_000, states: 100, runs: 40 };
    let shrunk = shrink(&scenario, &trace, "few", None, effort, &mut counter).expect("it fails");
    assert!(shrunk.scenario.nodes < 5, "{} nodes", shrunk.scenario.nodes);
    assert_eq!(counter.saved, 0);
}

#[test]
fn a_run_with_too_many_steps_is_cut_short_and_proves_nothing() {
    let mut scenario = beacons(2);
    scenario.simulation_config_mut().steps = 50;
    for runs in [1, 3] {
        let Verdict::Inconclusive { why: error, .. } =
            run_campaign(&scenario, &Campaign::new(runs, 1)).verdict
        else {
            panic!("nothing is known")
        };
        pin(&error);
    }
}
