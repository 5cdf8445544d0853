//! Builds the clap command, with the models' parameters as flags, and parses the arguments.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::Write;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{ArgMatches, CommandFactory, FromArgMatches};
use splitbrain::catalog::{AnyModel, Catalog, Parameter};

use super::{Asked, CommandLine};
use crate::print::command::Command;
use crate::session::exit;

/// The commands that build scenarios, and therefore take a model's parameters.
const BUILDERS: [&str; 7] = ["check", "explore", "simulate", "reach", "play", "follow", "cover"];

/// Flags that are newer than some models' parameters of the same name. For such a model, the flag
/// is prefixed with its command: `--explore-checkpoint`.
const YIELDING: [&str; 17] = [
    "by-name",
    "alike",
    "checkpoint",
    "checkpoint-every",
    "resume",
    "spill",
    "no-spill",
    "hosts",
    "process",
    "shard",
    "merge",
    "names",
    "always",
    "sometimes",
    "ignore",
    "unlogged",
    "effort",
];

/// Returns the whole command line, including the parameters of the catalog's models.
///
/// # Panics
/// If a parameter has the name of a flag.
pub(crate) fn command(
    name: &'static str,
    version: &'static str,
    catalog: &Catalog,
) -> clap::Command {
    let mut command = CommandLine::command().name(name).bin_name(name).version(version);
    command = command.after_help(format!(
        "Start here:\n  {name} list\n  {name} show MODEL\n  {name} check MODEL\n\nExit codes: 0 \
         holds, 1 violated, 2 not understood, 3 inconclusive, 4 vacuous"
    ));
    let first = catalog.models().next();
    let model = first.map_or("MODEL", |model| model.name());
    let bug = first.and_then(|model| model.bugs().first()).map_or("BUG", |bug| bug.name);
    for (subcommand, examples) in examples(name, model, bug) {
        let note = format!("Examples:\n  {}", examples.join("\n  "));
        command = command.mut_subcommand(subcommand, |sub| sub.after_help(note));
    }
    for builder in BUILDERS {
        command = command.mut_subcommand(builder, |sub| with_parameters(sub, builder, catalog));
    }
    command
}

fn examples(name: &str, model: &str, bug: &str) -> Vec<(&'static str, Vec<String>)> {
    let line = |text: &str| format!("{name} {text}");
    vec![
        ("show", vec![line(&format!("show {model}")), line(&format!("show {model} --bug {bug}"))]),
        (
            "check",
            vec![
                line(&format!("check {model}")),
                line(&format!("check {model} --bug {bug}")),
                line("check --all --deep"),
            ],
        ),
        (
            "explore",
            vec![
                line(&format!("explore {model} --depth 12 --time 60s")),
                line(&format!("explore {model} --bug {bug}")),
                line(&format!("explore {model} --coverage")),
                line(&format!("explore {model} --web 127.0.0.1:3000")),
            ],
        ),
        (
            "simulate",
            vec![
                line(&format!("simulate {model} --runs 100000")),
                line(&format!("simulate {model} --bug {bug} --seed 7")),
                line(&format!("simulate {model} --seed 7 --first-run 42 --runs 1")),
                line(&format!("simulate {model} --print-plan --preset partitions > plan.toml")),
                line(&format!("simulate {model} --plan plan.toml")),
            ],
        ),
        (
            "bugs",
            vec![
                line(&format!("bugs {model}")),
                line("bugs --markdown docs/bugs.md --save counterexamples"),
            ],
        ),
        ("shrink", vec![line("shrink found/one.json"), line("shrink one.json --out one.json")]),
        ("replay", vec![line("replay found/*.json"), line("replay found/one.json --without-bug")]),
        (
            "explain",
            vec![
                line("explain found/one.json"),
                line("explain found/one.json --format svg --out one.svg"),
            ],
        ),
        (
            "reach",
            vec![
                line(&format!("reach {model} GOAL")),
                line(&format!("reach {model} GOAL --format svg --out run.svg")),
            ],
        ),
        (
            "play",
            vec![
                line(&format!("play {model}")),
                line(&format!("play {model} --bug {bug}")),
                line("play found/one.json"),
            ],
        ),
        (
            "follow",
            vec![
                line(&format!("follow {model} n0.jsonl n1.jsonl n2.jsonl")),
                line(&format!("follow {model} all.jsonl --names a,b,c --always all")),
            ],
        ),
        ("cover", vec![line(&format!("cover {model} --out conformance"))]),
        (
            "linearize",
            vec![
                line("linearize history.jsonl"),
                line("linearize store/latest/history.edn --as register --initial 0"),
            ],
        ),
        (
            "serialize",
            vec![
                line("serialize history.jsonl"),
                line("serialize store/latest --as snapshot-isolation"),
            ],
        ),
        ("list", vec![line("list"), line("list --markdown docs/models.md --deep")]),
        (
            "bench",
            vec![line("bench --list"), line("bench paxos --short"), line("bench two-phase-8")],
        ),
        ("completions", vec![line(&format!("completions bash > {name}.bash"))]),
    ]
}

