//! A log: its files, its options, and its lines by node.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufReader, Read};
use std::panic::resume_unwind;
use std::path::Path;
use std::rc::Rc;

use serde_json::Value as Json;

use super::fragments::{self, Fragments, is_truncated};
use super::line::{LOGGER_FIELDS, LineReader, LogLine, LoggerField, Verb};
use super::log_order::{DoubtfulOrder, LineOrigin, order_files, ranks};
use super::log_records::LogRecord;
use super::log_source::{LogError, LogSource, TextRange};
use super::unrelated::{FORMAT_FIELDS, Skipped};
use super::vocabulary::Vocabulary;
use crate::conformance::ProgressCallback;
use crate::conformance::fields::{NodeNames, normalize, shape_hash};
use crate::counterexample::FileError;
use crate::protocol::NodeId;
use crate::system::untyped::AnyScenario;
use crate::util::input::{FileKind, Input};
use crate::util::names::choose_among;
use crate::util::scan::{Id, with_names};
use crate::util::words::pluralize;

/// The number of parsed lines cached per node.
const CACHED_LINES: usize = 1_024;

/// The number of lines that are read between two checks of the limits.
const POLL_INTERVAL: usize = 4_096;

/// The length in bytes from which a single line takes noticeable time and memory.
const LONG_LINE: usize = 1 << 16;

/// The maximum number of line forms by which messages are indexed.
const MAX_SHAPES: usize = 64;

/// The log of a real system in JSON Lines, with options for reading it.
///
/// Each line is an object with a `node` and one of the fields `receive`, `timeout`, `input`,
/// `life`, `send` or `event`, such as `{"node":"n0","send":{"vote":{"term":1}},"to":"n1"}`. A line
/// may also have a `clock` and a `state`, or only a `state`. Values may omit fields.
/// [`log_of`](crate::conformance::log_of) generates a complete example.
///
/// A kind of message, timer, input or event that appears anywhere in the log is assumed to be
/// logged every time. All others may happen unlogged.
#[derive(Clone, Debug, Default)]
pub struct Log {
    /// The name and the text of each file.
    files: Vec<(String, LogSource)>,
    names: Vec<String>,
    always: Vec<String>,
    sometimes: Vec<String>,
    ignored: Vec<String>,
    pub(super) unlogged: Option<u32>,
    pub(super) effort: Option<u64>,
    memory: Option<u64>,
}

impl Log {
    /// Creates a log from `text`. `name` identifies it in messages.
    pub fn new(name: &str, text: impl Into<String>) -> Log {
        Log::default().and(name, text)
    }

    /// Adds another file. Files with lines of the same node are ordered by their timestamps, or
    /// else in the order in which they were added.
    pub fn and(mut self, name: &str, text: impl Into<String>) -> Log {
        self.files.push((name.to_string(), LogSource::Text(text.into())));
        self
    }

    /// Adds the file at `path`. A large file of lines is not loaded, but read as a stream during the
    /// check, up to its present end. If any other file does not fit in memory, the check is
    /// inconclusive.
    ///
    /// # Errors
    ///
    /// The file cannot be read.
    pub fn and_file(mut self, path: &Path) -> Result<Log, FileError> {
        let unreadable = |source| FileError::Unreadable { path: path.to_path_buf(), source };
        let source = LogSource::open(path, self.memory).map_err(unreadable)?;
        self.files.push((path.display().to_string(), source));
        Ok(self)
    }

    /// Adds all the text of `reader`. If it does not fit in memory, the check is inconclusive.
    ///
    /// # Errors
    ///
    /// The text cannot be read or decoded.
    pub fn and_reader(mut self, name: &str, reader: impl Read) -> io::Result<Log> {
        let input = Input::new(BufReader::new(reader), FileKind::Log).within(self.memory);
        self.files.push((name.to_string(), LogSource::read_all(input)?));
        Ok(self)
    }

