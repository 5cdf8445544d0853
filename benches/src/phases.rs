//! Times the phases of a search, from the `tracing` spans that the engine enters for them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use splitbrain_cli::inside::Stopwatch;
use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Metadata, Subscriber};

/// By phase: the wall-clock seconds in which it ran on several threads.
pub type ParallelPhases = BTreeMap<String, f64>;

/// Runs `search`, and returns the time of its parallel phases. All other time is serial.
pub fn timed<T>(search: impl FnOnce() -> T) -> (T, ParallelPhases) {
    let timer = Arc::new(PhaseTimer::default());
    let result = tracing::subscriber::with_default(Arc::clone(&timer), search);
    (result, std::mem::take(&mut timer.phases.lock().expect("no panic")))
}

/// Adds up the times of the spans called `parallel`, which are never nested.
#[derive(Default)]
struct PhaseTimer {
    current: Mutex<Option<(PhaseName, Stopwatch)>>,
    phases: Mutex<ParallelPhases>,
}

#[derive(Default)]
struct PhaseName(String);

impl Visit for PhaseName {
    fn record_str(&mut self, _: &Field, name: &str) {
        self.0 = name.to_string();
    }

    fn record_debug(&mut self, _: &Field, _: &dyn std::fmt::Debug) {}
}

impl Subscriber for PhaseTimer {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_span() && metadata.name() == "parallel"
    }

    fn new_span(&self, span: &Attributes<'_>) -> Id {
        let mut name = PhaseName::default();
        span.record(&mut name);
        *self.current.lock().expect("no panic") = Some((name, Stopwatch::start()));
        Id::from_u64(1)
    }

    fn exit(&self, _: &Id) {
        if let Some((PhaseName(name), start)) = self.current.lock().expect("no panic").take() {
            let mut phases = self.phases.lock().expect("no panic");
            *phases.entry(name).or_default() += start.seconds();
        }
    }

    fn enter(&self, _: &Id) {}

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn event(&self, _: &Event<'_>) {}
}
