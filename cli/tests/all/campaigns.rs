//! Long simulations: when they stop, which failures they keep, how they resume from a campaign
//! file, and their HTML report.

use std::path::Path;

use serde_json::Value;

use super::{Answer, as_uninterrupted, toy_in};

fn answer(folder: &Path, arguments: &str) -> Answer {
    as_uninterrupted(toy_in(folder, arguments))
}

fn in_json(folder: &Path, arguments: &str) -> Value {
    let (_, out, err) = answer(folder, &format!("{arguments} --json"));
    serde_json::from_str(&out).unwrap_or_else(|error| panic!("{arguments}: {error}: {out}{err}"))
}

fn folder() -> tempfile::TempDir {
    tempfile::tempdir().expect("a folder")
}

#[test]
fn a_campaign_ends_by_the_clock_or_by_virtual_time_and_holds() {
    let folder = folder();
    let (code, out, _) = answer(folder.path(), "simulate toy --for 1s --threads 1");
    assert_eq!(code, 0, "an open campaign asks for no number of runs: {out}");
    assert!(out.contains("  covered       ") && !out.contains(" of 10,000 runs"), "{out}");

    let virtually = |threads: u8| {
        in_json(folder.path(), &format!("simulate toy --virtual-time 10m --threads {threads}"))
    };
    let one = virtually(1);
    assert!(one["virtual_micros"].as_u64() >= Some(600_000_000), "{one}");
    assert_eq!(one.to_string(), virtually(2).to_string());
    let runs = one["runs"].as_u64().expect("a number");
    let by_runs = in_json(folder.path(), &format!("simulate toy --runs {runs}"));
    assert_eq!(by_runs.to_string(), one.to_string(), "which are the first {runs}");
    let less = in_json(folder.path(), &format!("simulate toy --runs {}", runs - 1));
    assert!(less["virtual_micros"].as_u64() < Some(600_000_000), "{less}");
}

#[test]
fn flags_that_do_not_go_together_are_refused() {
    for (arguments, words) in [
        ("--for 10", "such as 90s, 10m, 2h or 30d"),
        ("--for 0s", "such as 90s, 10m, 2h or 30d"),
        ("--virtual-time soon", "such as 90s, 10m, 2h or 30d"),
        ("--virtual-time 99999999999999d", "such as 90s, 10m, 2h or 30d"),
        ("--for 1s --runs 3", "cannot be used with"),
        ("--virtual-time 1h --runs 3", "cannot be used with"),
        ("--for 1s --virtual-time 1h", "cannot be used with"),
        ("--for 1s --time 1s", "cannot be used with"),
        ("--failures 0", "invalid value '0'"),
    ] {
        let (code, out, err) = answer(Path::new("none"), &format!("simulate toy {arguments}"));
        assert_eq!((code, out.as_str()), (2, ""), "{arguments}: {err}");
        assert!(err.contains(words), "{arguments}: {err}");
    }
}

#[test]
fn failures_of_one_kind_are_counted_and_reported_once() {
    let folder = folder();
    // This bug causes only one kind of failure.
    let found = "simulate toy --bug forgets-holder --runs 200 --failures 3 --save DIR";
    let report = in_json(folder.path(), found);
    assert_eq!(report["failure"]["alike"], report["failures"], "{report}");
    assert!(report.get("other_failures").is_none(), "one kind: {report}");
    assert_eq!(report["runs"], 200, "it went on");
    let (code, out, _) = answer(folder.path(), found);
    assert_eq!(code, 1);
    assert!(!out.contains("kinds of failure"), "{out}");
}

#[test]
fn a_campaign_resumes_from_its_file() {
    let folder = folder();
    for arguments in [
        "simulate toy --seed 4",
        "simulate toy --preset crashes",
        "simulate toy --bug always-grants --keep-going --no-save",
        "simulate toy --bug forgets-holder --no-save --first-run 5",
    ] {
        let whole = answer(folder.path(), &format!("{arguments} --runs 400"));
        let campaign_file = folder.path().join("campaign.json");
        let _ = std::fs::remove_file(&campaign_file);
        for runs in [1, 40, 333, 400, 400] {
            let part = format!("{arguments} --runs {runs} --campaign DIR/campaign.json");
            let printed = answer(folder.path(), &part);
            assert!(printed.0 != 2, "{part}: {}", printed.2);
            if runs == 400 {
                assert_eq!(printed, whole, "{part}");
            }
        }
        let campaign_file: Value =
            serde_json::from_str(&std::fs::read_to_string(campaign_file).expect("a campaign file"))
                .expect("JSON");
        assert_eq!(campaign_file["format"], "splitbrain-campaign");
    }
}

