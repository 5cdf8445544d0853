//! Reads and writes plans in TOML.

use std::fmt;

use serde::de::value::MapAccessDeserializer;
use serde::de::{Error, MapAccess, Unexpected, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use splitbrain_text::shortened;
use toml::ser::ValueSerializer;

use crate::protocol::{Protocol, Span};
use crate::scenario::Scenario;
use crate::simulate::plan::json::Json;
use crate::simulate::plan::latency::Latency;
use crate::simulate::plan::rules::PlanRules;
use crate::simulate::plan::topology::Network;
use crate::simulate::plan::validate::{PlanError, PlanPart, max_clients};
use crate::simulate::plan::workload::Workload;
use crate::simulate::plan::{ClockError, Fault, Plan, TimedFault, spans};
use crate::util::lists::SharedSort;
use crate::util::words::toml_advice;

/// A plan as it is written. Omitted fields default to [`Plan::fault_free`].
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Script {
    #[serde(with = "spans", alias = "stormy")]
    duration: Span,
    latency: Option<Latency>,
    #[serde(default, deserialize_with = "millionths")]
    loss: u32,
    #[serde(default, deserialize_with = "millionths", alias = "duplicate")]
    duplication: u32,
    #[serde(default, deserialize_with = "network")]
    network: Option<Network>,
    #[serde(default)]
    workload: Workload,
    #[serde(default)]
    clocks: Vec<ClockError>,
    #[serde(default)]
    faults: Vec<Repeated>,
    #[serde(default)]
    rules: PlanRules,
}

/// A fault, once or several times.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Repeated {
    #[serde(with = "spans")]
    at: Span,
    #[serde(with = "spans::or_forever", alias = "duration")]
    lasts: Span,
    fault: Fault,
    repeat: Option<Repeat>,
}

/// The number of repetitions and the interval between their starts.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Repeat {
    times: u32,
    #[serde(with = "spans")]
    every: Span,
}

/// Deserializes a probability in parts per million. The error for a fraction gives that unit.
///
/// Fractions are not accepted, because `1` and `1.0` would then differ by a factor of a million.
pub(super) fn millionths<'de, D: Deserializer<'de>>(from: D) -> Result<u32, D::Error> {
    from.deserialize_u32(Millionths)
}

struct Millionths;

impl Visitor<'_> for Millionths {
    type Value = u32;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a whole number of parts per million, such as 10000 for 1%")
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<u32, E> {
        number.try_into().map_err(|_| E::invalid_value(Unexpected::Unsigned(number), &self))
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<u32, E> {
        number.try_into().map_err(|_| E::invalid_value(Unexpected::Signed(number), &self))
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<u32, E> {
        if !(0.0..=1.0).contains(&number) {
            return Err(E::invalid_type(Unexpected::Float(number), &self));
        }
        let parts = (number * 1e6).round();
        Err(E::custom(format!(
            "probabilities are in parts per million: for {number}, write {parts}"
        )))
    }
}

/// Deserializes a network or the name of a preset.
fn network<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Network>, D::Error> {
    from.deserialize_any(NameOrNetwork).map(Some)
}

struct NameOrNetwork;

impl<'de> Visitor<'de> for NameOrNetwork {
    type Value = Network;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a network, or the name of one such as \"satellite\"")
    }

    fn visit_str<E: Error>(self, name: &str) -> Result<Network, E> {
        Network::preset(name).ok_or_else(|| {
            let names = Network::PRESETS.join(", ");
            E::custom(format!("there is no network `{name}`; choose one of: {names}"))
        })
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Network, A::Error> {
        Network::deserialize(MapAccessDeserializer::new(map))
    }
}

/// The maximum number of faults in a plan.
const MAX_FAULTS: usize = 10_000;

/// A parsed plan with the line numbers of its parts.
struct ParsedPlan {
    plan: Plan,
    /// Whether the text sets the number of clients.
    sets_clients: bool,
    latency: Option<usize>,
    network: Option<usize>,
    workload: Option<usize>,
    clocks: Vec<usize>,
    faults: Vec<usize>,
}

