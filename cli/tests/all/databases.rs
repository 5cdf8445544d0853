//! The database models need their feature. Without it, the program says how to get them.

use std::process::Command;

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// Returns the output and the exit code of a command.
fn run(args: &[&str]) -> (String, Option<i32>) {
    let mut program = Command::new(env!("CARGO_BIN_EXE_splitbrain"));
    let output = program.args(args).output().expect("the binary runs");
    (
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
        output.status.code(),
    )
}

#[test]
fn each_model_is_available_or_names_its_feature() {
    let install_command = "`cargo install --path cli --features databases`";
    assert!(include_str!("../../../README.md").contains(install_command));
    let pages =
        std::fs::read_dir(format!("{REPOSITORY}/docs/databases/models")).expect("their pages");
    let pages = pages.map(|page| page.expect("a file").file_name().into_string().expect("a name"));
    let models: Vec<String> =
        pages.filter_map(|page| page.strip_suffix(".md").map(str::to_string)).collect();
    assert_eq!(models.len(), 7);
    let file = format!("{REPOSITORY}/counterexamples/databases/kafka-end-offset-alone.json");
    let mut commands: Vec<Vec<&str>> = models.iter().map(|model| vec!["show", model]).collect();
    commands
        .extend([vec!["explain", &file], vec!["check", "three_phase_commit", "--numbered", "1"]]);
    for args in commands {
        let (output, code) = run(&args);
        let expected = if cfg!(feature = "databases") { (false, Some(0)) } else { (true, Some(2)) };
        assert_eq!((output.contains(install_command), code), expected, "{args:?}: {output}");
    }
}
