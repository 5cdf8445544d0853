//! Maelstrom's flags, and the cases that they describe.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use clap::{Args, FromArgMatches, ValueEnum, value_parser};
use splitbrain::Span;
use splitbrain::internal::input::FileKind;
use splitbrain::internal::{self, shell};
use splitbrain_process::KernelVersion;
use splitbrain_process::executable::{Command, ResolveError};

use crate::case::{Case, MAX_CLIENTS, MAX_DURATION, MILLION, Workload};
use crate::generator::Generator;
use crate::nemesis::{self, Distribution, FaultKind, Nemesis, Network, ScheduledFault};
use crate::protocol::REQUEST_TIMEOUT;
use crate::random::Random;
use crate::run::{RunProgress, Runner, STARTS};
use crate::topology::Topology;
use crate::{Error, STORE};

const DEFAULT_MAX_OUTPUT: u32 = 512;
const DEFAULT_CPU_SECONDS: u32 = 10;
const DEFAULT_NODES: u8 = 5;
/// The rate of `--nemesis loss` and `duplicate`, in millionths.
const MESSAGE_FAULT_RATE: u32 = 200_000;
const MAX_REQUESTS: u32 = 1_000_000;
const MAX_RATE: u32 = 100_000;
const MAX_FAULTS: u64 = 10_000;
/// The variables with which runtimes find code.
const SEARCH_PATHS: [&str; 10] = [
    "BUNDLE_GEMFILE",
    "CLASSPATH",
    "GEM_HOME",
    "GEM_PATH",
    "LD_LIBRARY_PATH",
    "LUA_PATH",
    "NODE_PATH",
    "PERL5LIB",
    "PYTHONPATH",
    "RUBYLIB",
];

/// The program that each node runs.
#[derive(Clone, Debug, Args)]
pub struct NodeOptions {
    /// The executable of a node. It can read the files in its folder
    #[arg(long, value_name = "FILE")]
    bin: PathBuf,
    /// Arguments for the executable. Write `--` before any that start with a dash
    #[arg(value_name = "ARG")]
    args: Vec<String>,
    /// Set an environment variable of the nodes. None is inherited
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment)]
    env: Vec<(String, String)>,
    /// Let the nodes read another file or folder
    #[arg(long, value_name = "PATH")]
    readable: Vec<PathBuf>,
    /// End a run when its messages and logs exceed this many MiB
    #[arg(long, value_name = "MIB", default_value_t = DEFAULT_MAX_OUTPUT)]
    max_output: u32,
    /// The CPU time that a node may use without waiting
    #[arg(long, value_name = "N", default_value_t = DEFAULT_CPU_SECONDS)]
    #[arg(value_parser = value_parser!(u32).range(1..))]
    cpu_seconds: u32,
    #[arg(skip)]
    progress: RunProgress,
}

/// The flags of `splitbrain maelstrom test`.
#[derive(Clone, Debug, Args)]
#[command(args_override_self = true)]
pub struct Options {
    /// The requests to send, and the checks of their replies
    #[arg(short, long, value_name = "NAME", default_value = "lin-kv")]
    workload: Workload,
    #[command(flatten)]
    pub(crate) node_options: NodeOptions,
    /// The number of nodes, which are called n0, n1 and so on [default: 5]
    #[arg(long, value_name = "N")]
    node_count: Option<u8>,
    /// The names of the nodes, unless --node-count is given
    #[arg(short, long, alias = "node", value_name = "NAMES", value_delimiter = ',')]
    nodes: Vec<String>,
    /// A file with further names, one per line
    #[arg(long, value_name = "FILE")]
    nodes_file: Option<PathBuf>,
    /// For how many virtual seconds there are requests and faults
    #[arg(long, value_name = "SECONDS", default_value = "60", value_parser = seconds)]
    time_limit: Span,
    /// Requests per second, from all clients together
    #[arg(long, value_name = "N", default_value = "5", value_parser = rate)]
    rate: f64,
    /// The number of clients; `2n` means two per node
    #[arg(long, value_name = "N", default_value = "1n")]
    concurrency: String,
    /// The mean latency among nodes and services
    #[arg(long, value_name = "MILLIS", default_value = "0", value_parser = millis)]
    latency: Span,
    /// The distribution of latencies
    #[arg(long, value_name = "NAME", default_value = "constant")]
    latency_dist: Distribution,
    /// The faults to inject, separated by commas
    #[arg(long, value_name = "FAULTS", value_delimiter = ',')]
    pub(crate) nemesis: Vec<Nemesis>,
    /// The mean time between the starts and ends of faults
    #[arg(long, value_name = "SECONDS", default_value = "10", value_parser = seconds)]
    nemesis_interval: Span,
    /// The fraction of operations that must succeed: `total`, or from 0 to 1
    #[arg(long, value_name = "FRACTION", value_parser = fraction)]
    availability: Option<u32>,
    /// The neighbours that broadcast suggests
    #[arg(long, value_name = "NAME", default_value = "grid")]
    topology: Topology,
    /// The isolation that transactions must have, by Elle's names
    #[arg(
        long,
        value_name = "MODELS",
        value_delimiter = ',',
        default_value = "strict-serializable"
    )]
    consistency_models: Vec<String>,
    /// The number of keys that transactions and kafka use at a time
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = value_parser!(u16).range(1..))]
    key_count: u16,
    /// The most steps in a transaction
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = value_parser!(u16).range(1..))]
    max_txn_length: u16,
    /// The number of writes after which a key is replaced
    #[arg(long, value_name = "N", default_value_t = 16, value_parser = value_parser!(u32).range(1..))]
    max_writes_per_key: u32,
    /// Repeat the test with this many successive seeds, until it fails
    #[arg(long, visible_alias = "test-count", value_name = "N", default_value_t = 1)]
    #[arg(value_parser = value_parser!(u64).range(1..))]
    pub(crate) runs: u64,
    /// The seed of the first run
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub(crate) seed: u64,
    /// The most smaller tests to try after a failure. A long one counts as several
    #[arg(long, value_name = "N", default_value_t = 300)]
    pub(crate) shrink_tries: u64,
    #[command(flatten)]
    pub(crate) logging: Logging,
    #[command(flatten)]
    ignored: Ignored,
}

