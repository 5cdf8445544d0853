//! The syntax of a cluster file, and the ranges of its values.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use splitbrain::internal::text::shortened;
use splitbrain::internal::toml_advice;
use splitbrain::{Span, data};
use splitbrain_histories::objects::Object;
use splitbrain_process::FileSystem;
use splitbrain_process::supervision::Restart;

use crate::command::CommandLine;
use crate::compose::{self, Condition, Dependencies, Healthcheck};
use crate::history::Check;

/// The number of addresses in the simulated network.
const MAX_HOSTS: usize = 254;
const MAX_DRIFT_PPM: u32 = 500_000;
const DEFAULT_DURATION: Span = Span::seconds(10);
/// Real leases and failure detectors take up to about 45 seconds.
const DEFAULT_LONGEST_FAULT: Span = Span::seconds(60);
const MIN_DURATION: Span = Span::millis(1);
const MAX_DURATION: Span = Span::millis(7 * 24 * 3_600 * 1_000);

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ClusterFile {
    #[serde(default)]
    pub nodes: Vec<Group>,
    #[serde(default)]
    pub clients: Vec<Group>,
    pub setup: Option<Script>,
    #[serde(rename = "final")]
    pub final_check: Option<Script>,
    #[serde(default)]
    pub faults: Faults,
    #[serde(default)]
    pub checks: Checks,
    #[serde(default)]
    pub simulation: Simulation,
}

/// Hosts that differ only in the values of placeholders.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Group {
    pub names: Vec<String>,
    pub command: CommandLine,
    #[serde(default, alias = "environment", deserialize_with = "compose::environment")]
    pub env: BTreeMap<String, String>,
    #[serde(default)]
    pub files: BTreeMap<String, String>,
    #[serde(default)]
    pub readable: Vec<String>,
    pub may_crash: Option<bool>,
    #[serde(default)]
    pub may_exit: bool,
    #[serde(default)]
    pub may_be_silent: bool,
    #[serde(default)]
    pub must_serve: bool,
    pub prepare: Option<CommandLine>,
    #[serde(default, deserialize_with = "compose::dependencies")]
    pub depends_on: Dependencies,
    #[serde(default, deserialize_with = "compose::healthcheck")]
    pub healthcheck: Option<Healthcheck>,
    #[serde(default, deserialize_with = "compose::restart")]
    pub restart: Restart,
}

/// The setup command or the final check.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Script {
    pub command: CommandLine,
    #[serde(default, alias = "environment", deserialize_with = "compose::environment")]
    pub env: BTreeMap<String, String>,
    #[serde(default)]
    pub readable: Vec<String>,
}

/// The aliases are the names in plans.
#[data(Copy, Saved)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum FaultKind {
    #[serde(
        alias = "isolate",
        alias = "split",
        alias = "bridge",
        alias = "one_way",
        alias = "circle"
    )]
    Partition,
    Pause,
    #[serde(alias = "crash")]
    Kill,
    #[serde(alias = "power_cut")]
    PowerFailure,
    Wipe,
    Sigterm,
    Loss,
    #[serde(alias = "duplication")]
    Duplicate,
    #[serde(alias = "slow_node", alias = "slow_link")]
    Slow,
}

#[data(Saved)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Faults {
    pub kinds: BTreeSet<FaultKind>,
    pub duration: Duration,
    /// It is moved to the settings of the process, where its default depends on the saved version.
    #[serde(skip_serializing)]
    pub longest_fault: Option<Duration>,
    pub network_latency: Duration,
    pub disk_latency: Duration,
    pub disk_errors: u8,
    #[serde(skip_serializing_if = "FileSystem::is_posix")]
    pub file_system: FileSystem,
    pub grace_period: Duration,
    pub clock_offset: Option<Duration>,
    pub clock_jump: Option<Duration>,
    pub clock_drift_ppm: u32,
}

