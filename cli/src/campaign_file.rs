//! The campaign file: a campaign's settings and its results so far, from which it can resume.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Value, from_value, json};
use splitbrain::catalog::{AnyModel, Request};
use splitbrain::counterexample::FileError;
use splitbrain::internal::exact;
use splitbrain::internal::input::{FileKind, too_large};
use splitbrain::internal::text::{MAX_RECORD_BYTES, shortened};
use splitbrain::internal::{FileLock, read, what_is_wrong_in, write_whole};
use splitbrain::report::SimulateReport;
use splitbrain::simulate::{Campaign, CampaignState, CampaignStateV1, Plans, Sampler, Until};

use crate::print::quantity;
use crate::programs::Programs;
use crate::session::CliError;
use crate::shard::Shard;

/// The value of the `format` field.
const FORMAT: &str = "splitbrain-campaign";
/// The version of the format written. Raise it for any new field.
const VERSION: u64 = 3;
/// The limit on the records of the user's programs, each of which lists the files that they read.
const MAX_PROGRAMS_BYTES: usize = 64 << 20;
/// The settings that a file leaves out if they are false.
const FLAGS: [&str; 2] = ["twice", "keep_going"];

/// The contents of a campaign file. Its versions differ in the results `R`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct File<R = CampaignState> {
    format: String,
    version: u64,
    /// The campaign's settings. A campaign with other settings cannot resume from this file.
    campaign: Value,
    /// The requested amount of work, which may be raised on resuming.
    until: Amount,
    /// The wall-clock time so far.
    elapsed_millis: u64,
    #[serde(rename = "books")]
    results: R,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    part: Option<ShardInfo>,
    /// Records of the user's programs. There is a new one whenever they have read other files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    programs: Vec<Value>,
}

/// The fields that only a shard's file has.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct ShardInfo {
    shard: Shard,
    /// Detects damage in transit between machines, which would otherwise go into the report.
    checksum: u32,
    /// The fingerprint of each run, in 16 hexadecimal digits.
    digests: String,
}

impl<R> File<R> {
    fn system(&self) -> System {
        System(self.campaign["system"].clone())
    }

    /// Returns the checksum of a shard's file, whose results are serialized like `results`.
    fn checksum(
        &self,
        results: &impl Serialize,
        shard: Shard,
        digests: &str,
    ) -> Result<u32, CliError> {
        let mut sum = crc32fast::Hasher::new();
        sum.update(&serde_json::to_vec(&(&self.campaign, self.until, results, shard))?);
        sum.update(digests.as_bytes());
        Ok(sum.finalize())
    }

    /// Returns whether the file is a shard with a wrong checksum.
    fn is_damaged(&self, results: &impl Serialize) -> Result<bool, CliError> {
        let Some(ShardInfo { shard, checksum, digests }) = &self.part else { return Ok(false) };
        Ok(*checksum != self.checksum(results, *shard, digests)?)
    }
}

/// The results of a shard.
pub(crate) struct ShardResults {
    pub(crate) shard: Shard,
    pub(crate) results: CampaignState,
    /// The fingerprint of each run.
    pub(crate) digests: Vec<u64>,
    pub(crate) elapsed: Duration,
    /// What the recorded runs checked.
    pub(crate) system: System,
}

