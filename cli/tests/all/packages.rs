//! Checks the metadata and README of each published package, and that the Cargo commands in docs
//! and comments name existing targets.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use serde_json::Value;
use test_support::deadline::TimedCommand;
use test_support::files::{entries, read_text, repository};

fn metadata() -> Value {
    let args = ["metadata", "--no-deps", "--offline", "--format-version", "1"];
    // In the folder of a package, only that would be a default member.
    let output = Command::new(env!("CARGO")).args(args).current_dir(repository()).output_in_time();
    let output = output.expect("cargo runs");
    serde_json::from_slice(&output.stdout).expect("JSON")
}

fn packages() -> Vec<Value> {
    metadata()["packages"].as_array().expect("packages").clone()
}

#[test]
fn a_tier_names_every_test_program_that_cargo_test_leaves_out() {
    let scripts =
        [".ci/run", ".ci/slow"].map(|script| read_text(repository().join(script))).concat();
    let words = Vec::from_iter(scripts.split_whitespace());
    let default_members = metadata()["workspace_default_members"].take();

    let mut unnamed = Vec::new();
    for package in packages() {
        let is_default = default_members.as_array().expect("members").contains(&package["id"]);
        for target in package["targets"].as_array().expect("targets") {
            let name = target["name"].as_str().expect("a name");
            let is_left_out = !is_default || target["required-features"].is_array();
            let is_named = words.windows(2).any(|pair| pair == ["--test", name]);
            if target["kind"][0] == "test" && is_left_out && !is_named {
                unnamed.push(name.to_string());
            }
        }
    }
    unnamed.sort();
    // The stage `starters` copies the starters into a crate of its own, and `lessons` fails until it is solved.
    assert_eq!(unnamed, ["chain", "crdt", "fenced_lock", "lessons"]);
}

/// Cargo rebuilds a crate that gains a feature. Only the engine itself does.
#[test]
fn adding_the_command_line_rebuilds_no_dependency_of_the_engine() {
    let tree = |package| -> BTreeSet<String> {
        let mut cargo = Command::new(env!("CARGO"));
        cargo.args(["tree", "--offline", "--no-default-features", "--package", package]);
        cargo.args(["--edges=normal,build", "--prefix=none", "--no-dedupe", "--format={p} {f}"]);
        let output = cargo.output_in_time().expect("cargo runs");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8_lossy(&output.stdout).lines().map(String::from).collect()
    };
    let mut changed = &tree("splitbrain") - &tree("splitbrain-cli");
    changed.retain(|package| !package.starts_with("splitbrain v"));
    assert!(changed.is_empty(), "these gain a feature: {changed:?}");
}

/// Cargo puts the programs of all packages into one folder.
#[test]
fn example_names_are_unique() {
    let targets = packages().into_iter().flat_map(|package| package["targets"].as_array().cloned());
    let examples = targets.flatten().filter(|target| target["kind"][0] == "example");
    let mut names: Vec<String> = examples.map(|example| example["name"].to_string()).collect();
    let total = names.len();
    names.sort();
    names.dedup();
    assert!(total > 20 && names.len() == total, "{names:?}");
}

/// They are copies, because Git for Windows makes no symbolic links.
#[test]
fn every_published_package_has_the_licence_texts() {
    for package in packages().iter().filter(|package| package["publish"].is_null()) {
        let manifest = Path::new(package["manifest_path"].as_str().expect("a path"));
        for name in ["LICENSE-MIT", "LICENSE-APACHE"] {
            let is_same =
                read_text(manifest.with_file_name(name)) == read_text(repository().join(name));
            assert!(is_same, "{name} beside {}", manifest.display());
        }
    }
}

#[test]
fn every_published_package_has_a_self_contained_readme() {
    let packages = packages();
    let published = packages.iter().filter(|package| package["publish"].is_null());
    let mut pages = 0;
    for package in published {
        let name = package["name"].as_str().expect("a name");
        assert_eq!(package["documentation"], format!("https://docs.rs/{name}"));
        assert!(package["description"].is_string(), "{name}");
        for (list, max) in [("keywords", 5), ("categories", 5)] {
            let count = package[list].as_array().map_or(0, Vec::len);
            assert!((1..=max).contains(&count), "{name} has {count} {list}");
        }
        let manifest = Path::new(package["manifest_path"].as_str().expect("a path"));
        let readme = manifest.with_file_name(package["readme"].as_str().expect("a readme"));
        let page = read_text(&readme);
        assert!(page.starts_with(&format!("# {name}\n")), "{name}: {}", readme.display());
        for link in page.split("](").skip(1) {
            assert!(link.starts_with("https://"), "{name}: a link that leads nowhere: {link}");
        }
        pages += 1;
    }
    assert_eq!(pages, 16);
}

/// Collects the Markdown and Rust files. The adapters and the programs are separate workspaces.
fn collect_sources(dir: &Path, sources: &mut Vec<(String, String)>) {
    for path in entries(dir) {
        let name = path.file_name().expect("a name").to_string_lossy().into_owned();
        if path.is_dir()
            && !name.starts_with('.')
            && !["target", "adapters", "programs"].contains(&&*name)
        {
            collect_sources(&path, sources);
        } else if name.ends_with(".md") || name.ends_with(".rs") {
            sources.push((path.display().to_string(), read_text(&path)));
        }
    }
}

#[test]
fn cargo_commands_name_existing_targets() {
    let packages = packages();
    let targets =
        packages.iter().flat_map(|package| package["targets"].as_array().expect("targets"));
    let target_flag = |target: &Value| {
        Some((format!("--{}", target["kind"][0].as_str()?), target["name"].clone()))
    };
    let package_flag = |package: &Value| ("-p".to_string(), package["name"].clone());
    let known: BTreeSet<(String, String)> = targets
        .filter_map(target_flag)
        .chain(packages.iter().map(package_flag))
        .map(|(flag, name)| (flag, name.as_str().expect("a name").to_string()))
        .collect();

    let mut files = Vec::new();
    collect_sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join(".."), &mut files);
    let mut seen = 0;
    for (file, text) in files {
        // A command ends with its line or its quote, and cargo's own part before ` -- `.
        for command in text.split("cargo ").skip(1) {
            let command = command.split(['`', '"', '\n']).next().expect("a first part");
            let args: Vec<&str> = command.split(" -- ").next().expect("one").split(' ').collect();
            // Those targets belong to another workspace.
            if args.contains(&"examples/adapters/Cargo.toml") {
                continue;
            }
            for pair in args.windows(2) {
                let reference = (pair[0].to_string(), pair[1].to_string());
                let names_target = ["-p", "--test", "--example", "--bench"].contains(&pair[0]);
                if names_target && pair[1].starts_with(|first: char| first.is_ascii_lowercase()) {
                    assert!(
                        known.contains(&reference),
                        "{file}: there is no {pair:?}: cargo {command}"
                    );
                    seen += 1;
                }
            }
        }
    }
    assert!(seen > 30, "{seen} commands name something");
}
