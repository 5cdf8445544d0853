//! Reads Docker Compose's spellings where they mean the same, and otherwise says what to write.

use std::collections::{BTreeMap, BTreeSet};

use serde::de::Error;
use serde::{Deserialize, Deserializer};
use splitbrain_process::supervision::Restart;
use toml::{Table, Value};

use crate::command::CommandLine;
use crate::file::{ClusterFile, Duration};

/// The keys of a service that a cluster file lacks, with what to do instead.
const OTHER_KEYS: [(&[&str], &str); 9] = [
    (&["image", "build"], "install the program on this machine, and name it in `command`"),
    (&["entrypoint"], "put it at the start of `command`"),
    (&["ports", "expose", "networks", "links"], "remove it, because hosts reach all ports by name"),
    (
        &["volumes"],
        "each host has its own disk, which survives restarts, so create folders with `prepare`, \
         and list real paths in `readable`",
    ),
    (&["container_name", "hostname", "deploy", "scale"], "list each host in `names`"),
    (&["env_file"], r#"write each variable as env.NAME = "value""#),
    (&["working_dir"], r#"write command = ["sh", "-c", "cd FOLDER && exec PROGRAM"]"#),
    (&["stop_grace_period"], "set `grace_period` in [faults]"),
    (&["user"], "remove it, because processes run as uid 1000"),
];
/// The first words of a healthcheck that need a shell.
const BUILTINS: [&str; 6] = ["!", ".", ":", "command", "exec", "exit"];

/// What a host waits for in another.
#[derive(Clone, Copy, PartialEq, Debug, Deserialize)]
pub(crate) enum Condition {
    #[serde(rename = "service_started")]
    Started,
    #[serde(rename = "service_healthy")]
    Healthy,
    #[serde(rename = "service_completed_successfully")]
    Completed,
}

#[derive(Debug)]
pub(crate) struct Healthcheck {
    pub test: CommandLine,
    /// The time for one attempt.
    pub timeout: Option<Duration>,
    warning: Option<String>,
}

pub(crate) type Dependencies = Vec<(String, Option<Condition>)>;

/// Returns advice on each key of the file that only Compose has.
pub(crate) fn advice(text: &str) -> Option<String> {
    if text.lines().any(|line| line.trim_end() == "services:") && text.parse::<Table>().is_err() {
        return Some("this looks like Docker Compose's YAML; write TOML, with [[nodes]]".into());
    }
    let file: Table = text.parse().ok()?;
    if file.contains_key("services") {
        return Some("`services` is a key of Docker Compose; write [[nodes]] with `names`".into());
    }
    let groups = file.values().filter_map(Value::as_array).flatten().filter_map(Value::as_table);
    let lines = BTreeSet::from_iter(groups.flat_map(Table::keys)).into_iter().filter_map(|key| {
        let (_, advice) = OTHER_KEYS.iter().find(|(keys, _)| keys.contains(&key.as_str()))?;
        Some(format!("`{key}` is a key of Docker Compose; {advice}"))
    });
    lines.reduce(|all, line| format!("{all}\n{line}"))
}

fn variables(file: &ClusterFile) -> impl Iterator<Item = (&String, &String)> {
    let groups = file.nodes.iter().chain(&file.clients).flat_map(|group| &group.env);
    groups.chain(file.setup.iter().chain(&file.final_check).flat_map(|script| &script.env))
}

/// Refuses `$$NAME` in any command or variable. Compose turns it into `$NAME`, but a shell would
/// take the `$$` for its pid, and a check could then pass without testing anything.
pub(crate) fn refuse_escaped_dollars(file: &ClusterFile) -> Result<(), String> {
    let groups = file.nodes.iter().chain(&file.clients).flat_map(|group| {
        let probe = group.healthcheck.iter().map(|it| &it.test);
        probe.chain(&group.prepare).chain([&group.command])
    });
    let scripts = file.setup.iter().chain(&file.final_check).map(|script| &script.command);
    let words = groups.chain(scripts).flat_map(|line| match line {
        CommandLine::Text(text) => std::slice::from_ref(text),
        CommandLine::Words(words) => words,
    });
    let is_variable =
        |rest: &str| rest.starts_with(|it: char| it.is_alphanumeric() || "{(_?!#@*".contains(it));
    let mut texts = words.chain(variables(file).map(|(_, value)| value));
    texts.find(|text| text.split("$$").skip(1).any(is_variable)).map_or(Ok(()), |text| {
        Err(format!(
            "write `$` in place of Compose's `$$` in {text:?}; if you do mean two dollar signs, \
             move them to a script"
        ))
    })
}

/// Returns a warning for each valid spelling that means something else in Compose.
pub(crate) fn warnings(file: &ClusterFile) -> Vec<String> {
    let variables = variables(file).filter(|(_, value)| value.contains("${"));
    let mut warnings = BTreeSet::from_iter(variables.map(|(name, _)| {
        format!(
            "the `${{…}}` in `env.{name}` is not substituted; to pass on a variable, write \
             {{env.NAME}}"
        )
    }));
    for group in &file.nodes {
        warnings.extend(group.healthcheck.as_ref().and_then(|it| it.warning.clone()));
        for (name, condition) in &group.depends_on {
            if condition.is_none() && file.has_healthcheck(name) {
                warnings.insert(format!(
                    "unlike in Compose, `depends_on` waits until {name} is healthy; write \
                     depends_on.{name}.condition = \"service_healthy\" to confirm that, or \
                     \"service_started\" to wait only for its start"
                ));
            }
        }
    }
    Vec::from_iter(warnings)
}

pub(crate) fn environment<'de, D: Deserializer<'de>>(
    from: D,
) -> Result<BTreeMap<String, String>, D::Error> {
    let entry = |(name, value)| match value {
        Value::String(text) => Some((name, text)),
        Value::Integer(_) | Value::Boolean(_) => Some((name, value.to_string())),
        _ => None,
    };
    let item = |item: &Value| {
        let (name, value) = item.as_str()?.split_once('=')?;
        Some((name.to_string(), value.to_string()))
    };
    let variables = match Value::deserialize(from)? {
        Value::Table(table) => table.into_iter().map(entry).collect(),
        Value::Array(items) => items.iter().map(item).collect(),
        _ => None,
    };
    let advice =
        r#"write env.NAME = "value" with quotes, or env.NAME = "{env.NAME}" to pass on your own"#;
    variables.ok_or_else(|| Error::custom(advice))
}

pub(crate) fn restart<'de, D: Deserializer<'de>>(from: D) -> Result<Restart, D::Error> {
    let advice = r#"write "no", "on-failure" or "always"; the number of restarts has no limit"#;
    match Value::deserialize(from)? {
        Value::Boolean(false) => Ok(Restart::No),
        value => value.try_into().map_err(|_| Error::custom(advice)),
    }
}

pub(crate) fn dependencies<'de, D: Deserializer<'de>>(from: D) -> Result<Dependencies, D::Error> {
    let entry = |(name, value): (String, Value)| {
        let Value::Table(mut table) = value else { return None };
        let condition = table.remove("condition")?.try_into().ok()?;
        let is_required = table.remove("required").is_none_or(|it| it == Value::Boolean(true));
        (is_required && table.is_empty()).then_some((name, Some(condition)))
    };
    let plain = |name: &Value| Some((name.as_str()?.to_string(), None));
    let dependencies = match Value::deserialize(from)? {
        Value::Table(table) => table.into_iter().map(entry).collect(),
        Value::Array(names) => names.iter().map(plain).collect(),
        name => plain(&name).map(|only| vec![only]),
    };
    let advice = "write a list of names, or give each name only a `condition`: \"service_started\", \
        \"service_healthy\" or \"service_completed_successfully\"";
    dependencies.ok_or_else(|| Error::custom(advice))
}

pub(crate) fn healthcheck<'de, D: Deserializer<'de>>(
    from: D,
) -> Result<Option<Healthcheck>, D::Error> {
    parse_healthcheck(Value::deserialize(from)?).map_err(Error::custom)
}

fn parse_healthcheck(mut value: Value) -> Result<Option<Healthcheck>, String> {
    let mut timeout = None;
    if let Value::Table(mut table) = value {
        if table.remove("disable") == Some(Value::Boolean(true)) {
            return Ok(None);
        }
        value = table.remove("test").ok_or("expected the command in `test`")?;
        timeout = table.remove("timeout").map(Duration::try_from).transpose()?;
        if !table.is_empty() {
            return Err(format!(
                "remove `{}`: a healthcheck is repeated until it succeeds, within `setup_timeout` \
                 in [simulation] at the start, and within `recovery` in [checks] after the faults",
                Vec::from_iter(table.keys().cloned()).join("`, `")
            ));
        }
    }
    let line: CommandLine = value.try_into().map_err(|error| error.message().to_string())?;
    let is_builtin = |word: &String| BUILTINS.contains(&word.as_str());
    let needs_shell = line.words().map_or(true, |words| words.first().is_some_and(is_builtin));
    let warning = match &line {
        CommandLine::Text(text) => shell_warning(text, needs_shell),
        CommandLine::Words(_) => None,
    };
    let test = match line {
        CommandLine::Words(words) if words == ["NONE"] => return Ok(None),
        CommandLine::Text(text) if needs_shell => {
            CommandLine::Words(vec!["sh".into(), "-ec".into(), text])
        }
        line => line,
    };
    Ok(Some(Healthcheck { test, timeout, warning }))
}

/// Describes how a healthcheck differs from the `sh -c` in which Compose runs every string.
fn shell_warning(text: &str, has_shell: bool) -> Option<String> {
    let unquoted: String = text.trim().split(['\'', '"']).step_by(2).collect();
    let is_pattern = |word: &str| {
        word.starts_with('~')
            || word.contains(['*', '?', '[']) && word != "[" && !word.contains("://")
    };
    let difference = if has_shell {
        unquoted.contains([';', '\n']).then_some("fails as soon as one of its commands does")
    } else {
        unquoted.split_whitespace().any(is_pattern).then_some("does not expand patterns")
    }?;
    Some(format!(
        "unlike in Compose, a healthcheck that is a string {difference}; for Compose's meaning, \
         write healthcheck.test = [\"CMD-SHELL\", {text:?}]"
    ))
}

#[cfg(test)]
mod tests {
    use crate::file::ClusterFile;

    /// Parses a file in which `web` has these keys.
    fn parse(keys: &str) -> Result<ClusterFile, String> {
        let group = |table, name| format!("[[{table}]]\nnames = ['{name}']\ncommand = 'true'\n");
        let [db, job, web] = ["db", "job", "web"].map(|name| group("nodes", name));
        ClusterFile::parse(&format!(
            "{}{db}healthcheck = 'true'\n{job}{web}{keys}",
            group("clients", "c")
        ))
    }

    #[test]
    fn a_spelling_with_the_same_meaning_is_accepted() {
        for spellings in [
            ["environment = ['A=b=c']", "env.A = 'b=c'"],
            ["environment = { A = 80, B = true }", "env = { A = '80', B = 'true' }"],
            ["restart = false", ""],
            ["depends_on = 'db'", "depends_on = ['db']"],
            [
                "depends_on.db = { condition = 'service_healthy', required = true }",
                "depends_on.db.condition = 'service_healthy'",
            ],
            ["healthcheck = ['NONE']", ""],
            ["healthcheck.disable = true", ""],
            ["healthcheck.test = 'a b'", "healthcheck = 'a b'"],
            ["healthcheck = 'a $B >/dev/null'", "healthcheck = ['sh', '-ec', 'a $B >/dev/null']"],
        ] {
            let [compose, own] = spellings.map(|keys| format!("{:?}", parse(keys).unwrap()));
            assert_eq!(compose, own);
        }
        assert!(parse("depends_on.db.condition = 'service_healthy'").unwrap().jobs().is_empty());
        let file = parse("depends_on.job.condition = 'service_completed_successfully'").unwrap();
        assert_eq!(file.jobs(), ["job"]);
    }

    #[test]
    fn another_spelling_is_refused_with_the_right_one() {
        for (keys, advice) in [
            ("restart = 'on-failure:3'", "write \"no\""),
            ("environment = ['A']", "{env.NAME}"),
            ("healthcheck = { test = 'a', retries = 3 }", "remove `retries`"),
            ("healthcheck = 'a $$B'", "write `$`"),
            ("depends_on.db = { condition = 'service_healthy', required = false }", "only a"),
            ("depends_on.job.condition = 'service_healthy'", "`healthcheck`"),
            ("image = 'postgres'", "install the program"),
            ("image = 'postgres'\nvolumes = []", "`prepare`"),
            ("services:\n  db:", "YAML"),
        ] {
            let error = parse(keys).unwrap_err();
            assert!(error.contains(advice), "{keys}: {error}");
        }
    }
}
