//! Where the random inputs of traces have come from, so that shrinking can renumber and simplify them.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::protocol::node::try_user_code;
use crate::protocol::random_inputs::InputTree;
use crate::protocol::{ClientId, RandomInputs};
use crate::scenario::To;
use crate::scenario::sampled_inputs::{ATTEMPTS, input_seed};
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep, Value};

/// One change to a tree of proptest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Move {
    Simplify,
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
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Recipe {
    pub(crate) seed: u64,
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
    /// Replaces the known recipes with those of a trace, whose inputs were sampled with these `streams`.
    pub(crate) fn learn_recipes(&self, trace: &[AnyStep], streams: (u64, u64)) {
        let Some(inputs) = self.random_inputs() else { return };
        let recipes = self.protocol.recipes();
        *recipes.tables() = Tables::default();

        let mut sent = BTreeMap::<ClientId, (u32, Option<&Value>)>::new();
        for step in trace {
            let AnyAct::Input { client, input } = &step.act else { continue };
            let (number, last) = sent.entry(*client).or_default();
            let may_be_retry = last.replace(input) == Some(input) && self.retries();
            let attempts = if may_be_retry { 1 } else { ATTEMPTS };
            let mut seeds = (0..attempts).map(|it| input_seed(streams, *client, *number, it));
            let gives_it = |seed: &u64| {
                inputs.target(*seed).admits(step.node)
                    && inputs.tree(*client, *number, *seed).current() == *input
            };
            match seeds.find(gives_it) {
                Some(seed) => {
                    recipes.suggest(*client, input.clone(), &Recipe { seed, moves: Vec::new() });
                    *number += 1;
                }
                None if may_be_retry => {}
                // The strategy is not deterministic, or the input is from a prefix.
                None => return,
            }
        }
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
