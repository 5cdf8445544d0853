//! Expands the groups of a cluster file into hosts, and finds their programs.

use std::collections::BTreeMap;
use std::path::Path;

use splitbrain::NodeId;
use splitbrain_process::Executable;
use splitbrain_process::executable::{Command, FOLDER};

use crate::command::CommandLine;
use crate::file::{ClusterFile, Group, Script};
use crate::nodes::{Lifecycle, Node, Nodes, Role};

/// The first three bytes of each address, as `Host::address` documents them.
const NETWORK: &str = "192.0.2";

pub(crate) fn resolve(file: &ClusterFile, folder: &Path) -> Result<Nodes, String> {
    let servers = file
        .nodes
        .iter()
        .map(|group| (group, Role::Server { may_crash: group.may_crash.unwrap_or(true) }));
    let clients = file.clients.iter().map(|group| (group, Role::Client));
    let names = order_hosts(file);
    let mut nodes = Vec::new();
    for (group, role) in servers.chain(clients) {
        for (name, number) in group.names.iter().zip(1..) {
            let placeholders = Placeholders { name, number, names: &names };
            let node = resolve_node(group, role, &placeholders, folder);
            nodes.push(node.map_err(|reason| format!("{name}: {reason}"))?);
        }
    }
    let mut setup = None;
    if let Some(name) = file.tester() {
        let placeholders = Placeholders { name, number: 1, names: &names };
        let resolve = |table: &str, script: &Option<Script>| {
            let resolved = script.as_ref().map(|Script { command, env, readable }| {
                resolve_command(command, env, readable, &placeholders, folder)
            });
            resolved.transpose().map_err(|reason| format!("[{table}]: {reason}"))
        };
        setup = resolve("setup", &file.setup)?;
        nodes.push(Node {
            name: name.to_string(),
            role: Role::Tester,
            may_exit: true,
            may_be_silent: true,
            must_serve: false,
            executable: resolve("final", &file.final_check)?,
            files: BTreeMap::new(),
            lifecycle: Lifecycle::default(),
        });
    }
    nodes.sort_by_key(|node| names.iter().position(|name| *name == node.name));
    Ok(Nodes { nodes, setup, faults: file.faults.clone(), checks: file.checks.clone() })
}

/// Returns the hosts in the order of their ids. Reports replace the id `n1` with the name of that
/// node, so a host that is called `n1` must have that id.
fn order_hosts(file: &ClusterFile) -> Vec<&str> {
    let groups = file.nodes.iter().chain(&file.clients);
    let mut names: Vec<&str> = groups.flat_map(|group| &group.names).map(String::as_str).collect();
    names.extend(file.tester());
    for id in (0..=u8::MAX).map(NodeId).take(names.len()) {
        if let Some(index) = names.iter().position(|name| *name == id.to_string()) {
            names.swap(index, id.index());
        }
    }
    names
}

fn resolve_node(
    group: &Group,
    role: Role,
    placeholders: &Placeholders<'_>,
    folder: &Path,
) -> Result<Node, String> {
    let resolve = |line, env| resolve_command(line, env, &group.readable, placeholders, folder);
    // This also distinguishes the equal healthchecks of nodes that read different files.
    let mut named = group.env.clone();
    named.entry("HOSTNAME".into()).or_insert("{name}".into());
    let optional = |key: &str, line: Option<_>| {
        line.map(|line| resolve(line, &named))
            .transpose()
            .map_err(|reason| format!("`{key}`: {reason}"))
    };
    let id = |name: &String| placeholders.names.iter().position(|it| it == name).map(NodeId::at);
    Ok(Node {
        name: placeholders.name.to_string(),
        role,
        may_exit: group.may_exit || role == Role::Client,
        may_be_silent: group.may_be_silent,
        must_serve: group.must_serve,
        executable: Some(resolve(&group.command, &group.env)?),
        files: files(group, placeholders)?,
        lifecycle: Lifecycle {
            depends_on: group.depends_on.iter().filter_map(|(name, _)| id(name)).collect(),
            prepare: optional("prepare", group.prepare.as_ref())?,
            healthcheck: optional("healthcheck", group.healthcheck.as_ref().map(|it| &it.test))?,
            restart: group.restart,
        },
    })
}