#[test]
fn a_file_older_than_a_parameter_resumes_with_its_default() {
    let folder = folder();
    let path = folder.path().join("campaign.json");
    let asked = "simulate toy --runs 50 --campaign DIR/campaign.json";
    let whole = answer(folder.path(), asked);
    let mut older: Value =
        serde_json::from_str(&std::fs::read_to_string(&path).expect("a campaign file"))
            .expect("JSON");
    let parameters = older["campaign"]["parameters"].as_object_mut().expect("parameters");
    assert_eq!(parameters.remove("clients"), Some(2.into()));
    std::fs::write(&path, older.to_string()).expect("written");
    assert_eq!(answer(folder.path(), asked), whole);
    std::fs::write(&path, older.to_string()).expect("written");
    let (code, _, err) = answer(folder.path(), &format!("{asked} --clients 3"));
    assert!(code == 2 && err.contains("`parameters.clients` is 2"), "{err}");
}

#[test]
fn foreign_and_damaged_campaign_files_are_refused() {
    let folder = folder();
    let path = folder.path().join("campaign.json");
    let asked = "simulate toy --runs 50 --campaign DIR/campaign.json";
    assert_eq!(answer(folder.path(), asked).0, 0);
    let sound = std::fs::read_to_string(&path).expect("a campaign file");
    let refused = |arguments: &str, words: &[&str]| {
        let (code, out, err) = answer(folder.path(), arguments);
        assert_eq!((code, out.as_str()), (2, ""), "{arguments}: {err}");
        assert_eq!(err.lines().count(), 1, "{arguments}: {err}");
        for word in words {
            assert!(err.contains(word), "{arguments}: no `{word}` in {err}");
        }
    };
    for (more, words) in [
        ("--seed 2", ["`seed` is 1", "not 2"]),
        ("--clients 3", ["`parameters.clients` is 2", "not 3"]),
        ("--bug always-grants", ["`bug` is nothing", "not `always-grants`"]),
        ("--preset flaky", ["`plans` is nothing", "flaky"]),
        ("--first-run 1", ["`first_run` is 0", "not 1"]),
        ("--keep-going", ["`keep_going` is false", "not true"]),
        ("--check-determinism", ["`twice` is false", "not true"]),
    ] {
        refused(&format!("{asked} {more}"), &words);
        refused(&format!("{asked} {more}"), &["campaign.json belongs to another campaign"]);
    }
    let other = "simulate toy --campaign DIR/campaign.json";
    refused(&format!("{other} --runs 49"), &["of 50 runs", "of 49 runs", "as much or more"]);
    refused(&format!("{other} --virtual-time 2h"), &["of 50 runs", "of 7200 s in virtual time"]);
    let edited = |from: &str, to: &str| {
        assert!(sound.contains(from), "{from} is in {sound}");
        sound.replacen(from, to, 1)
    };
    for (text, words) in [
        (String::new(), ["line 1, column 0", "delete it to start over"]),
        (sound[..sound.len() / 2].to_string(), ["is the file cut off?", "delete it to start over"]),
        ("{}".to_string(), ["is not a campaign file", "`splitbrain-campaign`"]),
        (edited("splitbrain-campaign", "diary"), ["is not a campaign file", "says diary"]),
        (edited("\"version\": 1", "\"version\": 9"), ["version 9", "reads version 1"]),
        (edited("\"runs\": 50", "\"runs\": \"many\""), ["line ", "expected u64"]),
        (edited("\"failures\": 0", "\"failures\": 9"), ["9 runs failed", "keeps 0"]),
        (
            edited("\"digest\": \"", "\"digest\": \"no"),
            ["not a hexadecimal number", "campaign.json"],
        ),
    ] {
        std::fs::write(&path, text).expect("a file");
        refused(asked, &words);
        refused(asked, &["campaign.json"]);
    }
    let (code, out, err) =
        answer(folder.path(), "simulate toy --runs 50 --campaign DIR/campaign.json/no");
    assert_eq!(code, 2, "{out}");
    assert!(err.contains("cannot"), "{err}");
}

#[test]
fn the_report_is_one_page_that_needs_nothing_else_and_has_every_failure() {
    let folder = folder();
    let asked =
        "simulate toy --bug always-grants --runs 60 --keep-going --save DIR --report DIR/r.html";
    let (code, out, err) = answer(folder.path(), asked);
    assert_eq!(code, 1, "{err}");
    assert!(out.ends_with("  report        DIR/r.html\n"), "{out}");
    let page = std::fs::read_to_string(folder.path().join("r.html")).expect("a page");
    for part in [
        "<!doctype html>",
        "toy storm with bug always-grants <span class=\"verdict\">✗ violated</span>",
        "<code>one-inside</code>",
        "data:image/svg+xml,%3Csvg",
        "toy replay ",
        "--first-run",
        "At most one client is inside.",
        "prefers-color-scheme",
        "</html>",
    ] {
        assert!(page.contains(part), "no {part}");
    }
    for part in ["<script", "src=\"http", "href=", "url(", "@import", "<link"] {
        assert!(!page.contains(part), "{part}: the page needs something else");
    }
    let open = page.matches("<section").count();
    assert_eq!(open, page.matches("</section>").count());
    let again = answer(folder.path(), asked);
    let second = std::fs::read_to_string(folder.path().join("r.html")).expect("a page");
    assert_eq!((again.1, second), (out, page), "the same for the same campaign");

    let (code, out, err) =
        answer(folder.path(), "simulate toy --runs 5 --report DIR/r.html/inside.html");
    assert_eq!((code, out.as_str()), (2, ""));
    assert!(err.contains("cannot write"), "{err}");
}

