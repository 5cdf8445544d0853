//! Checks the boundaries that ARCHITECTURE.md describes, by searching the sources.

use std::collections::BTreeSet;
use std::error::Error;
use std::path::{Path, PathBuf};

use splitbrain::Span;
use splitbrain::explore::Fingerprint;
use test_support::files::{files_below, read_text, with_slashes};

use super::REPOSITORY;

const ARCHITECTURE: &str = include_str!("../../ARCHITECTURE.md");

/// Returns the path and code of each Rust file under `folder`, sorted by path, without comments and
/// unit tests.
fn sources(folder: &str) -> Vec<(String, String)> {
    let mut files = files_below(&Path::new(REPOSITORY).join(folder));
    files.retain(|path| path.extension().is_some_and(|extension| extension == "rs"));
    let code = |path: PathBuf| {
        let text = read_text(&path);
        let text = text.split("#[cfg(test)]\nmod tests").next().unwrap_or(&text);
        let lines = text.lines().filter(|line| !line.trim_start().starts_with("//"));
        let name = path.strip_prefix(REPOSITORY).expect("a file of the repository");
        (with_slashes(name), lines.collect::<Vec<_>>().join("\n"))
    };
    let found: Vec<(String, String)> = files.into_iter().map(code).collect();
    assert!(!found.is_empty(), "no sources in {folder}");
    found
}

/// Returns the files whose code contains one of these identifiers.
fn with_words(sources: &[(String, String)], words: &[&str]) -> Vec<String> {
    let has = |code: &str| {
        let mut identifiers = code.split(|c: char| !c.is_alphanumeric() && c != '_');
        identifiers.any(|word| words.contains(&word))
    };
    sources.iter().filter(|(_, code)| has(code)).map(|(path, _)| path.clone()).collect()
}

/// Returns the files whose code contains one of these substrings.
fn with_parts(sources: &[(String, String)], parts: &[&str]) -> Vec<String> {
    let has = |code: &str| parts.iter().any(|part| code.contains(part));
    sources.iter().filter(|(_, code)| has(code)).map(|(path, _)| path.clone()).collect()
}

/// The engine's folders, in dependency order.
const FOLDERS: [&str; 17] = [
    "util",
    "protocol",
    "scenario",
    "system",
    "recovery",
    "simulate",
    "explain",
    "properties",
    "explore",
    "shrink",
    "counterexample",
    "report",
    "check",
    "play",
    "conformance",
    "catalog",
    "testing",
];

#[test]
fn architecture_md_lists_the_engine_folders_in_order() {
    let row = |folder: &&str| ARCHITECTURE.find(&format!("| `{folder}/` |"));
    let offsets: Vec<Option<usize>> = FOLDERS.iter().map(row).collect();
    assert!(offsets.iter().all(Option::is_some) && offsets.is_sorted(), "{offsets:?}");
    for entry in std::fs::read_dir(Path::new(REPOSITORY).join("src")).expect("a folder") {
        let path = entry.expect("an entry").path();
        let name = path.file_name().expect("a name").to_string_lossy().into_owned();
        assert!(!path.is_dir() || FOLDERS.contains(&name.as_str()), "what is src/{name} for?");
    }
}

#[test]
fn no_folder_of_the_engine_uses_a_later_one() {
    for (index, folder) in FOLDERS.iter().enumerate() {
        let later: Vec<String> =
            FOLDERS[index + 1..].iter().map(|later| format!("crate::{later}")).collect();
        let later: Vec<&str> = later.iter().map(String::as_str).collect();
        assert_eq!(with_parts(&sources(&format!("src/{folder}")), &later), [""; 0], "{folder}");
    }
}

#[test]
fn only_the_public_names_and_the_guide_are_outside_the_folders() {
    let mut files = sources("src");
    files.retain(|(path, _)| path.matches('/').count() == 1);
    let paths = Vec::from_iter(files.iter().map(|(path, _)| path.as_str()));
    assert_eq!(paths, ["src/guide.rs", "src/internal.rs", "src/lib.rs"]);
}