impl Faults {
    /// Returns only the duration and the latencies.
    pub fn disabled(&self) -> Faults {
        let Faults { duration, network_latency, disk_latency, .. } = *self;
        Faults {
            kinds: BTreeSet::new(),
            duration,
            network_latency,
            disk_latency,
            ..Faults::default()
        }
    }

    pub fn has_crashes(&self) -> bool {
        [FaultKind::Kill, FaultKind::PowerFailure, FaultKind::Wipe]
            .iter()
            .any(|kind| self.kinds.contains(kind))
    }
}

impl Default for Faults {
    fn default() -> Faults {
        Faults {
            kinds: [FaultKind::Partition, FaultKind::Pause, FaultKind::Kill].into(),
            duration: Duration(DEFAULT_DURATION),
            longest_fault: None,
            network_latency: Duration(Span::millis(10)),
            disk_latency: Duration(Span::millis(10)),
            disk_errors: 0,
            file_system: FileSystem::Posix,
            grace_period: Duration(Span::millis(5_000)),
            clock_offset: None,
            clock_jump: None,
            clock_drift_ppm: 0,
        }
    }
}

#[data(Saved)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Checks {
    pub linearizable: Option<String>,
    pub isolation: Option<String>,
    pub initial: Option<String>,
    pub forbidden_logs: Vec<String>,
    /// `None` is the default with a final check: operations are awaited in every second run.
    pub progress: Option<Progress>,
    pub settle: Duration,
    pub recovery: Duration,
    pub local_operations: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub required_assertions: Vec<String>,
    /// The kinds of operation that need not succeed after the faults.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub may_fail: Vec<String>,
    /// They are taken out before the checks are saved, so that listing one keeps its file valid.
    #[serde(skip_serializing)]
    pub known_violations: Vec<Known>,
}

/// An entry of `known_violations`.
#[data(Saved)]
#[serde(deny_unknown_fields)]
pub(crate) struct Known {
    pub invariant: String,
    pub text: String,
}

impl Checks {
    pub fn object(&self) -> Option<Object> {
        variant("linearizable", self.linearizable.as_ref()?).ok()
    }

    pub fn is_queue(&self) -> bool {
        matches!(self.object(), Some(Object::Queue | Object::UnorderedQueue))
    }

    pub fn awaits_operations(&self) -> bool {
        matches!(self.progress, Some(Progress::Operations) | None)
    }

    pub fn checks_answers(&self) -> bool {
        self.linearizable.is_some() || self.isolation.is_some()
    }
}

impl Default for Checks {
    fn default() -> Checks {
        Checks {
            linearizable: None,
            isolation: None,
            initial: None,
            forbidden_logs: Vec::new(),
            progress: None,
            settle: Duration(Span::millis(5_000)),
            recovery: Duration(Span::millis(20_000)),
            local_operations: false,
            required_assertions: Vec::new(),
            may_fail: Vec::new(),
            known_violations: Vec::new(),
        }
    }
}

/// What must happen after faults stop.
#[data(Copy, Saved)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Progress {
    /// A client's reads and updates succeed.
    Operations,
    /// All clients exit.
    Exit,
    /// Only the healthchecks and the final check must succeed.
    Final,
}

#[derive(Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Simulation {
    pub snapshots: u8,
    pub cpu_seconds: Option<NonZeroU32>,
    pub setup_timeout: Duration,
    pub start_date: Option<Date>,
}

impl Default for Simulation {
    fn default() -> Simulation {
        Simulation {
            snapshots: 4,
            cpu_seconds: None,
            setup_timeout: Duration(Span::millis(60_000)),
            start_date: None,
        }
    }
}

/// A day or a time in UTC, as seconds since 1970.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(try_from = "toml::Value")]
pub(crate) struct Date(pub u32);

impl TryFrom<toml::Value> for Date {
    type Error = &'static str;