#[derive(Clone, Copy, Debug, Default, Args)]
pub(crate) struct Logging {
    /// Print the nodes' stderr
    #[arg(long)]
    pub log_stderr: bool,
    /// Print each message that is sent
    #[arg(long)]
    pub log_net_send: bool,
    /// Print each message that is received
    #[arg(long)]
    pub log_net_recv: bool,
}

/// The flags that Maelstrom inherits from Jepsen, and that have no meaning here.
#[derive(Clone, Debug, Args)]
struct Ignored {
    #[arg(long, hide = true)]
    username: Option<String>,
    #[arg(long, hide = true)]
    password: Option<String>,
    #[arg(long, hide = true)]
    ssh_private_key: Option<String>,
    #[arg(long, hide = true)]
    strict_host_key_checking: bool,
    #[arg(long, hide = true)]
    no_ssh: bool,
    #[arg(long, hide = true)]
    leave_db_running: bool,
    #[arg(long, hide = true)]
    logging_json: bool,
}

fn millionths(text: &str) -> Option<u64> {
    let number = text.parse::<f64>().ok().filter(|number| *number >= 0.0)?;
    Some((number * f64::from(MILLION)).round() as u64)
}

fn seconds(text: &str) -> Result<Span, String> {
    let span = millionths(text).map(Span::micros).or_else(|| text.parse().ok());
    let span = span.filter(|span| Span::ZERO < *span && *span <= MAX_DURATION);
    span.ok_or_else(|| {
        "expected a positive number of seconds or a duration such as 500ms, up to a day".to_string()
    })
}

fn millis(text: &str) -> Result<Span, String> {
    millionths(text).map_or_else(|| Ok(text.parse()?), |nanos| Ok(Span::micros(nanos / 1_000)))
}

fn rate(text: &str) -> Result<f64, String> {
    let rate = text.parse().ok().filter(|rate| (0.0..=f64::from(MAX_RATE)).contains(rate));
    rate.ok_or_else(|| format!("expected a number from 0 to {MAX_RATE}"))
}

fn fraction(text: &str) -> Result<u32, String> {
    match millionths(text) {
        _ if text == "total" => Ok(MILLION),
        Some(fraction) if fraction <= MILLION.into() => Ok(fraction as u32),
        _ => Err("expected `total`, or a number from 0 to 1".to_string()),
    }
}

fn assignment(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE")?;
    Ok((name.to_string(), value.to_string()))
}

/// Returns whether a file starts with text, unlike a binary for another system.
fn is_text(path: &Path) -> bool {
    let mut head = [0; 80];
    let length = File::open(path).and_then(|mut file| file.read(&mut head));
    length.is_ok_and(|length| length > 0 && !head[..length].contains(&0))
}

