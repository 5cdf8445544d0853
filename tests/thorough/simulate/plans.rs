//! Sources of plans (fault kinds, presets and explicit plans), and the plans that are refused.

use proptest::strategy::ValueTree;
use test_support::engine::edited;
use test_support::engine::run_campaign;
use test_support::golden::{pin, pin_case};
use test_support::protocols::beacon::{Beacon, beacons, fault_free};
use test_support::protocols::executed::{receives_goal, with_clocks};

use splitbrain::engine::NoObserver;
use splitbrain::simulate::{
    Campaign, Fault, FaultKinds, Link, Loss, MinAvailable, Network, Plan, PlanTree, Plans, Preset,
    Simulation, SpecialLink, Tally, TimedFault, Topology, plan_of, plan_under, record, run,
    simulate,
};
use splitbrain::{NodeId, Scenario, Span, Units};

const A: NodeId = NodeId(0);

fn allowing(kinds: FaultKinds) -> Scenario<Beacon> {
    let mut scenario = with_clocks(40);
    scenario.nodes = 5;
    scenario = scenario.shrinks_to(5);
    scenario.clocks.of = (0..5).map(NodeId).collect();
    let config =
        scenario.simulation_config().clone().lasts(5.s(), 0.s()).fault_kinds(kinds).repeats(false);
    scenario = scenario.simulation(config);
    scenario.protocol.beats = 500;
    scenario
}

fn simulate_plans(scenario: &Scenario<Beacon>, plans: &Plans, runs: u64) -> Simulation<Beacon> {
    let campaign = Campaign { plans: plans.clone(), ..Campaign::new(runs, 1) };
    run_campaign(scenario, &campaign)
}

/// Returns which faults occurred: random loss, duplication, partitions, pauses, crashes, wipes,
/// clock faults, slowdowns.
fn faults_seen(tally: &Tally) -> [bool; 8] {
    [
        tally.lost,
        tally.duplicated,
        tally.partitions,
        tally.pauses,
        tally.crashes,
        tally.wipes,
        tally.jumps,
        tally.slowed,
    ]
    .map(|count| count > 0)
}

/// Parses a row of `.` and `x`.
fn row(text: &str) -> [bool; 8] {
    let marks: Vec<bool> = text.chars().map(|mark| mark == 'x').collect();
    marks.try_into().expect("eight marks")
}

#[test]
fn each_requested_kind_is_sampled_and_nothing_else_is() {
    let none = FaultKinds::NONE;
    for (kinds, expected) in [
        (none, "........"),
        (FaultKinds { patterns: true, ..none }, "..x....."),
        (FaultKinds { slow: true, ..none }, ".......x"),
        (FaultKinds { waves: true, ..none }, "....x..."),
        (FaultKinds { corrections: true, ..none }, "......x."),
        (FaultKinds { networks: true, ..none }, "........"),
        (FaultKinds { networks: true, loss: true, ..none }, "x......."),
        (FaultKinds { networks: true, duplication: true, ..none }, ".x......"),
    ] {
        let scenario = allowing(kinds);
        assert_eq!(
            faults_seen(&simulate_plans(&scenario, &Plans::Drawn, 20).tally),
            row(expected),
            "{kinds:?}"
        );
        let networks = (0..20).filter(|run| plan_of(&scenario, 1, *run).network.is_some()).count();
        assert_eq!(networks > 0, kinds.networks, "{kinds:?}");
        assert!(networks < 20, "{kinds:?}: not in every run");
    }
}

#[test]
fn a_preset_injects_its_faults_in_every_run() {
    for (preset, expected) in [
        (Preset::Calm, "........"),
        (Preset::Flaky, "xx.....x"),
        (Preset::Partitions, "..x....."),
        (Preset::Crashes, "....x..."),
        (Preset::Clocks, "......x."),
        (Preset::Storm, "xxxxx.xx"),
        (Preset::Jepsen, "..xxx.x."),
    ] {
        let plans = Plans::Preset(preset);
        let scenario = allowing(FaultKinds::ALL);
        assert_eq!(
            faults_seen(&simulate_plans(&scenario, &plans, 20).tally),
            row(expected),
            "{preset}"
        );
        let mut faulty = 0;
        for run in 0..20 {
            let plan = plan_under(&scenario, &plans, 1, run).expect("it is drawn");
            assert_eq!(plan.validate_for(&scenario), Ok(()), "{plan}");
            assert!(plan.faults.is_sorted_by_key(|timed| timed.at), "{plan}");
            faulty += usize::from(!plan.faults.is_empty());
        }
        let timed = !matches!(preset, Preset::Calm);
        assert_eq!(faulty >= 15, timed, "{preset}: {faulty} of 20 runs have faults");
        // No preset injects a fault that the scenario does not allow.
        let tally = simulate_plans(&allowing(FaultKinds::NONE), &plans, 20).tally;
        assert_eq!(faults_seen(&tally), row("........"), "{preset}");
    }
}