/// Returns the first name of each path that follows `prefix`, also within braces.
fn names_after<'a>(code: &'a str, prefix: &str) -> Vec<&'a str> {
    let paths = code.split(prefix).skip(1).flat_map(|rest| match rest.strip_prefix('{') {
        Some(list) => list[..list.find(';').expect("the end of a `use`")].split(',').collect(),
        None => vec![rest],
    });
    let names = paths
        .filter_map(|path| path.trim().split(|c: char| !c.is_alphanumeric() && c != '_').next());
    names.filter(|name| !name.is_empty()).collect()
}

#[test]
fn the_modules_of_the_process_crate_form_layers_without_cycles() {
    const FOLDER: &str = "crates/process/src/";
    let root = read_text(Path::new(REPOSITORY).join(FOLDER).join("lib.rs"));
    let layer = |module: &str| {
        let found =
            root.split("// Layer:").position(|part| part.contains(&format!("mod {module};")));
        found.unwrap_or_else(|| {
            panic!("`crate::{module}` is not a module; name the one that defines it")
        })
    };
    let files = sources(FOLDER);
    let mut edges = BTreeSet::new();
    for (path, code) in &files {
        let path = path[FOLDER.len()..].trim_end_matches("/mod.rs").trim_end_matches(".rs");
        let user = path.split('/').next().filter(|name| *name != "unsupported").unwrap_or("sys");
        let upwards = "super::".repeat(path.split('/').count());
        for used in
            [names_after(code, "crate::"), names_after(code, &format!("\nuse {upwards}"))].concat()
        {
            assert!(layer(used) <= layer(user), "{path} uses `{used}`, of a later layer");
            edges.extend((used != user).then_some((user, used)));
        }
    }
    assert!(edges.contains(&("sys", "kernel")), "the search finds imports");
    while let Some(&(_, leaf)) =
        edges.iter().find(|(_, used)| edges.iter().all(|(user, _)| user != used))
    {
        edges.retain(|(_, used)| *used != leaf);
    }
    assert!(edges.is_empty(), "these imports contain a cycle: {edges:?}");
}

#[test]
fn only_one_file_compares_versions_of_the_kernel() {
    let comparisons =
        ["== ", "!= ", "< ", "<= ", "> ", ">= "].map(|operator| format!("{operator}Model::V"));
    let files =
        with_parts(&sources("crates/process/src"), &comparisons.each_ref().map(String::as_str));
    assert_eq!(files, ["crates/process/src/versions.rs"]);
}

#[test]
fn only_the_node_calls_handlers() {
    let handlers = [".on_message(", ".on_timeout(", ".on_input(", ".restart(", ".start("];
    assert_eq!(with_parts(&sources("src"), &handlers[..3]), ["src/protocol/node.rs"]);
    let others =
        with_parts(&sources("src"), &["protocol.restart(", "protocol.start(", ".on_crash("]);
    assert_eq!(others, ["src/protocol/node.rs"]);
}

/// Whether the code builds a verdict, as opposed to matching one.
fn builds_verdict(code: &str) -> bool {
    let variants = ["Holds {", "Violated {", "Inconclusive {", "Vacuous {"];
    let mut uses = code.split("Verdict::").skip(1);
    uses.any(|rest| {
        let Some((fields, after)) = rest.split_once('}') else { return false };
        let after = after.trim_start_matches([' ', '\n', ')']);
        let is_pattern = fields.contains("..")
            || ["=", "|", "if ", ", None", ", Some", ", _"]
                .iter()
                .any(|next| after.starts_with(next));
        variants.iter().any(|variant| rest.starts_with(variant)) && !is_pattern
    })
}

