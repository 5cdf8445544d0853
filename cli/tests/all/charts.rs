//! Checks the charts in docs/checking.md against a generated report.

use test_support::files::read_text;
use test_support::golden::golden;

use super::splitbrain;

/// The pictures, in the order in which the page shows them.
const CHARTS: [&str; 2] = ["latency", "availability"];

#[test]
fn the_charts_in_the_docs_are_current() {
    let dir = tempfile::tempdir().expect("a folder");
    let report = dir.path().join("report.html");
    let command = format!("simulate raft --runs 60 --report {}", report.display());
    let (code, _, err) = splitbrain(&command);
    assert_eq!(code, 0, "{err}");

    let page = read_text(&report);
    let style = between(&page, "<style>", "</style>").expect("its style");
    let mut rest = page.as_str();
    for name in CHARTS {
        let start = rest.find("<svg class=\"chart\"").expect("another picture");
        let svg = between(&rest[start..], "<svg", "</svg>").expect("its end");
        rest = &rest[start + svg.len()..];
        // A standalone chart needs the page's styles and a background.
        let standalone = format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\"{svg}<style>{style}svg {{ font-family: sans-serif; background: \
             var(--card); }}</style>\n</svg>\n"
        );
        golden(&format!("docs/charts/{name}.svg"), &standalone);
    }
}

/// Returns the text between two markers.
fn between<'a>(text: &'a str, start: &str, end: &str) -> Option<&'a str> {
    let after = &text[text.find(start)? + start.len()..];
    Some(&after[..after.find(end)?])
}
