//! Tests the manual: its Rust blocks, its links and its length.

mod coverage;
mod guide;

use std::path::{Path, PathBuf};

use test_support::files::file_names;

use crate::REPOSITORY;

/// The files that the manual quotes. `.ci/run` or `.ci/slow release` compiles each, with its doctests.
const SOURCES: &[&str] = &[
    "async/examples/tickets.rs",
    "async/src/real.rs",
    "cli/src/lib.rs",
    "crates/process/src/debugger.rs",
    "crates/process/tests/all/workloads/example.rs",
    "docs/guide/code/election.rs",
    "docs/guide/code/jobs.rs",
    "docs/guide/code/lock.rs",
    "docs/guide/code/refinement.rs",
    "examples/adapters/src/crdts.rs",
    "examples/adapters/src/viewstamped/adapter.rs",
    "examples/adapters/tests/viewstamped.rs",
    "examples/caspaxos.rs",
    "examples/programs/axum/tests/shop.rs",
    "examples/starters/chain.rs",
    "examples/starters/crdt.rs",
    "examples/starters/fenced_lock.rs",
    "examples/starters/raft.rs",
    "models/examples/figure_8.rs",
    "models/gallery/src/commit_point.rs",
    "src/protocol/state_view.rs",
    "tests/quick/protocol/byzantine.rs",
    "tests/support/src/protocols/mirror.rs",
    "tests/thorough/explore/from_stateright.rs",
    "tests/thorough/explore/outlines.rs",
    "tests/thorough/protocol/connections/sessions.rs",
    "tests/thorough/recovery/cuts/election.rs",
    "tests/thorough/testing/edits.rs",
    "tests/thorough/manual/conformance.rs",
    "tests/thorough/manual/modelling.rs",
    "tests/thorough/manual/on_raft.rs",
    "tests/thorough/manual/requests.rs",
    "tests/thorough/manual/roles.rs",
    "tests/thorough/manual/specifications.rs",
    "tests/thorough/recovery/in_flight.rs",
    "tests/thorough/recovery/responses.rs",
    "tests/thorough/recovery/stability.rs",
];

/// The line of a Rust block that stands for omitted lines.
const ELLIPSIS: &str = "// …";

fn path(file: &str) -> PathBuf {
    Path::new(REPOSITORY).join(file)
}

fn read(file: &str) -> String {
    std::fs::read_to_string(path(file)).unwrap_or_else(|error| panic!("{file}: {error}"))
}

/// Returns the Markdown files of a folder, without those in subfolders.
fn pages_in(folder: &str) -> Vec<String> {
    let names = file_names(path(folder)).into_iter();
    names.filter(|name| name.ends_with(".md")).map(|name| format!("{folder}/{name}")).collect()
}

/// Returns the targets of links of the form `[text](target)`.
fn inline_links(text: &str) -> impl Iterator<Item = &str> {
    text.split("](").skip(1).filter_map(|rest| rest.split(')').next())
}

/// Returns the labels and targets of lines of the form `[label]: target`.
fn link_definitions(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.lines().filter_map(|line| line.strip_prefix('[')?.split_once("]: "))
}

/// Returns the contents of a page's fenced blocks in `language`.
fn blocks(page: &str, language: &str) -> Vec<String> {
    let text = read(page);
    let fenced = text.split("```").skip(1).step_by(2).filter_map(|block| block.split_once('\n'));
    fenced.filter(|(info, _)| info.starts_with(language)).map(|(_, code)| code.into()).collect()
}

/// Returns the Markdown files of a folder and its subfolders, without build output.
fn pages_below(folder: &str) -> Vec<String> {
    let mut pages = pages_in(folder);
    for name in file_names(path(folder)) {
        if name != "target" && !name.starts_with('.') && path(folder).join(&name).is_dir() {
            pages.extend(pages_below(&format!("{folder}/{name}")));
        }
    }
    pages
}

/// Returns the text outside fenced blocks.
fn prose(page: &str) -> String {
    read(page).split("```").step_by(2).collect()
}

