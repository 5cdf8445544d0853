//! Exports the states of a trace in the Informal Trace Format (Apalache, ADR-015), which the tools
//! around TLA+ and Quint read.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value as Json, json};

use crate::explain::label::describe_step;
use crate::explain::liveness::Unrecovered;
use crate::protocol::{Links, NodeId, Shared};
use crate::system::replay::{try_step, without_monitors};
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyNode, AnyScenario, AnyStep, Value};
use crate::system::{SearchState, Start};
use crate::util::scan::unquoted;
use crate::util::shape::{Shape, simplified_debug};

/// The states of a trace. They share most nodes and messages, so each of those is converted once.
struct ItfTrace {
    states: Vec<ItfState>,
    /// The JSON text of each node and each message.
    nodes: Vec<String>,
    messages: Vec<String>,
}

/// The step that led to a state, and the indices of its nodes and its messages in flight.
#[derive(Clone)]
struct ItfState {
    step: String,
    nodes: Vec<usize>,
    messages: Vec<usize>,
}

/// Exports the state `before`, or else the initial one, and the state after each step of `last`.
#[inline]
pub(super) fn itf(scenario: &AnyScenario, before: Option<SearchState>, last: &[AnyStep]) -> String {
    document(scenario, &states(scenario, before, last), None)
}

/// Exports a counterexample to liveness: a lasso, unless the run ends.
#[inline]
pub(crate) fn unrecovered_to_itf(scenario: &AnyScenario, run: &Unrecovered) -> String {
    // State `n` is the result of step `n`, counted from 1.
    let loop_start = run
        .loop_start
        .map(|loop_start| loop_start - initial_step_count(&run.steps[..run.trace_len]) + 1);
    let mut trace = states(scenario, None, &run.steps);
    // A loop needs a state, so stuttering repeats the last one.
    if let Some(last) =
        trace.states.last().filter(|_| run.loop_start == Some(run.steps.len())).cloned()
    {
        trace.states.push(ItfState { step: "stutter".to_string(), ..last });
    }
    document(scenario, &trace, loop_start.filter(|index| *index < trace.states.len()))
}

#[inline]
fn states(scenario: &AnyScenario, before: Option<SearchState>, last: &[AnyStep]) -> ItfTrace {
    let scenario = &without_monitors(scenario);
    let (mut current, starts) = match before {
        None => (Start::of_trace(scenario, last).state, initial_step_count(last)),
        Some(state) => (state, 0),
    };
    let mut out = scenario.outbox();
    let mut states: Vec<ItfState> = Vec::new();
    let mut nodes: Vec<Shared<AnyNode>> = Vec::new();
    let mut messages: Vec<(NodeId, NodeId, Value)> = Vec::new();
    let mut indices = BTreeMap::new();
    let mut add = |current: &SearchState, step: String| {
        let mut state = ItfState { step, nodes: Vec::new(), messages: Vec::new() };
        for (me, node) in current.world.nodes.iter().enumerate() {
            let same = states.last().map(|last| last.nodes[me]).filter(|at| nodes[*at] == *node);
            state.nodes.push(same.unwrap_or(nodes.len()));
            nodes.extend(same.is_none().then(|| node.clone()));
        }
        for (to, mailbox) in scenario.node_ids().zip(&current.world.mail) {
            for envelope in mailbox.envelopes() {
                let index = indices.entry((envelope.from, to, envelope.message.clone()));
                state.messages.push(*index.or_insert_with_key(|message| {
                    messages.push(message.clone());
                    messages.len() - 1
                }));
            }
        }
        states.push(state);
    };
    add(&current, "start".to_string());
    for step in &last[starts..] {
        if try_step(scenario, &mut current, step, &mut out).is_err() {
            break;
        }
        add(&current, describe_step(scenario, step, false));
    }
    let message = |at: usize| {
        let (from, to, message) = &messages[at];
        json!({ "from": from.to_string(), "to": to.to_string(), "message": to_json(message) })
    };
    ItfTrace {
        states,
        nodes: texts(nodes.len(), &|at| node_to_json(scenario, &nodes[at])),
        messages: texts(messages.len(), &message),
    }
}