#[test]
fn a_preset_samples_each_of_its_fault_kinds() {
    let sampled = |preset| -> String {
        let scenario = allowing(FaultKinds { wipes: true, ..FaultKinds::ALL });
        let plans = Plans::Preset(preset);
        let plan = |run| plan_under(&scenario, &plans, 1, run).expect("drawn").to_toml();
        (0..60).map(plan).collect()
    };
    let partitions = &["isolate", "split", "bridge", "one_way", "circle"][..];
    for (preset, kinds) in [
        (Preset::Flaky, &["slow_node", "slow_link", "bursty", "ring", "star", "regions"][..]),
        (Preset::Partitions, partitions),
        (Preset::Crashes, &["crash", "wipe"]),
        (Preset::Clocks, &["jump", "stuck", "smear", "drift"]),
        (Preset::Jepsen, partitions),
        (Preset::Jepsen, &["pause", "crash", "jump"]),
        (Preset::Storm, partitions),
        (Preset::Storm, &["slow_node", "stuck", "wipe", "network", "pause"]),
    ] {
        let text = sampled(preset);
        for kind in kinds {
            assert!(text.contains(kind), "{preset} never samples {kind}");
        }
    }
}

#[test]
fn jepsen_faults_occur_one_at_a_time_with_pauses_between_them() {
    let scenario = allowing(FaultKinds::ALL);
    for run in 0..20 {
        let plan = plan_under(&scenario, &Plans::Preset(Preset::Jepsen), 1, run).expect("drawn");
        let mut last = Span::ZERO;
        for timed in &plan.faults {
            let together = timed.at == last;
            assert!(together || timed.at >= last + timed.lasts, "{plan}");
            last = if together { last } else { timed.at };
        }
        let begins = plan.faults.first().map(|timed| timed.at);
        assert!(begins.is_some_and(|at| at >= plan.stormy / 4), "{plan}");
    }
}

#[test]
fn runs_use_an_explicit_plan_and_sample_the_rest_from_their_number() {
    let scenario = beacons(3);
    let plan = Plan { loss: 200_000, ..fault_free() }.fault(95.ms(), 210.ms(), Fault::Isolate(A));
    let plans = Plans::Given(Box::new(plan.clone()));
    for run in 0..3 {
        assert_eq!(plan_under(&scenario, &plans, 7, run), Ok(plan.clone()));
    }
    let all = simulate_plans(&scenario, &plans, 3);
    assert_eq!(all.tally.partitions, 3);
    let each: Vec<u64> =
        (0..3).map(|number| record(&scenario, &plan, (1, number), None).0.tally.lost).collect();
    assert_eq!(all.tally.lost, each.iter().sum::<u64>());
    assert!(each[0] != each[1] || each[1] != each[2], "what is lost differs: {each:?}");
    // The failing run can be repeated from its plan, seed and number.
    let mut silent = scenario.clone();
    silent.protocol.beats = 10;
    let config = silent.simulation_config().clone().lasts(1.s(), 1.s()).progress(receives_goal());
    silent = silent.simulation(config);
    let failure = simulate_plans(&silent, &plans, 3).failure.expect("nothing is said in the end");
    assert_eq!((&failure.plan, failure.run), (&plan, 0));
}

#[test]
fn shrinking_removes_a_network_that_the_failure_does_not_need() {
    let network = Network::preset("lossy");
    let plan = Plan { network, ..fault_free() }.fault(95.ms(), 210.ms(), Fault::Isolate(A));
    let simplest = |fails: &dyn Fn(&Tally) -> bool| {
        let fails = |plan: &Plan| fails(&run(&beacons(3), plan, 1).tally);
        assert!(fails(&plan));
        let mut tree = PlanTree::new(plan.clone());
        let mut more = tree.simplify();
        while more {
            let now = tree.current();
            more = if fails(&now) {
                tree.simplify()
            } else {
                let changed = tree.complicate();
                assert_eq!(changed, tree.current() != now, "as proptest asks of its trees");
                changed
            };
        }
        tree.current()
    };
    let cut = simplest(&|tally| tally.cut > 0);
    assert_eq!((cut.network, cut.faults.len()), (None, 1));
    let lost = simplest(&|tally| tally.lost > 0);
    assert_eq!((lost.network.is_some(), lost.faults.len()), (true, 0));
}

