//! Shows the engines' progress, and stops them at a time or memory limit or on a signal. This is
//! the only module that reads a clock.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

#[cfg(feature = "progress-bar")]
use indicatif::{ProgressBar, ProgressStyle};
use splitbrain::engine::{DiskUse, Interrupt, Observer, Progress};
use splitbrain::explore::estimate;
use splitbrain::internal::memory::{UNMEASURED, allowed, cores, resident};
use splitbrain::internal::{LimitReached, LimitWatcher};
use splitbrain::simulate::CampaignState;

use crate::announced::AnnouncedPlan;
use crate::arguments::ResourceLimits;
use crate::campaign_file::CampaignFile;
use crate::print::metrics::format_virtual_time;
use crate::print::{count, format_bytes, format_estimate, quantity};
use crate::session::{CliError, to_stderr};

#[expect(clippy::disallowed_types, reason = "the one clock: limits and progress, never a verdict")]
type Clock = std::time::Instant;

/// Set by Ctrl-C or a termination signal.
static INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// The interval between progress lines when standard error is not a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(5);
/// The interval between writes of the campaign file, which is also written at the end.
const CAMPAIGN_INTERVAL: Duration = Duration::from_secs(2);
/// The end of a level triggers a checkpoint if the last one is at least this old.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(2);

/// The runs in progress at the end of `--for` get as long again to finish, and at least this long.
const MIN_OVERTIME: Duration = Duration::from_secs(20);

/// Returns whether Ctrl-C or a termination signal was received.
pub(crate) fn interrupted() -> bool {
    INTERRUPTED.load(Ordering::Relaxed)
}

/// Makes Ctrl-C and SIGTERM stop the work with a verdict. A second signal exits at once.
#[cfg(feature = "signals")]
fn handle_signals() {
    /// The exit code that shells report for a process killed by Ctrl-C.
    const SIGINT_EXIT_CODE: i32 = 130;
    /// Signals within this time count as one, because `timeout` sends each of its signals twice.
    const REPEAT_INTERVAL: Duration = Duration::from_millis(500);
    static ONCE: std::sync::Once = std::sync::Once::new();
    ONCE.call_once(|| {
        let mut first: Option<Clock> = None;
        let installed = ctrlc::set_handler(move || match first {
            None => {
                INTERRUPTED.store(true, Ordering::Relaxed);
                first = Some(Clock::now());
                to_stderr("stopping with the results so far; press Ctrl-C again to exit at once");
            }
            Some(first) if first.elapsed() < REPEAT_INTERVAL => {}
            Some(_) => {
                // Exiting ends the hosts first. The main thread must not take that for a failure
                // that does not repeat, withdraw its announcement, and then remove its plan.
                let _stderr = std::io::stderr().lock();
                std::process::exit(SIGINT_EXIT_CODE);
            }
        });
        if let Err(error) = installed {
            tracing::warn!("Ctrl-C will end this process without a verdict: {error}");
        }
    });
}

/// Measures wall-clock time.
pub struct Stopwatch(Clock);

impl Stopwatch {
    /// Starts a stopwatch.
    pub fn start() -> Stopwatch {
        Stopwatch(Clock::now())
    }

    /// Returns the seconds since the start.
    pub fn seconds(&self) -> f64 {
        self.0.elapsed().as_secs_f64()
    }
}

/// Names the flag of a limit. `is_default_memory` is set if the user gave no `--memory`.
pub(crate) fn describe_limit(limit: LimitReached, is_default_memory: bool) -> String {
    match limit {
        LimitReached::Cancelled => "interrupted by Ctrl-C or SIGTERM".to_string(),
        LimitReached::Time(time) => format!("out of time (--time {})", format_duration(time)),
        LimitReached::Memory(bytes) => {
            let origin = if is_default_memory { ", by default" } else { "" };
            format!("out of memory (--memory {}{origin})", format_bytes(bytes))
        }
    }
}

