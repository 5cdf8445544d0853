//! Each accepted break of a documented program has its upgrade step in the changelog.

const BREAKS: &str = include_str!("../../.ci/accepted-breaks.sed");
const CHANGELOG: &str = include_str!("../../CHANGELOG.md");

/// Joins the words of a text with single spaces, so that it may be wrapped anywhere.
fn unwrapped(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[test]
fn every_accepted_break_has_an_upgrade_step() {
    let newest = CHANGELOG.split("\n## ").nth(1).expect("a release");
    let upgrading = newest.split("\n### ").find(|section| section.starts_with("Upgrading\n"));
    let upgrading = unwrapped(upgrading.unwrap_or_default());

    let is_comment = |line: &str| line.starts_with('#') && !line.starts_with("# Upgrade:");
    for entry in BREAKS.split("\n\n").filter(|entry| !entry.lines().all(is_comment)) {
        let step = entry.lines().find_map(|line| line.strip_prefix("# Upgrade: "));
        let step = unwrapped(step.unwrap_or_default());
        assert!(!step.is_empty(), "this break has no line `# Upgrade: STEP`:\n{entry}");
        assert!(upgrading.contains(&step), "\"Upgrading\" in CHANGELOG.md lacks: {step}");
    }
}