    /// Reads a log from files, each as by [`and_file`](Log::and_file).
    ///
    /// # Errors
    ///
    /// A file cannot be read.
    pub fn read(paths: impl IntoIterator<Item = impl AsRef<Path>>) -> Result<Log, FileError> {
        paths.into_iter().try_fold(Log::default(), |log, path| log.and_file(path.as_ref()))
    }

    /// Sets the log's names for n0, n1 and so on.
    pub fn names(mut self, names: impl IntoIterator<Item = impl ToString>) -> Log {
        self.names = names.into_iter().map(|name| name.to_string()).collect();
        self
    }

    /// Declares what is logged every time, even if the log has no such line. `spec` is a
    /// comma-separated list of items such as `all`, `send` or `send:vote`.
    pub fn always(mut self, spec: &str) -> Log {
        self.always.push(spec.to_string());
        self
    }

    /// Declares what may happen unlogged, even if the log has such lines: for example `send` or
    /// `send:vote`. With `life`, nodes may restart unlogged.
    pub fn sometimes(mut self, spec: &str) -> Log {
        self.sometimes.push(spec.to_string());
        self
    }

    /// Ignores a field, such as `host`, `state.commit` or `vote.id`. The form `granted=false` skips
    /// the lines that have that value.
    pub fn ignore(mut self, field: &str) -> Log {
        self.ignored.push(field.to_string());
        self
    }

    /// Declares that at most `steps` unlogged steps are needed before any line.
    pub fn unlogged(mut self, steps: u32) -> Log {
        self.unlogged = Some(steps);
        self
    }

    /// Sets how many steps the search may try without progress. The default is a million.
    pub fn effort(mut self, steps: u64) -> Log {
        self.effort = Some(steps);
        self
    }

    /// Makes the check inconclusive if a single line, or a file that is added later and cannot be
    /// streamed, would take more than `bytes` of memory.
    pub fn memory(mut self, bytes: u64) -> Log {
        self.memory = Some(bytes);
        self
    }

    /// Replaces node ids in `text` with the log's own names, except within quotes.
    pub(super) fn with_node_names(&self, text: &str) -> String {
        with_names(text, &|id| match id {
            Id::Node(node) => self.names.get(node).cloned(),
            Id::Client(_) => None,
        })
    }

    /// Describes the log's own node names, if any: `n0 is a, n1 is b`.
    pub(super) fn describe_names(&self) -> Option<String> {
        let names = self.names.iter().enumerate().map(|(at, name)| format!("n{at} is {name}"));
        (!self.names.is_empty()).then(|| names.collect::<Vec<_>>().join(", "))
    }
}

/// The location of a line.
#[derive(Clone, Copy)]
struct LineLocation {
    text: TextRange,
    file: u32,
    number: u32,
    /// Its estimated position among the lines of all nodes.
    rank: u32,
}

impl LineLocation {
    fn new(record: &LogRecord<'_>, file: u32) -> LineLocation {
        LineLocation { text: TextRange::from_record(record), file, number: record.line, rank: 0 }
    }
}

/// What the first pass over the files has found.
#[derive(Default)]
struct Scan {
    /// By node, where and when each line was written.
    written: Vec<Vec<LineOrigin>>,
    /// The number of those lines.
    position: u64,
    /// The first line that was left out for each reason, and the number of such lines.
    skipped: BTreeMap<Skipped, (LineLocation, usize)>,
    fragments: Fragments,
}

impl Scan {
    fn skip(&mut self, reason: Skipped, location: LineLocation) {
        self.skipped.entry(reason).or_insert((location, 0)).1 += 1;
    }
}

/// A parsed line with its index among its node's lines.
type CachedLine = (usize, Rc<LogLine>);