impl ParsedPlan {
    #[inline]
    fn parse(text: &str, names: &[&'static str]) -> Result<ParsedPlan, PlanError> {
        let invalid = |line: Option<usize>, why: &str| PlanError {
            line,
            why: format!(
                "{}; `--print-plan` shows how plans are written",
                shortened(why.trim_end()).replace('\n', ", ")
            ),
        };
        let mut json = Json::from_toml(text, names).map_err(|(line, error)| {
            invalid(line, &format!("{}{}", error.message(), toml_advice(text, &error)))
        })?;
        if let Some((line, name)) = json.unknown_node.take() {
            let name = shortened(&name);
            let why = format!("there is no node `{name}`; choose one of: {}", names.join(", "));
            return Err(PlanError { line: Some(line), why });
        }
        let script: Script = serde_json::from_str(&json.text).map_err(|error| {
            let why = error.to_string();
            // Remove the position, which refers to the JSON.
            let (why, _) = why.rsplit_once(" at line ").unwrap_or((&why, ""));
            let line = json.line_at(error.column(), why.starts_with("missing field"));
            // This is serde's whole message for a variant that is neither a name nor a one-entry
            // table.
            let why =
                if why == "expected value" { "expected a name, or one `name = …`" } else { why };
            invalid(Some(line), why)
        })?;
        let Script {
            duration: fault_phase,
            latency,
            loss,
            duplication,
            network,
            workload,
            clocks,
            faults,
            rules,
        } = script;
        let base = Plan::fault_free(fault_phase);
        let latency = latency.unwrap_or(base.latency.clone());
        let plan = Plan { latency, loss, duplication, network, workload, clocks, rules, ..base };
        let has_clients = |all: serde_json::Value| all["workload"].get("clients").is_some();
        let sets_clients = serde_json::from_str(&json.text).is_ok_and(has_clients);
        let mut line = |part: &str| json.take_lines_of(part).pop();
        let mut parsed = ParsedPlan {
            plan,
            sets_clients,
            latency: line("latency"),
            network: line("network"),
            workload: line("workload"),
            clocks: json.take_lines_of("clocks"),
            faults: Vec::new(),
        };
        let mut all: Vec<(usize, TimedFault)> = Vec::new();
        for (line, repeated) in json.take_lines_of("faults").into_iter().zip(faults) {
            let Repeated { at, lasts: duration, fault, repeat } = repeated;
            let Repeat { times, every } = repeat.unwrap_or(Repeat { times: 1, every: Span::ZERO });
            if times == 0 {
                let why = "it is repeated 0 times; leave it out".to_string();
                return Err(PlanError { line: Some(line), why });
            }
            if all.len() + times as usize > MAX_FAULTS {
                let why = format!("a plan has at most {MAX_FAULTS} faults; repeat it less often");
                return Err(PlanError { line: Some(line), why });
            }
            let copies = TimedFault { at, lasts: duration, fault }.again(times, every);
            all.extend(copies.into_iter().map(|timed| (line, timed)));
        }
        all.shared_sort_by_key(|(_, timed)| timed.at);
        (parsed.faults, parsed.plan.faults) = all.into_iter().unzip();
        parsed.locate_error(parsed.plan.error())?;
        Ok(parsed)
    }

    fn locate_error(&self, found: Option<(PlanPart, String)>) -> Result<(), PlanError> {
        let Some((part, why)) = found else { return Ok(()) };
        let line = match part {
            PlanPart::Whole => None,
            PlanPart::Latency => self.latency,
            PlanPart::Network => self.network,
            PlanPart::Workload => self.workload,
            PlanPart::Clock(index) => self.clocks.get(index).copied(),
            PlanPart::Fault(index) => self.faults.get(index).copied(),
        };
        Err(PlanError { line, why })
    }
}

impl Plan {
    /// Parses a plan from TOML. Omitted fields default to [`Plan::fault_free`].
    ///
    /// ```
    /// use splitbrain::simulate::Plan;
    ///
    /// let plan = Plan::from_toml(
    ///     r#"
    ///     duration = "20s"
    ///     latency = { uniform = { least = "1ms", most = "5ms" } }
    ///     network = "internet"
    ///
    ///     [[faults]]
    ///     at = "2s"
    ///     lasts = "500ms"
    ///     fault = { isolate = "n0" }
    ///     repeat = { times = 3, every = "1s" }
    ///     "#,
    /// );
    /// assert_eq!(plan.expect("a plan").faults.len(), 3);
    /// ```
    ///
    /// # Errors
    ///
    /// Returns an error if the text is not TOML, has an unknown or missing field, or has an invalid
    /// value.
    #[inline]
    pub fn from_toml(text: &str) -> Result<Plan, PlanError> {
        ParsedPlan::parse(text, &[]).map(|parsed| parsed.plan)
    }

