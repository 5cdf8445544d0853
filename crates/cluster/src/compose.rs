//! Reads Docker Compose's spellings where they mean the same, and otherwise says what to write.

use std::collections::{BTreeMap, BTreeSet};

use serde::de::Error;
use serde::{Deserialize, Deserializer};
use splitbrain_process::supervision::Restart;
use toml::{Table, Value};

use crate::command::CommandLine;
use crate::file::ClusterFile;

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

/// Returns a warning for each value that Compose would substitute. A program may want it as it is.
pub(crate) fn warnings(file: &ClusterFile) -> Vec<String> {
    let groups = file.nodes.iter().chain(&file.clients).flat_map(|group| &group.env);
    let scripts = file.setup.iter().chain(&file.final_check).flat_map(|script| &script.env);
    let variables = groups.chain(scripts).filter(|(_, value)| value.contains("${"));
    Vec::from_iter(BTreeSet::from_iter(variables.map(|(name, _)| {
        format!(
            "the `${{…}}` in `env.{name}` is not substituted; to pass on a variable, write \
             {{env.NAME}}"
        )
    })))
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
        let condition = value.as_table().filter(|table| table.len() == 1)?.get("condition")?;
        Some((name, Some(condition.clone().try_into().ok()?)))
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
) -> Result<Option<CommandLine>, D::Error> {
    parse_healthcheck(Value::deserialize(from)?).map_err(Error::custom)
}

fn parse_healthcheck(mut value: Value) -> Result<Option<CommandLine>, String> {
    if let Value::Table(mut table) = value {
        if table.remove("disable") == Some(Value::Boolean(true)) {
            return Ok(None);
        }
        value = table.remove("test").ok_or("expected the command in `test`")?;
        if !table.is_empty() {
            return Err(format!(
                "remove `{}`: a healthcheck is repeated until it succeeds, within `setup_timeout` \
                 in [simulation] at the start, and within `recovery` in [checks] after the faults",
                Vec::from_iter(table.keys().cloned()).join("`, `")
            ));
        }
    }
    let is_variable =
        |rest: &str| rest.starts_with(|it: char| it.is_alphabetic() || "{(_".contains(it));
    if value.to_string().split("$$").skip(1).any(is_variable) {
        return Err("write `$` in place of Compose's `$$`, which a shell takes for its pid".into());
    }
    let line: CommandLine = value.try_into().map_err(|error| error.message().to_string())?;
    let is_builtin = |word: &String| BUILTINS.contains(&word.as_str());
    let needs_shell = line.words().map_or(true, |words| words.first().is_some_and(is_builtin));
    Ok(match line {
        CommandLine::Words(words) if words == ["NONE"] => None,
        CommandLine::Text(text) if needs_shell => {
            Some(CommandLine::Words(vec!["sh".into(), "-ec".into(), text]))
        }
        line => Some(line),
    })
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
            ("depends_on.db.condition = 'service_started'", "service_healthy"),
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
