//! Long simulations: when they stop, which failures they keep, how they resume from a campaign
//! file, and their HTML report.

use std::path::Path;

use serde_json::Value;
use splitbrain::internal::FileLock;
use splitbrain::simulate::CampaignState;
use test_support::deadline::TimedChild;
use test_support::files::{file_names, read_text};
use test_support::golden::{golden, line_with, pin, pin_case, pin_lines};

use super::{binary, parse_json, toy_in as run};

fn run_json(dir: &Path, arguments: &str) -> Value {
    let (_, out, err) = run(dir, &format!("{arguments} --json"));
    serde_json::from_str(&out).unwrap_or_else(|error| panic!("{arguments}: {error}: {out}{err}"))
}

fn dir() -> tempfile::TempDir {
    tempfile::tempdir().expect("a folder")
}

#[test]
fn a_campaign_ends_by_the_clock_or_by_virtual_time_and_holds() {
    let folder = dir();
    let (code, out, _) = run(folder.path(), "simulate toy --for 1s --threads 1");
    assert_eq!(code, 0, "a timed campaign needs no minimum of runs: {out}");
    assert!(!out.contains(" 10,000 "), "the default number of runs is no target: {out}");

    let by_virtual_time = |threads: u8| {
        run_json(folder.path(), &format!("simulate toy --virtual-time 10m --threads {threads}"))
    };
    let one = by_virtual_time(1);
    assert!(one["virtual_micros"].as_u64() >= Some(600_000_000), "{one}");
    assert_eq!(one.to_string(), by_virtual_time(2).to_string());
    let runs = one["runs"].as_u64().expect("a number");
    let by_runs = run_json(folder.path(), &format!("simulate toy --runs {runs}"));
    assert_eq!(by_runs.to_string(), one.to_string(), "both cover the first {runs} runs");
    let less = run_json(folder.path(), &format!("simulate toy --runs {}", runs - 1));
    assert!(less["virtual_micros"].as_u64() < Some(600_000_000), "{less}");
}

#[test]
fn invalid_and_conflicting_flags_are_rejected() {
    for arguments in [
        "--for 10x",
        "--for 0s",
        "--virtual-time soon",
        "--virtual-time 99999999999999d",
        "--for 1s --runs 3",
        "--virtual-time 1h --runs 3",
        "--for 1s --virtual-time 1h",
        "--for 1s --time 1s",
        "--failures 0",
    ] {
        let (code, out, err) = run(Path::new("none"), &format!("simulate toy {arguments}"));
        assert_eq!((code, out.as_str()), (2, ""), "{arguments}: {err}");
        pin_case(&arguments, &err);
    }
}

#[test]
fn failures_of_one_kind_are_counted_and_reported_once() {
    let folder = dir();
    // This bug causes only one kind of failure.
    let command = "simulate toy --bug forgets-holder --runs 200 --failures 3 --save DIR";
    let report = run_json(folder.path(), command);
    assert_eq!(report["failure"]["alike"], report["failures"], "{report}");
    assert!(report.get("other_failures").is_none(), "one kind: {report}");
    assert_eq!(report["runs"], 200, "the campaign continues after a failure");
    let (code, out, _) = run(folder.path(), command);
    assert_eq!(code, 1);
    pin(&out);
}

#[test]
fn a_campaign_resumes_from_its_file() {
    let folder = dir();
    for arguments in [
        "simulate toy --seed 4",
        "simulate toy --preset crashes",
        "simulate toy --bug always-grants --keep-going --no-save",
        "simulate toy --bug forgets-holder --no-save --first-run 5",
    ] {
        let uninterrupted = run(folder.path(), &format!("{arguments} --runs 400"));
        let campaign_file = folder.path().join("campaign.json");
        let _ = std::fs::remove_file(&campaign_file);
        for runs in [1, 40, 333, 400, 400] {
            let part = format!("{arguments} --runs {runs} --campaign DIR/campaign.json");
            let (code, out, err) = run(folder.path(), &part);
            assert_ne!(code, 2, "{part}: {err}");
            if runs == 400 {
                assert_eq!((code, out, err), uninterrupted, "{part}");
            }
        }
        let campaign_file = parse_json(&read_text(campaign_file));
        assert_eq!(campaign_file["format"], "splitbrain-campaign");
    }
}

