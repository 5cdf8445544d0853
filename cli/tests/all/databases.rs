//! The database models need their feature. Without it, the program says how to get them.

use test_support::files::file_names;

use super::{REPOSITORY, splitbrain};

#[test]
fn each_model_is_available_or_names_its_feature() {
    let install_command = "`cargo install --locked --path cli --features full`";
    assert!(include_str!("../../../README.md").contains(install_command));
    let pages = file_names(format!("{REPOSITORY}/docs/models"));
    let models = pages.iter().filter_map(|page| page.strip_suffix(".md"));
    let always_built = splitbrain_cli::inside::catalog();
    let models = models.filter(|model| always_built.model(model).is_err());
    let mut commands = Vec::from_iter(models.map(|model| format!("show {model}")));
    assert_eq!(commands.len(), 7);
    commands.push("explain counterexamples/databases/kafka-end-offset-alone.json".into());
    commands.push("check three_phase_commit --numbered 1".into());
    for command in commands {
        let (code, out, err) = splitbrain(&command);
        let expected = if cfg!(feature = "databases") { (false, 0) } else { (true, 2) };
        assert_eq!((err.contains(install_command), code), expected, "{command}: {out}{err}");
    }
}
