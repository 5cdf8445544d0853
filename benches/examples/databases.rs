//! Generates the pages and counterexamples of `models/databases/`, as `goldens` does for the other
//! models. It is a separate program, so that `bench` does not have to build those models.

use std::error::Error;
use std::{env, fs, io};

const WRITER: &str = "`cargo run --release -p splitbrain-workshop -- goldens databases`";
const TESTS: &str = "cargo test --features databases --test databases`";

fn main() -> Result<(), Box<dyn Error>> {
    env::set_current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))?;
    let catalog = splitbrain_databases::catalog();
    for (page, command, extra_flag) in [
        (
            "docs/databases/bugs.md",
            "splitbrain bugs --markdown docs/databases/bugs.md --save counterexamples/databases",
            None,
        ),
        (
            "docs/databases/models.md",
            "splitbrain list --markdown docs/databases/models.md",
            Some("--deep"),
        ),
    ] {
        let args = command.split(' ').chain(extra_flag);
        let version = env!("CARGO_PKG_VERSION");
        let (out, err) = (&mut io::stdout(), &mut io::stderr());
        if splitbrain_cli::run_with_args("splitbrain", version, &catalog, args, out, err) != 0 {
            return Err(format!("`{command}` failed").into());
        }
        // The page names the commands that generate and test it, which differ for these models.
        // It also assumes the paths of the main catalog.
        let text = fs::read_to_string(page)?
            .replace("`splitbrain bugs --markdown docs/bugs.md --save counterexamples`", WRITER)
            .replace("`splitbrain list --markdown docs/models.md`", WRITER)
            .replace("cargo test`", TESTS)
            .replace("cargo test --release bugs`", TESTS)
            .replace("](../counterexamples/", "](../../counterexamples/databases/")
            .replace("](verdicts.md", "](../verdicts.md")
            .replace("](liveness.md", "](../liveness.md");
        fs::write(page, text)?;
    }
    // These model pages are one directory deeper than those of the main catalog.
    for page in fs::read_dir("docs/databases/models")? {
        let page = page?.path();
        let text = fs::read_to_string(&page)?;
        let text =
            text.replace("](../../counterexamples/", "](../../../counterexamples/databases/");
        fs::write(&page, text)?;
    }
    Ok(())
}