#[test]
fn a_campaign_resumes_after_a_reason_was_reworded() {
    let folder = dir();
    let path = folder.path().join("campaign.json");
    let args = "simulate toy --bug always-grants --keep-going --no-save";
    let resume =
        |runs| run(folder.path(), &format!("{args} --runs {runs} --campaign DIR/campaign.json"));
    assert_eq!(resume(20).0, 1);
    let mut file: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    file["books"]["kept"][0]["reason"] = "reworded".into();
    std::fs::write(&path, file.to_string()).unwrap();
    assert_eq!(resume(40), run(folder.path(), &format!("{args} --runs 40")));
}

#[test]
fn a_file_older_than_a_parameter_resumes_with_its_default() {
    let folder = dir();
    let path = folder.path().join("campaign.json");
    let args = "simulate toy --runs 50 --campaign DIR/campaign.json";
    let uninterrupted = run(folder.path(), args);
    let mut older = parse_json(&read_text(&path));
    let parameters = older["campaign"]["parameters"].as_object_mut().expect("parameters");
    assert_eq!(parameters.remove("clients"), Some(2.into()));
    std::fs::write(&path, older.to_string()).expect("written");
    assert_eq!(run(folder.path(), args), uninterrupted);
    std::fs::write(&path, older.to_string()).expect("written");
    let (code, _, err) = run(folder.path(), &format!("{args} --clients 3"));
    assert_eq!(code, 2, "{err}");
    pin(&err);
}

#[test]
fn foreign_and_damaged_campaign_files_are_rejected() {
    let folder = dir();
    let path = folder.path().join("campaign.json");
    let args = "simulate toy --runs 50 --campaign DIR/campaign.json";
    let (code, _, err) = run(folder.path(), args);
    assert_eq!(code, 0, "{err}");
    let valid = read_text(&path);
    let assert_rejected = |arguments: &str| {
        let (code, out, err) = run(folder.path(), arguments);
        assert_eq!((code, out.as_str()), (2, ""), "{arguments}: {err}");
        assert_eq!(err.lines().count(), 1, "{arguments}: {err}");
        pin_case(&arguments, &err);
    };
    for flags in [
        "--seed 2",
        "--clients 3",
        "--bug always-grants",
        "--preset flaky",
        "--first-run 1",
        "--keep-going",
        "--check-determinism",
    ] {
        assert_rejected(&format!("{args} {flags}"));
    }
    let other = "simulate toy --campaign DIR/campaign.json";
    assert_rejected(&format!("{other} --runs 49"));
    assert_rejected(&format!("{other} --virtual-time 2h"));
    let edited = |from: &str, to: &str| {
        assert!(valid.contains(from), "{from} is in {valid}");
        valid.replacen(from, to, 1)
    };
    for text in [
        String::new(),
        valid[..valid.find("\"books\"").expect("the results")].to_string(),
        "{}".to_string(),
        edited("splitbrain-campaign", "diary"),
        edited("\"version\": 3", "\"news\": 1, \"version\": 4"),
        edited("\"version\": 3", "\"version\": 0"),
        edited("\"runs\": 50", "\"runs\": \"many\""),
        edited("\"release\":", "\"failures\": 9, \"release\":"),
        edited("\"digest\": \"", "\"digest\": \"no"),
    ] {
        std::fs::write(&path, text).expect("a file");
        assert_rejected(args);
    }
    let (code, out, err) =
        run(folder.path(), "simulate toy --runs 50 --campaign DIR/campaign.json/no");
    assert_eq!(code, 2, "{out}");
    pin(&err);
}

#[test]
fn html_report_is_self_contained_and_complete() {
    let folder = dir();
    let args =
        "simulate toy --bug always-grants --runs 60 --keep-going --save DIR --report DIR/r.html";
    let (code, out, err) = run(folder.path(), args);
    assert_eq!(code, 1, "{err}");
    assert!(out.ends_with(" DIR/r.html\n"), "{out}");
    let page = read_text(folder.path().join("r.html"));
    pin(line_with(&page, "<h1>"));
    for part in [
        "<!doctype html>",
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
        assert!(!page.contains(part), "{part}: the page is not self-contained");
    }
    let open = page.matches("<section").count();
    assert_eq!(open, page.matches("</section>").count());
    let (_, second_out, _) = run(folder.path(), args);
    let second = read_text(folder.path().join("r.html"));
    assert_eq!((second_out, second), (out, page), "the report is deterministic");

    let (code, out, err) =
        run(folder.path(), "simulate toy --runs 5 --report DIR/r.html/inside.html");
    assert_eq!((code, out.as_str()), (2, ""));
    pin(&err);
}

