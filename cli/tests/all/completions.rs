//! Shell completions.

fn script(shell: &str) -> String {
    super::splitbrain(&format!("completions {shell}")).1
}

/// Returns bash's completions for the last word.
#[cfg(unix)]
fn completions(script: &std::path::Path, expected: &[&str]) -> Vec<String> {
    use test_support::deadline::TimedCommand;

    let complete = ". \"$0\"; COMP_WORDS=(\"$@\"); COMP_CWORD=$(($# - 1))\n\
                    _splitbrain \"$1\" \"${COMP_WORDS[$COMP_CWORD]}\" \"${COMP_WORDS[$((COMP_CWORD - 1))]}\"\n\
                    printf '%s\\n' \"${COMPREPLY[@]}\"";
    let mut bash = std::process::Command::new("bash");
    bash.args(["-c", complete]).arg(script).args(expected);
    super::decode(bash.output_in_time()).1.lines().map(str::to_string).collect()
}

#[cfg(unix)]
#[test]
fn bash_completes_names_of_the_given_model() {
    let dir = tempfile::tempdir().expect("a folder");
    let file = dir.path().join("splitbrain.bash");
    std::fs::write(&file, script("bash")).expect("written");
    for (line, names) in [
        ("splitbrain explore multi", "multi_leader multi_paxos"),
        ("splitbrain explore lock --scenario re", "release renewal reads restart"),
        ("splitbrain simulate lock --scenario ", "storm"),
        ("splitbrain check --json raft --bug forg", "forgot-vote"),
        ("splitbrain show lock --bug token", "token-ge token-reset"),
        ("splitbrain reach raft se", "second-leader"),
        ("splitbrain simulate raft --preset c", "calm clocks crashes"),
        ("splitbrain explore lock --only mut", "mutual-exclusion"),
        ("splitbrain explore lock --ti", "--ticks --time"),
        ("splitbrain check --al", "--all --allow"),
        ("splitbrain help com", "completions"),
        ("splitbrain check-", "check-isolation check-log"),
    ] {
        let mut found = completions(&file, &line.split(' ').collect::<Vec<_>>());
        found.sort();
        let mut names: Vec<&str> = names.split(' ').collect();
        names.sort_unstable();
        assert_eq!(found, names, "{line}");
    }
}

#[test]
fn zsh_and_fish_have_the_same_completions() {
    let (zsh, fish) = (script("zsh"), script("fish"));
    for part in [
        "'multi_paxos:",
        ":(small crash restart release renewal copies reads three wide ",
        ":(calm flaky partitions crashes clocks storm jepsen)",
        ":(command-committed command-twice-in-log committed-everywhere leader-elected second-leader ",
    ] {
        assert!(zsh.contains(part), "{part}");
    }
    let lock_condition =
        "__fish_splitbrain_using_subcommand show; and __fish_seen_subcommand_from lock\"";
    let raft_condition =
        "__fish_splitbrain_using_subcommand reach; and __fish_seen_subcommand_from raft\"";
    for part in [
        format!(
            "{lock_condition} -l bug -d 'Describe this bug' -r -f -a \"no-fencing\\t''\ntoken-ge\\t''"
        ),
        format!("{raft_condition} -f -a \"second-leader\""),
    ] {
        assert!(fish.contains(&part), "{part}");
    }
}
