//! `linearize`: checks a recorded history for linearizability.

use std::hint::black_box;

use splitbrain::internal::LimitReached;
use splitbrain::internal::memory::resident;
use splitbrain::{Evidence, Omission};
use splitbrain_histories::objects::{Options, check_owned};
use splitbrain_histories::{Datum, value};

use super::CheckOutput;
use super::history_file::read_history;
use crate::arguments::{Linearize, ResourceLimits};
use crate::print::linearize::{heading, report};
use crate::print::{Page, count};
use crate::progress::{Watcher, describe_limit, memory_limit};
use crate::session::{CliError, Session};

/// Checks a history and prints the verdict.
pub(super) fn linearize(session: &mut Session<'_>, flags: &Linearize) -> Result<u8, CliError> {
    let (name, text) = match read_history(&flags.history, &flags.resources)? {
        (name, Ok(text)) => (name, text),
        (name, Err(limit)) => {
            return report_incomplete_read(session, &name, "linearizable", &limit);
        }
    };
    let mut options = Options::default();
    options.object = flags.object;
    options.initial = initial(flags.initial.as_deref())?;
    options.nil_is_unknown = flags.nil_is_unknown;
    options.op_names = flags.op_names.clone();
    options.sort = flags.sort;
    options.ok_false = flags.ok_false;
    options.fail_is_refusal = flags.fail_is_refusal;
    let mut limits = Limits::new("linearize", &flags.resources, session.progress, "state")?;
    let result = check_owned(text, &options, &mut |states| {
        if let Some(max) = flags.states.filter(|max| states >= Some(*max)) {
            limits
                .reached
                .get_or_insert(format!("reached the state limit (--states {})", count(max)));
        }
        limits.allow(states)
    });
    let reason = limits.finish().unwrap_or_default();
    let Some(result) = result.map_err(|error| CliError(format!("{name}: {error}")))? else {
        return report_incomplete_read(session, &name, "linearizable", &reason);
    };
    let mut page = Page::new(session.colour);
    let (value, code) = report(&mut page, &name, &result, &reason);
    CheckOutput { page, value, code }.print(session)
}

/// The number of calls of [`Limits::allow`] after which it measures the memory. The watcher does so
/// ten times a second, in which one large event can fill hundreds of megabytes.
const PROBE_PERIOD: u64 = 4096;

/// Applies `--time` and `--memory` to all phases of a check. A limit that was reached stays reached.
pub(super) struct Limits {
    watcher: Watcher,
    /// What the search counts.
    unit: &'static str,
    count: u64,
    calls: u64,
    /// The resident memory at the start, in bytes.
    initial_memory: u64,
    /// The limit on memory, in bytes.
    memory: Option<u64>,
    is_default_memory: bool,
    reached: Option<String>,
}

impl Limits {
    pub(super) fn new(
        title: &str,
        resources: &ResourceLimits,
        shows_progress: bool,
        unit: &'static str,
    ) -> Result<Limits, CliError> {
        Ok(Limits {
            watcher: Watcher::new(title, resources, shows_progress)?,
            unit,
            count: 0,
            calls: 0,
            initial_memory: resident().unwrap_or(0),
            memory: memory_limit(resources),
            is_default_memory: resources.memory.is_none(),
            reached: None,
        })
    }

    /// Returns whether the check may continue. `count` is `None` outside the search.
    pub(super) fn allow(&mut self, count: Option<u64>) -> bool {
        self.count = count.unwrap_or(self.count);
        if self.reached.is_none() {
            self.reached = self.watcher.report_count(self.count, self.unit);
        }
        self.calls += 1;
        if self.reached.is_none() && self.calls.is_multiple_of(PROBE_PERIOD) {
            self.reached = self.lack_of_memory();
        }
        self.reached.is_none()
    }

    /// Returns the reason to stop if the memory is used up, or if the data of the check could not
    /// double, as a list does at once. A failed allocation would abort the process.
    fn lack_of_memory(&self) -> Option<String> {
        let resident = resident().unwrap_or(0);
        if let Some(limit) = self.memory.filter(|limit| resident >= *limit) {
            return Some(describe_limit(LimitReached::Memory(limit), self.is_default_memory));
        }
        let used = resident.saturating_sub(self.initial_memory);
        let is_refused = black_box(&mut Vec::<u8>::new()).try_reserve_exact(used as usize).is_err();
        is_refused.then(|| "out of memory (the system allows no more; see `ulimit -a`)".into())
    }

    /// Clears the progress line, and returns the limit that was reached.
    pub(super) fn finish(self) -> Option<String> {
        self.reached
    }
}

/// Reports that a limit was reached before the history had been read.
pub(super) fn report_incomplete_read(
    session: &mut Session<'_>,
    name: &str,
    property: &str,
    limit: &str,
) -> Result<u8, CliError> {
    let reason = format!("{limit}, while reading the history");
    let omitted = vec![Omission::Stopped(reason.clone())];
    let verdict = Evidence { omitted, ..Evidence::default() }.verdict();
    let mut page = Page::new(session.colour);
    let mut value = heading(&mut page, &format!("{name}, {property}"), &verdict);
    page.row("why", &reason);
    value["history"] = name.into();
    value["why"] = reason.into();
    CheckOutput { page, value, code: verdict.exit_code() }.print(session)
}

/// Parses the value of `--initial`.
pub(super) fn initial(text: Option<&str>) -> Result<Option<Datum>, CliError> {
    text.map(value).transpose().map_err(|error| {
        CliError(format!("--initial: {error}; write one value, such as 0 or \"a\""))
    })
}
