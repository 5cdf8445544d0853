//! List parameters are given and shown by the names of their nodes.

use test_support::golden::pin;

use super::{parse_json, splitbrain};

#[test]
fn a_list_means_the_same_as_its_digits_and_is_shown_by_name() {
    for (scenario, name, list, number) in [
        // `election` is also the name of a model.
        ("--scenario election raft", "turns", "n0,n1,n0", 121),
        ("paxos", "turns", "p2,p1", 21),
        ("flexible_paxos", "weights", "3,1,1,1", 3111),
        ("swim", "mortal", "none", 0),
    ] {
        let run = |value: &str| {
            splitbrain(&format!("explore {scenario} --states 5 --no-save --{name} {value}")).1
        };
        assert_eq!(
            parse_json(&run(&format!("{list} --json")))["system"]["parameters"][name],
            number
        );
        let report = run(&number.to_string());
        assert!(report.contains(&format!("{name} {list}")), "{report}");
    }
}

#[test]
fn invalid_lists_are_usage_errors() {
    for arguments in [
        "raft --turns n0,,n1",
        "raft --turns n0,n3",
        "raft --turns n9",
        &format!("raft --turns {}", ["n0"; 30].join(",")),
        "paxos --turns n3",
        "paxos --turns p0,p1",
        "replicated_lock --turns none",
        "raft_extensions --transfer n0,n1",
        "lock --turns n0",
    ] {
        let (code, _, err) = splitbrain(&format!("explore {arguments}"));
        assert_eq!(code, 2, "{arguments}");
        pin(&err);
    }
}

#[test]
fn every_parameter_of_digits_is_a_list() {
    for model in splitbrain_cli::inside::catalog().models() {
        let lists = Vec::from_iter(model.list_parameters().iter().map(|list| list.name));
        let (listed, others): (Vec<_>, Vec<_>) =
            model.parameters().iter().partition(|parameter| lists.contains(&parameter.name));
        assert_eq!(listed.len(), lists.len(), "{}", model.name());
        assert!(others.iter().all(|parameter| !parameter.about.contains("digit")), "{others:?}");
    }
}