/// Describes a parameter and its range.
fn in_words(one: &Parameter) -> String {
    format!("{} {} to {}, default {}", one.about, one.range.start(), one.range.end(), one.default)
}

/// Adds the parameters of all models as flags. The catalog later rejects those of other models.
fn with_parameters(mut command: clap::Command, builder: &str, catalog: &Catalog) -> clap::Command {
    let mut about: BTreeMap<&'static str, Vec<String>> = BTreeMap::new();
    for model in catalog.models() {
        for one in model.parameters() {
            let about = about.entry(one.name).or_default();
            about.push(format!("{}: {}", model.name(), in_words(one)));
        }
    }
    for (name, lines) in about {
        let reserved = ["help", "version", "json", "verbose", "no-progress"];
        let taken = command.get_arguments().any(|one| one.get_long() == Some(name))
            || reserved.contains(&name);
        if taken && YIELDING.contains(&name) {
            continue;
        }
        assert!(
            !taken,
            "a model has a parameter `{name}`, which is a flag of `{builder}`: rename the parameter"
        );
        command = command.arg(flag_of(name, lines.join("\n")));
    }
    command
}

fn flag_of(parameter: &'static str, help: String) -> clap::Arg {
    clap::Arg::new(format!("parameter {parameter}"))
        .long(parameter)
        .value_name("N")
        .value_parser(clap::value_parser!(u64))
        .help(help)
        .help_heading("Parameters of the models (`show MODEL` lists those of one)")
}

/// Renames the flags that clash with parameters of the model named in `arguments`.
fn with_flags_that_yield(
    mut command: clap::Command,
    arguments: &[OsString],
    catalog: &Catalog,
) -> clap::Command {
    let model = arguments.iter().skip(1).find_map(|word| catalog.model(word.to_str()?).ok());
    let own = model.map_or(&[][..], |model| model.parameters());
    for one in own.iter().filter(|one| YIELDING.contains(&one.name)) {
        let flag = one.name.replace('-', "_");
        for builder in BUILDERS {
            command = command.mut_subcommand(builder, |sub| {
                if sub.get_arguments().all(|arg| arg.get_id() != flag.as_str()) {
                    return sub;
                }
                let sub = sub.mut_arg(&flag, |arg| arg.long(format!("{builder}-{}", one.name)));
                sub.arg(flag_of(one.name, in_words(one)))
            });
        }
    }
    command
}

/// Prepares the help, which shows only the parameters of the model named in `arguments`. Those of
/// all models would bury the command's own flags.
fn with_those_of_one(
    mut command: clap::Command,
    arguments: &[OsString],
    catalog: &Catalog,
) -> clap::Command {
    let mut words = arguments.iter().skip(1).filter_map(|word| word.to_str());
    let model = words.find_map(|word| catalog.model(word).ok());
    let own = model.map_or(&[][..], |model| model.parameters());
    let program = command.get_name().to_string();
    let example = catalog.models().next().filter(|_| model.is_none());
    for builder in BUILDERS {
        command = command.mut_subcommand(builder, |sub| {
            let examples = sub.get_after_help().map(ToString::to_string).unwrap_or_default();
            let sub = match example.map(|model| Command::new(&program, builder).name(model.name()))
            {
                None => sub,
                Some(named) => sub.after_help(format!(
                    "With the parameters of a model: {named} --help\n\n{examples}"
                )),
            };
            sub.mut_args(|arg| {
                let Some(name) = arg.get_id().as_str().strip_prefix("parameter ") else {
                    return arg;
                };
                match own.iter().find(|one| one.name == name) {
                    Some(one) => arg.help(in_words(one)).help_heading("Parameters of the model"),
                    None => arg.hide(true),
                }
            })
        });
    }
    command
}