#[test]
fn a_campaign_of_a_changed_model_is_reported_without_resuming() {
    let folder = folder();
    let path = folder.path().join("campaign.json");
    let asked = |runs: u64, more: &str| {
        answer(
            folder.path(),
            &format!("simulate toy --runs {runs} --campaign DIR/campaign.json --details {more}"),
        )
    };
    let whole = asked(50, "").1;
    let sound = std::fs::read_to_string(&path).expect("a campaign file");
    let first = sound.split_once("\"first_digest\": \"").expect("that of its first run").1;
    let first = &first[..16];
    for (what, from, to, why) in [
        ("an invariant", "\"one-inside\"", "\"nobody-waits\"", "`one-inside` was added to toy"),
        ("a goal", "\"entered\"", "\"left\"", "`entered` was added to toy"),
        (
            "a handler",
            first,
            "0123456789abcdef",
            "run 0 gave a different result when it was repeated",
        ),
    ] {
        assert!(sound.contains(from), "{from} is in {sound}");
        let older = sound.replace(from, to);
        std::fs::write(&path, &older).expect("written");
        // The result is inconclusive for the changed model, even if all runs were complete.
        for runs in [50, 60] {
            let (answered, out, err) = asked(runs, "--report DIR/r.html");
            assert_eq!((answered, err.as_str()), (3, ""), "{what}: {out}");
            let line = out.split_whitespace().collect::<Vec<_>>().join(" ");
            assert!(line.contains("simulated: inconclusive"), "{what}: {out}");
            assert_eq!(line.matches("name another file").count(), 1, "{what}: {out}");
            assert!(line.contains(why) && !line.contains(&format!("{why} {why}")), "{what}: {out}");
            for kept in ["  faults", "  fingerprint"] {
                let of =
                    |text: &str| text.lines().find(|line| line.starts_with(kept)).map(String::from);
                assert_eq!(of(&out), of(&whole), "{what}");
            }
        }
        assert_eq!(
            std::fs::read_to_string(&path).expect("a campaign file"),
            older,
            "{what}: they stay"
        );
    }
}

/// The first release wrote these files, with the commands in `asked.txt`.
#[test]
fn campaign_files_of_the_first_release_still_open() {
    let kept = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/campaigns"));
    let folder = folder();
    let asked = std::fs::read_to_string(kept.join("asked.txt")).expect("what was asked");
    let since = [
        ("`learned-in-the-end` was added to paxos", 3),
        ("`served-in-the-end`, `updates-add-up` were added to lock", 1),
        // This one resumes.
        ("simulated: holds", 0),
    ];
    let (merge, asked): (Vec<&str>, Vec<&str>) =
        asked.lines().partition(|it| it.contains("--merge"));
    let merge = merge[0].replace("paxos-shard", &kept.join("paxos-shard").display().to_string());
    let (code, out, err) = super::splitbrain(&format!("{merge} --no-save --no-progress"));
    assert!(code == 0 && out.contains("covered       20 runs"), "{out}{err}");
    assert_eq!(asked.len(), since.len());
    for (asked, (words, code)) in asked.into_iter().zip(since) {
        let (command, name) = asked.rsplit_once(' ').expect("a file");
        let campaign_file = std::fs::read_to_string(kept.join(name)).expect("a campaign file");
        std::fs::write(folder.path().join(name), &campaign_file).expect("a copy");
        let path = folder.path().join(name);
        let arguments = format!("{command} {} --details --no-save --no-progress", path.display());
        let (answered, out, err) = as_uninterrupted(super::splitbrain(&arguments));
        assert_eq!((answered, err.as_str()), (code, ""), "{asked}: {out}");
        let campaign_file: Value = serde_json::from_str(&campaign_file).expect("JSON");
        let digest = campaign_file["books"]["digest"].as_str().expect("its fingerprint");
        let runs = format!("  covered       {} runs", campaign_file["books"]["runs"]);
        let line = out.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(
            out.contains(&runs) && out.contains(digest) && line.contains(words),
            "{asked}: {out}"
        );
    }
}

#[test]
fn a_resumed_or_merged_campaign_says_what_it_assumes() {
    let folder = folder();
    let is_noted = |flags: &str| {
        let (_, _, err) = toy_in(folder.path(), &format!("simulate toy --runs 20 {flags}"));
        err.contains("assumed to be of the same code")
    };
    let (whole, shard) = ("--campaign DIR/all.json", "--shard 1/1 --campaign DIR/1.json");
    let noted = [whole, whole, shard, "--merge DIR/1.json"].map(is_noted);
    assert_eq!(noted, [false, true, false, true]);
}
