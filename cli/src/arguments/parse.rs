//! Builds the clap command, with the models' parameters as flags, and parses the arguments.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::Write;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{ArgMatches, CommandFactory, FromArgMatches};
use splitbrain::catalog::{AnyModel, Catalog};

use super::help::with_help;
use super::{CommandLine, Invocation};
use crate::parameters::{as_list, describe, parse_list};
use crate::print::command::Command;
use crate::session::exit;

/// Starts the id of an argument that sets a parameter of a model.
const PARAMETER_ID: &str = "parameter ";

/// Returns the name of the parameter that an argument sets, if any.
pub(crate) fn parameter_name(arg: &clap::Arg) -> Option<&str> {
    arg.get_id().as_str().strip_prefix(PARAMETER_ID)
}

/// The commands that build scenarios, and therefore take a model's parameters.
const SCENARIO_COMMANDS: [&str; 7] =
    ["check", "explore", "simulate", "reach", "play", "check-log", "gen-tests"];

/// Flags that are newer than some models' parameters of the same name. For such a model, the flag
/// is prefixed with its command: `--explore-checkpoint`.
const PREFIXABLE: [&str; 29] = [
    "short-checks",
    "knockouts",
    "allow",
    "deny-warnings",
    "without-bug",
    "shrink-tries",
    "cluster",
    "details",
    "no-symmetry",
    "symmetric",
    "distinct",
    "keep-obsolete",
    "check-determinism",
    "virtual-time",
    "always-logged",
    "sometimes-logged",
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
    let command = CommandLine::command().name(name).bin_name(name).version(version);
    let mut command = with_help(command, catalog);
    for subcommand in SCENARIO_COMMANDS {
        command =
            command.mut_subcommand(subcommand, |sub| with_parameters(sub, subcommand, catalog));
    }
    command
}

/// Adds the parameters of all models as flags. The catalog later rejects those of other models.
fn with_parameters(
    mut command: clap::Command,
    subcommand: &str,
    catalog: &Catalog,
) -> clap::Command {
    let mut about: BTreeMap<&'static str, Vec<String>> = BTreeMap::new();
    for model in catalog.models() {
        for parameter in model.parameters() {
            let about = about.entry(parameter.name).or_default();
            about.push(format!("{}: {}", model.name(), describe(model, parameter)));
        }
    }
    for (name, lines) in about {
        let reserved = ["help", "version", "json", "verbose", "no-progress"];
        let taken = find_flag(&command, name).is_some() || reserved.contains(&name);
        if taken && PREFIXABLE.contains(&name) {
            continue;
        }
        assert!(
            !taken,
            "a model has a parameter `{name}`, which is a flag of `{subcommand}`: rename the parameter"
        );
        let mut flag = parameter_flag(name, lines.join("\n"));
        if catalog.models().any(|model| as_list(model, name).is_some()) {
            // It is parsed once the model is known.
            flag = flag.value_name("VALUE").value_parser(clap::value_parser!(String));
        }
        command = command.arg(flag);
    }
    command
}

fn find_flag<'a>(command: &'a clap::Command, name: &str) -> Option<&'a clap::Arg> {
    command.get_arguments().find(|arg| arg.get_long() == Some(name))
}

fn parameter_flag(parameter: &'static str, help: String) -> clap::Arg {
    clap::Arg::new(format!("{PARAMETER_ID}{parameter}"))
        .long(parameter)
        .value_name("N")
        .value_parser(clap::value_parser!(u64))
        .help(help)
        .help_heading("Parameters of the models (`show MODEL` lists those of one)")
}