/// Why parsing did not produce a command to run.
pub(crate) enum Refused {
    /// A request for help or the version, or an error that clap explains well.
    Clap(clap::Error),
    /// An error with our own message.
    Sentence(String),
}

impl Refused {
    /// Prints the message, and returns the exit code.
    pub(crate) fn tell(&self, out: &mut dyn Write, err: &mut dyn Write) -> u8 {
        // There is nowhere to report a write error.
        match self {
            Refused::Clap(error) if error.use_stderr() => {
                let _ = write!(err, "{}", error.render());
                exit::MISTAKEN
            }
            Refused::Clap(error) => {
                let _ = write!(out, "{}", error.render());
                exit::HOLDS
            }
            Refused::Sentence(sentence) => {
                let _ = writeln!(err, "error: {sentence}");
                exit::MISTAKEN
            }
        }
    }
}

/// Parses a command line.
pub(crate) fn parse(
    mut command: clap::Command,
    arguments: &[OsString],
    catalog: &Catalog,
) -> Result<Asked, Refused> {
    let program = command.get_name().to_string();
    command = with_flags_that_yield(command, arguments, catalog);
    if arguments.iter().any(|word| word == "--help" || word == "-h" || word == "help") {
        command = with_those_of_one(command, arguments, catalog);
    }
    let matches = command
        .try_get_matches_from_mut(arguments)
        .map_err(|error| in_our_words(error, &program, arguments, catalog))?;
    let line = CommandLine::from_arg_matches(&matches).map_err(Refused::Clap)?;
    let parameters = match matches.subcommand() {
        Some((builder, given)) if BUILDERS.contains(&builder) => parameters(given, catalog),
        Some(_) | None => BTreeMap::new(),
    };
    let typed = arguments.iter().skip(1).cloned().collect();
    Ok(Asked { common: line.common, command: line.command, typed, parameters })
}

fn parameters(given: &ArgMatches, catalog: &Catalog) -> BTreeMap<String, u64> {
    let names = catalog.models().flat_map(|model| model.parameters()).map(|one| one.name);
    names
        .filter_map(|name| {
            let value = given.try_get_one::<u64>(&format!("parameter {name}")).ok()??;
            Some((name.to_string(), *value))
        })
        .collect()
}

/// Improves the error for an unknown flag, which may be a misspelled parameter of the model.
fn in_our_words(
    error: clap::Error,
    program: &str,
    arguments: &[OsString],
    catalog: &Catalog,
) -> Refused {
    let words: Vec<&str> = arguments.iter().filter_map(|word| word.to_str()).collect();
    let builder = words.iter().find(|word| BUILDERS.contains(word));
    let model = words.iter().find_map(|word| catalog.model(word).ok());
    // The parameters of a model that this build omits are unknown too.
    if let (Some(_), None, ErrorKind::UnknownArgument) = (builder, model, error.kind())
        && let Some(how) = words.iter().find_map(|word| catalog.left_out(word))
    {
        return Refused::Sentence(how);
    }
    let (Some(builder), Some(model), ErrorKind::UnknownArgument) = (builder, model, error.kind())
    else {
        return Refused::Clap(error);
    };
    let Some(ContextValue::String(unknown)) = error.get(ContextKind::InvalidArg) else {
        return Refused::Clap(error);
    };
    // clap may suggest a parameter of another model.
    let has = |model: &dyn AnyModel, flag: &str| {
        model.parameters().iter().any(|one| flag.strip_prefix("--") == Some(one.name))
    };
    let is_parameter = |flag: &str| catalog.models().any(|model| has(model, flag));
    let near = match error.get(ContextKind::SuggestedArg) {
        Some(ContextValue::String(near)) if has(model, near) || !is_parameter(near) => {
            format!("perhaps you mean `{near}`; ")
        }
        Some(_) | None => String::new(),
    };
    let names: Vec<&str> = model.parameters().iter().map(|one| one.name).collect();
    let there = match names.is_empty() {
        true => "it has none".to_string(),
        false => format!("it has: {}", names.join(", ")),
    };
    let name = model.name();
    Refused::Sentence(format!(
        "`{unknown}` is neither a flag of `{builder}` nor a parameter of `{name}` ({there}); \
         {near}`{program} {builder} --help` lists the flags, `{}` the parameters",
        Command::new(program, "show").name(name)
    ))
}