#[inline]
fn document(scenario: &AnyScenario, trace: &ItfTrace, loop_start: Option<usize>) -> String {
    let states = &trace.states;
    let variables = |state: &ItfState| {
        let nodes = scenario.node_ids().zip(&state.nodes);
        let nodes = nodes.map(|(name, at)| format!("[\"{name}\",{}]", trace.nodes[*at]));
        let nodes = nodes.collect::<Vec<_>>().join(",");
        let messages = state.messages.iter().map(|at| trace.messages[*at].as_str());
        let messages = messages.collect::<Vec<_>>().join(",");
        let (open, close) =
            if scenario.links == Links::Set { ("{\"#set\":", "}") } else { ("", "") };
        format!("\"messages\":{open}[{messages}]{close},\"nodes\":{{\"#map\":[{nodes}]}}")
    };
    let names = scenario.node_ids().map(|node| format!("{node}: {}", scenario.node_name(node)));
    // The crate `itf` accepts only strings here.
    let mut meta = json!({
        "format": "ITF",
        "format-description": "https://apalache-mc.org/docs/adr/015adr-trace.html",
        "source": format!("splitbrain: {} {}", scenario.model, scenario.name),
        "names": names.collect::<Vec<_>>().join(", "),
    });
    if let Some(bug) = &scenario.bug {
        meta["bug"] = json!(bug);
    }
    if let (Some(index), Some(last)) = (loop_start, states.last())
        && variables(&states[index - 1]) != variables(last)
    {
        meta["description"] = json!("The loop repeats up to growing terms and obsolete messages.");
    }
    let vars = json!(["step", "nodes", "messages"]);
    let lasso = loop_start.map(|index| format!("\"loop\":{index},\n")).unwrap_or_default();
    let mut text = format!("{{\"#meta\":{meta},\n\"vars\":{vars},\n{lasso}\"states\":[\n");
    // One state per line.
    for (index, state) in states.iter().enumerate() {
        let variables = variables(state);
        let step = json!(state.step);
        let comma = if index + 1 < states.len() { "," } else { "" };
        text +=
            &format!("{{\"#meta\":{{\"index\":{index}}},{variables},\"step\":{step}}}{comma}\n");
    }
    text + "]}\n"
}

/// Returns the JSON texts of `count` values of one type.
///
/// An empty set becomes an empty map if some value has a map at the same path, so that no variable
/// changes its type. `Debug` prints both as `{}`.
fn texts(count: usize, value: &dyn Fn(usize) -> Json) -> Vec<String> {
    let mut texts = Vec::new();
    let mut maps = BTreeSet::new();
    for at in 0..count {
        let mut value = value(at);
        texts.push(value.to_string());
        if texts[at].contains("\"#map\"") {
            visit(&mut value, "", &mut |path, value| {
                if value.get("#map").is_some() {
                    maps.insert(path.to_string());
                }
            });
        }
    }
    let empty = json!({ "#set": [] });
    for (at, text) in texts.iter_mut().enumerate() {
        if !maps.is_empty() && text.contains("\"#set\":[]") {
            let mut value = value(at);
            visit(&mut value, "", &mut |path, value| {
                if *value == empty && maps.contains(path) {
                    *value = json!({ "#map": [] });
                }
            });
            *text = value.to_string();
        }
    }
    texts
}

/// Calls `visitor` on an expression and all its parts. Parts with the same path have the same type.
fn visit(value: &mut Json, path: &str, visitor: &mut dyn FnMut(&str, &mut Json)) {
    visitor(path, value);
    // The items of a tuple, and of an entry of a map, differ in type. Those of a collection do not.
    let is_tuple = path.ends_with("#tup") || path.ends_with("#map/*");
    match value {
        Json::Array(items) => {
            for (index, item) in items.iter_mut().enumerate() {
                let index = if is_tuple { index.to_string() } else { "*".to_string() };
                visit(item, &format!("{path}/{index}"), visitor);
            }
        }
        Json::Object(fields) => {
            let tag = fields.get("tag").and_then(Json::as_str).unwrap_or_default().to_string();
            for (name, field) in fields {
                visit(field, &format!("{path}/{tag}.{name}"), visitor);
            }
        }
        Json::Null | Json::Bool(_) | Json::Number(_) | Json::String(_) => {}
    }
}

#[inline]
fn node_to_json(scenario: &AnyScenario, node: &AnyNode) -> Json {
    let name = |timer: String| unquoted(&timer).unwrap_or(timer);
    let timers: Vec<String> =
        scenario.own_timers(node).map(|timer| name(simplified_debug(timer))).collect();
    let mut value = json!({ "up": node.up, "timers": { "#set": timers } });
    value["state"] = to_json(&node.state);
    if let Some(clock) = node.clock {
        value["clock"] = number(&clock.to_string());
    }
    value
}

fn to_json(value: &impl std::fmt::Debug) -> Json {
    expression(&Shape::parse_simplified(&format!("{value:?}")))
}