    fn try_from(value: toml::Value) -> Result<Date, Self::Error> {
        let text = match value {
            toml::Value::Datetime(date) => date.to_string(),
            other => other.as_str().unwrap_or_default().to_string(),
        };
        let time = if text.contains(':') { text } else { text + "T00:00:00Z" };
        let since_1970 = humantime::parse_rfc3339_weak(&time)
            .ok()
            .and_then(|time| time.duration_since(std::time::UNIX_EPOCH).ok());
        since_1970.and_then(|span| span.as_secs().try_into().ok()).map(Date).ok_or(
            r#"expected a date from 1970 to 2105 in UTC, such as "2030-01-31" or "2030-01-31T12:00:00Z""#,
        )
    }
}

/// A span of virtual time, written with its unit.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(try_from = "toml::Value", into = "String")]
pub(crate) struct Duration(pub Span);

impl TryFrom<toml::Value> for Duration {
    type Error = &'static str;

    fn try_from(value: toml::Value) -> Result<Duration, Self::Error> {
        let span: Option<Span> = value.as_str().and_then(|text| text.parse().ok());
        span.filter(|span| (MIN_DURATION..=MAX_DURATION).contains(span))
            .map(Duration)
            .ok_or(r#"expected a duration from "1ms" to "7d", such as "1.5s""#)
    }
}

impl From<Duration> for String {
    fn from(Duration(span): Duration) -> String {
        humantime::format_duration(std::time::Duration::from_micros(span.as_micros())).to_string()
    }
}

/// The length in bytes up to which the line of an error is quoted.
const MAX_QUOTED: usize = 200;

/// Describes an error in `text`, with its line unless that is long.
fn describe(text: &str, error: &toml::de::Error) -> String {
    let advice = toml_advice(text, error);
    let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
    let start = before.rfind('\n').map_or(0, |end| end + 1);
    let quoted = text[start..].lines().next().unwrap_or_default();
    if quoted.len() <= MAX_QUOTED {
        return format!("{}{advice}", error.to_string().trim_end());
    }
    let (line, column) = (before.matches('\n').count() + 1, before[start..].chars().count() + 1);
    format!("line {line}, column {column}: {}{advice}", shortened(error.message()))
}

impl ClusterFile {
    pub fn parse(text: &str) -> Result<ClusterFile, String> {
        // Multi-line strings become commands and configuration files.
        let text = &text.replace("\r\n", "\n");
        let mut file: ClusterFile = toml::from_str(text)
            .map_err(|error| compose::advice(text).unwrap_or_else(|| describe(text, &error)))?;
        compose::refuse_escaped_dollars(&file)?;
        file.validate_hosts()?;
        file.validate_services()?;
        file.apply_conditions()?;
        if file.final_check.is_none()
            && *file.checks.progress.get_or_insert(Progress::Operations) == Progress::Final
        {
            return Err(r#"progress = "final" needs a [final] command"#.into());
        }
        file.validate_declarations()?;
        file.validate_faults()?;
        let has_duration = toml::from_str::<toml::Table>(text)
            .is_ok_and(|table| table.get("faults").is_some_and(|it| it.get("duration").is_some()));
        let Faults { duration: Duration(duration), longest_fault, .. } = &mut file.faults;
        // Within a short `duration`, the other runs have faults of every length.
        let default = if has_duration {
            (*duration > DEFAULT_DURATION).then_some(*duration / 3)
        } else {
            Some(DEFAULT_LONGEST_FAULT)
        };
        *longest_fault = longest_fault.or(default.map(Duration));
        Check::new(&file.checks)?;
        for pattern in &file.checks.forbidden_logs {
            regex_lite::Regex::new(pattern).map_err(|error| {
                format!("`{pattern}` in `forbidden_logs` is not a regular expression: {error}")
            })?;
        }
        Ok(file)
    }

    /// Returns the name of the host for healthchecks, setup and the final check, if there are any.
    pub fn tester(&self) -> Option<&'static str> {
        let has_setup =
            self.setup.is_some() || self.nodes.iter().any(|it| it.healthcheck.is_some());
        if self.final_check.is_some() { Some("final") } else { has_setup.then_some("setup") }
    }

