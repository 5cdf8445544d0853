//! The bounds that a check can add to a scenario, and the Rust calls that do the same.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::check::drivers::{Diagnosis, Driver};
use crate::check::drops::has_needless_drops;
use crate::report::Assumption;
use crate::scenario::lasting::DownLimit;
use crate::scenario::{Bound, Faults, TimerBound, TimerRule, Timers};
use crate::system::untyped::{AnyAct, AnyScenario, AnyTimerRule};
use crate::util::function_id::{FunctionId, UserFn};
use crate::util::lists::distinct;
use crate::util::words::{pluralize, to_strings};

/// A count for each [`Kind`].
pub(super) type Counts = Vec<u16>;

/// The count that adds no bound.
pub(super) const ANY: u16 = Faults::ANY;

/// The steps of a depth bound, for each unit of its count. Most bugs need more than ten.
const DEPTH_UNIT: u32 = 12;

/// Something that can be bounded.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum Kind {
    /// Timeouts or forgeries.
    Timers(Driver),
    /// No run has more restarts or wiped disks than these. The same nodes may still stay down.
    Crashes,
    Drops,
    Duplicates,
    Depth,
}

/// The kinds of a scenario.
pub(super) struct BoundSpace {
    scenario: AnyScenario,
    /// The name of the type of timers, if a pattern can start with it.
    timer_name: Option<&'static str>,
    pub(super) kinds: Vec<Kind>,
    /// The timers that make something grow, as indices of `kinds`.
    pub(super) growing: Vec<usize>,
}

impl BoundSpace {
    /// `timer_type` is the full name of the protocol's type of timers.
    pub(super) fn new(
        scenario: &AnyScenario,
        timer_type: &'static str,
        diagnosis: &Diagnosis,
    ) -> BoundSpace {
        let wrapped = timer_type.split_once('<').filter(|_| scenario.has_connections());
        let timer_type = wrapped.and_then(|(_, own)| own.strip_suffix('>')).unwrap_or(timer_type);
        let is_plain =
            !timer_type.contains(['<', '(', '[']) && !timer_type.starts_with("splitbrain::");
        let timer_name = timer_type.rsplit_once("::").filter(|_| is_plain).map(|(_, name)| name);
        // Only the variants of an enum can be named.
        let nameable = |driver: &Driver| match (driver, timer_name) {
            (Driver::Timer(variant), Some(name))
                if variant != name && variant.starts_with(char::is_uppercase) =>
            {
                Some(driver.clone())
            }
            (Driver::Timer(_) | Driver::AllTimers, _) => Some(Driver::AllTimers),
            (Driver::Forgeries, _) => Some(Driver::Forgeries),
            (Driver::Faults | Driver::OtherSteps, _) => None,
        };
        let timers = distinct(diagnosis.seen.iter().filter_map(nameable));
        let causes = || diagnosis.growing.iter().map(|(driver, _)| driver);
        let position = |driver| timers.iter().position(|timer| *timer == driver);
        let growing = causes().filter_map(nameable).filter_map(position).collect();
        let mut kinds = Vec::from_iter(timers.into_iter().map(Kind::Timers));
        kinds.extend([Kind::Crashes, Kind::Drops, Kind::Duplicates]);
        // Needless drops cost a search nothing, so they keep the scenario's bound.
        kinds.retain(|kind| *kind != Kind::Drops || !has_needless_drops(scenario));
        kinds.extend(causes().any(|driver| *driver == Driver::OtherSteps).then_some(Kind::Depth));
        BoundSpace { scenario: scenario.clone(), timer_name, kinds, growing }
    }

    /// Returns the scenario's own bound on a kind.
    pub(super) fn max(&self, kind: usize) -> u16 {
        let AnyScenario { faults, depth, .. } = &self.scenario;
        match self.kinds[kind] {
            Kind::Timers(_) => ANY,
            Kind::Crashes => faults.crashes,
            Kind::Drops => faults.drops,
            Kind::Duplicates => faults.duplicates,
            // Rounded up, so that every count that shortens the runs is below it.
            Kind::Depth => {
                depth.map_or(ANY, |max| max.div_ceil(DEPTH_UNIT).try_into().unwrap_or(ANY))
            }
        }
    }

    /// Returns whether a higher count would allow another step, given the bounds that `cut` a search.
    pub(super) fn can_raise(&self, counts: &Counts, kind: usize, cut: &BTreeSet<Bound>) -> bool {
        counts[kind] < self.max(kind)
            && match self.kinds[kind] {
                Kind::Timers(_) => cut.contains(&self.rule(kind)),
                Kind::Depth => cut.contains(&Bound::Depth),
                Kind::Crashes | Kind::Drops | Kind::Duplicates => true,
            }
    }

