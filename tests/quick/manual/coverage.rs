//! The tables of `tests/README.md` name a test for each page of the manual.

use super::{inline_links, pages_below, read};

struct Row {
    /// Pages and folders, from the root of the repository.
    pages: Vec<String>,
    stages: Vec<String>,
    /// A test and its file, or the reason why the gate has none. A link would put the file into
    /// the release archive.
    last: String,
}

/// Returns the rows of the gate's table, and those of the slower tiers.
fn tables() -> [Vec<Row>; 2] {
    let text = read("tests/README.md");
    let sections: Vec<&str> = text.split("\n## ").collect();
    [sections[1], sections[2]]
        .map(|section| section.lines().filter(|line| line.starts_with("| [")).map(row).collect())
}

fn row(line: &str) -> Row {
    let [_, pages, stages, last, _] = line.split('|').collect::<Vec<_>>()[..] else {
        panic!("this row does not have three cells: {line}");
    };
    Row {
        pages: inline_links(pages).map(from_root).collect(),
        stages: code_spans(stages).map(String::from).collect(),
        last: last.to_string(),
    }
}

fn from_root(link: &str) -> String {
    let file = link.split_once('#').map_or(link, |(file, _)| file);
    file.trim_start_matches("../").to_string()
}

fn code_spans(text: &str) -> impl Iterator<Item = &str> {
    text.split('`').skip(1).step_by(2)
}

#[test]
fn every_page_has_a_row() {
    let listed: Vec<String> = tables().into_iter().flatten().flat_map(|row| row.pages).collect();
    let is_listed = |page: &String| {
        let (folder, _) = page.rsplit_once('/').expect("a folder");
        listed.iter().any(|entry| entry == page || entry == folder)
    };

    let mut pages = pages_below("docs");
    pages.retain(|page| !is_listed(page));
    assert!(pages.is_empty(), "tests/README.md names no test of these pages: {pages:#?}");
}

#[test]
fn every_row_names_stages_and_a_test_that_exist() {
    let [gate, slow] = tables();
    assert!(gate.len() > 30 && slow.len() > 3, "the tables were not found");

    for (rows, script) in [(&gate, ".ci/run"), (&slow, ".ci/slow")] {
        let source = read(script);
        for stage in rows.iter().flat_map(|row| &row.stages) {
            assert!(source.contains(&format!("_{stage}() {{ # ")), "{script} has no `{stage}`");
        }
    }
    for row in gate {
        let [test, file] = code_spans(&row.last).collect::<Vec<_>>()[..] else {
            panic!("this is not `TEST` in `FILE`: {}", row.last);
        };
        assert!(read(file).contains(&format!("fn {test}(")), "{file} has no test `{test}`");
    }
}
