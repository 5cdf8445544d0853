//! Adds up the `tracing` events of simulated runs, by their rows in the table of runs.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use serde::Serialize;
use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Metadata, Subscriber};

/// Each run counts once in either map.
#[derive(Default, Serialize)]
pub struct Costs {
    kind: BTreeMap<String, Cost>,
    scale: BTreeMap<String, Cost>,
}

#[derive(Default, Serialize)]
struct Cost {
    steps: u64,
    failures: u64,
}

/// Calls `check`, and returns the costs of the runs that count for its result.
pub fn measure<T>(check: impl FnOnce() -> T) -> (T, Costs) {
    let collector = Arc::new(Collector::default());
    let result = tracing::subscriber::with_default(Arc::clone(&collector), check);
    (result, std::mem::take(&mut collector.0.lock().expect("no panic")))
}

#[derive(Default)]
struct Run {
    kind: String,
    scale: String,
    steps: u64,
    failed: bool,
}

impl Visit for Run {
    fn record_str(&mut self, field: &Field, name: &str) {
        match field.name() {
            "kind" => self.kind = name.to_string(),
            "scale" => self.scale = name.to_string(),
            other => unreachable!("a run has no field `{other}`"),
        }
    }

    fn record_u64(&mut self, field: &Field, steps: u64) {
        assert_eq!(field.name(), "steps");
        self.steps = steps;
    }

    fn record_bool(&mut self, field: &Field, failed: bool) {
        assert_eq!(field.name(), "failed");
        self.failed = failed;
    }

    fn record_debug(&mut self, _: &Field, _: &dyn std::fmt::Debug) {}
}

#[derive(Default)]
struct Collector(Mutex<Costs>);

impl Subscriber for Collector {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_event() && metadata.target() == "splitbrain::runs"
    }

    fn event(&self, event: &Event<'_>) {
        let mut run = Run::default();
        event.record(&mut run);

        let Costs { kind, scale } = &mut *self.0.lock().expect("no panic");
        for cost in [kind.entry(run.kind).or_default(), scale.entry(run.scale).or_default()] {
            cost.steps += run.steps;
            cost.failures += u64::from(run.failed);
        }
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}
}
