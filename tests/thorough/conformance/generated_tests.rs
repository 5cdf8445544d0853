//! Tests generated from Raft: their coverage, their files, and their verdicts on a system.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use serde_json::Value;
use splitbrain::catalog::build;
use splitbrain::conformance::{
    GeneratedTests, Handlers, Response, Stimulus, Suite, System, TestStep, generate_tests,
};
use splitbrain::explore::Limits;
use splitbrain::explore::coverage::Category;
use splitbrain::simulate::SimulationConfig;
use splitbrain::testing::assert_reproduces;
use splitbrain::{Links, Scenario};
use splitbrain_models::raft_textbook::{RaftTextbook, RaftTextbookModel};
use test_support::engine::run_search;
use test_support::golden::{pin, pin_lines, pin_panic};

use super::raft;

const SCENARIOS: [&str; 2] = ["election", "rivals"];

static RAFT: LazyLock<GeneratedTests> = LazyLock::new(|| {
    generate_tests(&SCENARIOS.map(|name| raft(name, None)), GeneratedTests::STATES, &mut |_, _| {
        None
    })
    .expect("tests")
});

fn nodes(bug: Option<&str>) -> impl System + use<> {
    Handlers::new(raft("election", bug).protocol, 3)
}

#[test]
fn generated_tests_cover_every_arm_and_goal_of_an_exhaustive_search() {
    let normalize = |name: &str| name.to_lowercase().replace('_', "");
    let arms = RAFT
        .arms
        .iter()
        .filter_map(|arm| Some((normalize(arm.what.strip_prefix("receive ")?), arm.role.clone())));
    let arms: BTreeSet<(String, String)> = arms.collect();
    for name in SCENARIOS {
        let limits = Limits { coverage: true, keep_obsolete: true, ..Limits::default() };
        let explored = run_search(&raft(name, None), &limits);
        let coverage = explored.coverage.expect("it was asked for");
        for kind in coverage.kinds.iter().filter(|kind| kind.sort == Category::Message) {
            for (role, _) in
                coverage.variants.iter().zip(&kind.by_variant).filter(|(_, arm)| arm.calls > 0)
            {
                assert!(
                    arms.contains(&(normalize(&kind.name), role.clone())),
                    "{} at a {role}",
                    kind.name
                );
            }
        }
    }
    for what in ["crash", "restart", "timeout election", "timeout heartbeat"] {
        assert!(RAFT.arms.iter().any(|arm| arm.what == what), "{what}");
    }
    assert!(
        RAFT.goals.len() == 4 && RAFT.goals.iter().all(|(_, reached)| *reached),
        "{:?}",
        RAFT.goals
    );
    assert!(RAFT.suite.tests.len() * 10 < RAFT.cases, "{} tests", RAFT.suite.tests.len());
}

#[test]
fn the_model_passes_and_a_bug_is_reported_with_its_step_and_field() {
    RAFT.suite.assert_passes(|_| nodes(None));
    let found = RAFT.suite.replay(|_| nodes(Some("forgot-vote")));
    assert!(!found.is_empty());
    assert!(found.iter().all(|divergence| divergence.feed == Stimulus::Restart));
    pin_lines(&found);
    let found = RAFT.suite.replay(|_| nodes(Some("double-vote")));
    pin(&found[0]);
}

#[test]
fn only_the_fields_that_a_system_reports_are_compared() {
    let terms = |bug| {
        let mut nodes = nodes(bug);
        move |step: &TestStep| {
            assert_eq!(step.expect, Response::default(), "the system is not shown the answer");
            let state =
                nodes.step(step)?.state.map(|state| serde_json::json!({"term": state["term"]}));
            Ok(Response { state, ..Response::default() })
        }
    };
    RAFT.suite.assert_passes(|_| terms(None));
    let found =
        RAFT.suite.replay(|_| |_: &TestStep| -> Result<Response, String> { panic!("not yet") });
    assert_eq!(found[0].step, 1);
    pin(found[0].refused.as_ref().expect("a refusal"));
}

#[test]
fn a_system_that_reports_nothing_passes_nothing() {
    pin_panic(|| RAFT.suite.assert_passes(|_| |_: &TestStep| Ok(Response::default())));
}

#[test]
fn a_system_that_answers_only_its_start_passes_nothing() {
    pin_panic(|| {
        RAFT.suite.assert_passes(|_| {
            let mut nodes = nodes(None);
            move |step: &TestStep| match step.feed {
                Stimulus::Start => nodes.step(step),
                _ => Ok(Response::default()),
            }
        })
    });
}

#[test]
fn a_suite_whose_generation_was_stopped_does_not_pass() {
    let mut checks_at_the_end = 0;
    let generated = generate_tests(&[raft("election", None)], 50, &mut |done, all| {
        checks_at_the_end += usize::from(done == all);
        (checks_at_the_end > 3).then(|| "time is up".to_string())
    });
    let suite = generated.expect("tests").suite;
    assert!(suite.save(tempfile::tempdir().expect("a folder")).is_err());
    pin_panic(|| suite.assert_passes(|_| nodes(None)));
}

fn textbook(scenario: &str, nodes: u64) -> Scenario<RaftTextbook> {
    let nodes = [("nodes".to_string(), nodes)].into();
    build(&RaftTextbookModel, scenario, None, &nodes).expect("it is listed")
}

