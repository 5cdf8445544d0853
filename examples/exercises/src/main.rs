//! `cargo run -p exercises` lists which exercises are solved, and `-- --json` prints that as JSON.
//! With the feature `play`, other arguments are run as a `splitbrain` command on the exercises.

use std::process::ExitCode;

use exercises::{Grade, all, grade};

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let as_json = arguments == ["--json"];
    if !arguments.is_empty() && !as_json {
        return command_line();
    }
    let catalog = all();
    let grades: Vec<Grade> = catalog.models().map(grade).collect();
    if as_json {
        println!("{}", exercises::table(&grades));
        return ExitCode::SUCCESS;
    }
    for grade in &grades {
        let sign = if grade.is_correct() { '✓' } else { '✗' };
        println!("{sign} {}  {}", grade.exercise, grade.description());
    }
    ExitCode::SUCCESS
}

#[cfg(feature = "play")]
fn command_line() -> ExitCode {
    splitbrain_cli::run_as("exercises", env!("CARGO_PKG_VERSION"), all())
}

#[cfg(not(feature = "play"))]
fn command_line() -> ExitCode {
    eprintln!(
        "This needs the feature `play`: cargo run --release -p exercises --features play -- …"
    );
    ExitCode::from(2)
}