    /// Parses a plan and validates it for `scenario`. The default number of clients is capped at
    /// the scenario's.
    ///
    /// A node is given by its id or its [name](Scenario::names). A word such as `n1` is always an id.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Plan::from_toml`] and [`Plan::validate_for`].
    pub fn from_toml_for<P: Protocol>(
        text: &str,
        scenario: &Scenario<P>,
    ) -> Result<Plan, PlanError> {
        let mut parsed = ParsedPlan::parse(text, &scenario.names)?;
        if let Some(max) = max_clients(scenario).filter(|_| !parsed.sets_clients) {
            parsed.plan.workload.clients = parsed.plan.workload.clients.min(max);
        }
        parsed.locate_error(parsed.plan.conflict(scenario))?;
        Ok(parsed.plan)
    }

    /// Returns the plan in TOML, as [`Plan::from_toml`] reads it.
    #[inline]
    pub fn to_toml(&self) -> String {
        let Plan {
            stormy: fault_phase,
            latency,
            loss,
            duplication,
            network,
            workload,
            clocks,
            faults,
            rules,
        } = self;
        let mut text = format!("stormy = \"{fault_phase}\"\nlatency = {}\n", inline(latency));
        text.push_str(&format!("loss = {loss}\nduplication = {duplication}\n"));
        if let Some(network) = network {
            text.push_str(&format!("network = {}\n", inline(network)));
        }
        text.push_str(&format!("workload = {}\n", inline(workload)));
        if *rules != PlanRules::default() {
            text.push_str(&format!("rules = {}\n", inline(rules)));
        }
        for ClockError { node, offset, drift } in clocks {
            let offset = inline(&Signed(*offset));
            text.push_str("\n[[clocks]]\n");
            text.push_str(&format!("node = \"{node}\"\noffset = {offset}\ndrift = {drift}\n"));
        }
        for TimedFault { at, lasts: duration, fault } in faults {
            let duration = spans::or_forever::text(*duration);
            text.push_str("\n[[faults]]\n");
            text.push_str(&format!("at = \"{at}\"\nlasts = \"{duration}\"\n"));
            text.push_str(&format!("fault = {}\n", inline(fault)));
        }
        text
    }
}

#[derive(Serialize)]
struct Signed(#[serde(with = "spans::signed")] i64);

/// Formats a value as inline TOML.
fn inline(value: &impl Serialize) -> String {
    let mut text = String::new();
    value.serialize(ValueSerializer::new(&mut text)).expect("plans are plain data");
    text
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin_case;

    use super::*;
    use crate::protocol::NodeId;
    use crate::protocol::time::Units;
    use crate::simulate::{Link, Loss, SpecialLink, Topology};

    const A: NodeId = NodeId(0);
    const B: NodeId = NodeId(1);

    /// Returns a plan with every kind of fault, and the given latency and topology.
    fn full(latency: Latency, topology: Topology) -> Plan {
        let link = Link {
            latency: latency.clone(),
            loss: Loss::Bursty { begins: 1, ends: 2, within: 3, between: 4 },
            duplication: 5,
            per_second: 6,
            fifo: true,
        };
        let special = SpecialLink { from: A, to: B, link: Link::with_latency(latency.clone()) };
        let faults = [
            Fault::Isolate(A),
            Fault::Split(vec![A, B]),
            Fault::Bridge { side: vec![A], bridge: B },
            Fault::OneWay { from: A, to: B },
            Fault::Circle { nodes: vec![A, B], reach: 1 },
            Fault::SlowNode { node: A, times: 3 },
            Fault::SlowLink { from: A, to: B, times: 3 },
            Fault::Pause(A),
            Fault::Crash(A),
            Fault::Wipe(A),
            Fault::PowerCut(A),
            Fault::Jump { node: A, by: -1_500 },
            Fault::Stuck(A),
            Fault::Smear { node: A, by: 2_000_000 },
        ];
        Plan {
            latency,
            loss: 7,
            duplication: 8,
            network: Some(Network { topology, link, special: vec![special] }),
            workload: Workload {
                clients: 2,
                think: 1_500.us(),
                gives_up: 9,
                waits: Some(5.s()),
                ..Workload::default()
            },
            clocks: vec![ClockError { node: B, offset: -3_000, drift: -200 }],
            ..Plan::fault_free(20.s())
        }
        .with(faults.map(|fault| TimedFault { at: 1_250.ms(), lasts: 7.us(), fault }))
    }

    #[test]
    fn a_plan_round_trips() {
        let link = || Box::new(Link::with_latency(Latency::Constant(9.ms())));
        let latencies = [
            Latency::Constant(1.ms()),
            Latency::Uniform { least: 1.ms(), most: 9.ms() },
            Latency::Exponential { least: 1.ms(), rest: 4.ms() },
            Latency::Spiky { usual: 2.ms(), slow: 40.ms() },
            Latency::Normal { mean: 10.ms(), spread: 4.ms(), least: 5.ms() },
            Latency::LogNormal { median: 10.ms(), spread: 500 },
            Latency::Pareto { least: 10.ms(), shape: 3_000 },
            Latency::measured(&[(0, 1.ms()), (1_000, 100.ms())]),
        ];
        let topologies = [
            Topology::Mesh,
            Topology::Ring,
            Topology::Star(B),
            Topology::Tree(2),
            Topology::Racks { nodes: 2, racks: 3, datacentre: link(), between: link() },
            Topology::Regions(vec![vec![0.ms(), 1.ms()], vec![2.ms(), 0.ms()]]),
            Topology::Ring,
            Topology::Mesh,
        ];
        for (latency, topology) in latencies.into_iter().zip(topologies) {
            let plan = full(latency, topology);
            let text = plan.to_toml();
            assert_eq!(Plan::from_toml(&text).as_ref(), Ok(&plan), "{text}");
            let bare = Plan { network: None, ..plan };
            assert_eq!(Plan::from_toml(&bare.to_toml()), Ok(bare));
        }
    }

    #[test]
    fn the_words_of_cluster_files_give_the_same_plan() {
        let plan = full(Latency::Constant(1.ms()), Topology::Star(B));
        let mut text = plan.to_toml();
        for (word, other) in [
            ("stormy", "duration"),
            ("lasts", "duration"),
            ("\nduplication", "\nduplicate"),
            ("split", "partition"),
            ("slow_node", "slow"),
            ("n0", "primary"),
            ("n1", "backup"),
            ("crash", "kill"),
            ("power_cut", "power-failure"),
        ] {
            assert!(text.contains(word), "{word}");
            text = text.replace(word, other);
            let parsed = ParsedPlan::parse(&text, &["primary", "backup"]);
            assert_eq!(parsed.map(|parsed| parsed.plan).as_ref(), Ok(&plan), "{text}");
        }
        pin_case(
            "a typo",
            &ParsedPlan::parse(&text, &["primary", "spare"]).err().expect("no node"),
        );
    }

    #[test]
    fn names_do_not_change_the_meaning_of_ids_or_other_words() {
        let plan = full(Latency::Constant(1.ms()), Topology::Ring);
        let parsed = ParsedPlan::parse(&plan.to_toml(), &["n1", "ring"]).expect("a plan");
        assert_eq!(parsed.plan, plan);
    }

    #[test]
    fn output_is_idiomatic_toml() {
        let plan = Plan::fault_free(20.s()).fault(1_500.ms(), 2.s(), Fault::Isolate(A)).clock_step(
            3.s(),
            B,
            -2_000,
        );
        let expected = "stormy = \"20s\"\n\
                        latency = { constant = \"1ms\" }\n\
                        loss = 0\n\
                        duplication = 0\n\
                        workload = { clients = 3, think = \"200ms\", gives_up = 0 }\n\
                        \n\
                        [[faults]]\n\
                        at = \"1.5s\"\n\
                        lasts = \"2s\"\n\
                        fault = { isolate = \"n0\" }\n\
                        \n\
                        [[faults]]\n\
                        at = \"3s\"\n\
                        lasts = \"0us\"\n\
                        fault = { smear = { node = \"n1\", by = \"-2ms\" } }\n";
        assert_eq!(plan.to_toml(), expected);
    }

    #[test]
    fn omitted_fields_default_and_repeats_expand() {
        assert_eq!(Plan::from_toml("stormy = \"9s\""), Ok(Plan::fault_free(9.s())));
        let text = r#"
            stormy = "9s"
            network = "3g"
            workload = { think = "5ms" }
            [[faults]]
            at = "5s"
            lasts = "1s"
            fault = { pause = "n1" }
            [[faults]]
            at = "1s"
            lasts = "100ms"
            fault = { isolate = "n0" }
            repeat = { times = 2, every = "300ms" }
        "#;
        let plan = Plan::from_toml(text).expect("a plan");
        let base = Plan {
            network: Network::preset("3g"),
            workload: Workload { think: 5.ms(), ..Workload::default() },
            ..Plan::fault_free(9.s())
        };
        let flapping = base.flapping(1.s(), Fault::Isolate(A), [100.ms(), 200.ms()], 2);
        assert_eq!(plan, flapping.fault(5.s(), 1.s(), Fault::Pause(B)));
    }

    #[test]
    fn a_name_may_be_followed_by_an_empty_table() {
        let written = |ring: &str, never: &str| {
            let network = format!(
                "network = {{ topology = {ring}, link = {{ latency = {{ constant = \"1ms\" }} }} }}"
            );
            let workload =
                format!("workload = {{ retries = {never}, waits = \"1s\", gives_up = 1 }}");
            Plan::from_toml(&format!("stormy = \"9s\"\n{network}\n{workload}"))
        };
        let plan = written("\"ring\"", "\"never\"");
        assert!(plan.is_ok(), "{plan:?}");
        assert_eq!(written("{ ring = {} }", "{ never = [] }"), plan);
    }

    #[test]
    fn each_error_has_its_line_and_a_remedy() {
        let fault = |fault: &str| {
            format!("stormy = \"9s\"\n\n[[faults]]\nat = \"1s\"\nlasts = \"1s\"\nfault = {fault}\n")
        };
        let table: [(String, Option<usize>); 33] = [
            ("".into(), Some(1)),
            ("stormy = ".into(), Some(1)),
            ("stormy = \"9x\"".into(), Some(1)),
            ("stormy = true".into(), Some(1)),
            ("stormy = -5".into(), Some(1)),
            ("stormy = 20".into(), Some(1)),
            ("stormy = \"9s\"\nfault = 1".into(), Some(2)),
            ("stormy = \"9s\"\nloss = -1".into(), Some(2)),
            ("stormy = \"9s\"\nloss = 2000000".into(), None),
            ("stormy = \"9s\"\nlatency = { sometimes = \"1ms\" }".into(), Some(2)),
            (
                "stormy = \"9s\"\n\nlatency = { uniform = { least = \"9ms\", most = \"1ms\" } }"
                    .into(),
                Some(3),
            ),
            ("stormy = \"9s\"\nnetwork = \"pigeon\"".into(), Some(2)),
            ("stormy = \"9s\"\nnetwork = { topology = \"ring\" }".into(), Some(2)),
            (
                "stormy = \"9s\"\nnetwork = { topology = { tree = 0 }, link = { latency = { \
                 constant = \"1ms\" } } }"
                    .into(),
                Some(2),
            ),
            (
                "stormy = \"9s\"\n[network.link]\nlatency = { constant = \"1ms\" }\n[workload]\n\
                 think = \"5\"\n[network]\ntopology = \"ring\""
                    .into(),
                Some(5),
            ),
            ("stormy = \"9s\"\n[[clocks]]\ndrift = 5\nnode = \"1\"".into(), Some(4)),
            (fault("{}"), Some(6)),
            (fault("{ isolate = \"n0\", pause = \"n1\" }"), Some(6)),
            (fault("{ isolat = \"n0\" }"), Some(6)),
            (fault("{ isolate = \"0\" }"), Some(6)),
            (fault("{ one_way = { from = \"n0\" } }"), Some(6)),
            (fault("{ one_way = { from = \"n0\", to = \"n0\" } }"), Some(3)),
            (fault("{ slow_node = { node = \"n0\", times = 0 } }"), Some(3)),
            (fault("{ jump = { node = \"n0\", by = \"soon\" } }"), Some(6)),
            (fault("{ jump = { node = \"n0\", by = \"-90m\" } }"), Some(3)),
            ("stormy = \"9s\"\n[[clocks]]\nnode = \"n0\"\ndrift = -1000000".into(), Some(2)),
            ("stormy = \"9s\"\n[[clocks]]\nnode = \"n0\"\noffset = \"2x\"".into(), Some(4)),
            (fault("{ pause = \"n0\" }\nrepeat = 3"), Some(7)),
            (fault("{ pause = \"n0\" }").replace("at = \"1s", "at = \"9s"), Some(3)),
            (fault("{ pause = \"n0\" }").replace("lasts = \"1", "lasts = \"0"), Some(3)),
            (fault("{ pause = \"n0\" }\nrepeat = { times = 0, every = \"1s\" }"), Some(3)),
            (fault("{ pause = \"n0\" }\nrepeat = { times = 20000, every = \"1ms\" }"), Some(3)),
            (
                "stormy = \"9s\"\n[[faults]]\nat = \"1s\"\nfault = { pause = \"n0\" }".into(),
                Some(2),
            ),
        ];
        for (text, line) in table {
            let error = Plan::from_toml(&text).expect_err(&text);
            assert_eq!(error.line, line, "{text}\n{error}");
            pin_case(&text, &error);
        }
    }
}
