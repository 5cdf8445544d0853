//! Where the random inputs of traces have come from, so that shrinking can renumber and simplify them.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde::{Deserialize, Serialize};

use crate::protocol::node::try_user_code;
use crate::protocol::random_inputs::InputTree;
use crate::protocol::{ClientId, RandomInputs};
use crate::scenario::To;
use crate::scenario::sampled_inputs::SampledInput;
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep, Value};
use crate::util::exact;

/// One change to a tree of proptest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) enum Move {
    #[serde(rename = "-")]
    Simplify,
    #[serde(rename = "+")]
    Complicate,
}

impl Move {
    /// Returns whether the tree has changed.
    pub(crate) fn apply(self, tree: &mut InputTree<Value>) -> bool {
        match self {
            Move::Simplify => tree.simplify(),
            Move::Complicate => tree.complicate(),
        }
    }

    /// Returns the changed value, unless there is none or the strategy panics for it.
    pub(crate) fn next_value(self, tree: &mut InputTree<Value>) -> Option<Value> {
        try_user_code(|| self.apply(tree).then(|| tree.current())).ok()?
    }
}

/// What makes an input, given its client and its number.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Recipe {
    #[serde(with = "exact")]
    pub(crate) seed: u64,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) moves: Vec<Move>,
}

impl Recipe {
    pub(crate) fn tree(
        &self,
        inputs: &RandomInputs<Value>,
        client: ClientId,
        number: u32,
    ) -> InputTree<Value> {
        let mut tree = inputs.tree(client, number, self.seed);
        for change in &self.moves {
            change.apply(&mut tree);
        }
        tree
    }
}

/// The recipes that the copies of a scenario share.
#[derive(Default)]
pub(crate) struct Recipes(Mutex<Tables>);

#[derive(Default)]
struct Tables {
    by_input: BTreeMap<(ClientId, Value), Recipe>,
    /// Caches what a recipe gives as a client's request with a number.
    results: BTreeMap<(ClientId, u32, Recipe), (To, Value)>,
}

impl Recipes {
    fn tables(&self) -> MutexGuard<'_, Tables> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn get(&self, client: ClientId, input: &Value) -> Option<Recipe> {
        self.tables().by_input.get(&(client, input.clone())).cloned()
    }

    pub(crate) fn insert(&self, client: ClientId, input: Value, recipe: Recipe) {
        self.tables().by_input.insert((client, input), recipe);
    }

    /// Like `insert`, but keeps the recipe of an input that has one.
    pub(crate) fn suggest(&self, client: ClientId, input: Value, recipe: &Recipe) {
        self.tables().by_input.entry((client, input)).or_insert_with(|| recipe.clone());
    }
}

impl AnyScenario {
    /// Replaces the known recipes with those of the `sampled` inputs.
    pub(crate) fn learn_recipes(&self, sampled: Vec<SampledInput<Value>>) {
        let recipes = self.protocol.recipes();
        *recipes.tables() = Tables::default();
        for SampledInput { client, seed, input, .. } in sampled {
            recipes.suggest(client, input, &Recipe { seed, moves: Vec::new() });
        }
    }

    /// Adds the recipes that a file has for the inputs of its trace.
    pub(crate) fn add_recipes(&self, trace: &[AnyStep], saved: &[Option<Recipe>]) {
        for ((client, input), recipe) in inputs_of(trace).zip(saved) {
            if let Some(recipe) = recipe {
                self.protocol.recipes().insert(client, input.clone(), recipe.clone());
            }
        }
    }

    /// Returns the recipe of each input of a trace, or nothing if no input has one.
    pub(crate) fn recipes_of(&self, trace: &[AnyStep]) -> Vec<Option<Recipe>> {
        let recipes = self.protocol.recipes();
        let all =
            Vec::from_iter(inputs_of(trace).map(|(client, input)| recipes.get(client, input)));
        if all.iter().any(Option::is_some) { all } else { Vec::new() }
    }

    /// Returns what the recipe of a client's `input` gives as its request `number`.
    pub(crate) fn renumbered(
        &self,
        client: ClientId,
        input: &Value,
        number: u32,
    ) -> Option<(To, Value)> {
        let recipes = self.protocol.recipes();
        let key = (client, number, recipes.get(client, input)?);
        if let Some(known) = recipes.tables().results.get(&key) {
            return Some(known.clone());
        }

        let (inputs, recipe) = (self.random_inputs()?, &key.2);
        let value = try_user_code(|| recipe.tree(&inputs, client, number).current()).ok()?;
        let result = (inputs.target(recipe.seed), value);
        recipes.suggest(client, result.1.clone(), recipe);
        recipes.tables().results.insert(key, result.clone());
        Some(result)
    }
}

fn inputs_of(trace: &[AnyStep]) -> impl Iterator<Item = (ClientId, &Value)> {
    trace.iter().filter_map(|step| match &step.act {
        AnyAct::Input { client, input } => Some((*client, input)),
        _ => None,
    })
}