/// The lines of a log by node. They are parsed again on demand, because parsed values are much
/// larger than text.
pub(super) struct NodeLines<'a> {
    pub(super) log: &'a Log,
    pub(super) reader: LineReader,
    locations: Vec<Vec<LineLocation>>,
    cache: Vec<Vec<Option<CachedLine>>>,
    pub(super) kinds: LoggedKinds,
    /// One `receive` value of each form, by the hash of the form.
    pub(super) shapes: BTreeMap<(u64, bool), Json>,
    /// The nodes with a logged clock, and whether any line has a state.
    pub(super) timed: BTreeSet<NodeId>,
    pub(super) has_states: bool,
    /// Notes about skipped lines.
    pub(super) notes: Vec<String>,
    /// The number of `input` lines.
    pub(super) inputs: usize,
    /// The names of the fields that are not compared.
    pub(super) ignored: BTreeSet<String>,
    /// Those that were taken for the logger's, but may belong to the value of their line.
    pub(super) ambiguous: BTreeSet<LoggerField>,
    /// A problem with the log's format that may be the reason if no run explains it.
    pub(super) format_warning: Option<String>,
}

impl<'a> NodeLines<'a> {
    /// Reads a log. The fields in `compared` are not taken for the logger's.
    pub(super) fn read(
        log: &'a Log,
        scenario: &AnyScenario,
        compared: &BTreeSet<LoggerField>,
        progress: ProgressCallback<'_>,
    ) -> Result<NodeLines<'a>, LogError> {
        let mut lines = NodeLines {
            log,
            reader: LineReader {
                names: names_of(log, scenario)?,
                nodes: scenario.nodes,
                vocabulary: Vocabulary::new(scenario),
                ignored: log.ignored.clone(),
                compared: compared.clone(),
                byzantine: scenario
                    .node_ids()
                    .filter(|node| scenario.is_byzantine_node(*node))
                    .collect(),
            },
            locations: vec![Vec::new(); scenario.nodes],
            cache: vec![vec![None; CACHED_LINES]; scenario.nodes],
            kinds: LoggedKinds::new(log)?,
            shapes: BTreeMap::new(),
            timed: BTreeSet::new(),
            has_states: false,
            notes: Vec::new(),
            inputs: 0,
            ignored: BTreeSet::new(),
            ambiguous: BTreeSet::new(),
            format_warning: None,
        };
        let written = lines.read_files(progress)?;
        if lines.timed.iter().any(|node| scenario.initial_clock(*node).is_none()) {
            lines.notes.push(
                "`clock` is not compared where the scenario gives a node no clock".to_string(),
            );
        }
        lines.sort_lines(written);
        Ok(lines)
    }

    /// Reads all files, and returns by node where and when each line was written.
    fn read_files(
        &mut self,
        progress: ProgressCallback<'_>,
    ) -> Result<Vec<Vec<LineOrigin>>, LogError> {
        let log = self.log;
        let mut scan = Scan { written: vec![Vec::new(); self.reader.nodes], ..Scan::default() };
        let mut read = 0;
        for ((name, source), file) in log.files.iter().zip(0..) {
            source.visit(name, &mut |record| {
                read += 1;
                let is_long = record.text.len() >= LONG_LINE;
                if is_long && log.memory.is_some_and(|max| record.parsed_size() > max) {
                    let reason = format!("out of memory, reading {name}, line {}", record.line);
                    return Err(LogError::Stopped(reason, read));
                }
                if (is_long || read % POLL_INTERVAL == 0)
                    && let Some(reason) = progress(0, read)
                {
                    return Err(LogError::Stopped(format!("{reason}, reading {name}"), read));
                }
                Ok(self.read_record(&mut scan, file, record)?)
            })?;
            scan.fragments.finish(name)?;
        }

        if scan.position == 0 && !scan.skipped.contains_key(&Skipped::Byzantine) {
            let names: Vec<&str> = log.files.iter().map(|(name, _)| name.as_str()).collect();
            return Err(
                format!("no line of {} has a field {FORMAT_FIELDS}", names.join(", ")).into()
            );
        }
        for (reason, (first, count)) in scan.skipped {
            let (all, first) = (pluralize(count, "line"), self.describe(&first));
            self.notes.push(format!("{all} left out {}; the first: {first}", reason.describe()));
        }
        Ok(scan.written)
    }

    fn read_record(
        &mut self,
        scan: &mut Scan,
        file: u32,
        record: LogRecord<'_>,
    ) -> Result<(), String> {
        let (name, number) = (&self.log.files[file as usize].0, record.line);
        let location = LineLocation::new(&record, file);
        let at_line = |reason| format!("{name}, line {number}: {reason}");
        let reading = self.reader.read(record.text);
        if let Ok(Ok(line)) = &reading {
            scan.fragments.explain(line, name)?;
        }

        match reading {
            Ok(Ok(line)) if self.is_byzantine(&line) => scan.skip(Skipped::Byzantine, location),
            Ok(Ok(mut line)) => {
                self.reader.vocabulary.check(&line).map_err(at_line)?;
                let time = line.time.take().or(record.time);
                let (entries, position) = (&mut scan.written[line.node.index()], scan.position);
                let is_start = line.is_lifecycle() && line.kind == "start";
                entries.push(LineOrigin { index: entries.len(), position, file, time, is_start });
                scan.position += 1;
                self.add(location, line);
            }
            Ok(Err(reason)) => scan.skip(reason, location),
            Err(_) if record.is_unterminated && number > 1 && is_truncated(record.text) => {
                self.notes.push(format!("{name}, line {number} is cut off, and left out"));
            }
            Err(reason) => match fragments::split(&record, &self.reader) {
                Some([_, second]) if fragments::is_ambiguous(&record, &second, &self.reader) => {
                    return Err(at_line(reason));
                }
                Some([first, second]) => {
                    self.read_part(scan, file, first)?;
                    self.read_record(scan, file, second)?;
                }
                None if record.text.starts_with('{') && is_truncated(record.text) => {
                    self.read_part(scan, file, record)?;
                }
                None => return Err(at_line(reason)),
            },
        }
        Ok(())
    }

    /// Reads a record that a crash may have cut off.
    fn read_part(
        &mut self,
        scan: &mut Scan,
        file: u32,
        record: LogRecord<'_>,
    ) -> Result<(), String> {
        if !is_truncated(record.text) {
            return self.read_record(scan, file, record);
        }
        let started = (0..self.reader.nodes).filter(|node| !scan.written[*node].is_empty());
        scan.fragments.add(&record, &self.reader, started.map(NodeId::at).collect());
        scan.skip(Skipped::CutOff, LineLocation::new(&record, file));
        Ok(())
    }

    /// Returns whether a line is about what a Byzantine node does or is sent. The model has
    /// neither.
    fn is_byzantine(&self, line: &LogLine) -> bool {
        let receiver = line.peer.filter(|_| line.verb == Some(Verb::Send));
        self.reader.byzantine.iter().any(|node| *node == line.node || Some(*node) == receiver)
    }

    fn add(&mut self, location: LineLocation, line: LogLine) {
        self.timed.extend(line.clock.map(|_| line.node));
        self.has_states |= line.state.is_some();
        self.inputs += usize::from(line.verb == Some(Verb::Input));
        if line.verb == Some(Verb::Send) && line.peer.is_none() && !self.reader.byzantine.is_empty()
        {
            let reason = "it may be sent to a Byzantine node; name its receiver in the field `to`";
            self.format_warning = self
                .format_warning
                .take()
                .or_else(|| Some(format!("{}: {reason}", self.describe(&location))));
        }
        for name in line.ignored {
            let is_guess =
                LOGGER_FIELDS.contains(&name.as_str()) && !self.log.ignored.contains(&name);
            let verb = line.verb.filter(|_| is_guess && line.is_flat);
            self.ambiguous.extend(verb.map(|verb| (verb, normalize(&line.kind), name.clone())));
            self.ignored.insert(name);
        }
        if let Some(verb) = line.verb {
            self.kinds.record(verb, &line.kind);
        }
        if line.verb == Some(Verb::Receive) {
            let is_full = self.shapes.len() >= MAX_SHAPES;
            let shape = if is_full { Json::Object(Default::default()) } else { line.value };
            self.shapes.entry((shape_hash(&shape), line.is_debug && !is_full)).or_insert(shape);
        }
        self.locations[line.node.index()].push(location);
    }

    /// Orders each node's files, and guesses in which order the nodes wrote their lines.
    fn sort_lines(&mut self, mut written: Vec<Vec<LineOrigin>>) {
        for (entries, locations) in written.iter_mut().zip(&self.locations) {
            if let Err(DoubtfulOrder { index, reason }) = order_files(entries) {
                self.format_warning = self
                    .format_warning
                    .take()
                    .or(Some(format!("{}: {reason}", self.describe(&locations[index]))));
            }
        }
        for ((entries, ranks), locations) in
            written.iter().zip(ranks(&written)).zip(&mut self.locations)
        {
            let ranked = entries
                .iter()
                .zip(ranks)
                .map(|(entry, rank)| LineLocation { rank, ..locations[entry.index] });
            *locations = ranked.collect();
        }
    }

    /// Returns the number of lines of a node.
    pub(super) fn count(&self, node: usize) -> usize {
        self.locations[node].len()
    }

    pub(super) fn total(&self) -> usize {
        self.locations.iter().map(Vec::len).sum()
    }

    /// Returns a node's line at index `at`.
    pub(super) fn line(&mut self, node: NodeId, at: usize) -> Option<Rc<LogLine>> {
        let location = self.locations[node.index()].get(at)?;
        let cache = &mut self.cache[node.index()][at % CACHED_LINES];
        if cache.as_ref().is_none_or(|(cached, _)| *cached != at) {
            let line = self
                .reader
                .read(&text_at(self.log, location))
                .ok()
                .and_then(Result::ok)
                .expect("it was read before");
            *cache = Some((at, Rc::new(line)));
        }
        cache.as_ref().map(|(_, line)| Rc::clone(line))
    }

    /// Returns the rank of a line, or `None` past the node's last line.
    pub(super) fn rank(&self, node: NodeId, at: usize) -> Option<u32> {
        self.locations[node.index()].get(at).map(|location| location.rank)
    }

    /// Returns the file, line number and text of a line.
    pub(super) fn location(&self, node: NodeId, at: usize) -> Option<(&'a str, u32, Cow<'a, str>)> {
        let location = self.locations[node.index()].get(at)?;
        Some((
            &self.log.files[location.file as usize].0,
            location.number,
            text_at(self.log, location),
        ))
    }

    fn describe(&self, location: &LineLocation) -> String {
        format!("{}, line {}", self.log.files[location.file as usize].0, location.number)
    }
}