#[test]
fn a_plan_that_does_not_fit_the_scenario_is_refused_with_its_line() {
    let mut scenario = beacons(3).may_crash([A]);
    scenario.clocks.of = vec![A];
    let mut lossless = beacons(3).lost_only_when_down();
    lossless.clocks.of = vec![A];
    let fault = |fault: &str| {
        format!("stormy = \"9s\"\n[[faults]]\nat = \"1s\"\nlasts = \"1s\"\nfault = {fault}\n")
    };
    let network = |topology: &str, special: &str| {
        let link = "{ latency = { constant = \"1ms\" } }";
        let special = match special {
            "" => String::new(),
            ends => format!(", special = [{{ {ends}, link = {link} }}]"),
        };
        format!("stormy = \"9s\"\nnetwork = {{ topology = {topology}, link = {link}{special} }}\n")
    };
    let lossy = || "stormy = \"9s\"\nnetwork = \"lossy\"".to_string();
    let mut fault_free = beacons(3);
    let config =
        fault_free.simulation_config().clone().fault_kinds(FaultKinds::NONE).repeats(false);
    fault_free = fault_free.simulation(config);
    fault_free.clocks.of = vec![A];
    for (scenario, text, line) in [
        (&scenario, fault("{ isolate = \"n3\" }"), Some(2)),
        (&scenario, fault("{ split = [\"n0\", \"n7\"] }"), Some(2)),
        (&scenario, fault("{ crash = \"n1\" }"), Some(2)),
        (&scenario, fault("{ wipe = \"n2\" }"), Some(2)),
        (&scenario, fault("{ stuck = \"n1\" }"), Some(2)),
        (&scenario, "stormy = \"9s\"\n\n[[clocks]]\nnode = \"n2\"".into(), Some(3)),
        (&scenario, network("{ star = \"n3\" }", ""), Some(2)),
        (&scenario, network("{ star = \"n0\" }", "from = \"n1\", to = \"n2\""), Some(2)),
        (&lossless, fault("{ isolate = \"n0\" }"), Some(2)),
        (&lossless, "stormy = \"9s\"\nloss = 5".into(), None),
        (&lossless, lossy(), Some(2)),
        (&scenario, fault("{ wipe = \"n0\" }"), Some(2)),
        (&fault_free, fault("{ crash = \"n0\" }"), Some(2)),
        (&fault_free, fault("{ isolate = \"n0\" }"), Some(2)),
        (&fault_free, fault("{ pause = \"n0\" }"), Some(2)),
        (&fault_free, fault("{ stuck = \"n0\" }"), Some(2)),
        (&fault_free, "stormy = \"9s\"\n[[clocks]]\nnode = \"n0\"".into(), Some(2)),
        (&fault_free, "stormy = \"9s\"\nloss = 5".into(), None),
        (&fault_free, "stormy = \"9s\"\nduplication = 5".into(), None),
        (&fault_free, lossy(), Some(2)),
    ] {
        let error = Plan::from_toml_for(&text, scenario).expect_err(&text);
        assert_eq!(error.line, line, "{text}\n{error}");
        pin_case(&text, &error);
        let plan = Plan::from_toml(&text).expect("it would fit another scenario");
        assert_eq!(plan.validate_for(scenario).expect_err("it does not fit").why, error.why);
        let campaign = Campaign { plans: Plans::Given(Box::new(plan)), ..Campaign::new(1, 1) };
        let refused = simulate(scenario, &campaign, &mut NoObserver).expect_err("the same");
        assert!(refused.to_string().contains(&error.why), "{refused}");
    }
    for text in [fault("{ crash = \"n0\" }"), lossy(), network("\"ring\"", "")] {
        assert!(Plan::from_toml_for(&text, &scenario).is_ok(), "{text}");
    }
}

#[test]
fn a_plan_has_no_more_clients_than_the_scenario() {
    let mut scenario = beacons(3);
    let config = scenario.simulation_config().clone().clients(2, |_, _, _| None);
    scenario = scenario.simulation(config);
    let read = |text: &str| Plan::from_toml_for(text, &scenario);
    assert_eq!(read("stormy = \"1s\"").expect("a plan").workload.clients, 2);
    let many = read("stormy = \"1s\"\nworkload = { clients = 5 }").expect_err("too many");
    pin(&many.why);
}

#[test]
fn special_links_and_loss_are_part_of_a_plan() {
    // A plan with a network is plain data: it can be written, read back and run with the same
    // result.
    let link =
        Link { loss: Loss::Independent(300_000), ..Link::with_latency(fault_free().latency) };
    let special = SpecialLink { from: A, to: NodeId(1), link: link.clone() };
    let network = Network { topology: Topology::Ring, link, special: vec![special] };
    let plan = Plan { network: Some(network), ..fault_free() };
    let again = Plan::from_toml(&plan.to_toml()).expect("as written");
    assert_eq!(run(&beacons(4), &plan, 3), run(&beacons(4), &again, 3));
    assert!(run(&beacons(4), &plan, 3).tally.lost > 0);
}

