//! Models by name, with their scenarios, parameters and known bugs. The command line works on a
//! [`Catalog`].
//!
//! For a plain list of scenarios, use [`Scenarios`]. For parameters and named bugs,
//! implement [`Listed`] or [`Model`].

// `any` erases the type of a model, and `operations` implements its commands. `check` gives
// all its scenarios their turns, and `overview` prints their passes. `listed` and
// `scenarios` define models; the bundled ones use `tables` and `building`. `digits` and
// `list_parameter` encode lists as parameters. `overrides` finds what parameters rule out.

mod any;
mod building;
pub(crate) mod check;
pub(crate) mod digits;
pub(crate) mod list_parameter;
mod listed;
pub(crate) mod operations;
mod overrides;
pub(crate) mod overview;
mod replay;
mod scenarios;
pub(crate) mod tables;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use crate::play::Highlights;
use crate::protocol::{Protocol, Saved};
use crate::scenario::Scenario;
use crate::util::lists::collect_by_insert;

pub use crate::check::Engine;
pub use crate::system::untyped::Adapter;
pub(crate) use crate::util::names::choose_among;
pub use any::{AnyModel, Catalog, Error, Request};
pub(crate) use list_parameter::ListParameter;
pub use listed::{Listed, ModelInfo};
pub use scenarios::Scenarios;

/// A protocol with the scenarios, parameters and bugs that can be requested by name. Most models
/// implement [`Listed`] instead, which is shorter.
pub trait Model: Send + Sync + 'static {
    /// The protocol.
    type Protocol: Saved;

    /// Returns the model's name on the command line, such as `counter`.
    fn name(&self) -> &'static str;
    /// Returns a one-sentence description.
    fn about(&self) -> &'static str;
    /// Returns the paper that the model follows.
    fn source(&self) -> &'static str;
    /// Returns what the model leaves out, one sentence each.
    fn not_modelled(&self) -> &'static [&'static str];
    /// Returns the source file whose module comment describes the protocol
    /// (`include_str!("mod.rs")`), for the model's generated page. Empty by default.
    fn prose(&self) -> &'static str {
        ""
    }
    /// Returns a scenario and one of its goals. The model's generated page shows a shortest trace
    /// to that goal. The default is the last goal of the first scenario.
    fn picture(&self) -> Option<(&'static str, &'static str)> {
        None
    }
    /// Returns the fields that diagrams highlight, such as the term and the role.
    fn highlights(&self) -> Highlights {
        Highlights::default()
    }
    /// Returns the parameters from which scenarios are built.
    fn parameters(&self) -> &'static [Parameter];
    /// Returns the parameters that are lists.
    #[doc(hidden)]
    fn list_parameters(&self) -> &'static [ListParameter] {
        &[]
    }
    /// Returns the scenarios, in the order in which `check` runs them.
    fn scenarios(&self) -> &'static [ScenarioInfo];
    /// Returns the names of the scenarios that get a [reduced search](crate::explore#reduced-search)
    /// by default.
    fn reduced_scenarios(&self) -> &'static [&'static str] {
        &[]
    }
    /// Returns the scenario that `play` opens if none is named, with the parameters to override. It
    /// should allow every fault that the protocol survives. The default is the first explored one.
    fn played(&self) -> Option<(&'static str, &'static [(&'static str, u64)])> {
        None
    }
    /// Returns the known bugs that can be enabled.
    fn bugs(&self) -> &'static [BugInfo];
    /// Returns the bugs that simulation does not find in reasonable time, each with the reason.
    fn only_explored(&self) -> &'static [(&'static str, &'static str)] {
        &[]
    }
    /// Returns the variations that look like bugs but are equivalent to the protocol.
    fn equivalents(&self) -> &'static [Equivalent] {
        &[]
    }
    /// Builds a scenario. The requested scenario and bug exist, and every parameter is within its
    /// range.
    ///
    /// # Errors
    /// A message that says why these values cannot be combined, and what to change.
    fn build(&self, request: &ScenarioRequest<'_>) -> Result<Scenario<Self::Protocol>, String>;
    /// Returns the code through which the engines call the protocol. Overriding it changes only
    /// which crate compiles that code; see [`Adapter`].
    fn adapter(&self) -> Adapter<Self::Protocol> {
        Adapter::new()
    }
}

/// A number from which scenarios are built. Each parameter is a flag on the command line.
#[derive(Clone, Debug)]
pub struct Parameter {
    /// Its name, such as `nodes`.
    pub name: &'static str,
    /// A one-sentence description.
    pub about: &'static str,
    /// Its value unless the scenario, the bug or the user sets one.
    pub default: u64,
    /// The allowed values.
    pub range: RangeInclusive<u64>,
}

/// The catalog entry of a scenario.
#[derive(Clone, Debug)]
pub struct ScenarioInfo {
    /// Its name, such as `small`.
    pub name: &'static str,
    /// A one-sentence description.
    pub about: &'static str,
    /// The engine that it is meant for.
    pub engine: Engine,
    /// The parameters that differ from their defaults.
    pub settings: &'static [(&'static str, u64)],
}