    pub fn has_healthcheck(&self, name: &String) -> bool {
        self.nodes.iter().any(|group| group.names.contains(name) && group.healthcheck.is_some())
    }

    /// Returns the nodes that may exit, but are ready as soon as they start.
    pub fn unawaited_jobs(&self) -> Vec<&str> {
        let groups = self
            .nodes
            .iter()
            .filter(|it| it.may_exit && it.healthcheck.is_none() && it.restart != Restart::Always);
        let (names, jobs) = (groups.flat_map(|group| &group.names), self.jobs());
        names.map(String::as_str).filter(|name| !jobs.contains(name)).collect()
    }

    fn dependencies(&self) -> impl Iterator<Item = &(String, Option<Condition>)> {
        self.nodes.iter().chain(&self.clients).flat_map(|group| &group.depends_on)
    }

    /// Returns the nodes whose completion others wait for. Without a condition, those are the ones
    /// that are set to run once, and have no other sign of being ready.
    pub fn jobs(&self) -> Vec<&str> {
        let runs_once = |it: &&Group| {
            it.may_exit
                && it.may_crash == Some(false)
                && it.healthcheck.is_none()
                && it.restart != Restart::Always
        };
        let is_job = |(name, condition): &&(String, _)| match condition {
            None => self.nodes.iter().filter(runs_once).any(|group| group.names.contains(name)),
            Some(condition) => *condition == Condition::Completed,
        };
        self.dependencies().filter(is_job).map(|(name, _)| name.as_str()).collect()
    }

    /// Lets each job exit, and checks that each condition suits its node.
    fn apply_conditions(&mut self) -> Result<(), String> {
        for (name, condition) in Vec::from_iter(self.dependencies().cloned()) {
            let is_job = self.jobs().contains(&name.as_str());
            let group = self.nodes.iter_mut().find(|group| group.names.contains(&name));
            let Some((group, condition)) = group.zip(condition) else { continue };
            let problem = match (condition, group.healthcheck.is_some()) {
                (Condition::Completed, _) if group.restart == Restart::Always => {
                    r#"always restarts; give it restart = "on-failure""#
                }
                (Condition::Completed, _) => {
                    group.may_exit = true;
                    group.may_crash.get_or_insert(false);
                    continue;
                }
                _ if is_job => r#"is a job; write "service_completed_successfully""#,
                (Condition::Healthy, false) => "has no `healthcheck`; give it one",
                (Condition::Started, _) | (Condition::Healthy, true) => continue,
            };
            return Err(format!(
                "a `condition` in `depends_on` does not suit {name}, which {problem}"
            ));
        }
        Ok(())
    }

    fn validate_hosts(&self) -> Result<(), String> {
        for (table, groups) in [("nodes", &self.nodes), ("clients", &self.clients)] {
            if groups.is_empty() || groups.iter().any(|group| group.names.is_empty()) {
                return Err(format!(
                    "expected [[{table}]] with a `command` and one or more `names`"
                ));
            }
        }
        let mut names = BTreeSet::new();
        for name in self.nodes.iter().chain(&self.clients).flat_map(|group| &group.names) {
            let is_valid = name.starts_with(|first: char| first.is_ascii_lowercase())
                && name
                    .chars()
                    .all(|letter| matches!(letter, 'a'..='z' | '0'..='9' | '-' | '_' | '.'));
            if !is_valid || name == "localhost" {
                return Err(format!(
                    "`{name}` cannot be a host name: start with a letter, use only a-z, 0-9, `-`, \
                     `_` and `.`, and avoid `localhost`"
                ));
            }
            if !names.insert(name.as_str()) {
                return Err(format!("two hosts are called `{name}`"));
            }
        }
        if let Some(name) = self.tester().filter(|name| !names.insert(*name)) {
            return Err(format!(
                "`{name}` is the host of healthchecks, [setup] and [final]; rename yours"
            ));
        }
        if names.len() > MAX_HOSTS {
            return Err(format!("a cluster has at most {MAX_HOSTS} hosts, not {}", names.len()));
        }
        Ok(())
    }