/// Renames the flags that clash with parameters of the model named in `arguments`.
fn with_prefixed_flags(
    mut command: clap::Command,
    arguments: &[OsString],
    catalog: &Catalog,
) -> clap::Command {
    let model = arguments.iter().skip(1).find_map(|word| catalog.model(word.to_str()?).ok());
    let Some(model) = model else { return command };
    let parameters = model.parameters();
    for parameter in parameters.iter().filter(|parameter| PREFIXABLE.contains(&parameter.name)) {
        for subcommand in SCENARIO_COMMANDS {
            command = command.mut_subcommand(subcommand, |sub| {
                let is_flag = |arg: &&clap::Arg| parameter_name(arg).is_none();
                let Some(flag) = find_flag(&sub, parameter.name).filter(is_flag) else {
                    return sub;
                };
                let id = flag.get_id().clone();
                let sub =
                    sub.mut_arg(id, |arg| arg.long(format!("{subcommand}-{}", parameter.name)));
                sub.arg(parameter_flag(parameter.name, describe(model, parameter)))
            });
        }
    }
    command
}

/// Prepares the help, which shows only the parameters of the model named in `arguments`. Those of
/// all models would bury the command's own flags.
fn with_parameters_of_named_model(
    mut command: clap::Command,
    arguments: &[OsString],
    catalog: &Catalog,
) -> clap::Command {
    let mut args = arguments.iter().skip(1).filter_map(|word| word.to_str());
    let model = args.find_map(|word| catalog.model(word).ok());
    let parameters = model.map_or(&[][..], |model| model.parameters());
    let program = command.get_name().to_string();
    let example = catalog.models().next().filter(|_| model.is_none());
    for subcommand in SCENARIO_COMMANDS {
        command = command.mut_subcommand(subcommand, |sub| {
            let examples = sub.get_after_help().map(ToString::to_string).unwrap_or_default();
            let sub =
                match example.map(|model| Command::new(&program, subcommand).name(model.name())) {
                    None => sub,
                    Some(named) => sub.after_help(format!(
                        "A model's parameters are flags too. To list them, name the model: {named} \
                     --help\n\n{examples}"
                    )),
                };
            sub.mut_args(|arg| {
                let Some(name) = parameter_name(&arg) else {
                    return arg;
                };
                match model.zip(parameters.iter().find(|parameter| parameter.name == name)) {
                    Some((model, parameter)) => arg.help(describe(model, parameter)).help_heading(
                        "Parameters of the model (a scenario may set other defaults)",
                    ),
                    None => arg.hide(true),
                }
            })
        });
    }
    command
}

/// Why parsing did not produce a command to run.
pub(crate) enum ParseError {
    /// A request for help or the version, or an error that clap explains well.
    Clap(clap::Error),
    /// An error with our own message.
    Message(String),
}

impl ParseError {
    /// Prints the message, and returns the exit code.
    pub(crate) fn print(&self, out: &mut dyn Write, err: &mut dyn Write) -> u8 {
        // There is nowhere to report a write error.
        match self {
            ParseError::Clap(error) if error.use_stderr() => {
                let _ = write!(err, "{}", error.render());
                exit::ERROR
            }
            ParseError::Clap(error) => {
                let _ = write!(out, "{}", error.render());
                exit::HOLDS
            }
            ParseError::Message(message) => {
                let _ = writeln!(err, "error: {message}");
                exit::ERROR
            }
        }
    }
}

/// Parses a command line.
pub(crate) fn parse(
    mut command: clap::Command,
    arguments: &[OsString],
    catalog: &Catalog,
) -> Result<Invocation, ParseError> {
    command = with_prefixed_flags(command, arguments, catalog);
    if arguments.iter().any(|word| word == "--help" || word == "-h" || word == "help") {
        command = with_parameters_of_named_model(command, arguments, catalog);
    }
    let matches = command
        .try_get_matches_from_mut(arguments)
        .map_err(|error| explain_error(error, &command, arguments, catalog))?;
    let line = CommandLine::from_arg_matches(&matches).map_err(ParseError::Clap)?;
    let parameters = match matches.subcommand() {
        Some((subcommand, sub_matches)) if SCENARIO_COMMANDS.contains(&subcommand) => {
            let first =
                command.find_subcommand(subcommand).and_then(|sub| sub.get_positionals().next());
            let model =
                first.and_then(|arg| sub_matches.get_raw(arg.get_id().as_str())?.next()?.to_str());
            parameters(sub_matches, model, catalog).map_err(ParseError::Message)?
        }
        Some(_) | None => BTreeMap::new(),
    };
    let warnings = duration_warnings(&matches);
    Ok(Invocation { common: line.common, command: line.command, parameters, warnings })
}