/// The catalog entry of a known bug.
#[derive(Clone, Debug)]
pub struct BugInfo {
    /// Its name, such as `forgot-vote`.
    pub name: &'static str,
    /// What the protocol does wrong, in one sentence.
    pub about: &'static str,
    /// Where the bug was seen or described.
    pub source: &'static str,
    /// The invariant that it violates.
    pub invariant: &'static str,
    /// The scenario whose exploration exposes the bug, with the parameters to override: the
    /// smallest budget that is known to work.
    pub explored: (&'static str, &'static [(&'static str, u64)]),
    /// The same for simulation.
    pub simulated: (&'static str, &'static [(&'static str, u64)]),
}

/// A variation that looks like a bug but is equivalent to the protocol, so no check can find it. A
/// parameter enables it, and the scenario then holds with the same numbers of states and
/// transitions.
#[derive(Clone, Debug)]
pub struct Equivalent {
    /// Its name, such as `double-increment`.
    pub name: &'static str,
    /// What differs, in one sentence.
    pub about: &'static str,
    /// Where it was seen or described.
    pub source: &'static str,
    /// Why that makes no difference, in one sentence.
    pub why: &'static str,
    /// The scenario that demonstrates it.
    pub scenario: &'static str,
    /// The parameters that enable it.
    pub settings: &'static [(&'static str, u64)],
}

/// The input of [`Model::build`]: a scenario, a bug, and a value for every parameter.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ScenarioRequest<'a> {
    /// The scenario's name.
    pub scenario: &'a str,
    /// The name of the bug to enable, if any.
    pub bug: Option<&'a str>,
    /// The value of every parameter.
    pub settings: BTreeMap<String, u64>,
}

impl ScenarioRequest<'_> {
    /// Returns the value of a parameter.
    ///
    /// # Panics
    /// If the model declares no such parameter.
    pub fn get(&self, parameter: &str) -> u64 {
        let value = self.settings.get(parameter);
        *value.unwrap_or_else(|| panic!("the model declares no parameter `{parameter}`"))
    }

    /// Returns the value of a parameter as a `u16`.
    ///
    /// # Panics
    /// If the model declares no such parameter, or the value exceeds 65535.
    pub fn count(&self, parameter: &str) -> u16 {
        u16::try_from(self.get(parameter)).expect("a range that fits 16 bits")
    }
}

/// An invalid request. The message says what is wrong and what was expected.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct RequestError(pub String);

/// Builds a model's scenario by name. A parameter comes from `overrides`, or else from the bug, the
/// scenario or its default, in that order.
///
/// # Errors
/// The scenario, the bug or a parameter does not exist, or a value is out of range.
pub fn build<M: Model + ?Sized>(
    model: &M,
    scenario: &str,
    bug: Option<&str>,
    overrides: &BTreeMap<String, u64>,
) -> Result<Scenario<M::Protocol>, RequestError> {
    let tables =
        Tables { scenarios: model.scenarios(), bugs: model.bugs(), parameters: model.parameters() };
    let request = resolve(model.name(), tables, scenario, bug, overrides)?;
    build_with(model.name(), request, |request| model.build(request))
}

/// The tables of a model in which a request's names are looked up.
struct Tables {
    scenarios: &'static [ScenarioInfo],
    bugs: &'static [BugInfo],
    parameters: &'static [Parameter],
}

/// Builds the scenario of a resolved request, and labels it with the names and values of that
/// request.
fn build_with<P: Protocol>(
    model: &str,
    request: ScenarioRequest<'_>,
    build: impl FnOnce(&ScenarioRequest<'_>) -> Result<Scenario<P>, String>,
) -> Result<Scenario<P>, RequestError> {
    let mut scenario = build(&request).map_err(RequestError)?;
    scenario.model = model.to_string();
    scenario.name = request.scenario.to_string();
    scenario.bug = request.bug.map(str::to_string);
    scenario.parameters = request.settings;
    Ok(scenario)
}

/// Looks up the names of a request, and gives every parameter its value.
fn resolve(
    model: &str,
    Tables { scenarios, bugs, parameters }: Tables,
    scenario: &str,
    bug: Option<&str>,
    overrides: &BTreeMap<String, u64>,
) -> Result<ScenarioRequest<'static>, RequestError> {
    let info = find(scenarios, scenario, |info| info.name, "scenario", quoted(model))?;
    let bug = bug.map(|bug| find(bugs, bug, |info| info.name, "bug", quoted(model))).transpose()?;

    // Later values replace earlier ones: the defaults, the scenario, the bug and the user.
    let mut settings: BTreeMap<String, u64> =
        collect_by_insert(parameters.iter().map(|info| (info.name.to_string(), info.default)));
    let mut set = |pairs: &[(&'static str, u64)]| {
        settings.extend(pairs.iter().map(|(name, value)| ((*name).to_string(), *value)));
    };
    set(info.settings);
    for (exposing, values) in bug.iter().flat_map(|bug| [bug.explored, bug.simulated]) {
        if exposing == info.name {
            set(values);
        }
    }

    for (name, value) in overrides {
        let parameter = find(parameters, name, |info| info.name, "parameter", quoted(model))?;
        if !parameter.range.contains(value) {
            let (min, max) = (parameter.range.start(), parameter.range.end());
            return Err(RequestError(format!(
                "{value} is out of range for `{name}` of `{model}`, which goes from {min} to \
                 {max}"
            )));
        }
        settings.insert(name.clone(), *value);
    }
    Ok(ScenarioRequest { scenario: info.name, bug: bug.map(|bug| bug.name), settings })
}

/// Quotes a model's name for a message.
pub(crate) fn quoted(model: &str) -> String {
    format!("`{model}`")
}

/// Returns the entry called `name`, or an error that lists the names that exist.
pub(crate) fn find<'a, T>(
    entries: &'a [T],
    name: &str,
    name_of: impl Fn(&T) -> &'static str,
    kind: &str,
    owner: String,
) -> Result<&'a T, RequestError> {
    entries.iter().find(|entry| name_of(entry) == name).ok_or_else(|| {
        let names: Vec<&str> = entries.iter().map(&name_of).collect();
        let hint = if names.is_empty() {
            format!("it has no {kind}s")
        } else {
            choose_among(&names, name)
        };
        RequestError(format!("{owner} has no {kind} `{name}`; {hint}"))
    })
}