/// Converts a value to an ITF expression. Enum variants and named structs become ITF variants.
#[inline]
fn expression(shape: &Shape) -> Json {
    let all = |items: &[Shape]| Json::Array(items.iter().map(expression).collect());
    let variant = |name: &str, value: Json| match name {
        "" => value,
        name => object([("tag", name.into()), ("value", value)]),
    };
    match shape {
        Shape::Atom(text) => atom(text),
        Shape::Struct { name, fields } => {
            let fields = fields.iter().filter(|(field, _)| field != "..");
            let fields = fields.map(|(field, value)| (field.clone(), expression(value)));
            variant(name, Json::Object(fields.collect()))
        }
        Shape::Tuple { name, items } if !name.is_empty() && items.len() == 1 => {
            variant(name, expression(&items[0]))
        }
        Shape::Tuple { name, items } => variant(name, object([("#tup", all(items))])),
        Shape::List(items) => all(items),
        Shape::Set(items) => object([("#set", all(items))]),
        Shape::Map(entries) => {
            let entries =
                entries.iter().map(|(key, value)| vec![expression(key), expression(value)]);
            object([("#map", entries.map(Json::Array).collect())])
        }
    }
}

/// Builds an object. Unlike `json!`, it does not copy the values.
fn object<const N: usize>(fields: [(&str, Json); N]) -> Json {
    let mut object = serde_json::Map::new();
    for (name, value) in fields {
        object.insert(name.to_string(), value);
    }
    Json::Object(object)
}

/// Converts a number, boolean, string or unit variant. Anything else stays as printed.
fn atom(text: &str) -> Json {
    let digits = text.strip_prefix('-').unwrap_or(text);
    if !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return number(text);
    }
    if let Ok(boolean) = text.parse::<bool>() {
        return json!(boolean);
    }
    if let Some(text) = unquoted(text) {
        return json!(text);
    }
    let is_name = text.chars().all(|ch| ch.is_alphanumeric() || ch == '_');
    if is_name && text.starts_with(char::is_uppercase) {
        return json!({ "tag": text, "value": { "#tup": [] } });
    }
    json!(text)
}

/// ITF allows this form for any number, and requires it for large ones.
fn number(text: &str) -> Json {
    json!({ "#bigint": text })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::to_itf;
    use crate::explain::toy::{scenario, two_leaders};

    #[test]
    fn values_are_read_as_expressions() {
        for (printed, expected) in [
            ("-7", json!({ "#bigint": "-7" })),
            ("true", json!(true)),
            ("\"a \\\"b\\\"\"", json!("a \"b\"")),
            (
                &format!("{:?}", "e\u{301} \u{200d} \0\t\\ it's"),
                json!("e\u{301} \u{200d} \0\t\\ it's"),
            ),
            (&format!("{:?}", ('\u{301}', '\'')), json!({ "#tup": ["\u{301}", "'"] })),
            ("n1", json!("n1")),
            ("None", json!({ "tag": "None", "value": { "#tup": [] } })),
            ("Some(n1)", json!({ "tag": "Some", "value": "n1" })),
            ("(1, x)", json!({ "#tup": [{ "#bigint": "1" }, "x"] })),
            ("[a, {b}]", json!(["a", { "#set": ["b"] }])),
            ("{n1: [], n2: []}", json!({ "#map": [["n1", []], ["n2", []]] })),
            ("Vote { for: n1 }", json!({ "tag": "Vote", "value": { "for": "n1" } })),
        ] {
            assert_eq!(expression(&Shape::parse_simplified(printed)), expected, "{printed}");
        }
    }

    #[test]
    fn an_empty_map_has_the_type_that_its_field_has_elsewhere() {
        let printed =
            ["(A({}), B({}), {})", "(A({a: {}}), B({a}), {})", "(A({a: {b: c}}), A({}), {a})"];
        let texts = texts(printed.len(), &|at| expression(&Shape::parse_simplified(printed[at])));
        let states: Vec<Json> = texts.iter().map(|text| text.parse().expect("JSON")).collect();
        let map = json!({ "#map": [] });
        let set = json!({ "#set": [] });
        let first = &states[0]["#tup"];
        assert_eq!([&first[0]["value"], &first[1]["value"], &first[2]], [&map, &set, &set]);
        assert_eq!(states[1]["#tup"][0]["value"]["#map"][0][1], map);
    }

    #[test]
    fn there_is_a_state_before_each_step_and_after_the_last() {
        let trace: Json =
            serde_json::from_str(&to_itf(&scenario(3), &two_leaders())).expect("JSON");
        let states = trace["states"].as_array().expect("states");
        assert_eq!(states.len(), two_leaders().len() + 1);
        for (index, state) in states.iter().enumerate() {
            assert_eq!(state["#meta"]["index"], index);
            let set = trace["vars"].as_array().expect("names").iter();
            assert!(set.filter_map(Json::as_str).all(|name| !state[name].is_null()), "{state}");
        }
        assert_eq!(states[1]["step"], "n0: timeout Election");
        let term =
            |index: usize| states[index]["nodes"]["#map"][0][1]["state"]["value"]["term"].clone();
        assert_eq!((term(0), term(1)), (number("0"), number("1")));
        assert_eq!(states[10]["nodes"]["#map"][1][1]["up"], false);
    }
}
