//! `cargo run -p exercises` says which exercises are solved; `-- --json` says it to a program. With the
//! feature `play`, any other words are those of the `splitbrain` command, for the exercises.

use std::process::ExitCode;

use exercises::{Grade, all, grade};

fn main() -> ExitCode {
    let asked: Vec<String> = std::env::args().skip(1).collect();
    let as_json = asked == ["--json"];
    if !asked.is_empty() && !as_json {
        return command_line();
    }
    let catalog = all();
    let grades: Vec<Grade> = catalog.models().map(grade).collect();
    if as_json {
        println!("{}", exercises::table(&grades));
        return ExitCode::SUCCESS;
    }
    for grade in &grades {
        let sign = if grade.is_right() { '✓' } else { '✗' };
        println!("{sign} {}  {}", grade.exercise, grade.sentence());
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
        "That needs the feature `play`: cargo run --release -p exercises --features play -- …"
    );
    ExitCode::from(2)
}