#[test]
fn only_one_function_derives_verdicts() {
    let all = ["src", "cli/src", "async/src", "crates/drive/src", "crates/hosts/src"]
        .into_iter()
        .chain(["crates/cluster/src", "crates/maelstrom/src"])
        .flat_map(sources);
    let builders: Vec<String> =
        all.filter(|(_, code)| builds_verdict(code)).map(|(path, _)| path).collect();
    assert_eq!(builders, ["src/scenario/verdict.rs"]);
}

#[test]
fn only_the_reader_of_format_1_parses_a_reason() {
    const TEXT: &str = "src/scenario/failure/format1.rs";
    let folders = ["src", "cli/src", "async/src", "examples/exercises/src"];
    let mut all = Vec::from_iter(folders.into_iter().flat_map(sources));

    // Each of its fixed words is a constant, and no other file looks for one.
    let (_, text) = all.remove(all.iter().position(|(path, _)| path == TEXT).expect("it exists"));
    let constants = &text[..text.find("struct Read").expect("its result")];
    let words = Vec::from_iter(constants.split('"').skip(1).step_by(2).filter(|it| it.len() > 9));
    assert!(words.len() > 30, "{words:?}");
    let searches = ["contains", "starts_with", "ends_with", "strip_prefix", "strip_suffix"];
    let searches =
        searches.into_iter().chain(["find", "rfind", "split", "split_once", "rsplit_once"]);
    for search in searches {
        // Looking for each word in all code would take seconds.
        let call = format!(".{search}(\"");
        let calls_in = |(path, code): &(String, String)| {
            let lines = code.lines().filter(|line| line.contains(&call));
            code.contains(&call).then(|| (path.clone(), lines.collect()))
        };
        let searching = Vec::from_iter(all.iter().filter_map(calls_in));
        let calls =
            Vec::from_iter(words.iter().map(|word| format!(".{search}(\"{}", word.trim_end())));
        let calls = Vec::from_iter(calls.iter().map(String::as_str));
        assert_eq!(with_parts(&searching, &calls), [""; 0]);

        // These guess which nodes, values and source lines a reason mentions, or look for a known
        // violation's text. The cause of an undecided run only gains the word "still".
        let exempt = [
            ("src/scenario/failure/identity.rs", "split"),
            ("src/explain/compact/states.rs", "split"),
            ("src/system/causality.rs", "split"),
            ("src/scenario/audit.rs", "contains"),
            ("src/explain/undecided.rs", "contains"),
            ("src/explain/undecided.rs", "split"),
        ];
        let mut parsers = with_parts(&all, &[&format!("reason.{search}(")]);
        parsers.retain(|path| !exempt.contains(&(path, search)));
        assert_eq!(parsers, [""; 0], "use a method of `Violation`");
    }
    let markers = [
        "[with restarts]",
        "[with drops]",
        "[simulation: ",
        "[signature ",
        "[text]",
        "[with drift]",
        "[with crashes",
        "[random inputs",
        "[found by",
    ];
    assert_eq!(with_parts(&all, &markers), [""; 0]);
    assert_eq!(
        with_parts(&all, &["format1::read"]),
        ["src/counterexample/format.rs", "src/simulate/campaign/format1.rs"],
        "only the loaders"
    );
    assert_eq!(with_parts(&all, &["file.kind()"]), [""; 0], "use `file.failure(scenario)`");
}

#[test]
fn only_the_costs_of_a_check_ask_what_is_checked() {
    let kinds = ["runtime_kind", "profile", "usage", "byzantine_nodes"];
    assert_eq!(with_words(&sources("src/check"), &kinds), ["src/check/costs.rs"]);
}

#[test]
fn only_one_function_finishes_failures() {
    let mut engine = sources("src");
    engine
        .retain(|(path, _)| !path.starts_with("src/shrink/") && !path.starts_with("src/scenario/"));
    let callers = with_parts(&engine, &["shrink_trace(", "shrink_run(", "facts.recorded("]);
    assert_eq!(callers, ["src/counterexample/finish.rs"]);
}

