//! Tasks for the developers of splitbrain. `cargo xtask --help` lists them.

mod bugs;
mod goldens;
mod models;

use std::error::Error;
use std::process::ExitCode;

use clap::Parser;
use splitbrain::catalog::Catalog;
use splitbrain_cli::inside::exit;

type Result<T = (), E = Box<dyn Error>> = std::result::Result<T, E>;

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// Tasks for the developers of splitbrain
#[derive(Parser)]
#[command(bin_name = "cargo xtask", term_width = 100)]
enum Task {
    /// Regenerate the golden files and generated pages
    Goldens {
        /// Regenerate only these groups
        #[arg(value_name = "NAME", value_parser = goldens::names())]
        names: Vec<String>,
    },
}

fn main() -> ExitCode {
    let Task::Goldens { names } = Task::parse();
    std::env::set_current_dir(REPOSITORY).expect("the repository has not moved");
    match goldens::write(&names) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Runs a `splitbrain` command in this process, and returns its output.
fn splitbrain(catalog: &Catalog, command: &str) -> Result<String> {
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let (version, args) = (env!("CARGO_PKG_VERSION"), command.split(' '));
    match splitbrain_cli::run_with_args("splitbrain", version, catalog, args, &mut out, &mut err) {
        exit::HOLDS => Ok(String::from_utf8(out)?),
        _ => {
            let printed = [out, err].concat();
            Err(format!("`{command}` failed: {}", String::from_utf8_lossy(&printed)).into())
        }
    }
}