/// Returns the anchors of a page's headings, as GitHub forms them.
fn anchors(page: &str) -> Vec<String> {
    let anchor = |heading: &str| {
        let words = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        words.chars().filter(|c| c.is_alphanumeric() || "-_".contains(*c)).collect()
    };
    prose(page).lines().filter(|line| line.starts_with('#')).map(anchor).collect()
}

/// Returns whether `block` consists of consecutive lines of `source`, apart from each [`ELLIPSIS`].
fn is_excerpt(block: &str, source: &str) -> bool {
    fn lines(code: &str) -> Vec<&str> {
        let lines = code.lines().map(|line| line.trim().trim_start_matches("///"));
        let lines = lines.map(|line| line.trim_start_matches("//!").trim());
        // The manual shows some tests as failing.
        lines.filter(|line| !line.is_empty() && !line.starts_with("#[should_panic")).collect()
    }
    let source = lines(source);
    let mut rest = source.as_slice();
    lines(block).split(|line| *line == ELLIPSIS).filter(|part| !part.is_empty()).all(|part| {
        let start = rest.windows(part.len()).position(|window| window == part);
        start.inspect(|start| rest = &rest[start + part.len()..]).is_some()
    })
}

#[test]
fn an_excerpt_may_omit_lines_only_where_it_says_so() {
    let source = "a();\n    b();\nc();";
    assert!(is_excerpt("b();\nc();", source) && is_excerpt("a();\n// …\nc();", source));
    for block in ["a();\nc();", "c();\n// …\na();", "b()"] {
        assert!(!is_excerpt(block, source), "{block}");
    }
}

#[test]
fn every_rust_block_is_compiled() {
    let sources: Vec<String> = SOURCES.iter().map(|file| read(file)).collect();
    let mut shown = Vec::new();
    for page in pages_in(".").into_iter().chain(pages_below("docs")) {
        shown.extend(blocks(&page, "rust").into_iter().map(|block| (page.clone(), block)));
    }
    assert!(shown.len() >= 40, "only {} blocks were found", shown.len());
    shown.retain(|(_, block)| !sources.iter().any(|source| is_excerpt(block, source)));
    assert!(shown.is_empty(), "these are in none of `SOURCES`: {shown:#?}");
}

#[test]
fn every_link_resolves() {
    let mut missing = Vec::new();
    let folders = ["async", "cli", "crates", "docs", "examples", "invariants", "models", "tests"];
    for page in pages_in(".").into_iter().chain(folders.map(pages_below).concat()) {
        let (folder, name) = page.rsplit_once('/').expect("a folder");
        let text = prose(&page);
        let links = inline_links(&text).chain(link_definitions(&text).map(|(_, to)| to));
        for link in links.filter(|link| !link.starts_with("https://")) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = format!("{folder}/{}", if file.is_empty() { name } else { file });
            let has_anchor = || anchor.is_empty() || anchors(&target).contains(&anchor.into());
            if !path(&target).exists() || !has_anchor() {
                missing.push(format!("{link} in {page}"));
            }
        }
    }
    assert!(missing.is_empty(), "{missing:#?}");
}

#[test]
fn the_index_lists_every_page() {
    let index = read("docs/README.md");
    let listed: Vec<String> = inline_links(&index).map(|link| format!("docs/{link}")).collect();
    let mut unlisted = [pages_in("docs"), pages_in("docs/guide")].concat();
    unlisted.retain(|page| !listed.contains(page));
    assert_eq!(unlisted, ["docs/README.md"]);
}

#[test]
fn one_table_defines_the_verdicts() {
    let defines = |line: &str| {
        let mut cells = line.split('|').skip(1).map(str::trim);
        // The table of exit codes only names them.
        line.starts_with('|') && cells.any(|cell| cell == "vacuous") && !line.starts_with("| 4 |")
    };
    let mut pages = test_support::files::files_below(&Path::new(REPOSITORY).join("docs"));
    pages.retain(|page| page.extension().is_some_and(|extension| extension == "md"));
    pages.retain(|page| test_support::files::read_text(page).lines().any(defines));
    assert_eq!(pages, [Path::new(REPOSITORY).join("docs/checking.md")]);
}