/// Refuses a `flag` that would have no effect, because memory cannot be measured.
pub(crate) fn require_measured_memory(flag: &str) -> Result<(), CliError> {
    resident().map(drop).ok_or_else(|| {
        CliError(format!(
            "{flag} is not supported here, because memory cannot be measured on this system"
        ))
    })
}

/// The advice that follows a lack of memory.
pub(crate) const MORE_MEMORY: &str = "; give it more memory (--memory)";

/// The observer of one engine run.
pub(crate) struct Watcher {
    /// Enforces `--time` and `--memory`, and knows which limit stopped the work.
    pub(crate) limits: LimitWatcher,
    title: String,
    display: Display,
    /// The duration requested with `--for`, and the time spent before resuming.
    target_duration: Option<Duration>,
    prior_elapsed: Duration,
    campaign: Option<OpenCampaign>,
    /// The time of the last checkpoint, and the maximum interval between checkpoints.
    last_checkpoint: Clock,
    checkpoint_interval: Duration,
    pub(crate) checkpoint_error: Option<CliError>,
    /// The number of states read from a checkpoint.
    resumed: usize,
    /// The number of threads for shrinking and for confirming a fix.
    pub(crate) threads: usize,
    /// The title of announcements, if they are printed even without progress.
    pub(crate) announces_as: Option<String>,
    pub(crate) announced_plan: Option<AnnouncedPlan>,
    /// Whether a violation gets a line of its own before it is shrunk.
    pub(crate) announces_shrinking: bool,
    /// Whether the command has `--reduce`, and whether to suggest it once the search is slow.
    has_reduce_flag: bool,
    suggests_reduce: bool,
}

/// The campaign file, the time of its last write, and the error if that failed.
struct OpenCampaign {
    campaign_file: CampaignFile,
    last_write: Option<Clock>,
    error: Option<CliError>,
}

/// How progress is shown.
enum Display {
    Hidden,
    #[cfg(feature = "progress-bar")]
    Spinner(ProgressBar),
    Lines {
        title: String,
        last: Duration,
    },
}

/// The time after which a search suggests `--reduce`.
const SLOW_SEARCH: Duration = Duration::from_secs(3);

impl Display {
    fn new(title: &str) -> Display {
        #[cfg(feature = "progress-bar")]
        if std::io::IsTerminal::is_terminal(&std::io::stderr()) {
            return Display::Spinner(spinner(title));
        }
        Display::Lines { title: title.to_string(), last: Duration::ZERO }
    }

    fn set_title(&mut self, new: String) {
        match self {
            Display::Hidden => {}
            #[cfg(feature = "progress-bar")]
            Display::Spinner(line) => line.set_prefix(new),
            Display::Lines { title, .. } => *title = new,
        }
    }

    /// Prints a line that stays.
    fn say(&self, message: &str) {
        match self {
            Display::Hidden => {}
            #[cfg(feature = "progress-bar")]
            Display::Spinner(line) => line.println(format!("{}: {message}", line.prefix())),
            Display::Lines { title, .. } => to_stderr(&format!("{title}: {message}")),
        }
    }

    fn show(&mut self, elapsed: Duration, text: impl FnOnce() -> String) {
        if !matches!(self, Display::Hidden)
            && let Some(advice) = splitbrain::internal::profile_advice(elapsed)
        {
            to_stderr(&format!("\n{advice}"));
        }
        match self {
            #[cfg(feature = "progress-bar")]
            Display::Spinner(line) => line.set_message(text()),
            Display::Lines { title, last } if elapsed >= *last + LINE_INTERVAL => {
                *last = elapsed;
                to_stderr(&format!("{title}: {}", text()));
            }
            Display::Lines { .. } | Display::Hidden => {}
        }
    }
}