fn parse<T: Args + FromArgMatches>(words: &[&str]) -> Result<T, Error> {
    let command = T::augment_args(clap::Command::new("maelstrom").no_binary_name(true));
    let parsed = command.try_get_matches_from(words).and_then(|found| T::from_arg_matches(&found));
    parsed.map_err(|error| Error::Options(error.to_string()))
}

impl NodeOptions {
    /// Parses `--bin` and the flags that go with it.
    ///
    /// # Errors
    /// If a flag is unknown, missing or invalid.
    pub fn parse(words: &[&str]) -> Result<NodeOptions, Error> {
        parse(words)
    }

    /// Returns the flags as a part of a shell command.
    pub fn to_shell(&self) -> String {
        let path = |flag, path: &Path| format!("{flag} {}", shell::path(&path.to_string_lossy()));
        let mut words = vec![path("--bin", &self.bin)];
        let variables = self.env.iter().map(|(name, value)| format!("{name}={value}"));
        words.extend(variables.map(|variable| format!("--env {}", shell::word(&variable))));
        words.extend(self.readable.iter().map(|readable| path("--readable", readable)));
        if self.max_output != DEFAULT_MAX_OUTPUT {
            words.push(format!("--max-output {}", self.max_output));
        }
        if self.cpu_seconds != DEFAULT_CPU_SECONDS {
            words.push(format!("--cpu-seconds {}", self.cpu_seconds));
        }
        words.extend((!self.args.is_empty()).then(|| "--".to_string()));
        words.extend(self.args.iter().map(|argument| shell::word(argument)));
        words.join(" ")
    }

    /// Returns the progress of the runs that use these options.
    #[doc(hidden)]
    pub fn progress(&self) -> RunProgress {
        self.progress.clone()
    }

    pub(crate) fn runner(&self) -> Result<Runner, Error> {
        let invalid = |why| Error::Options(format!("--bin {}: {why}", self.bin.display()));
        let path = self.bin.canonicalize().map_err(|error| invalid(error.to_string()))?;
        let (true, Some(folder), Some(name)) = (path.is_file(), path.parent(), path.file_name())
        else {
            return Err(invalid("it is not a file".to_string()));
        };
        let program = format!("./{}", name.to_string_lossy());
        let mut hints = Vec::from_iter(self.environment_hint());
        let executable = match self.configure(Command::new(&program), folder)?.resolve() {
            // Maelstrom starts nodes with Java's `ProcessBuilder`, which does the same.
            Err(ResolveError::UnknownFormat { .. }) if is_text(&path) => {
                hints.push(format!(
                    "{program} ran as a shell script; any other needs a first line such as \
                     `#!/usr/bin/env python3`"
                ));
                self.configure(Command::new("/bin/sh").arg(program), folder)?.resolve()
            }
            resolved => resolved,
        }?;
        let NodeOptions { max_output, cpu_seconds, .. } = *self;
        Ok(Runner { executable, max_output, cpu_seconds, hints, progress: self.progress() })
    }

    /// Names the exported search paths that nodes do not get.
    fn environment_hint(&self) -> Option<String> {
        let withheld = SEARCH_PATHS.into_iter().filter(|name| {
            std::env::var_os(name).is_some_and(|value| !value.is_empty())
                && self.env.iter().all(|(given, _)| given != name)
        });
        let flags = Vec::from_iter(withheld.map(|name| format!("--env {name}=\"${name}\"")));
        (!flags.is_empty())
            .then(|| format!("nodes inherit no environment; they may need {}", flags.join(" ")))
    }

    fn configure(&self, command: Command, folder: &Path) -> Result<Command, Error> {
        let mut command = command.folder(folder).args(&self.args);
        // Saved results must not change the next run. A node may have its own `store`, though.
        let results = folder.join(STORE);
        let has_results = |workload: &Workload| results.join(workload.name()).is_dir();
        if Workload::value_variants().iter().any(has_results) || !results.exists() {
            command = command.hide(STORE);
        }
        for (name, value) in &self.env {
            command = command.env(name, value);
        }
        for path in &self.readable {
            let invalid = |error| Error::Options(format!("--readable {}: {error}", path.display()));
            command = command.readable(path.canonicalize().map_err(invalid)?);
        }
        Ok(command)
    }
}

impl Options {
    /// Parses the words after `maelstrom test`.
    ///
    /// # Errors
    /// If a flag is unknown, missing or invalid.
    pub fn parse(words: &[&str]) -> Result<Options, Error> {
        parse(words)
    }

    /// Returns the program that each node runs.
    pub fn node(&self) -> &NodeOptions {
        &self.node_options
    }