    /// Returns the rule of a kind of timer. Those kinds come first.
    fn rule(&self, kind: usize) -> Bound {
        Bound::Timer(self.scenario.timers.len() + kind)
    }

    /// Names the kinds of fault that the scenario allows, and these counts do not.
    pub(super) fn missing_faults(&self, counts: &Counts) -> Vec<&'static str> {
        let missing = (0..counts.len()).filter(|kind| counts[*kind] == 0 && self.max(*kind) > 0);
        let name = |kind: usize| match self.kinds[kind] {
            Kind::Crashes => Some("crashes"),
            Kind::Drops => Some("drops"),
            Kind::Duplicates => Some("duplicates"),
            Kind::Timers(_) | Kind::Depth => None,
        };
        missing.filter_map(name).collect()
    }

    /// Returns the timers that never fire with these counts, although one was set in the search that
    /// these bounds have `cut`. Those that cause growth, as retries do, come first.
    fn silent_timers(&self, counts: &Counts, cut: &BTreeSet<Bound>) -> Vec<usize> {
        let is_silent = |kind: &usize| {
            self.is_timeout(*kind) && counts[*kind] == 0 && cut.contains(&self.rule(*kind))
        };
        distinct(self.growing.iter().copied().chain(0..counts.len()).filter(is_silent))
    }

    fn is_timeout(&self, kind: usize) -> bool {
        matches!(&self.kinds[kind], Kind::Timers(driver) if *driver != Driver::Forgeries)
    }

    fn has_timeout(&self, counts: &Counts) -> bool {
        (0..counts.len()).any(|kind| self.is_timeout(kind) && counts[kind] > 0)
    }

    /// Raises the counts until they allow a crash and a timeout, as far as the scenario has those.
    pub(super) fn with_crash_and_timeout(&self, counts: &Counts, cut: &BTreeSet<Bound>) -> Counts {
        let mut raised = counts.clone();
        if let Some(crashes) = self.kinds.iter().position(|kind| *kind == Kind::Crashes) {
            raised[crashes] = counts[crashes].max(self.max(crashes).min(1));
        }
        if !self.has_timeout(counts)
            && let Some(&timer) = self.silent_timers(counts, cut).first()
        {
            raised[timer] = 1;
        }
        raised
    }

    /// Allows one more kind of timeout or else of fault, unless the counts leave none out.
    pub(super) fn with_one_more(&self, counts: &Counts, cut: &BTreeSet<Bound>) -> Option<Counts> {
        let faults = (0..counts.len()).filter(|kind| counts[*kind] == 0);
        let faults = faults.filter(|kind| self.can_raise(counts, *kind, cut));
        let kind = self.silent_timers(counts, cut).into_iter().chain(faults).next()?;

        let mut raised = counts.clone();
        raised[kind] = 1;
        Some(raised)
    }

    /// Names what the scenario has, and these counts leave out: `no crashes and no Resend timeouts`.
    pub(super) fn left_out(&self, counts: &Counts, cut: &BTreeSet<Bound>) -> Option<String> {
        let mut parts = to_strings(&self.missing_faults(counts));
        let silent = self.silent_timers(counts, cut);
        if !silent.is_empty() && !self.has_timeout(counts) {
            parts.push("timeouts or retries".to_string());
        } else {
            parts.extend(silent.into_iter().filter_map(|kind| match &self.kinds[kind] {
                Kind::Timers(driver) => Some(self.timer_rule(driver, 0).name),
                _ => None,
            }));
        }

        let (last, others) = parts.split_last()?;
        Some(match others {
            [] => format!("no {last}"),
            _ => format!("no {} and no {last}", others.join(", no ")),
        })
    }

    /// Names what these counts allow less often than the scenario does: `at most 1 drop, 2 Poll timeouts`.
    pub(super) fn limited(&self, counts: &Counts, cut: &BTreeSet<Bound>) -> Option<String> {
        let mut parts = Vec::new();
        for (index, (kind, &count)) in self.kinds.iter().zip(counts).enumerate() {
            let is_narrower = (1..self.max(index)).contains(&count);
            parts.push(match kind {
                Kind::Timers(_) if !cut.contains(&self.rule(index)) => continue,
                Kind::Timers(Driver::Forgeries) => pluralize(count, "forged message"),
                _ if !is_narrower => continue,
                Kind::Timers(Driver::Timer(name)) => pluralize(count, &format!("{name} timeout")),
                Kind::Timers(_) => pluralize(count, "timeout"),
                Kind::Crashes => Faults { crashes: count, ..Faults::NONE }.to_string(),
                Kind::Drops => pluralize(count, "drop"),
                Kind::Duplicates => pluralize(count, "duplicate"),
                Kind::Depth => pluralize(DEPTH_UNIT * u32::from(count), "step"),
            });
        }
        (!parts.is_empty()).then(|| format!("at most {}", parts.join(", ")))
    }

    /// Returns the scenario within these counts. It must keep every run, and every case of liveness,
    /// that [`left_out`](Self::left_out) and [`limited`](Self::limited) do not exclude.
    pub(super) fn bounded(&self, counts: &Counts) -> AnyScenario {
        let mut scenario = self.scenario.clone();
        for (kind, &count) in self.kinds.iter().zip(counts) {
            let Faults { crashes, restarts, wipes, drops, duplicates } = &mut scenario.faults;
            match kind {
                Kind::Timers(driver) => scenario.timers.push(self.timer_rule(driver, count)),
                Kind::Crashes if count < *crashes => {
                    // Without restarts, a node that the prefix crashes would be judged to stay down.
                    let down = count.saturating_add(self.scripted_crashes());
                    (*crashes, *restarts, *wipes) = (count, down.min(*restarts), down.min(*wipes));

                    // The difference of crashes and restarts has shrunk with them.
                    let staying_down = self.scenario.down_limit().any.min(down);
                    scenario.widen_down_limit(DownLimit::of_any(staying_down));
                }
                Kind::Crashes => {}
                Kind::Drops => *drops = count,
                Kind::Duplicates => *duplicates = count,
                Kind::Depth => {
                    let depth = DEPTH_UNIT * u32::from(count.max(1));
                    scenario.depth = Some(scenario.depth.map_or(depth, |max| max.min(depth)));
                }
            }
        }
        scenario
    }

    fn scripted_crashes(&self) -> u16 {
        let steps = self.scenario.prefix.iter().flat_map(|(_, steps)| steps);
        steps.filter(|step| step.act == AnyAct::Crash).count().try_into().unwrap_or(ANY)
    }

    fn timer_rule(&self, driver: &Driver, count: u16) -> AnyTimerRule {
        let name = match driver {
            Driver::Timer(variant) => format!("{variant} timeouts"),
            Driver::Forgeries => "lies".to_string(),
            _ => "timeouts".to_string(),
        };
        let (driver, scenario) = (driver.clone(), self.scenario.clone());
        let counts = move |timer: &_| driver.includes(&Driver::of_timer(&scenario, timer));
        let firing = if count == ANY { TimerBound::Any } else { TimerBound::Times(count) };
        TimerRule {
            name,
            of: Timers::Matching(UserFn { id: FunctionId::Untracked, call: Arc::new(counts) }),
            firing,
        }
    }

    /// Returns the added bounds, each with the call that adds it. A bound on timers is left out if it
    /// is not among those that have `cut` the search.
    pub(super) fn added(
        &self,
        counts: &Counts,
        cut: &BTreeSet<Bound>,
    ) -> Vec<(Assumption, String)> {
        let scenario = self.bounded(counts);
        let mut added = Vec::new();
        for (index, (kind, count)) in self.kinds.iter().zip(counts).enumerate() {
            let Kind::Timers(driver) = kind else { continue };
            if cut.contains(&self.rule(index)) {
                let call = self.timer_call(driver, *count);
                added.push((scenario.assumption(self.rule(index)), call));
            }
        }

        let AnyScenario { faults, depth, .. } = scenario;
        if faults != self.scenario.faults {
            let call = format!(".faults(splitbrain::{faults:?})");
            added.push((scenario.fault_bound(), call));
        }
        if let Some(max) = depth.filter(|_| depth != self.scenario.depth) {
            added.push((scenario.assumption(Bound::Depth), format!(".depth({max})")));
        }
        added
    }

    /// Returns the builder call that lets the timers of `driver` fire `count` times.
    fn timer_call(&self, driver: &Driver, count: u16) -> String {
        let name = self.timer_rule(driver, count).name;
        let times = format!("splitbrain::settings::TimerBound::Times({count})");

        match (driver, self.timer_name) {
            (Driver::Timer(variant), Some(timer)) => {
                let mut pattern = format!("{timer}::{variant} {{ .. }}");
                if self.scenario.has_connections() {
                    pattern = format!("splitbrain::connections::ConnectionTimer::Own({pattern})");
                }
                format!(".timer({name:?}, |timer| matches!(timer, {pattern}), {times})")
            }
            (Driver::Forgeries, _) => format!(".max_forgeries({count})"),
            _ => format!(".timer({name:?}, |_| true, {times})"),
        }
    }
}
