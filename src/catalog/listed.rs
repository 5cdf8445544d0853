//! Defines a model with a single constant.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use crate::catalog::{
    Adapter, BugInfo, Equivalent, ListParameter, Model, Parameter, ScenarioInfo, ScenarioRequest,
};
use crate::play::Highlights;
use crate::protocol::{Protocol, Saved};
use crate::scenario::Scenario;

/// A model that is described by a constant. Implement [`Model`] instead if the description depends
/// on a runtime value.
pub trait Listed: Send + Sync + 'static {
    /// The protocol.
    type Protocol: Saved;
    /// The model's catalog entry.
    const INFO: ModelInfo<Self::Protocol>;
    /// The parameters that are lists.
    #[doc(hidden)]
    const LIST_PARAMETERS: &'static [ListParameter] = &[];

    /// See [`Model::reduced_scenarios`].
    const REDUCED_SCENARIOS: &'static [&'static str] = &[];

    /// See [`Model::played`].
    const PLAYED: Option<(&'static str, &'static [(&'static str, u64)])> = None;

    /// Returns the code through which the engines call the protocol. Overriding it changes only
    /// which crate compiles that code; see [`Adapter`].
    fn adapter() -> Adapter<Self::Protocol> {
        Adapter::new()
    }
}

/// The catalog entry of a model. The methods of [`Model`] document the fields.
///
/// ```
/// # use splitbrain::catalog::{ScenarioRequest, ModelInfo};
/// # use splitbrain::Scenario;
/// # fn info<P: splitbrain::Protocol>(build: fn(&ScenarioRequest<'_>) -> Result<Scenario<P>, String>) -> ModelInfo<P> {
/// ModelInfo { name: "counter", about: "It counts.", ..ModelInfo::new(build) }
/// # }
/// ```
#[derive(Clone, Debug)]
#[expect(missing_docs, reason = "documented on `Model`")]
pub struct ModelInfo<P: Protocol> {
    pub name: &'static str,
    pub about: &'static str,
    pub source: &'static str,
    /// The source file whose module comment describes the protocol (`include_str!("mod.rs")`). The
    /// list after `Not modelled:` in that comment says what the model leaves out.
    pub prose: &'static str,
    pub picture: Option<(&'static str, &'static str)>,
    pub highlights: Highlights,
    pub parameters: &'static [Parameter],
    pub scenarios: &'static [ScenarioInfo],
    pub bugs: &'static [BugInfo],
    pub only_explored: &'static [(&'static str, &'static str)],
    pub equivalents: &'static [Equivalent],
    pub build: fn(&ScenarioRequest<'_>) -> Result<Scenario<P>, String>,
}

impl<P: Protocol> ModelInfo<P> {
    /// Returns an empty entry whose scenarios are built by `build`.
    pub const fn new(
        build: fn(&ScenarioRequest<'_>) -> Result<Scenario<P>, String>,
    ) -> ModelInfo<P> {
        ModelInfo {
            name: "",
            about: "",
            source: "",
            prose: "",
            picture: None,
            highlights: Highlights::USUAL,
            parameters: &[],
            scenarios: &[],
            bugs: &[],
            only_explored: &[],
            equivalents: &[],
            build,
        }
    }
}

impl<M: Listed> Model for M {
    type Protocol = M::Protocol;

    fn name(&self) -> &'static str {
        M::INFO.name
    }
    fn about(&self) -> &'static str {
        M::INFO.about
    }
    fn source(&self) -> &'static str {
        M::INFO.source
    }
    fn not_modelled(&self) -> &'static [&'static str] {
        /// Caches the parsed lists, so that each is leaked only once.
        static CACHE: Mutex<BTreeMap<&str, &[&str]>> = Mutex::new(BTreeMap::new());
        let mut cache = CACHE.lock().unwrap_or_else(PoisonError::into_inner);
        cache.entry(M::INFO.prose).or_insert_with(|| {
            let items = not_modelled(M::INFO.prose).into_iter();
            Vec::leak(items.map(|item| &*String::leak(item)).collect())
        })
    }
    fn prose(&self) -> &'static str {
        M::INFO.prose
    }
    fn picture(&self) -> Option<(&'static str, &'static str)> {
        M::INFO.picture
    }
    fn highlights(&self) -> Highlights {
        M::INFO.highlights
    }
    fn parameters(&self) -> &'static [Parameter] {
        M::INFO.parameters
    }
    fn list_parameters(&self) -> &'static [ListParameter] {
        M::LIST_PARAMETERS
    }
    fn scenarios(&self) -> &'static [ScenarioInfo] {
        M::INFO.scenarios
    }
    fn reduced_scenarios(&self) -> &'static [&'static str] {
        M::REDUCED_SCENARIOS
    }
    fn played(&self) -> Option<(&'static str, &'static [(&'static str, u64)])> {
        M::PLAYED
    }
    fn bugs(&self) -> &'static [BugInfo] {
        M::INFO.bugs
    }
    fn only_explored(&self) -> &'static [(&'static str, &'static str)] {
        M::INFO.only_explored
    }
    fn equivalents(&self) -> &'static [Equivalent] {
        M::INFO.equivalents
    }
    fn build(&self, request: &ScenarioRequest<'_>) -> Result<Scenario<M::Protocol>, String> {
        (M::INFO.build)(request)
    }
    fn adapter(&self) -> Adapter<M::Protocol> {
        <M as Listed>::adapter()
    }
}

/// Parses the list after `Not modelled:` in the module comment of a source file.
fn not_modelled(source: &str) -> Vec<String> {
    let comment = source.lines().map_while(|line| line.strip_prefix("//!")).map(str::trim);
    let mut list: Vec<String> = Vec::new();
    let lines = comment.skip_while(|line| *line != "Not modelled:").skip(1);
    for line in lines.take_while(|line| !line.is_empty()) {
        match (line.strip_prefix("- "), list.last_mut()) {
            (Some(item), _) => list.push(item.to_string()),
            (None, Some(item)) => *item += &format!(" {line}"),
            (None, None) => {}
        }
    }
    list
}

#[cfg(test)]
mod tests {
    use super::not_modelled;

    #[test]
    fn not_modelled_is_parsed_from_the_module_comment() {
        let prose = "//! A lock.\n//!\n//! Not modelled:\n//! - Time:\n//!   it passes.\n//! - Chance.\n//!\n\
                     //! - A source.\n\nmod bugs;\n";
        assert_eq!(not_modelled(prose), ["Time: it passes.", "Chance."]);
        assert_eq!(not_modelled("//! A lock.\n\nmod bugs;\n"), [""; 0]);
    }
}
