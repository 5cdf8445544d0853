//! `completions`: prints a shell completion script.
//!
//! In the script, each model is a subcommand of the commands that take a model, so that only its
//! own scenarios, bugs, goals and parameters are offered after its name.

use clap::builder::{PossibleValuesParser, Resettable, Str};
use clap::{Arg, Command};
use clap_complete::Shell;
use splitbrain::catalog::{AnyModel, Engine, Request};
use splitbrain::settings::{DETERMINISTIC, NO_PANIC};
use splitbrain::simulate::Preset;

use crate::arguments::parameter_name;
use crate::session::{CliError, Session, exit};

/// The commands that take a model.
const MODEL_COMMANDS: [&str; 7] = ["show", "check", "bugs", "explore", "simulate", "reach", "play"];

/// Prints the script.
pub(super) fn completions(session: &mut Session<'_>, shell: Shell) -> Result<u8, CliError> {
    let program = session.program;
    let mut command = crate::arguments::command(program, session.version, session.catalog);
    let models: Vec<ModelCompletions> =
        session.catalog.models().map(ModelCompletions::new).collect::<Result<_, _>>()?;
    for name in MODEL_COMMANDS {
        command = command.mut_subcommand(name, |parent| {
            let flags: Vec<&Arg> = parent
                .get_arguments()
                .filter(|arg| !arg.is_positional() && !arg.is_hide_set())
                .collect();
            // Offer model-specific flags only after the model's name, because zsh uses the first
            // match.
            let common = flags.iter().filter(|flag| {
                let id = flag.get_id().as_str();
                parameter_name(flag).is_none() && !["bug", "scenario", "only"].contains(&id)
            });
            let base = empty_command(&parent, name).args(common.map(|flag| unconstrained(flag)));
            base.subcommands(models.iter().map(|model| model.subcommand(&parent, &flags, shell)))
        });
    }
    // The `help` subcommand of clap would repeat the whole tree.
    let names = command
        .get_subcommands()
        .filter(|subcommand| !subcommand.is_hide_set())
        .map(|subcommand| subcommand.get_name().to_string());
    let names = PossibleValuesParser::new(names.collect::<Vec<_>>());
    let help = Command::new("help").about("Print the help of a command");
    let help = help.arg(Arg::new("command").value_parser(names));
    command = command.disable_help_subcommand(true).subcommand(help);
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command, program, &mut script);
    session.print(&String::from_utf8_lossy(&script))?;
    Ok(exit::HOLDS)
}

/// The completions of one model.
struct ModelCompletions<'a> {
    model: &'a dyn AnyModel,
    invariants: Vec<String>,
    goals: Vec<String>,
}

impl ModelCompletions<'_> {
    fn new(model: &dyn AnyModel) -> Result<ModelCompletions<'_>, CliError> {
        let mut invariants = vec![NO_PANIC.to_string(), DETERMINISTIC.to_string()];
        let mut goals = Vec::new();
        for info in model.scenarios() {
            let scenario = info.name.to_string();
            let system = model.describe(&Request { scenario, ..Request::default() })?;
            invariants.extend(system.invariants.into_iter().map(|(name, ..)| name));
            invariants.extend(system.progress.map(|(name, ..)| name));
            if info.engine != Engine::Simulate {
                goals.extend(system.goals.into_iter().map(|(name, _)| name));
            }
        }
        for names in [&mut invariants, &mut goals] {
            names.sort();
            names.dedup();
        }
        Ok(ModelCompletions { model, invariants, goals })
    }

    /// Returns the model as a subcommand of `parent`.
    fn subcommand(&self, parent: &Command, flags: &[&Arg], shell: Shell) -> Command {
        let flags = flags.iter().filter_map(|flag| self.with_values(flag, parent.get_name()));
        let model = empty_command(parent, self.model.name()).about(self.model.about()).args(flags);
        match (parent.get_name(), shell) {
            // The fish generator completes only commands and flags, not positional arguments.
            ("reach", Shell::Fish) => model.subcommands(self.goals.iter().map(Command::new)),
            ("reach", _) => model.arg(Arg::new("goal").value_parser(values(&self.goals))),
            _ => model,
        }
    }

    /// Returns `flag` with this model's possible values, or `None` if it is another model's
    /// parameter.
    fn with_values(&self, flag: &Arg, command: &str) -> Option<Arg> {
        let free = unconstrained(flag);
        if let Some(name) = parameter_name(flag) {
            let own = self.model.parameters().iter().find(|param| param.name == name)?;
            return Some(free.help(crate::parameters::about(self.model, own)));
        }
        let bugs = self.model.bugs().iter().map(|bug| bug.name);
        let scenarios = self.model.scenarios().iter().filter(|info| match command {
            "simulate" => info.engine == Engine::Simulate,
            "explore" | "reach" => info.engine != Engine::Simulate,
            _ => true,
        });
        Some(match flag.get_id().as_str() {
            "bug" => free.value_parser(values(bugs)),
            "scenario" => free.value_parser(values(scenarios.map(|info| info.name))),
            "only" => free.value_parser(values(&self.invariants)),
            _ => free,
        })
    }
}

fn values(names: impl IntoIterator<Item = impl ToString>) -> PossibleValuesParser {
    PossibleValuesParser::new(names.into_iter().map(|name| name.to_string()))
}

/// Returns an empty command with the description of `parent`.
fn empty_command(parent: &Command, name: &'static str) -> Command {
    Command::new(name)
        .about(Resettable::from(parent.get_about().cloned()))
        .disable_help_subcommand(true)
}

/// Copies a flag without its constraints on other arguments, which may be absent.
fn unconstrained(flag: &Arg) -> Arg {
    let value = match flag.get_id().as_str() {
        "preset" => values(Preset::ALL.map(Preset::name)).into(),
        _ => flag.get_value_parser().clone(),
    };
    Arg::new(flag.get_id().clone())
        .long(Resettable::from(flag.get_long().map(|flags| Str::from(flags.to_string()))))
        .short(flag.get_short())
        .help(Resettable::from(flag.get_help().cloned()))
        .action(flag.get_action().clone())
        .num_args(Resettable::from(flag.get_num_args()))
        .value_parser(value)
        .value_hint(flag.get_value_hint())
}