/// Returns whether some step delivers a message that is `wanted`, given the message, the node's
/// state before it, and the node's earlier steps.
fn delivers(suite: &Suite, wanted: fn(&TestStep, &Value, &Value, &[&TestStep]) -> bool) -> bool {
    suite.tests.iter().any(|test| {
        test.steps.iter().enumerate().any(|(index, step)| {
            let earlier: Vec<_> =
                test.steps[..index].iter().filter(|other| other.node == step.node).collect();
            let state = earlier.last().and_then(|other| other.expect.state.as_ref());
            match (&step.feed, state) {
                (Stimulus::Receive { message, .. }, Some(state)) => {
                    wanted(step, message, state, &earlier)
                }
                _ => false,
            }
        })
    })
}

#[test]
fn each_kind_of_message_arrives_stale_duplicated_and_again_after_a_restart() {
    let generated =
        generate_tests(&[textbook("replication", 3)], 3_000, &mut |_, _| None).expect("tests");
    assert_eq!(generated.late.len(), 5);
    for kind in &generated.late {
        assert!(kind.stale > 0 && kind.duplicated > 0 && kind.after_restart > 0, "{kind:?}");
    }
    // The scenario itself allows one election.
    assert!(delivers(&generated.suite, |_, message, state, _| {
        let term = message["appended"]["term"].as_u64();
        state["role"] == "leader" && term.is_some() && term < state["term"].as_u64()
    }));
    assert!(delivers(&generated.suite, |step, _, _, earlier| {
        let mut since = earlier.iter().skip_while(|other| other.feed != step.feed);
        since.any(|other| other.feed == Stimulus::Restart)
    }));
}

#[test]
fn a_candidate_that_needs_one_more_vote_gets_the_same_vote_again() {
    let generated =
        generate_tests(&[textbook("election", 5)], 1_000, &mut |_, _| None).expect("tests");
    assert!(delivers(&generated.suite, |step, message, state, earlier| {
        let vote = &message["vote"];
        (state["role"] == "candidate" && vote["granted"] == true && vote["term"] == state["term"])
            && earlier.iter().any(|other| other.feed == step.feed)
    }));
    let error =
        generate_tests(&[textbook("election", 5), textbook("rivals", 5)], 10, &mut |_, _| None);
    pin(&error.expect_err("a scenario that was asked for"));
}

#[test]
fn no_test_has_a_fault_that_the_scenario_rules_out() {
    let scenario =
        textbook("takeover", 3).links(Links::Unordered).simulation(SimulationConfig::default());
    let generated = generate_tests(&[scenario], 500, &mut |_, _| None).expect("tests");
    assert!(generated.late.iter().any(|kind| kind.stale > 0));
    let steps = generated.suite.tests.iter().flat_map(|test| &test.steps);
    assert!({ steps }.all(|step| step.feed != Stimulus::Crash));
    // A candidate sends each request once.
    assert!(!delivers(&generated.suite, |step, message, _, earlier| {
        message.get("request_vote").is_some() && earlier.iter().any(|other| other.feed == step.feed)
    }));
}

#[test]
fn a_test_of_format_1_loads_and_passes() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/thorough/conformance/format-1");
    let suite = Suite::load(folder).expect("it is version 1");
    suite.assert_passes(|test| Handlers::new(textbook("election", 3).protocol, test.nodes));
}

#[test]
fn saved_tests_replay_and_replace_only_earlier_tests() {
    let folder = tempfile::tempdir().expect("a folder");
    RAFT.suite.save(&folder).expect("it can be written");
    let mut loaded = Suite::load(&folder).expect("they were saved");
    let texts = |suite: &Suite| suite.tests.iter().map(|test| test.to_json()).collect::<Vec<_>>();
    assert_eq!(texts(&loaded), texts(&RAFT.suite));
    assert_reproduces(folder.path().join("runs"), &SCENARIOS.map(|name| raft(name, None)));

    loaded.tests.truncate(1);
    loaded.save(&folder).expect("it can be written");
    let files = |name: &str| std::fs::read_dir(folder.path().join(name)).expect("a folder").count();
    assert_eq!([files("tests"), files("runs")], [1, 1]);

    let first = folder.path().join("tests/001.json");
    for text in [
        "{}".to_string(),
        texts(&loaded)[0].replace("\"version\":1", "\"version\":2"),
        texts(&loaded)[0].replace("\"node\":\"n2\"", "\"node\":\"n3\""),
        texts(&loaded)[0].replace("\"to\":\"n", "\"to\":\"n1"),
        texts(&loaded)[0].replacen(
            "\"protocol\":",
            &format!("\"protocol\":{}", "[".repeat(100_000)),
            1,
        ),
        texts(&loaded)[0].lines().next().expect("a head").to_string() + "]}",
    ] {
        std::fs::write(&first, &text).expect("it can be written");
        pin(&Suite::load(&folder).unwrap_err());
    }
    for other in ["runs/002.json", "tests/001.json"].map(|name| folder.path().join(name)) {
        std::fs::write(&other, "mine").expect("it can be written");
        assert!(
            loaded.save(&folder).is_err()
                && std::fs::read_to_string(&other).is_ok_and(|text| text == "mine")
        );
        std::fs::remove_file(other).expect("it is there");
    }
}

#[test]
fn a_field_of_a_message_is_not_mistaken_for_its_kind() {
    let found = RAFT.suite.replay(|_| {
        let mut nodes = nodes(None);
        move |step: &TestStep| {
            let mut response = nodes.step(step)?;
            for sent in response.sends.iter_mut().flatten() {
                if let Some(term) = sent.message.pointer("/vote/term") {
                    sent.message = serde_json::json!({ "term": term });
                }
            }
            Ok(response)
        }
    });
    pin(&found[0]);
}
