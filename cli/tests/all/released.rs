//! The released items of `splitbrain-cli`.

use test_support::released;

released! {
    mod splitbrain_cli: answer benchmarks inside run run_as run_scenarios run_with_args workshop;
    mod splitbrain_cli::benchmarks: benchmark cargo;
    mod splitbrain_cli::inside: Bench CliError Common Page Session Stopwatch Tone count cpu_time
        exit;
        struct Bench: works short long repeat only_ours list row;
        struct Common: json verbose no_progress;
        struct['a] Session<'a>: version catalog json progress colour;
        impl['a] Session<'a>: eprintln new print print_json;
        impl['a, A: FnOnce(&mut Session<'a>) -> Result<u8, CliError>] Session<'a>: run(_, _, A);
        impl[] Stopwatch: seconds start;
    mod splitbrain_cli::inside::exit: ERROR HOLDS INCONCLUSIVE MISTAKEN VACUOUS VIOLATED graver
        most_severe;
}
