//! The flags of `bench`.

use clap::Args;

/// Selects the benchmarks and how often to run them.
#[derive(Args, Clone, Debug)]
pub struct Bench {
    /// The benchmarks, by name or by kind [default: all of full size]
    #[arg(value_name = "WORK")]
    pub works: Vec<String>,
    /// Use the small sizes, which take less than a minute in total
    #[arg(long)]
    pub short: bool,
    /// Include the benchmarks that take minutes
    #[arg(long, conflicts_with = "short")]
    pub long: bool,
    /// Run each row N times and report the median
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..))]
    pub repeat: u16,
    /// Skip the other checkers
    #[arg(long)]
    pub only_ours: bool,
    /// List the benchmarks with their expected counts
    #[arg(long)]
    pub list: bool,
    /// Measure one row in this process, and print it as a line of JSON
    #[arg(long, hide = true, num_args = 2, value_names = ["WORK", "ENGINE"])]
    pub row: Option<Vec<String>>,
}