#[test]
fn the_engine_names_no_protocol() {
    let words = [
        "raft",
        "Raft",
        "paxos",
        "Paxos",
        "ballot",
        "Ballot",
        "quorum",
        "Quorum",
        "RequestVote",
        "AppendEntries",
        "lease",
        "Lease",
        "fencing",
        "gossip",
        "Gossip",
    ];
    // A ready-made property has the name of its family of protocols.
    let mut engine = sources("src");
    engine.retain(|(path, _)| !path.starts_with("src/properties/"));
    // The diagram tests use a toy protocol, which is compiled only for tests.
    assert_eq!(with_words(&engine, &words), ["src/explain/toy.rs"]);
    let models = with_words(&sources("models/src"), &words);
    assert!(models.contains(&"models/src/paxos/mod.rs".to_string()), "the search finds words");
}

#[test]
fn the_engine_uses_no_source_of_nondeterminism() {
    let forbidden = ["HashMap", "HashSet", "Instant", "SystemTime", "thread_rng", "OsRng"];
    for folder in [
        "invariants/src",
        "crates/histories/src",
        "models/src",
        "models/raft/src",
        "models/databases/src",
    ] {
        assert_eq!(with_words(&sources(folder), &forbidden), [""; 0], "{folder}");
    }
    assert_eq!(with_words(&sources("src"), &forbidden), ["src/testing/watch.rs"]);
    assert_eq!(with_words(&sources("cli/src"), &forbidden), ["cli/src/progress.rs"]);
    assert_eq!(with_words(&sources("crates/drive/src"), &forbidden), ["crates/drive/src/node.rs"]);
}

#[test]
fn only_one_file_measures_and_wraps_text() {
    assert_eq!(
        with_words(&sources("src"), &["textwrap", "unicode_width"]),
        ["src/util/columns.rs"]
    );
    for folder in ["src/explain", "cli/src/print", "src/catalog/overview"] {
        assert_eq!(with_parts(&sources(folder), &[".chars().count()"]), [""; 0], "use `columns`");
    }
}

#[test]
fn only_one_file_decodes_text() {
    let decoders = ["encoding_rs", "from_utf16", "from_utf16_lossy", "utf8_chunks"];
    assert_eq!(with_words(&sources("src"), &decoders), ["src/util/input.rs"]);
    for folder in ["cli/src", "crates/histories/src", "crates/cluster/src"] {
        assert_eq!(with_words(&sources(folder), &decoders), [""; 0], "use `Input`");
    }
}

#[test]
fn dependencies_point_one_way() {
    let names = ["splitbrain-invariants", "splitbrain", "splitbrain-models", "splitbrain-cli"];
    // Each manifest, with the number of leading `names` that it may depend on.
    let manifests = [
        ("crates/macros/Cargo.toml", 0),
        ("crates/text/Cargo.toml", 0),
        ("invariants/Cargo.toml", 0),
        ("crates/histories/Cargo.toml", 1),
        ("Cargo.toml", 1),
        ("crates/drive/Cargo.toml", 2),
        ("crates/hosts/Cargo.toml", 2),
        ("crates/page/Cargo.toml", 2),
        ("crates/process/Cargo.toml", 2),
        ("crates/cluster/Cargo.toml", 2),
        ("crates/maelstrom/Cargo.toml", 2),
        ("async/Cargo.toml", 2),
        ("models/raft/Cargo.toml", 2),
        ("models/raft/check/Cargo.toml", 2),
        ("models/Cargo.toml", 2),
        ("models/databases/Cargo.toml", 3),
        ("cli/Cargo.toml", 3),
    ];
    for (manifest, below) in manifests {
        let text = read_text(Path::new(REPOSITORY).join(manifest));
        let normal = text.split("\n[dependencies]\n").nth(1).unwrap_or("");
        let normal = normal.split("\n[").next().expect("the end of the section");
        for line in normal.lines() {
            let dependency = line.split([' ', '.', '=']).next().unwrap_or("");
            let depth = names.iter().position(|name| *name == dependency);
            assert!(depth.is_none_or(|depth| depth < below), "{manifest} depends on {dependency}");
        }
    }
}