    fn validate_services(&self) -> Result<(), String> {
        let is_service =
            |group: &&Group| group.healthcheck.is_some() || group.restart != Restart::No;
        if let Some(Group { names, .. }) = self.clients.iter().find(is_service) {
            return Err(format!("{}: only nodes can have `healthcheck` and `restart`", names[0]));
        }
        let mut checked = BTreeSet::new();
        self.nodes.iter().chain(&self.clients).try_for_each(|group| {
            self.validate_dependencies(group, &[&group.names[0]], &mut checked)
        })
    }

    /// Follows the dependencies of `group`, to which the hosts of `path` have led.
    fn validate_dependencies<'a>(
        &'a self,
        group: &'a Group,
        path: &[&str],
        checked: &mut BTreeSet<&'a str>,
    ) -> Result<(), String> {
        for (name, _) in &group.depends_on {
            let longer = [path, &[name]].concat();
            if let Some(start) = path.iter().position(|host| host == name) {
                return Err(format!("`depends_on` has a cycle: {}", longer[start..].join(" → ")));
            }
            let Some(other) = self.nodes.iter().find(|other| other.names.contains(name)) else {
                return Err(format!(
                    "{} depends on `{name}`, which is not in [[nodes]]",
                    group.names[0]
                ));
            };
            if checked.insert(name) {
                self.validate_dependencies(other, &longer, checked)?;
            }
        }
        Ok(())
    }

    fn validate_declarations(&self) -> Result<(), String> {
        for group in self.nodes.iter().chain(&self.clients).filter(|group| group.must_serve) {
            let name = &group.names[0];
            if group.may_be_silent {
                return Err(format!("{name}: `must_serve` contradicts `may_be_silent`"));
            }
            if !self.checks.awaits_operations() {
                return Err(format!(r#"{name}: `must_serve` needs progress = "operations""#));
            }
        }
        Ok(())
    }

    fn validate_faults(&self) -> Result<(), String> {
        if self.clients.iter().any(|group| group.may_crash == Some(true)) {
            return Err(
                "clients cannot crash, because they record the history; remove `may_crash`".into(),
            );
        }
        if (self.faults.has_crashes() || self.faults.kinds.contains(&FaultKind::Sigterm))
            && self.nodes.iter().all(|group| group.may_crash == Some(false))
        {
            return Err("no node may crash; list only other faults in `kinds` of [faults]".into());
        }
        if self.faults.clock_drift_ppm > MAX_DRIFT_PPM {
            return Err(format!("`clock_drift_ppm` is at most {MAX_DRIFT_PPM}"));
        }
        Ok(())
    }
}

/// Returns the variant called `name`, which is the value of `key`.
pub(crate) fn variant<T: ValueEnum>(key: &str, name: &str) -> Result<T, String> {
    T::from_str(name, true).map_err(|_| {
        let values = T::value_variants().iter().filter_map(T::to_possible_value);
        let names: Vec<String> = values.map(|value| value.get_name().to_string()).collect();
        format!("`{key}` is `{name}`; expected one of {}", names.join(", "))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_and_durations_may_be_spelled_as_in_plans() {
        let parse = |kinds: [&str; 5], duration: &str| -> Faults {
            toml::from_str(&format!("kinds = {kinds:?}\nduration = {duration:?}")).unwrap()
        };
        assert_eq!(
            parse(["split", "crash", "power_cut", "duplication", "slow_link"], "0.001h"),
            parse(["partition", "kill", "power-failure", "duplicate", "slow"], "3s 600ms"),
        );
    }
}