impl Watcher {
    /// Creates an observer whose progress is labelled `title`.
    ///
    /// # Errors
    /// A memory limit was given, but memory cannot be measured on this system.
    pub(crate) fn new(
        title: &str,
        resources: &ResourceLimits,
        show_progress: bool,
    ) -> Result<Watcher, CliError> {
        if resources.memory.is_some() {
            require_measured_memory("--memory")?;
        }
        if memory_limit(resources).is_none() {
            static ONCE: std::sync::Once = std::sync::Once::new();
            ONCE.call_once(|| to_stderr(&format!("warning: {UNMEASURED}")));
        }
        #[cfg(feature = "signals")]
        handle_signals();
        let is_default_memory = resources.memory.is_none();
        let describe = move |limit| describe_limit(limit, is_default_memory);
        Ok(Watcher {
            limits: LimitWatcher::new(
                resources.time,
                memory_limit(resources),
                interrupted,
                describe,
            ),
            title: title.to_string(),
            display: if show_progress { Display::new(title) } else { Display::Hidden },
            target_duration: None,
            prior_elapsed: Duration::ZERO,
            campaign: None,
            last_checkpoint: Clock::now(),
            checkpoint_interval: Duration::MAX,
            checkpoint_error: None,
            resumed: 0,
            threads: cores(),
            announces_as: None,
            announced_plan: None,
            announces_shrinking: false,
            has_reduce_flag: false,
            suggests_reduce: false,
        })
    }

    /// Returns the advice to append to the reason for which this stopped the work, if there is any.
    pub(crate) fn remedy(&self) -> &'static str {
        match self.limits.reached() {
            Some(LimitReached::Memory(_)) => MORE_MEMORY,
            _ => "",
        }
    }

    /// Lets a campaign run for `time`, including the time `prior_elapsed` that it has already spent.
    pub(crate) fn run_for(&mut self, time: Option<Duration>, prior_elapsed: Duration) {
        self.target_duration = time;
        self.prior_elapsed = prior_elapsed;
    }

    /// Lets a slow search suggest `--reduce`.
    pub(crate) fn offer_reduce_flag(&mut self) {
        self.has_reduce_flag = true;
    }

    /// Requests a checkpoint at least every `span`.
    pub(crate) fn set_checkpoint_interval(&mut self, span: Duration) {
        self.checkpoint_interval = span;
    }

    /// Returns whether the search resumed from a checkpoint.
    pub(crate) fn has_resumed(&self) -> bool {
        self.resumed > 0
    }

    /// Saves the campaign's progress to this file.
    pub(crate) fn save_to(&mut self, campaign_file: CampaignFile) {
        self.campaign = Some(OpenCampaign { campaign_file, last_write: None, error: None });
    }

    /// Takes back the campaign file, with the error if writing it failed.
    pub(crate) fn take_campaign_file(&mut self) -> Option<(CampaignFile, Option<CliError>)> {
        self.campaign.take().map(|open| (open.campaign_file, open.error))
    }

    /// Like [`Observer::look`], for a history check that has done `number` of `unit`.
    #[cfg(feature = "histories")]
    pub(crate) fn report_count(&mut self, number: u64, unit: &str) -> Option<String> {
        self.poll(|elapsed| {
            let rate = number as f64 / elapsed.as_secs_f64().max(0.001);
            let seconds = elapsed.as_secs();
            format!("{}, {}/s, {seconds} s", quantity(number, unit), count(rate as u64))
        })
    }

    /// Like [`Observer::look`], for work that has done `done` of `total`.
    pub(crate) fn report_progress(
        &mut self,
        done: usize,
        total: usize,
        unit: &str,
    ) -> Option<String> {
        self.poll(|elapsed| {
            format!(
                "{} of {}, {} s",
                count(done as u64),
                quantity(total as u64, unit),
                elapsed.as_secs()
            )
        })
    }

    /// Shows progress and returns the limit that was reached, if any.
    fn poll(&mut self, text: impl FnOnce(Duration) -> String) -> Option<String> {
        self.limits.poll(|elapsed, _| self.display.show(elapsed, || text(elapsed)))
    }
}

impl Observer for Watcher {
    fn threads(&self) -> usize {
        self.threads
    }