#[test]
fn a_campaign_of_a_changed_model_is_reported_without_resuming() {
    let folder = dir();
    let path = folder.path().join("campaign.json");
    let simulate = |runs: u64, flags: &str| {
        run(
            folder.path(),
            &format!("simulate toy --runs {runs} --campaign DIR/campaign.json --details {flags}"),
        )
    };
    let (_, uninterrupted, _) = simulate(50, "");
    let valid = read_text(&path);
    let (_, rest) = valid.split_once("\"first_digest\": \"").expect("the first digest");
    let first = &rest[..16];
    for (case, from, to) in [
        ("an invariant", "\"one-inside\"", "\"nobody-waits\""),
        ("a goal", "\"entered\"", "\"left\""),
        ("a handler", first, "0123456789abcdef"),
    ] {
        assert!(valid.contains(from), "{from} is in {valid}");
        let older = valid.replace(from, to);
        std::fs::write(&path, &older).expect("written");
        // The result is inconclusive for the changed model, even if all runs were complete.
        for runs in [50, 60] {
            let (exit_code, out, err) = simulate(runs, "--report DIR/r.html");
            assert_eq!((exit_code, err.as_str()), (3, ""), "{case}: {out}");
            pin_case(&case, &out);
            // The faults and the fingerprint are among the rows that must not change.
            let changed = uninterrupted.lines().filter(|line| !out.contains(line));
            pin_lines(&Vec::from_iter(changed));
        }
        assert_eq!(read_text(&path), older, "{case}: the file is unchanged");
    }
}

/// The first release wrote these files, with the commands in `asked.txt`.
#[test]
fn campaign_files_of_the_first_release_still_open() {
    let fixtures = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/campaigns"));
    let folder = dir();
    let script = read_text(fixtures.join("asked.txt"));
    let cases = [3, 1, 3];
    let (merge, resumes): (Vec<&str>, Vec<&str>) =
        script.lines().partition(|line| line.contains("--merge"));
    let merge =
        merge[0].replace("paxos-shard", &fixtures.join("paxos-shard").display().to_string());
    let (code, out, err) = super::splitbrain(&format!("{merge} --no-save --no-progress"));
    assert_eq!(code, 3, "{out}{err}");
    line_with(&out, "from an earlier release");
    pin(line_with(&out, " 20 "));
    assert_eq!(resumes.len(), cases.len());
    for (command_line, code) in resumes.into_iter().zip(cases) {
        let (command, name) = command_line.rsplit_once(' ').expect("a file");
        let campaign_file = read_text(fixtures.join(name));
        std::fs::write(folder.path().join(name), &campaign_file).expect("a copy");
        let path = folder.path().join(name);
        let arguments = format!("{command} {} --details --no-save --no-progress", path.display());
        let (exit_code, out, err) = super::splitbrain(&arguments);
        assert_eq!((exit_code, err.as_str()), (code, ""), "{command_line}: {out}");
        assert_eq!(read_text(&path), campaign_file, "{command_line}: the file is unchanged");
        let campaign_file = parse_json(&campaign_file);
        let digest = campaign_file["books"]["digest"].as_str().expect("its fingerprint");
        assert!(out.contains(digest), "{command_line}: {out}");
        pin_case(command_line, &out);
    }
}

#[test]
fn only_a_merged_campaign_assumes_that_its_runs_are_of_the_same_code() {
    let folder = dir();
    let notes = |flags: &str| run(folder.path(), &format!("simulate toy --runs 20 {flags}")).2;
    for flags in ["--campaign DIR/all.json", "--shard 1/1 --campaign DIR/1.json"] {
        assert_eq!([notes(flags), notes(flags)], ["", ""], "{flags}");
    }
    golden("cli/tests/goldens/merged-note.txt", &notes("--merge DIR/1.json"));
}