#[test]
fn the_engine_treats_a_runtime_as_its_kind_and_profile_say() {
    let engine = sources("src");
    // What the nodes are is a `RuntimeKind`, and does not follow from a setting.
    let guesses = ["search_states", "profile().rows", "max_latency()"]
        .map(|setting| [format!("{setting}.is_some()"), format!("{setting}.is_none()")]);
    let guesses = Vec::from_iter(guesses.as_flattened().iter().map(String::as_str));
    assert_eq!(with_parts(&engine, &guesses), [""; 0], "use `runtime_kind`");

    let users = with_words(&engine, &["failure_policy"]);
    assert_eq!(users, ["src/scenario/audit.rs", "src/shrink/costly/plan.rs"]);
}

/// Returns the names of the public functions in `code` whose error is a `String`, unless they are
/// hidden. An implementation of `FromStr` counts as one.
fn with_string_errors(code: &str) -> Vec<&str> {
    let functions = code.match_indices("pub fn ").filter_map(|(at, keyword)| {
        let before = code[..at].trim_end().lines().rev().map(str::trim);
        let mut attributes = before.take_while(|line| line.starts_with("#["));
        let is_hidden = attributes.any(|line| line == "#[doc(hidden)]");

        let signature = code[at + keyword.len()..].split('{').next()?;
        let (name, rest) = signature.split_once(['<', '('])?;
        // The last arrow is the function's own. A callback may return a `String`.
        let (_, result) = rest.split("\nwhere").next()?.rsplit_once("-> ")?;
        let result = String::from_iter(result.split_whitespace()).replace(",>", ">");
        let is_string = result.starts_with("Result<") && result.ends_with(",String>");
        (is_string && !is_hidden).then_some(name)
    });
    functions.chain(code.contains("type Err = String").then_some("from_str")).collect()
}

#[test]
fn no_public_function_of_the_engine_returns_a_string_as_its_error() {
    let example = "pub fn a<P>(p: P) -> Result<Vec<P>, String> {}\n\
                   #[doc(hidden)]\n#[inline]\npub fn b() -> Result<(), String> {}\n\
                   pub fn c(f: fn() -> Result<(), String>) -> Result<String, Error> {}\n\
                   pub fn d(f: fn() -> Result<(), String>) {}";
    assert_eq!(with_string_errors(example), ["a"]);

    let mut found = Vec::new();
    for (path, code) in &sources("src") {
        // Only `internal` exports `LiveRun`, whose errors the page shows.
        let is_internal = path.starts_with("src/play/live/") && !path.ends_with("/simulated.rs");
        if !is_internal {
            found.extend(with_string_errors(code).iter().map(|name| format!("{path}: {name}")));
        }
    }
    assert_eq!(found, [""; 0]);
}

#[test]
fn a_question_mark_converts_an_error_to_a_string_or_a_box() {
    fn messages<E: Error + Send + Sync + 'static>(fail: impl Fn() -> Result<(), E>) -> [String; 2]
    where
        String: From<E>,
    {
        let as_string = || -> Result<(), String> { Ok(fail()?) };
        let as_box = || -> Result<(), Box<dyn Error + Send + Sync>> { Ok(fail()?) };
        [as_string().unwrap_err(), as_box().unwrap_err().to_string()]
    }

    let expected = "fingerprints have 64 bits or 128, not 7";
    assert_eq!(messages(|| Fingerprint::of(7).map(drop)), [expected; 2]);
    let [string, boxed] = messages(|| "soon".parse::<Span>().map(drop));
    assert!(string == boxed && string.starts_with("write a number and a unit"), "{string}");
}

#[test]
fn the_rules_for_clusters_read_only_plain_data() {
    let users =
        with_words(&sources("crates/cluster/src/audit"), &["AuditedStep", "Machine", "Packet"]);
    assert_eq!(users, ["crates/cluster/src/audit/step.rs"]);
}
