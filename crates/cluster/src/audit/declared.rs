//! The goals that programs bring up as they run: each assertion must hold, each kind of operation
//! must succeed, and the assertions of each host must arrive.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::engine::escape_controls;

use super::step::Step;
use crate::assertion::Outcome;
use crate::nodes::Nodes;
use crate::operation::Type;
use crate::scenario::{assertion, operation};

#[derive(Default)]
pub(super) struct Declared {
    /// Whether each assertion has held, by its message and then by its type and id.
    assertions: BTreeMap<String, BTreeMap<String, bool>>,
    operations: BTreeMap<String, bool>,
    flushes: BTreeMap<usize, bool>,
    /// The hosts that have evaluated an assertion.
    pub asserting: BTreeSet<usize>,
}

impl Declared {
    pub fn record(&mut self, cluster: &Nodes, step: &Step<'_>) {
        for assertion in step.events.iter().filter_map(assertion) {
            // A violation is reported or known, so the assertion is not also missing.
            let holds = assertion.outcome == Outcome::Holds || assertion.is_violated();
            if assertion.is_required || holds {
                let variants = self.assertions.entry(assertion.name.clone()).or_default();
                *variants.entry(assertion.variant.clone()).or_default() |= holds;
            }
            self.asserting.extend((assertion.outcome != Outcome::Declared).then_some(step.host));
        }
        for operation in step.events.iter().filter_map(operation) {
            let works = operation.kind == Type::Ok || operation.is_refused_condition();
            if works || operation.kind != Type::Invoke && !cluster.nodes[step.host].may_be_silent {
                *self.operations.entry(operation.f.clone()).or_default() |= works;
            }
        }
        self.flushes.extend(step.status.flushes_assertions.map(|flushes| (step.host, flushes)));
    }

    /// Returns each goal, and whether this run has reached it.
    pub fn goals(&self, cluster: &Nodes) -> Vec<(String, bool)> {
        let required = cluster.checks.required_assertions.iter();
        let mut goals =
            BTreeMap::from_iter(required.map(|it| (format!("assertion `{it}`"), false)));
        for (name, variants) in &self.assertions {
            goals.insert(format!("assertion `{name}`"), variants.values().any(|holds| *holds));
            for (variant, holds) in variants.iter().filter(|_| variants.len() > 1) {
                goals.insert(format!("assertion `{name}` ({variant})"), *holds);
            }
        }
        goals
            .extend(self.operations.iter().map(|(f, works)| (format!("successful `{f}`"), *works)));
        for (host, flushes) in &self.flushes {
            goals.insert(format!("flushed assertions of {}", cluster.nodes[*host].name), *flushes);
        }
        goals.into_iter().map(|(name, is_reached)| (escape_controls(&name), is_reached)).collect()
    }
}