#[test]
fn keeping_a_majority_removes_only_the_faults_that_would_break_it() {
    let all = FaultKinds { wipes: true, ..FaultKinds::ALL };
    let kinds = FaultKinds { patterns: true, waves: true, networks: true, ..all };
    let free = allowing(kinds);
    for (keeps, min) in [(MinAvailable::Majority, 3), (MinAvailable::AtLeast(4), 4)] {
        let mut kept = free.clone();
        let config = kept.simulation_config().clone().keeps(keeps);
        kept = kept.simulation(config);
        let mut omitted = 0;
        for run in 0..60 {
            let (plan, sampled) = (plan_of(&kept, 1, run), plan_of(&free, 1, run));
            assert_eq!(plan.validate_for(&kept), Ok(()), "{plan}");
            let mut rest = sampled.faults.iter();
            assert!(plan.faults.iter().all(|timed| rest.any(|other| other == timed)), "{plan}");
            omitted += sampled.faults.len() - plan.faults.len();
            assert_eq!(Plan { faults: sampled.faults.clone(), ..plan.clone() }, sampled);
            // Count the crashed and paused nodes each time that another one stops.
            let stops =
                |fault: &Fault| matches!(fault, Fault::Crash(_) | Fault::Pause(_) | Fault::Wipe(_));
            for timed in plan.faults.iter().filter(|timed| stops(&timed.fault)) {
                let is_active = |other: &&TimedFault| {
                    other.at <= timed.at && timed.at < other.at + other.lasts && stops(&other.fault)
                };
                let mut names: Vec<String> = plan
                    .faults
                    .iter()
                    .filter(is_active)
                    .map(|other| format!("{:?}", other.fault))
                    .collect();
                for name in &mut names {
                    *name = name.chars().filter(char::is_ascii_digit).collect();
                }
                names.sort();
                names.dedup();
                assert!(5 - names.len() >= min, "{plan}");
            }
        }
        assert!(omitted > 60, "{keeps:?}: {omitted}");
    }
}

#[test]
fn a_plan_that_leaves_too_few_nodes_is_refused_with_the_moment_and_its_line() {
    let mut scenario = beacons(3);
    let config = scenario.simulation_config().clone().keeps(MinAvailable::Majority);
    scenario = scenario.simulation(config);
    let text = r#"
        stormy = "9s"
        [[faults]]
        at = "1s"
        lasts = "2s"
        fault = { crash = "n0" }
        [[faults]]
        at = "2s"
        lasts = "5s"
        fault = { isolate = "n1" }
    "#;
    let error = Plan::from_toml_for(text, &scenario).expect_err("n2 is alone");
    assert_eq!(error.line, Some(7), "{error}");
    pin(&error.why);
    assert!(Plan::from_toml_for(text, &beacons(3)).is_ok(), "others keep nothing");
    let disjoint = text.replace("at = \"2s\"", "at = \"3s\"");
    assert!(Plan::from_toml_for(&disjoint, &scenario).is_ok(), "one after the other");
}

/// Covers every plan, fault, latency and topology in docs/plans.md.
#[test]
fn the_plans_in_the_docs_parse() {
    let page = include_str!("../../../docs/plans.md");
    let plans: Vec<&str> = page.split("```toml\n").skip(1).collect();
    assert_eq!(plans.len(), 4);
    for text in plans {
        let text = text.split("```").next().expect("its end");
        Plan::from_toml(text).unwrap_or_else(|error| panic!("{error}\n{text}"));
    }
    let rows: Vec<&str> = page.split("\n| `{ ").skip(1).collect();
    assert_eq!(rows.len(), 16 + 8, "faults and latencies");
    for (at, row) in rows.into_iter().enumerate() {
        let value = row.split("` |").next().expect("its end");
        let text = match at {
            ..16 => format!("[[faults]]\nat = \"1s\"\nlasts = \"1s\"\nfault = {{ {value}"),
            _ => format!("latency = {{ {value}"),
        };
        let read = Plan::from_toml(&format!("stormy = \"9s\"\n{text}"));
        read.unwrap_or_else(|error| panic!("{error}\n{text}"));
    }
    for name in Network::PRESETS.into_iter().chain(Preset::ALL.map(Preset::name)) {
        assert!(page.contains(&format!("`{name}`")), "{name} is not on the page");
    }
}

#[test]
fn plans_for_the_largest_cluster_are_valid() {
    let scenario = edited(allowing(FaultKinds::ALL), |it| it.nodes = 255);
    for run in 0..200 {
        splitbrain::simulate::plan_of(&scenario, 1, run).validate_for(&scenario).expect("a plan");
    }
}
