//! Unusual parameters raise no false alarm, and a report names the assumption that they break.

use splitbrain::catalog::Request;
use splitbrain::engine::NoObserver;
use splitbrain::explore::Limits;
use splitbrain::simulate::Campaign;

use crate::catalog;

fn request(scenario: &str, settings: &[(&str, u64)]) -> Request {
    let parameters = settings.iter().map(|(name, value)| (name.to_string(), *value)).collect();
    Request { scenario: scenario.to_string(), parameters, ..Request::default() }
}

#[test]
fn searches_raise_no_false_alarm() {
    let catalog = catalog();
    for (name, request) in [
        ("raft_extensions", request("pre-vote-terms", &[("drops", 2)])),
        ("chain", request("joins", &[("spares", 1), ("crashes", 1)])),
        ("swim", request("left", &[("nodes", 5), ("suspicion", 135), ("outside", 1)])),
    ] {
        let limits = Limits { states: Some(1_000), ..Limits::default() };
        let model = catalog.model(name).expect("it is listed");
        let report = model.explore(&request, &limits, &mut NoObserver).expect("it is valid");
        assert!(report.counterexamples.is_empty(), "{name}: {}", report.verdict);
    }
}

#[test]
fn simulations_raise_no_false_alarm() {
    let catalog = catalog();
    for (name, request) in [
        ("replicated_lock", request("storm", &[("servers", 4)])),
        ("multi_leader", request("storm-merge", &[("crashes", 1)])),
    ] {
        let model = catalog.model(name).expect("it is listed");
        let report = model.simulate(&request, &Campaign::new(10, 1), None, &mut NoObserver);
        let report = report.expect("it is valid");
        assert!(report.failure.is_none(), "{name}: {}", report.verdict);
    }
}

#[test]
fn an_assumption_is_named_only_where_parameters_break_it() {
    let catalog = catalog();
    let is_named = |model, request| {
        let system = catalog.model(model).expect("it is listed").describe(&request);
        format!("{:?}", system.expect("it is valid").invariants).contains("break the assumption")
    };
    for (model, scenario, setting) in [
        ("swim", "storm-lossy", ("cut", 1)),
        ("election", "bully", ("synchrony", 0)),
        ("token_ring", "crash", ("restarts", 0)),
        ("two_phase_commit", "crash", ("restarts", 0)),
        ("write_ahead_log", "again", ("crashes", 3)),
    ] {
        assert!(is_named(model, request(scenario, &[setting])), "{model}");
        assert!(!is_named(model, request(scenario, &[])), "{model}");
    }
}