/// Returns the text of a line. If its file has changed or fails, this unwinds with a [`LogError`]:
/// the search cannot continue without the line.
fn text_at<'a>(log: &'a Log, location: &LineLocation) -> Cow<'a, str> {
    let (name, source) = &log.files[location.file as usize];
    source.text(location.text).unwrap_or_else(|error| {
        resume_unwind(Box::new(LogError::Invalid(format!("cannot read {name}: {error}"))))
    })
}

/// Returns the accepted names of the nodes, with the primary names first.
fn names_of(log: &Log, scenario: &AnyScenario) -> Result<NodeNames, String> {
    let nodes = || scenario.node_ids();
    if log.names.is_empty() {
        let printed = nodes().map(|node| (node.to_string(), node));
        let given = scenario.names.iter().map(|name| name.to_string()).zip(nodes());
        let numbers = nodes().map(|node| (node.0.to_string(), node));
        return Ok(NodeNames(printed.chain(given).chain(numbers).collect()));
    }
    let names = NodeNames(log.names.iter().cloned().zip(nodes()).collect());
    if log.names.len() != scenario.nodes {
        let given = pluralize(log.names.len(), "name");
        let nodes = pluralize(scenario.nodes, "node");
        return Err(format!(
            "the model has {nodes}, and is given {given}; name each once, or set --nodes"
        ));
    }
    match names.0.iter().find(|(name, node)| names.node(name) != Some(*node)) {
        Some((name, _)) => Err(format!("two nodes are called `{name}`")),
        None => Ok(names),
    }
}

