//! Tries bounds on a scenario whose search does not end, and words those that help as Rust.

use std::sync::Arc;

use crate::check::CheckRequest;
use crate::check::drivers::{Diagnosis, Driver};
use crate::check::search::Search;
use crate::observer::Observer;
use crate::scenario::{Faults, TimerBound, TimerRule, Timers};
use crate::system::untyped::AnyScenario;

/// The sizes of bound that are tried. With 0, a kind of step would never happen.
const SIZES: [u16; 5] = [1, 2, 3, 4, 6];
/// A larger bound is tried only if this one does not reach the goals.
const SUFFICIENT: u16 = 3;
/// The steps of a depth bound, for each unit of its size. Most bugs need more than ten.
const DEPTH_UNIT: u32 = 24;

/// A scenario with more bounds, and a search of it that has ended.
pub(super) struct Trial {
    /// The calls that add the bounds.
    pub(super) calls: Vec<String>,
    pub(super) scenario: AnyScenario,
    pub(super) search: Search,
}

pub(super) struct Trials<'a> {
    pub(super) scenario: &'a AnyScenario,
    pub(super) request: &'a CheckRequest,
    /// The full name of the protocol's type of timers.
    pub(super) timer_type: &'a str,
    pub(super) observer: &'a mut dyn Observer,
    /// The most work of one trial.
    pub(super) work: u64,
}

impl Trials<'_> {
    /// Returns a trial with a violation, or else the widest one that reaches all goals. It bounds only
    /// what was seen to cause growth, if that is enough.
    pub(super) fn best(&mut self, diagnosis: &Diagnosis) -> Option<Trial> {
        let causes = Vec::from_iter(diagnosis.growing.iter().map(|(driver, _)| driver.clone()));
        let mut all = diagnosis.seen.clone();
        all.retain(|driver| *driver != Driver::OtherSteps || causes.contains(driver));
        let mut choices = vec![causes, Vec::from_iter(all)];
        choices.dedup_by_key(|drivers| self.bounded(drivers, 1).1);
        choices.iter().find_map(|drivers| self.widest(drivers))
    }

    fn widest(&mut self, drivers: &[Driver]) -> Option<Trial> {
        let mut best = None;
        for size in SIZES {
            let (scenario, calls) = self.bounded(drivers, size);
            if calls.is_empty() || size > SUFFICIENT && best.is_some() {
                break;
            }
            let (mut search, _) = Search::all(&scenario, self.request);
            search.run_once(self.observer, self.work).ok()?;
            if search.violation().is_some() {
                return Some(Trial { calls, scenario, search });
            }
            if search.is_too_large() || self.observer.reached_limit().is_some() {
                break;
            }
            if search.result.as_ref()?.evidence.unreached.is_empty() {
                best = Some(Trial { calls, scenario, search });
            }
        }
        best
    }

    /// Returns the scenario with a bound on each driver, and the calls that add those bounds.
    fn bounded(&self, drivers: &[Driver], size: u16) -> (AnyScenario, Vec<String>) {
        let mut scenario = self.scenario.clone();
        let mut drivers = Vec::from_iter(drivers.iter().map(|driver| self.nameable(driver)));
        drivers.dedup();
        let calls = drivers.iter().filter_map(|driver| self.add_bound(&mut scenario, driver, size));
        let calls = calls.collect();
        (scenario, calls)
    }

    /// Returns the name of the type of timers, if a pattern can start with it.
    fn timer_name(&self) -> Option<&str> {
        let is_plain = !self.timer_type.contains(['<', '(', '['])
            && !self.timer_type.starts_with("splitbrain::");
        Some(self.timer_type.rsplit_once("::").filter(|_| is_plain)?.1)
    }

    /// Widens a kind of timer to all timers, unless it is a variant of an enum.
    fn nameable(&self, driver: &Driver) -> Driver {
        match (driver, self.timer_name()) {
            (Driver::Timer(variant), Some(name))
                if variant != name && variant.starts_with(char::is_uppercase) =>
            {
                driver.clone()
            }
            (Driver::Timer(_), _) => Driver::AllTimers,
            _ => driver.clone(),
        }
    }

    /// Bounds a driver. Returns the call that does the same, unless nothing has changed.
    fn add_bound(&self, scenario: &mut AnyScenario, driver: &Driver, size: u16) -> Option<String> {
        let mut add_rule = |name: &str| {
            let (driver, original) = (driver.clone(), self.scenario.clone());
            let counts = move |timer: &_| driver.includes(&Driver::of_timer(&original, timer));
            let of = Timers::Seen(Arc::new(counts));
            scenario.timers.push(TimerRule {
                name: name.into(),
                of,
                firing: TimerBound::Times(size),
            });
        };
        let times = format!("splitbrain::settings::TimerBound::Times({size})");
        match driver {
            Driver::Timer(variant) => {
                let name = format!("{variant} timeouts");
                add_rule(&name);
                let pattern = format!("{}::{variant} {{ .. }}", self.timer_name()?);
                Some(format!(".timer({name:?}, |timer| matches!(timer, {pattern}), {times})"))
            }
            Driver::AllTimers => {
                add_rule("timeouts");
                Some(format!(".timer(\"timeouts\", |_| true, {times})"))
            }
            Driver::Forgeries => {
                add_rule("lies");
                Some(format!(".max_forgeries({size})"))
            }
            Driver::Faults => {
                let Faults { crashes, restarts, wipes, drops, duplicates } = &mut scenario.faults;
                for count in [crashes, restarts, wipes, drops, duplicates] {
                    *count = size.min(*count);
                }
                let faults = scenario.faults;
                (faults != self.scenario.faults).then(|| format!(".faults(splitbrain::{faults:?})"))
            }
            Driver::OtherSteps => {
                let depth = DEPTH_UNIT * u32::from(size);
                scenario.depth.is_none_or(|max| depth < max).then_some(())?;
                scenario.depth = Some(depth);
                Some(format!(".depth({depth})"))
            }
        }
    }
}
