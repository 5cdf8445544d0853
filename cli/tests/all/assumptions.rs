//! A correct protocol fails if a parameter breaks its assumption.

use super::{parse_json, splitbrain_in};

#[test]
fn a_broken_assumption_has_a_short_counterexample_that_replays() {
    for (arguments, invariant, steps) in [
        ("chain --suspect-tail 1", "linearizability", 5),
        ("lock --excess-skew 1", "mutual-exclusion", 7),
        ("raft --wipes 1", "election-safety", 8),
    ] {
        let dir = tempfile::tempdir().expect("a folder");
        let run = |command: &str| {
            let (code, out, err) = splitbrain_in(dir.path(), command);
            assert_eq!(code, 1, "{command}: {out}{err}");
            parse_json(&out)
        };
        let found = &run(&format!("explore {arguments} --save DIR --json"))["counterexamples"][0];
        assert_eq!(found["invariant"], invariant);
        assert_eq!(found["steps"], steps, "{arguments}");

        let replayed = run(&format!("replay {} --json", found["saved"].as_str().expect("a path")));
        assert_eq!(replayed["replays"][0]["as_recorded"], true, "{replayed}");
    }
}
