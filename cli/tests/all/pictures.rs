//! The traces that illustrate a model follow its paper.

use serde_json::Value;
use splitbrain::engine::NoObserver;
use splitbrain::explore::Limits;
use splitbrain_cli::inside::catalog;
use test_support::engine::{explore_model, request};

use super::parse_json;

fn steps(file: &str) -> Vec<Value> {
    parse_json(file)["steps"].as_array().expect("steps").clone()
}

fn steps_to(model: &str, (scenario, goal): (&str, &str)) -> Vec<Value> {
    let catalog = catalog();
    let model = catalog.model(model).expect("it is listed");
    let file = model.run_to(&request(scenario, None), goal, &Limits::default(), &mut NoObserver);
    steps(&file.expect("it is reached"))
}

#[test]
fn an_update_passes_down_the_chain_and_is_read_at_the_tail() {
    let picture = catalog().model("chain").expect("it is listed").picture().expect("a picture");
    let steps = steps_to("chain", picture);
    assert_eq!(Vec::from_iter(steps.iter().map(|step| &step["node"])), ["n1", "n2", "n3", "n3"]);
}

#[test]
fn a_node_crashes_before_it_is_suspected() {
    assert_eq!(steps_to("phi_accrual", ("small", "crash-suspected"))[0]["act"], "crash");
}

#[test]
fn figure_8_keeps_its_scripted_order_and_has_no_stale_heartbeat() {
    let catalog = catalog();
    let raft = catalog.model("raft").expect("it is listed");
    let mut request = request("figure-8", Some("commit-old-term"));
    request.parameters.insert("scripted-heartbeat".to_string(), 1);
    let report = explore_model(raft, &request, &Limits::default());
    let steps = steps(&report.counterexamples[0].file);
    let terms = steps.iter().filter_map(|step| step.pointer("/act/deliver/message/append/term"));
    assert_eq!(Vec::from_iter(terms), [3, 3]);
    assert_eq!(steps.len(), 20);
    assert!(steps[3]["act"]["input"].is_object(), "n0 has its entry before term 2 begins");
}