    /// Shows a violation at once, because shrinking it may take a while.
    fn found(&mut self, violation: &str) {
        self.suggests_reduce = false;
        if self.announces_shrinking {
            self.display.set_title(self.title.clone());
            self.display.say(&format!("{violation}; shrinking"));
        }
        self.display.set_title(format!("{}: {violation}", self.title));
        #[cfg(feature = "progress-bar")]
        if let Display::Spinner(line) = &self.display {
            line.set_message("shrinking");
        }
    }

    fn keep_plan(&mut self, plan: &splitbrain::simulate::Plan, streams: (u64, u64)) {
        if let Some(file) = &mut self.announced_plan {
            let message = file.save(plan, streams);
            self.announce(&message);
        }
    }

    fn announce(&mut self, message: &str) {
        match (&self.display, &self.announces_as) {
            (Display::Hidden, Some(title)) => to_stderr(&format!("{title}: {message}")),
            (display, _) => display.say(message),
        }
    }

    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        if self.campaign.as_ref().is_some_and(|open| open.error.is_some()) {
            return Some("the campaign file cannot be written (--campaign)".to_string());
        }
        self.limits.poll(|elapsed, recovery| {
            if elapsed >= SLOW_SEARCH && std::mem::take(&mut self.suggests_reduce) {
                self.display.say("--reduce gives the same verdict, and may be much faster");
            }
            let total = self.prior_elapsed + elapsed;
            self.display.show(elapsed, || match recovery {
                Some((invariant, states)) => format_recovery(invariant, states, total),
                None => format_progress(progress, total, self.resumed, resident()),
            });
        })
    }

    fn interrupt(&self, grace: Duration) -> Interrupt {
        self.limits.interrupt(grace)
    }

    fn reached_limit(&self) -> Option<(LimitReached, String)> {
        self.limits.reached_with_reason()
    }

    fn recovering(&mut self, invariant: &str, states: usize) {
        self.limits.recovering(invariant, states);
    }

    fn wants_checkpoint(&mut self, level_ended: bool) -> bool {
        let age = self.last_checkpoint.elapsed();
        age >= self.checkpoint_interval || level_ended && age >= CHECKPOINT_INTERVAL
    }

    fn stored(&mut self, usage: DiskUse, states: usize) {
        let amount = quantity(states as u64, "stored state");
        let message = match usage {
            DiskUse::Spilled => {
                format!("memory is full at {amount}; continuing on disk, which is slower")
            }
            DiskUse::Resumed => {
                self.resumed = states;
                self.last_checkpoint = Clock::now();
                format!("resuming from a checkpoint with {amount}")
            }
            DiskUse::Saved => return self.last_checkpoint = Clock::now(),
        };
        self.display.say(&message);
    }

    fn lost_checkpoint(&mut self, error: &std::io::Error) {
        self.checkpoint_error = Some(CliError(error.to_string()));
    }

    fn could_reduce(&mut self) {
        self.suggests_reduce = self.has_reduce_flag;
    }

    fn deadlines(&self) -> [Interrupt; 2] {
        let Some(time) = self.target_duration else { return Default::default() };
        let (elapsed, now) = (self.prior_elapsed + self.limits.elapsed(), Clock::now());
        [time, time.saturating_add(time.max(MIN_OVERTIME))].map(|deadline| {
            let [time, limit] = [time, deadline].map(format_duration);
            let reason =
                format!("a run had not ended after {limit} (--for {time}); allow more time");
            Interrupt::when(move || (elapsed + now.elapsed() >= deadline).then(|| reason.clone()))
        })
    }

    fn enough(&mut self) -> bool {
        self.target_duration.is_none_or(|time| self.prior_elapsed + self.limits.elapsed() >= time)
    }

    fn keep(&mut self, results: &dyn Fn() -> CampaignState, last: bool) {
        let Some(open) = &mut self.campaign else { return };
        let now = Clock::now();
        let due = open.last_write.is_none_or(|last| now.duration_since(last) >= CAMPAIGN_INTERVAL);
        if due || last {
            let elapsed = self.prior_elapsed + self.limits.elapsed();
            open.last_write = Some(now);
            open.error = open.campaign_file.write(results(), elapsed).err();
        }
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        #[cfg(feature = "progress-bar")]
        if let Display::Spinner(line) = &self.display {
            line.finish_and_clear();
        }
    }
}