/// The kinds that are logged every time they happen.
pub(super) struct LoggedKinds {
    /// The kinds in the log, by normalized name, with their original spelling.
    pub(super) found: BTreeMap<(Verb, String), String>,
    /// The kinds that the user declared. An empty name stands for the whole verb.
    pub(super) always: BTreeSet<(Verb, String)>,
    pub(super) sometimes: BTreeSet<(Verb, String)>,
}

impl LoggedKinds {
    fn new(log: &Log) -> Result<LoggedKinds, String> {
        let mut always = parse_kinds(&log.always)?;
        let sometimes = parse_kinds(&log.sometimes)?;
        // By default restarts must be logged, since they could explain almost anything.
        always.insert((Verb::Lifecycle, String::new()));
        Ok(LoggedKinds { found: BTreeMap::new(), always, sometimes })
    }

    fn record(&mut self, verb: Verb, kind: &str) {
        self.found.entry((verb, normalize(kind))).or_insert_with(|| kind.to_string());
    }

    /// Returns whether any line names that kind.
    pub(super) fn has_lines(&self, verb: Verb, kind: &str) -> bool {
        self.found.contains_key(&(verb, normalize(kind)))
    }

    /// Returns whether the kind is logged every time.
    pub(super) fn include(&self, verb: Verb, kind: &str) -> bool {
        let key = (verb, normalize(kind));
        let all = (verb, String::new());
        let declared = [&key, &all].into_iter().find_map(|entry| {
            let always = self.always.contains(entry).then_some(true);
            self.sometimes.contains(entry).then_some(false).or(always)
        });
        let has_lines = || self.found.keys().any(|(found, _)| *found == verb);
        declared.unwrap_or_else(|| {
            [key, all].iter().any(|entry| self.found.contains_key(entry))
                || kind.is_empty() && has_lines()
        })
    }