fn duration_warnings(matches: &ArgMatches) -> Vec<String> {
    let ids = matches.ids().map(clap::Id::as_str);
    let durations = ids.filter(|id| {
        matches!(matches.try_get_one::<std::time::Duration>(id), Ok(Some(_)))
            || matches!(matches.try_get_one::<splitbrain::Span>(id), Ok(Some(_)))
    });
    let texts = durations.filter_map(|id| matches.get_raw(id)).flatten();
    let inner = matches.subcommand().map_or(Vec::new(), |(_, inner)| duration_warnings(inner));
    texts.filter_map(|text| crate::values::month_warning(text.to_str()?)).chain(inner).collect()
}

/// Returns the given parameters. A list may also be given as the number that encodes it.
fn parameters(
    matches: &ArgMatches,
    model: Option<&str>,
    catalog: &Catalog,
) -> Result<BTreeMap<String, u64>, String> {
    let mut values = BTreeMap::new();
    for id in matches.ids().map(clap::Id::as_str) {
        let Some(name) = id.strip_prefix(PARAMETER_ID) else { continue };
        let text =
            matches.get_raw(id).and_then(Iterator::last).unwrap_or_default().to_string_lossy();
        let value = text.parse().or_else(|_| {
            let model = model.ok_or_else(|| format!("name the model that --{name} belongs to"))?;
            parse_list(catalog.model(model).map_err(|error| error.0)?, name, &text)
        })?;
        values.insert(name.to_string(), value);
    }
    Ok(values)
}

/// Improves the error for an unknown flag, which may be a misspelled parameter of the model.
fn explain_error(
    error: clap::Error,
    command: &clap::Command,
    arguments: &[OsString],
    catalog: &Catalog,
) -> ParseError {
    let args: Vec<&str> = arguments.iter().filter_map(|word| word.to_str()).collect();
    let program = command.get_name();
    let commands = args.iter().filter_map(|word| command.find_subcommand(word));
    let subcommand =
        commands.map(clap::Command::get_name).find(|name| SCENARIO_COMMANDS.contains(name));
    let model = args.iter().find_map(|word| catalog.model(word).ok());
    // The parameters of a model that this build omits are unknown too.
    if let (Some(_), None, ErrorKind::UnknownArgument) = (subcommand, model, error.kind())
        && let Some(message) = args.iter().find_map(|word| catalog.left_out(word))
    {
        return ParseError::Message(message);
    }
    let (Some(subcommand), Some(model), ErrorKind::UnknownArgument) =
        (subcommand, model, error.kind())
    else {
        return ParseError::Clap(error);
    };
    let Some(ContextValue::String(unknown)) = error.get(ContextKind::InvalidArg) else {
        return ParseError::Clap(error);
    };
    // clap may suggest a parameter of another model.
    let has_parameter = |model: &dyn AnyModel, flag: &str| {
        model.parameters().iter().any(|parameter| flag.strip_prefix("--") == Some(parameter.name))
    };
    let is_parameter = |flag: &str| catalog.models().any(|model| has_parameter(model, flag));
    let suggestion = match error.get(ContextKind::SuggestedArg) {
        Some(ContextValue::String(suggestion))
            if has_parameter(model, suggestion) || !is_parameter(suggestion) =>
        {
            format!("perhaps you mean `{suggestion}`; ")
        }
        Some(_) | None => String::new(),
    };
    let names: Vec<&str> = model.parameters().iter().map(|parameter| parameter.name).collect();
    let available = if names.is_empty() {
        "it has none".to_string()
    } else {
        format!("it has: {}", names.join(", "))
    };
    let name = model.name();
    ParseError::Message(format!(
        "`{unknown}` is neither a flag of `{subcommand}` nor a parameter of `{name}` ({available}); \
         {suggestion}`{program} {subcommand} --help` lists the flags, `{}` the parameters",
        Command::new(program, "show").name(name)
    ))
}