#[cfg(target_os = "linux")]
#[test]
fn another_build_reports_a_campaign_and_leaves_it_intact_but_merges_its_shards() {
    let folder = dir();
    let simulate = |program: &str, flags: &str| {
        let script = format!("{program} simulate lock --json --runs {flags}");
        let (code, out, err) = super::run_script(folder.path(), &script);
        (code, serde_json::from_str(&out).unwrap_or_else(|_| panic!("{flags}: {out}{err}")))
    };
    let (own, other) = ("\"$0\"", "./other");
    let shard = "4 --shard 1/1 --campaign 1.json";
    assert_eq!([simulate(own, "4 --campaign all.json").0, simulate(own, shard).0], [0, 0]);
    let saved = || ["all.json", "1.json"].map(|name| read_text(folder.path().join(name)));
    let before = saved();

    super::run_script(folder.path(), "cp \"$0\" other && echo rebuilt >> other");
    for (flags, why) in
        [("4 --campaign all.json", "why"), ("8 --campaign all.json", "why"), (shard, "stopped")]
    {
        let (code, report): (u8, Value) = simulate(other, flags);
        assert_eq!((code, &report["runs"]), (3, &4.into()), "{flags}");
        assert!(report[why].to_string().contains("another build"), "{report}");
    }
    assert_eq!(saved(), before);
    assert_eq!(simulate(other, "4 --merge 1.json"), simulate(own, "4"));
    assert_eq!(simulate(own, "8 --campaign all.json"), simulate(own, "8"));
}

#[test]
fn a_passed_campaign_of_format_2_is_reported_and_left_intact() {
    let folder = dir();
    let path = folder.path().join("campaign.json");
    let saved = include_str!("../../../tests/saved/campaigns/passed-52fe7909.json");
    // Without this, its revision would be the reason.
    let mut file = parse_json(saved);
    file["books"]["revision"] = CampaignState::REVISION.into();
    std::fs::write(&path, file.to_string()).expect("a copy");
    let command = "simulate two_phase_commit --runs 20 --json --campaign";
    let (code, out, _) = super::splitbrain(&format!("{command} {}", path.display()));
    assert_eq!((code, &parse_json(&out)["runs"]), (3, &12.into()));
    assert!(out.contains("another build"), "{out}");
    assert_eq!(read_text(&path), file.to_string());
}

#[test]
fn a_report_does_not_replace_its_campaign() {
    let folder = dir();
    let command = "simulate toy --runs 4 --campaign DIR/c.json --report DIR/./c.json";
    let (code, _, err) = run(folder.path(), command);
    assert!(code == 2 && err.contains("two outputs"), "{err}");
}

#[test]
fn a_file_in_use_is_refused_to_a_campaign_and_to_a_shard() {
    let folder = dir();
    let lock = FileLock::try_new(&folder.path().join("c.json")).expect("a folder");
    for flags in ["", "--shard 1/2"] {
        let (code, out, err) =
            run(folder.path(), &format!("simulate toy --runs 4 --campaign DIR/c.json {flags}"));
        assert_eq!((code, out.as_str()), (2, ""));
        pin(&err);
    }
    drop(lock);
    assert_eq!(run(folder.path(), "simulate toy --runs 4 --campaign DIR/c.json").0, 0);
    assert_eq!(file_names(&folder), ["c.json"]);
}

#[test]
fn of_two_campaigns_that_start_together_on_one_file_one_is_refused() {
    let folder = dir();
    let start = |seed: u64| {
        let command = format!("simulate lock --runs 20 --seed {seed} --campaign c.json");
        binary(&command).current_dir(&folder).spawn().expect("it runs")
    };
    let codes = [1, 2].map(start).map(|mut child| child.wait_in_time().expect("it ends").code());
    let seed = &parse_json(&read_text(folder.path().join("c.json")))["campaign"]["seed"];
    assert_eq!(codes, if *seed == 1 { [0, 2] } else { [2, 0] }.map(Some));
}

#[test]
fn a_campaign_of_an_earlier_revision_reports_its_runs_and_names_its_release() {
    let folder = dir();
    let path = folder.path().join("campaign.json");
    for (model, saved) in [
        ("two_phase_commit", include_str!("../campaigns/two-phase-commit-e3a112b7.json")),
        ("lock", include_str!("../campaigns/lock-be6c65e9.json")),
    ] {
        std::fs::write(&path, saved).expect("a copy");
        let arguments = format!("simulate {model} --runs 100 --json --campaign {}", path.display());
        let (code, out, err) = super::splitbrain(&arguments);
        assert_eq!(code, 3, "{out}{err}");

        let (report, books) = (parse_json(&out), &parse_json(saved)["books"]);
        for key in ["runs", "digest", "tally", "goals", "virtual_micros"] {
            assert_eq!(report[key], books[key], "{model}: {key}");
        }
        assert_eq!(report["paced"]["runs"], books["marks"]["(paced runs)"][0]);
        assert!(out.contains("splitbrain 0.1.1"), "{out}");
        assert_eq!(read_text(&path), saved);
    }
}