    /// Returns whether every stimulus is logged.
    pub(super) fn include_causes(&self) -> bool {
        Verb::ALL.into_iter().all(|verb| !verb.is_cause() || self.include_all(verb))
    }

    /// Assumes that every stimulus is logged. Returns whether that is plausible and a new
    /// assumption.
    pub(super) fn assume_causes(&mut self) -> bool {
        let receives = self.found.keys().any(|(verb, _)| *verb == Verb::Receive);
        let is_new = receives
            && !self.include_causes()
            && self.sometimes.iter().all(|entry| !entry.0.is_cause());
        self.always.extend(
            Verb::ALL.into_iter().filter(|verb| verb.is_cause()).map(|verb| (verb, String::new())),
        );
        is_new
    }

    /// Returns whether every kind of `verb` is logged.
    pub(super) fn include_all(&self, verb: Verb) -> bool {
        let all = (verb, String::new());
        (self.always.contains(&all) || self.found.contains_key(&all))
            && self.sometimes.iter().all(|(other, _)| *other != verb)
    }
}

/// Parses items such as `all`, `send` and `send:vote`.
fn parse_kinds(specs: &[String]) -> Result<BTreeSet<(Verb, String)>, String> {
    let mut kinds = BTreeSet::new();
    for spec in specs.iter().flat_map(|list| list.split(',')) {
        let (name, kind) = spec.split_once(':').unwrap_or((spec, ""));
        let verbs = Verb::ALL.into_iter().filter(|verb| spec == "all" || verb.name() == name);
        let found: Vec<_> = verbs.map(|verb| (verb, normalize(kind))).collect();
        if found.is_empty() {
            let verbs = [&["all"], &Verb::ALL.map(Verb::name)[..]].concat();
            let hint = choose_among(&verbs, name);
            return Err(format!(
                "`{name}` is not a type of line; {hint}; a kind is written `send:KIND`"
            ));
        }
        kinds.extend(found);
    }
    Ok(kinds)
}