#[cfg(feature = "progress-bar")]
fn spinner(title: &str) -> ProgressBar {
    let style = ProgressStyle::with_template("{spinner} {prefix}: {wide_msg}");
    let line = ProgressBar::new_spinner().with_prefix(title.to_string());
    line.set_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()));
    line.enable_steady_tick(Duration::from_millis(100));
    line
}

/// Returns the memory limit: `--memory`, or else a share of the available memory.
pub(crate) fn memory_limit(resources: &ResourceLimits) -> Option<u64> {
    resources.memory.or_else(allowed)
}

/// Formats an estimate of a search's final size and remaining time at `rate` states per second.
/// Returns an empty string if there is no estimate, or the search has passed it.
fn format_remaining(states: usize, levels: &[usize], max_depth: Option<u32>, rate: u64) -> String {
    // The last level is still growing. Each other level ends where the next begins.
    let ends = levels.get(1..).unwrap_or_default();
    match estimate(ends, max_depth).filter(|total| *total > states as u64) {
        Some(total) => {
            let seconds = (total - states as u64).checked_div(rate);
            let more = seconds.map_or(String::new(), |it| format!(" and {} more", format_wait(it)));
            format!(", perhaps {} in all{more}", format_estimate(total))
        }
        None => String::new(),
    }
}

/// Formats a number of seconds, rounded up to a suitable unit.
fn format_wait(seconds: u64) -> String {
    match seconds {
        ..100 => format!("{} s", seconds + 1),
        100..6_000 => format!("{} min", seconds.div_ceil(60)),
        _ => format!("{} h", count(seconds.div_ceil(3_600))),
    }
}

fn format_recovery(invariant: &str, states: usize, elapsed: Duration) -> String {
    let memory = resident().map_or(String::new(), |bytes| format!(", {}", format_bytes(bytes)));
    let states = quantity(states as u64, "state");
    let seconds = elapsed.as_secs();
    format!("search done; checking recovery (`{invariant}`), {states}{memory}, {seconds} s")
}

/// Formats a progress report. The `resumed` states came from a checkpoint and do not count for the
/// rate.
fn format_progress(
    progress: &Progress<'_>,
    elapsed: Duration,
    resumed: usize,
    memory: Option<u64>,
) -> String {
    let per_second = |number: u64| (number as f64 / elapsed.as_secs_f64().max(0.001)) as u64;
    let rate = |number: u64| count(per_second(number));
    let found = |states: usize| states.checked_sub(resumed).unwrap_or(states) as u64;
    let memory = memory.map_or(String::new(), |bytes| format!(", {}", format_bytes(bytes)));
    let seconds = elapsed.as_secs();
    match *progress {
        Progress::Exploring {
            states,
            transitions,
            depth,
            frontier,
            levels,
            deepest: max_depth,
        } => format!(
            "{}{}, {}, depth {depth}, {} queued, {}/s{memory}, {seconds} s",
            quantity(states as u64, "state"),
            format_remaining(states, levels, max_depth, per_second(found(states))),
            quantity(transitions, "transition"),
            count(frontier as u64),
            rate(found(states))
        ),
        Progress::Simulating {
            runs,
            of,
            steps,
            lasted: virtual_time,
            of_time: target_time,
            reached,
            goals,
            failures,
            faults,
            shown: _,
        } => {
            let kinds = quantity(faults as u64, "kind");
            let left = of.filter(|of| (1..*of).contains(&runs)).map_or(String::new(), |of| {
                let seconds = elapsed.as_secs_f64() / runs as f64 * (of - runs) as f64;
                format!(", about {} left", format_wait(seconds as u64))
            });
            let of = of.map_or(String::new(), |of| format!(" of {}", count(of)));
            let target_time = target_time.map_or(String::new(), |time| {
                format!(" of {}", format_virtual_time(time.as_micros()))
            });
            let failed = match failures {
                0 => String::new(),
                failures => format!(", {} failed", count(failures)),
            };
            let speed = if runs > 0 && per_second(runs) == 0 {
                format!("{:.1} s/run", elapsed.as_secs_f64() / runs as f64)
            } else {
                format!("{} runs/s", rate(runs))
            };
            format!(
                "{}{of} runs{failed}{left}, {} steps/s, {}{target_time} of virtual time, \
                 {reached} of {goals} goals, {kinds} of fault, {speed}{memory}, {seconds} s",
                count(runs),
                rate(steps),
                format_virtual_time(virtual_time.as_micros())
            )
        }
        Progress::Shrinking { tries, steps } => {
            let tries = quantity(tries, "try");
            let steps = quantity(steps as u64, "step");
            format!("shrinking, {tries}, down to {steps}, {seconds} s")
        }
    }
}