#[test]
fn a_campaign_of_the_last_release_reports_and_says_why_it_cannot_continue() {
    let folder = dir();
    let path = folder.path().join("campaign.json");
    let saved = include_str!("../../../tests/saved/campaigns/kept.json");
    std::fs::write(&path, saved).expect("a copy");
    let command = "simulate lock --bug no-fencing --keep-going --no-shrink --no-save --json";
    let (code, out, _) =
        super::splitbrain(&format!("{command} --runs 50 --campaign {}", path.display()));
    let (report, books) = (parse_json(&out), &parse_json(saved)["books"]);
    assert_eq!((code, &report["runs"], &report["digest"]), (1, &books["runs"], &books["digest"]));
    assert!(out.contains("has revision 4") && out.contains("splitbrain 0.1.4"), "{out}");
    assert_eq!(read_text(&path), saved);
}

#[test]
fn the_checksum_of_a_shard_of_format_1_is_verified() {
    let folder = dir();
    let first = include_str!("../../../tests/saved/campaigns/shard-1.json");
    let second = include_str!("../../../tests/saved/campaigns/shard-2.json");
    let [one, two] = ["1", "2"].map(|name| folder.path().join(name));
    std::fs::write(&two, second).expect("a copy");
    let command = "simulate paxos --runs 10 --no-save --json";
    let merge = |first: &str| {
        std::fs::write(&one, first).expect("a copy");
        super::splitbrain(&format!("{command} --merge {} {}", one.display(), two.display()))
    };
    let (code, out, _) = merge(first);
    assert_eq!((code, &parse_json(&out)["tally"]["steps"]), (3, &3426.into()));
    assert_eq!(merge(&first.replace("\"steps\": 1428", "\"steps\": 1429")).0, 2);
}

#[test]
fn another_revision_shows_and_saves_the_stored_failures() {
    let folder = dir();
    let path = folder.path().join("campaign.json");
    let command = "simulate toy --bug always-grants --keep-going --campaign DIR/campaign.json";
    let found = run_json(folder.path(), &format!("{command} --runs 20 --no-shrink --no-save"));
    let mut file = parse_json(&read_text(&path));
    for revision in [CampaignState::REVISION - 1, CampaignState::REVISION + 1] {
        file["books"]["revision"] = revision.into();
        file["books"]["release"] = "7.8.9".into();
        std::fs::write(&path, file.to_string()).expect("written");

        let shown = run_json(folder.path(), &format!("{command} --runs 40 --no-shrink --no-save"));
        assert_eq!((&shown["runs"], &shown["failure"]), (&found["runs"], &found["failure"]));
        assert!(shown["untested"].to_string().contains("splitbrain 7.8.9"), "{shown}");
        let text = run(folder.path(), &format!("{command} --runs 40 --no-shrink --no-save")).1;
        assert!(text.contains("--runs 1 # with splitbrain \"7.8.9\""), "{text}");
        let shrunk = run_json(folder.path(), &format!("{command} --runs 40 --save DIR/out"));
        let saved = shrunk["saved"].as_str().expect("a counterexample");
        assert_eq!(run(folder.path(), &format!("replay {saved}")).0, 1);
        assert_eq!(read_text(&path), file.to_string());
    }
}

#[test]
fn a_shard_stores_the_steps_of_its_failure() {
    let folder = dir();
    let command = "simulate toy --bug always-grants --runs 5 --no-shrink --no-save";
    run(folder.path(), &format!("{command} --shard 1/1 --campaign DIR/1"));
    let kept = &parse_json(&read_text(folder.path().join("1")))["books"]["kept"][0];
    let found = run_json(folder.path(), command);
    assert!(kept["plan"].is_object() && kept["counterexample"].is_string(), "{kept}");
    assert_eq!(kept["counterexample"], found["failure"]["counterexample"]["file"]);
}