    /// Returns a note on each flag that has no effect.
    pub(crate) fn notes(&self) -> Vec<String> {
        let flags = [
            ("username", self.ignored.username.is_some()),
            ("password", self.ignored.password.is_some()),
            ("ssh-private-key", self.ignored.ssh_private_key.is_some()),
            ("strict-host-key-checking", self.ignored.strict_host_key_checking),
            ("no-ssh", self.ignored.no_ssh),
            ("leave-db-running", self.ignored.leave_db_running),
            ("logging-json", self.ignored.logging_json),
        ];
        let given = flags.into_iter().filter(|(_, is_given)| *is_given);
        given.map(|(flag, _)| format!("--{flag} has no effect in a simulation")).collect()
    }

    fn node_names(&self) -> Result<Vec<String>, Error> {
        let file = self.nodes_file.as_deref();
        let file = file.map(|path| internal::read(path, FileKind::Settings)).transpose()?;
        let lists = self.nodes.iter().chain(&file);
        let names =
            Vec::from_iter(lists.flat_map(|list| list.split_whitespace().map(String::from)));
        if self.node_count.is_none() && !names.is_empty() {
            return Ok(names);
        }
        Ok((0..self.node_count.unwrap_or(DEFAULT_NODES)).map(|index| format!("n{index}")).collect())
    }

    /// Returns the node of each client.
    fn clients(&self, nodes: usize) -> Result<Vec<usize>, Error> {
        let per_node = self.concurrency.strip_suffix('n');
        let count: u16 = per_node.unwrap_or(&self.concurrency).parse().map_err(|_| {
            Error::Options(format!(
                "--concurrency must be a number up to {MAX_CLIENTS}, or one per node such as `2n`"
            ))
        })?;
        let count = usize::from(count) * if per_node.is_some() { nodes } else { 1 };
        Ok((0..nodes).cycle().take(count).collect())
    }

    /// Samples the requests and faults of a run.
    pub(crate) fn case(&self, seed: u64) -> Result<Case, Error> {
        let has = |nemesis| self.nemesis.contains(&nemesis);
        let fault_rate = |nemesis| if has(nemesis) { MESSAGE_FAULT_RATE } else { 0 };
        let nodes = self.node_names()?;
        let models = self.consistency_models.iter().map(|model| model.trim().to_string());
        let mut case = Case {
            kernel: KernelVersion::LATEST,
            workload: self.workload,
            consistency_models: models.collect(),
            availability: self.availability,
            seed,
            clients: self.clients(nodes.len())?,
            nodes,
            topology: self.topology,
            network: Network {
                latency: self.latency,
                distribution: self.latency_dist,
                loss: fault_rate(Nemesis::Loss),
                duplication: fault_rate(Nemesis::Duplicate),
            },
            clock_faults: has(Nemesis::Clock),
            start: STARTS[0],
            duration: self.time_limit,
            is_shrunk: false,
            faults: Vec::new(),
            requests: Vec::new(),
        };
        case.validate().map_err(Error::Options)?;
        let mean_gap = Span::micros((f64::from(MILLION) / self.rate) as u64);
        let interval = self.nemesis_interval;
        if self.time_limit > (mean_gap * MAX_REQUESTS.into()).min(interval * MAX_FAULTS) {
            return Err(Error::Options(format!(
                "a run has at most {MAX_REQUESTS} requests and {MAX_FAULTS} nemesis intervals; \
                 lower --time-limit, and use --runs instead"
            )));
        }
        let random = &mut Random::new(seed);
        if self.rate > 0.0 {
            let Options { key_count, max_txn_length, max_writes_per_key, .. } = *self;
            let generator = Generator::new(random, key_count, max_txn_length, max_writes_per_key);
            case.requests = generator.requests(&case, mean_gap);
        }
        if has(Nemesis::Partition) {
            case.faults = nemesis::partitions(&case, interval, random);
        }
        for (nemesis, kind) in
            [(Nemesis::Kill, FaultKind::Kill), (Nemesis::Pause, FaultKind::Pause)]
        {
            if has(nemesis) {
                case.faults.extend(nemesis::outages(&case, kind, interval, random));
            }
        }
        // As in Maelstrom, the end of the test does not rescue a request that a partition blocks.
        let is_last = |due: &&mut ScheduledFault| {
            due.fault.nemesis() == Nemesis::Partition && due.until == self.time_limit
        };
        if self.availability.is_some()
            && let Some(last) = case.faults.iter_mut().find(is_last)
        {
            last.until = MAX_DURATION.min(last.until + REQUEST_TIMEOUT);
            case.duration = last.until;
        }
        Ok(case)
    }
}
