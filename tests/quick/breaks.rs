//! Each accepted break of a documented program has its upgrade step in the manual.

const BREAKS: &str = include_str!("../../.ci/accepted-breaks.sed");
const UPGRADING: &str = include_str!("../../docs/upgrading.md");

/// Joins the words of a text with single spaces, so that it may be wrapped anywhere.
fn unwrapped(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[test]
fn every_accepted_break_has_an_upgrade_step() {
    let upgrading = unwrapped(UPGRADING.split("\n## ").nth(1).expect("the newest release"));

    let is_comment = |line: &str| line.starts_with('#') && !line.starts_with("# Upgrade:");
    for entry in BREAKS.split("\n\n").filter(|entry| !entry.lines().all(is_comment)) {
        let step = entry.lines().find_map(|line| line.strip_prefix("# Upgrade: "));
        let step = unwrapped(step.unwrap_or_default());
        assert!(!step.is_empty(), "this break has no line `# Upgrade: STEP`:\n{entry}");
        assert!(upgrading.contains(&step), "docs/upgrading.md lacks: {step}");
    }
}