/// Formats a duration as the value of a flag.
fn format_duration(time: Duration) -> String {
    humantime::format_duration(time).to_string().replace(' ', "")
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin;

    use super::*;

    #[test]
    fn progress_has_an_estimate_once_there_is_enough_data() {
        // The start of each level in a search of Raft with three elections.
        let levels = [
            0, 1, 4, 16, 59, 212, 731, 2_366, 7_223, 20_846, 57_104, 149_276, 372_581, 883_637,
            1_977_293, 4_143_185, 8_070_095, 14_505_806,
        ];
        let render = |levels: &[usize], states| {
            let progress = Progress::Exploring {
                states,
                transitions: 2_000_000,
                depth: 9,
                frontier: 1_000,
                levels,
                deepest: None,
            };
            format_progress(&progress, Duration::from_secs(10), 0, Some(27 << 20))
        };
        let early = render(&levels[..11], 60_000);
        let late = render(&levels, 14_600_000);
        pin(&early);
        pin(&late);
        // An estimate that has been passed is not shown.
        pin(&render(&levels, 900_000_000));
        pin(&render(&[], 0));
    }

    #[test]
    fn the_title_names_only_the_latest_violation() {
        let mut watcher =
            Watcher::new("raft", &ResourceLimits::default(), false).expect("no limits");
        watcher.display = Display::Lines { title: "raft".to_string(), last: Duration::ZERO };
        watcher.found("`first` is violated");
        watcher.found("`second` is violated");
        let Display::Lines { title, .. } = &watcher.display else { panic!("another display") };
        assert_eq!(title, "raft: `second` is violated");
    }

    #[cfg(feature = "progress-bar")]
    #[test]
    fn the_recovery_search_is_shown_as_a_phase_of_its_own() {
        let mut watcher =
            Watcher::new("raft", &ResourceLimits::default(), false).expect("no limits");
        let line = ProgressBar::hidden();
        watcher.display = Display::Spinner(line.clone());
        let progress = Progress::Exploring {
            states: 9_000,
            transitions: 0,
            depth: 0,
            frontier: 0,
            levels: &[0],
            deepest: None,
        };
        watcher.recovering("has-leader", 1_234);
        watcher.look(&progress);
        test_support::golden::pin_masked(&line.message());
    }

    #[test]
    fn progress_of_a_campaign_shows_its_target() {
        let hour = splitbrain::Span::seconds(3_600);
        let render = |of, target_time, failures| {
            let progress = Progress::Simulating {
                runs: 1_234,
                of,
                steps: 50_000,
                lasted: hour,
                of_time: target_time,
                reached: 2,
                goals: 3,
                failures,
                faults: 7,
                shown: None,
            };
            format_progress(&progress, Duration::from_secs(10), 0, Some(27 << 20))
        };
        pin(&render(Some(5_000), None, 0));
        pin(&render(None, Some(hour * 2), 7));
    }
}
