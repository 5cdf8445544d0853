//! The pictures of docs/long-runs.md are those of the report that its command writes.

use std::fs;

use super::golden::golden;
use super::splitbrain;

/// The pictures, in the order in which the page shows them.
const PICTURES: [&str; 2] = ["latency", "availability"];

#[test]
fn the_pictures_of_long_runs_are_those_of_a_report() {
    let folder = tempfile::tempdir().expect("a folder");
    let report = folder.path().join("report.html");
    let command = format!("simulate raft --runs 60 --report {}", report.display());
    let (code, _, err) = splitbrain(&command);
    assert_eq!(code, 0, "{err}");

    let page = fs::read_to_string(&report).expect("the report");
    let style = between(&page, "<style>", "</style>").expect("its style");
    let mut rest = page.as_str();
    for name in PICTURES {
        let begins = rest.find("<svg class=\"chart\"").expect("another picture");
        let drawn = between(&rest[begins..], "<svg", "</svg>").expect("its end");
        rest = &rest[begins + drawn.len()..];
        // By itself a picture has no page that says what its classes are, nor a paper to lie on.
        let alone = format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\"{drawn}<style>{style}svg {{ font-family: sans-serif; background: \
             var(--card); }}</style>\n</svg>\n"
        );
        golden(&format!("docs/charts/{name}.svg"), &alone);
    }
}

/// What stands between two marks.
fn between<'a>(text: &'a str, begins: &str, ends: &str) -> Option<&'a str> {
    let after = &text[text.find(begins)? + begins.len()..];
    Some(&after[..after.find(ends)?])
}