/// The requested amount of work.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Amount {
    Runs(#[serde(with = "exact")] u64),
    VirtualMicros(#[serde(with = "exact")] u64),
    ForMillis(#[serde(with = "exact")] u64),
}

/// Reads and writes the file of one campaign.
pub(crate) struct CampaignFile {
    path: PathBuf,
    campaign: Value,
    /// The scenario's default parameters.
    defaults: BTreeMap<String, u64>,
    until: Amount,
    programs: Option<&'static dyn Programs>,
    /// All distinct records of `programs`, so that an edit between two writes is noticed too.
    records: RefCell<Vec<Value>>,
}

/// Reserves `path` for this campaign, until the lock is dropped.
pub(crate) fn lock(path: &Path) -> Result<FileLock, CliError> {
    FileLock::try_new(path)?.ok_or_else(|| {
        let path = path.display();
        CliError(format!("another campaign is using {path}; wait for it, or name another file"))
    })
}

impl CampaignFile {
    /// Prepares to use the file at `path`, without reading it.
    pub(crate) fn new(
        path: &Path,
        model: &dyn AnyModel,
        programs: Option<&'static dyn Programs>,
        request: &Request,
        campaign: &Campaign,
        sampler: Sampler,
        for_time: Option<Duration>,
    ) -> Result<CampaignFile, CliError> {
        let until = match campaign.until {
            Until::Runs => Amount::Runs(campaign.runs),
            Until::Lasted(time) => Amount::VirtualMicros(time.as_micros()),
            Until::Enough => Amount::ForMillis(for_time.map_or(0, millis)),
        };
        let mut identity = identity(model, request, campaign)?;
        match sampler {
            Sampler::Timed => identity["sampler"] = json!("timed"),
            Sampler::Paced => identity["sampler"] = json!("paced"),
            Sampler::Tail => identity["sampler"] = json!("tail"),
            Sampler::NoTail => identity["sampler"] = json!("no-tail"),
            _ => {}
        }
        let default_request = Request { parameters: BTreeMap::new(), ..request.clone() };
        let defaults = model.describe(&default_request)?.parameters;
        Ok(CampaignFile {
            path: path.to_path_buf(),
            campaign: identity,
            defaults,
            until,
            programs,
            records: RefCell::default(),
        })
    }

    /// Returns the file's contents if it exists.
    ///
    /// # Errors
    /// The file cannot be read, is not a campaign file, or belongs to another campaign.
    pub(crate) fn load(&self, model: &str) -> Result<Option<SavedCampaign>, CliError> {
        let Some((file, conflict)) = self.open(model)? else { return Ok(None) };
        if let Some(ShardInfo { shard, .. }) = file.part {
            return Err(CliError(format!(
                "{} is shard {shard} of a campaign; resume it with --shard {shard}, or read it with --merge",
                self.path.display()
            )));
        }
        let (system, elapsed) = (file.system(), Duration::from_millis(file.elapsed_millis));
        Ok(Some(SavedCampaign { results: file.results, elapsed, system, conflict }))
    }

    /// Like [`load`](Self::load), for a shard. Also returns why it cannot continue.
    pub(crate) fn load_shard(
        &self,
        model: &str,
    ) -> Result<Option<(ShardResults, Option<String>)>, CliError> {
        let Some((file, conflict)) = self.open(model)? else { return Ok(None) };
        Ok(Some((self.shard_results(file)?, conflict)))
    }

    /// Reads the file if it exists, and says why its campaign cannot continue.
    fn open(&self, model: &str) -> Result<Option<(File, Option<String>)>, CliError> {
        let file = match read(&self.path, FileKind::Campaign) {
            Ok(text) => self.parse(&text)?,
            Err(FileError::Unreadable { source, .. })
                if source.kind() == std::io::ErrorKind::NotFound =>
            {
                return Ok(None);
            }
            Err(error) => return Err(error.into()),
        };
        let changes = self.changed_programs(&file)?.or_else(|| self.changed_checks(&file, model));
        let changes =
            changes.map(|it| format!("{it}; undo that, or name another file to start over"));
        let conflict = file.results.build_conflict().or(changes);
        self.records.replace(file.programs.clone());
        Ok(Some((file, conflict)))
    }

    /// Parses the text of a shard's file for a merge, which accepts other builds.
    ///
    /// # Errors
    /// The file is damaged, or is not a shard of this campaign.
    pub(crate) fn read_shard(&self, text: &str, model: &str) -> Result<ShardResults, CliError> {
        let file = self.parse(text)?;
        if let Some(changes) = self.changed_programs(&file)? {
            return Err(CliError(format!(
                "{} belongs to another campaign: {changes}; undo that, or name another file",
                self.path.display()
            )));
        }
        // A new release may change the checks of unchanged programs. The engine reports that, and
        // another revision.
        if self.programs.is_none()
            && file.results.revision == CampaignState::REVISION
            && let Some(changes) = self.changed_checks(&file, model)
        {
            return Err(self.invalid_shard(&changes));
        }
        self.shard_results(file)
    }

    fn shard_results(&self, file: File) -> Result<ShardResults, CliError> {
        let system = file.system();
        let Some(ShardInfo { shard, digests, .. }) = file.part else {
            return Err(CliError(format!(
                "{} is a whole campaign, not a shard; name another file",
                self.path.display()
            )));
        };
        let number = |digits| u64::from_str_radix(str::from_utf8(digits).ok()?, 16).ok();
        let digests: Option<_> = digests.as_bytes().chunks(16).map(number).collect();
        let digests =
            digests.ok_or_else(|| self.invalid_shard("its fingerprints are not hexadecimal"))?;
        let elapsed = Duration::from_millis(file.elapsed_millis);
        Ok(ShardResults { shard, results: file.results, digests, elapsed, system })
    }

    /// Writes the file atomically.
    ///
    /// # Errors
    /// The file cannot be written.
    pub(crate) fn write(&self, results: CampaignState, elapsed: Duration) -> Result<(), CliError> {
        self.save(&self.file(results, elapsed)?)
    }

    /// Writes a shard's file, which also has the fingerprint of each run.
    pub(crate) fn write_shard(
        &self,
        shard: Shard,
        results: CampaignState,
        digests: &[u64],
        elapsed: Duration,
    ) -> Result<(), CliError> {
        let file = self.file(results, elapsed)?;
        let digests: String = digests.iter().map(|digest| format!("{digest:016x}")).collect();
        let checksum = file.checksum(&serde_json::to_value(&file.results)?, shard, &digests)?;
        self.save(&File { part: Some(ShardInfo { shard, checksum, digests }), ..file })
    }

    fn file(&self, results: CampaignState, elapsed: Duration) -> Result<File, CliError> {
        let current = self.programs.map(Programs::record).transpose()?;
        let mut programs = self.records.borrow_mut();
        let added = current.filter(|record| !programs.contains(record));
        programs.extend(added);

        let mut campaign = self.campaign.clone();
        if let Value::Object(settings) = &mut campaign {
            settings.retain(|name, value| {
                !(value.is_null() || FLAGS.contains(&name.as_str()) && *value == false)
            });
        }
        Ok(File {
            format: FORMAT.to_string(),
            version: VERSION,
            campaign,
            until: self.until,
            elapsed_millis: millis(elapsed),
            results,
            part: None,
            programs: programs.clone(),
        })
    }

    /// Describes how the user's programs have changed since `file` was written.
    fn changed_programs(&self, file: &File) -> Result<Option<String>, CliError> {
        let Some(programs) = self.programs else { return Ok(None) };
        if file.programs.is_empty() {
            return Err(self.invalid("it has no field `programs`"));
        }
        for record in &file.programs {
            let changes =
                programs.changes_since(record).map_err(|error| self.invalid(&error.to_string()))?;
            if !changes.is_empty() {
                return Ok(Some(changes.join("; ")));
            }
        }
        Ok(None)
    }

    /// Describes how the invariants and goals have changed. They may depend on more than the build.
    fn changed_checks(&self, file: &File, model: &str) -> Option<String> {
        file.system().changes_since(&System(self.campaign["system"].clone()), model)
    }

    fn save(&self, file: &File) -> Result<(), CliError> {
        let text = serde_json::to_string_pretty(file)?;
        Ok(write_whole(&self.path, &format!("{text}\n"))?)
    }

    /// Returns the error for a file that the engine cannot resume from.
    pub(crate) fn invalid(&self, reason: &str) -> CliError {
        CliError(format!("{}: {reason}; {}", self.path.display(), START_OVER))
    }

    fn invalid_shard(&self, reason: &str) -> CliError {
        CliError(format!("{}: {reason}; delete it and run its shard again", self.path.display()))
    }

    /// Parses a file of any version, and verifies the checksum of a shard.
    fn decode(&self, text: &str) -> Result<File, CliError> {
        let path = self.path.display();
        let malformed = |error| self.malformed(text, &error);
        let fields: BTreeMap<String, &RawValue> = match serde_json::from_str(text) {
            Err(error) if error.is_data() => BTreeMap::new(),
            fields => fields.map_err(malformed)?,
        };
        let field = |name: &str| fields.get(name).map_or("null", |value| value.get());

        let format: Option<String> = serde_json::from_str(field("format")).ok();
        if format.as_deref() != Some(FORMAT) {
            let found = shortened(format.as_deref().unwrap_or("nothing"));
            return Err(CliError(format!(
                "{path} is not a campaign file: its field `format` says {found}, expected `{FORMAT}`; \
                 name a file that --campaign wrote, or a new one"
            )));
        }

        // These have no type, so they take many times the memory of their text.
        for (name, limit) in [("campaign", MAX_RECORD_BYTES), ("programs", MAX_PROGRAMS_BYTES)] {
            if field(name).len() > limit {
                let error = too_large(&format!("its field `{name}`"), limit as u64, "that field");
                return Err(self.invalid(&error.to_string()));
            }
        }

        // Parse the text again, so that errors have a line and column.
        let (is_damaged, file) = match field("version").parse::<u64>().ok() {
            Some(2..=VERSION) => {
                let file: File = serde_json::from_str(text).map_err(malformed)?;
                // Only a shard has a checksum.
                let results = if file.part.is_some() { field("books") } else { "null" };
                let results: Value = serde_json::from_str(results).map_err(malformed)?;
                (file.is_damaged(&results)?, file)
            }
            Some(1) => {
                let old: File<CampaignStateV1> = serde_json::from_str(text).map_err(malformed)?;
                // The checksum is that of the old fields.
                let is_damaged = old.is_damaged(&old.results)?;
                let results =
                    old.results.migrate(old.campaign["splitbrain"].as_str().unwrap_or("0.1"));
                let file = File {
                    format: old.format,
                    version: old.version,
                    campaign: old.campaign,
                    until: old.until,
                    elapsed_millis: old.elapsed_millis,
                    results,
                    part: old.part,
                    programs: old.programs,
                };
                (is_damaged, file)
            }
            Some(version) if version > VERSION => {
                return Err(CliError(format!(
                    "{path} is from a newer release of splitbrain: it has format version {version}, and \
                     this program reads up to version {VERSION}; upgrade, or name another file"
                )));
            }
            _ => return Err(self.invalid("its field `version` is not the number of a format")),
        };
        if is_damaged {
            return Err(self.invalid_shard("the file is damaged: its checksum is wrong"));
        }
        Ok(file)
    }

    /// Parses a file, and checks that it has the settings of this campaign.
    fn parse(&self, text: &str) -> Result<File, CliError> {
        let (path, file) = (self.path.display(), self.decode(text)?);
        if !file.campaign.is_object() {
            return Err(self.invalid("its field `campaign` is not an object"));
        }
        let mut saved = file.campaign.clone();
        // Changed invariants and goals are handled by `System::changes_since`.
        saved["system"] = self.campaign["system"].clone();
        // The file of another release is still reported.
        saved["splitbrain"] = self.campaign["splitbrain"].clone();
        for flag in FLAGS {
            if saved[flag].is_null() {
                saved[flag] = json!(false);
            }
        }
        if saved["sampler"] != self.campaign["sampler"] {
            let flag = saved["sampler"].as_str().map(|name| format!("with --sampler {name}"));
            let flag = flag.as_deref().unwrap_or("without --sampler");
            return Err(CliError(format!(
                "{path} was made {flag}; do the same, or name another file"
            )));
        }
        // A parameter that the model gained later has its default value.
        if let Some(parameters) = saved["parameters"].as_object_mut() {
            for (name, value) in &self.defaults {
                parameters.entry(name).or_insert_with(|| json!(value));
            }
        }
        if let Some((what, saved, requested)) = difference("", &saved, &self.campaign) {
            return Err(CliError(format!(
                "{path} belongs to another campaign: its `{what}` is {saved}, not {requested}; use the \
                 same settings, or name another file"
            )));
        }
        let enough = match (file.until, self.until) {
            (Amount::Runs(saved), Amount::Runs(requested))
            | (Amount::VirtualMicros(saved), Amount::VirtualMicros(requested))
            | (Amount::ForMillis(saved), Amount::ForMillis(requested)) => requested >= saved,
            (_, _) => false,
        };
        // Another number of runs would move the range of every shard.
        let (compatible, advice) = match file.part {
            Some(_) => (file.until == self.until, "the same"),
            None => (enough, "as much or more"),
        };
        if !compatible {
            return Err(CliError(format!(
                "{path} holds a campaign {}, not one {}; request {advice}, or name \
                 another file",
                file.until.describe(),
                self.until.describe()
            )));
        }
        Ok(file)
    }

    fn malformed(&self, text: &str, error: &serde_json::Error) -> CliError {
        let path = self.path.display();
        let line = error.line();
        let column = error.column();
        let what = what_is_wrong_in(text, error);
        CliError(format!("{path}, line {line}, column {column}: {what}; {START_OVER}"))
    }
}

/// The contents of an existing campaign file.
pub(crate) struct SavedCampaign {
    pub(crate) results: CampaignState,
    /// The wall-clock time so far.
    pub(crate) elapsed: Duration,
    /// What the recorded runs checked.
    pub(crate) system: System,
    /// Why the campaign cannot continue, for example because another build began it.
    pub(crate) conflict: Option<String>,
}

/// The bounds, invariants and goals of a campaign's scenario.
pub(crate) struct System(Value);

impl System {
    /// Returns `report` with the bounds, invariants and goals that the file recorded.
    pub(crate) fn apply_to(&self, mut report: SimulateReport) -> SimulateReport {
        let system = &mut report.system;
        let saved = |field: &str| self.0[field].clone();
        // Keep the current values if the file has none.
        system.bounds = from_value(saved("bounds")).unwrap_or(std::mem::take(&mut system.bounds));
        system.invariants =
            from_value(saved("invariants")).unwrap_or(std::mem::take(&mut system.invariants));
        system.goals = from_value(saved("goals")).unwrap_or(std::mem::take(&mut system.goals));
        report
    }

    /// Describes the invariants and goals that were added or removed since the file was written.
    fn changes_since(&self, current: &System, model: &str) -> Option<String> {
        let (saved, current) = (self.names(), current.names());
        let describe = |names: Vec<String>, change: &str| match names.as_slice() {
            [] => None,
            [one] => Some(format!("{one} was {change} {model} since the file was written")),
            several => Some(format!(
                "{} were {change} {model} since the file was written",
                several.join(", ")
            )),
        };
        let difference = |these: &[String], others: &[String]| -> Vec<String> {
            these.iter().filter(|name| !others.contains(name)).cloned().collect()
        };
        describe(difference(&current, &saved), "added to")
            .or_else(|| describe(difference(&saved, &current), "removed from"))
    }

    /// Returns the names of the invariants and goals. Descriptions are ignored, as they may be
    /// reworded.
    fn names(&self) -> Vec<String> {
        let lists = ["invariants", "goals"].iter().filter_map(|field| self.0[field].as_array());
        let names = lists.flatten().filter_map(|entry| entry[0].as_str());
        names.map(|name| format!("`{name}`")).collect()
    }
}

/// The advice for an unusable file.
const START_OVER: &str = "fix it, or delete it to start over";

impl Amount {
    fn describe(self) -> String {
        match self {
            Amount::Runs(runs) => format!("of {} (--runs)", quantity(runs, "run")),
            Amount::VirtualMicros(micros) => {
                format!("of {} s in virtual time (--virtual-time)", micros as f64 / 1e6)
            }
            Amount::ForMillis(millis) => format!("of {} s (--for)", millis as f64 / 1e3),
        }
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// Returns the settings that determine every run.
fn identity(
    model: &dyn AnyModel,
    request: &Request,
    campaign: &Campaign,
) -> Result<Value, CliError> {
    let plans = match &campaign.plans {
        Plans::Drawn => Value::Null,
        Plans::Preset(preset) => json!({ "preset": preset.name() }),
        Plans::Given(plan) => json!({ "given": plan.to_toml() }),
    };
    let system = model.describe(request)?;
    Ok(json!({
        "splitbrain": env!("CARGO_PKG_VERSION"),
        "model": system.model,
        "scenario": system.scenario,
        "bug": system.bug,
        "parameters": system.parameters,
        "system": { "bounds": system.bounds, "invariants": system.invariants, "goals": system.goals },
        "seed": exact::json(campaign.seed),
        "first_run": exact::json(campaign.first),
        "plans": plans,
        "only": campaign.only,
        "twice": campaign.twice,
        "keep_going": campaign.keep_going,
        "failures": campaign.keeps,
    }))
}

/// Returns the path of the first difference between two values, and what each has there.
fn difference(name: &str, left: &Value, right: &Value) -> Option<(String, String, String)> {
    // Older files store large numbers as numbers rather than strings.
    if left == right || left.as_u64().is_some_and(|number| exact::json(number) == *right) {
        return None;
    }
    let child_path = |field: &str| match name {
        "" => field.to_string(),
        _ => format!("{name}.{field}"),
    };
    match (left, right) {
        (Value::Object(fields), Value::Object(others)) => {
            let names = fields.keys().chain(others.keys());
            let part = |field: &String| {
                let (left, right) = (fields.get(field), others.get(field));
                let left = left.unwrap_or(&Value::Null);
                let right = right.unwrap_or(&Value::Null);
                difference(&child_path(field), left, right)
            };
            names.into_iter().find_map(part)
        }
        (Value::Array(items), Value::Array(others)) if items.len() == others.len() => {
            let pairs = items.iter().zip(others).enumerate();
            let mut pairs = pairs.map(|(index, (left, right))| {
                difference(&child_path(&index.to_string()), left, right)
            });
            pairs.find_map(|found| found)
        }
        (_, _) => {
            let describe = |value: &Value| match value {
                Value::Null => "nothing".to_string(),
                Value::String(text) => format!("`{text}`"),
                right => right.to_string(),
            };
            Some((name.to_string(), describe(left), describe(right)))
        }
    }
}