fn resolve_command(
    line: &CommandLine,
    env: &BTreeMap<String, String>,
    readable: &[String],
    placeholders: &Placeholders<'_>,
    folder: &Path,
) -> Result<Executable, String> {
    let words = line.words()?;
    let (program, arguments) = words.split_first().ok_or("the command is empty")?;
    let mut command = Command::new(placeholders.expand(program)?)
        .folder(folder)
        // Saving a counterexample, or running Python outside, must not change what nodes see.
        .hide("found")
        .hide("__pycache__")
        // A line must appear in the step that prints it.
        .env("PYTHONUNBUFFERED", "1");
    for argument in arguments {
        command = command.arg(placeholders.expand(argument)?);
    }
    for (name, value) in env {
        command = command.env(name, placeholders.expand(value)?);
    }
    for path in readable {
        command = command.readable(placeholders.expand(path)?);
    }
    command.resolve().map_err(|error| error.to_string())
}

/// Returns the contents of a host's files by their absolute paths.
fn files(
    group: &Group,
    placeholders: &Placeholders<'_>,
) -> Result<BTreeMap<String, String>, String> {
    let mut files = BTreeMap::new();
    for (name, text) in &group.files {
        let name = placeholders.expand(name)?;
        let relative = name.trim_start_matches("./");
        let path =
            if name.starts_with('/') { name.clone() } else { format!("{FOLDER}/{relative}") };
        let is_normal = path.split('/').skip(1).all(|part| !["", ".", ".."].contains(&part));
        if !is_normal || [FOLDER, "/tmp"].contains(&path.as_str()) {
            return Err(format!("`{name}` in `files` must be the path of a file, without `..`"));
        }
        let overlaps = |other: &&String| {
            Path::new(&path).starts_with(other) || Path::new(other).starts_with(&path)
        };
        if let Some(other) = files.keys().find(overlaps) {
            return Err(format!("`files` cannot have both {other} and {path}"));
        }
        files.insert(path, placeholders.expand(text)?);
    }
    Ok(files)
}

struct Placeholders<'a> {
    name: &'a str,
    /// The position in the group, from 1.
    number: usize,
    /// All hosts, in the order of their addresses.
    names: &'a [&'a str],
}

impl Placeholders<'_> {
    fn expand(&self, text: &str) -> Result<String, String> {
        let mut parts = text.split('{');
        let mut expanded = parts.next().unwrap_or_default().to_string();
        for part in parts {
            let (placeholder, rest) = part.split_once('}').unwrap_or_default();
            // `${name}` is a variable of a shell.
            if expanded.ends_with('$') && !placeholder.contains('.') {
                expanded.extend(["{", part]);
                continue;
            }
            match self
                .value(placeholder)
                .map_err(|reason| format!("{{{placeholder}}}: {reason}"))?
            {
                Some(value) => expanded.extend([&value, rest]),
                // JSON and shell scripts have braces of their own.
                None => expanded.extend(["{", part]),
            }
        }
        Ok(expanded)
    }

    fn value(&self, placeholder: &str) -> Result<Option<String>, String> {
        Ok(Some(match placeholder.split_once('.').unwrap_or((placeholder, self.name)) {
            _ if placeholder == "name" => self.name.to_string(),
            _ if placeholder == "number" => self.number.to_string(),
            ("address", host) => {
                let index = self.names.iter().position(|name| *name == host);
                format!("{NETWORK}.{}", index.ok_or("there is no such host")? + 1)
            }
            ("env", variable) => std::env::var(variable).map_err(|error| error.to_string())?,
            _ => return Ok(None),
        }))
    }
}
