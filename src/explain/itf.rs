//! Exports the states of a trace in the Informal Trace Format (Apalache, ADR-015), which the tools
//! around TLA+ and Quint read.

use std::collections::BTreeSet;

use serde_json::{Value as Json, json};

use crate::explain::lost_run::Unrecovered;
use crate::explain::telling::in_words;
use crate::protocol::mail::Links;
use crate::shape::{Shape, clear, unquoted};
use crate::system::replay::{follow, unwatched};
use crate::system::situation::Situation;
use crate::system::starts::{Start, starts_in};
use crate::system::untyped::{AnyNode, AnyScenario, AnyStep};

/// Exports the state after the steps `before`, and the state after each step of `last`.
#[inline]
pub(super) fn itf(scenario: &AnyScenario, before: &[AnyStep], last: &[AnyStep]) -> String {
    document(scenario, &states(scenario, before, last), None)
}

/// Exports a counterexample to liveness: a lasso, unless the run ends.
#[inline]
pub(crate) fn unrecovered_to_itf(scenario: &AnyScenario, run: &Unrecovered) -> String {
    // State `n` is the result of step `n`, counted from 1.
    let again = run.again.map(|again| again - starts_in(&run.steps[..run.calm]) + 1);
    let mut states = states(scenario, &[], &run.steps);
    // A loop needs a state, so stuttering repeats the last one.
    if let Some(mut last) = states.last().filter(|_| run.again == Some(run.steps.len())).cloned() {
        last["#meta"]["index"] = json!(states.len());
        last["step"] = json!("stutter");
        states.push(last);
    }
    document(scenario, &states, again.filter(|index| *index < states.len()))
}

#[inline]
fn states(scenario: &AnyScenario, before: &[AnyStep], last: &[AnyStep]) -> Vec<Json> {
    let scenario = &unwatched(scenario);
    let (mut here, told) = match before {
        [] => (Start::of_trace(scenario, last).here, starts_in(last)),
        _ => (Situation::behind(scenario, before).0, 0),
    };
    let mut out = scenario.outbox();
    let mut states = vec![state(scenario, &here, 0, "start")];
    for step in &last[told..] {
        if follow(scenario, &mut here, step, &mut out).is_err() {
            break;
        }
        states.push(state(scenario, &here, states.len(), &in_words(scenario, step, false)));
    }
    restore_empty_maps(&mut states);
    states
}

#[inline]
fn document(scenario: &AnyScenario, states: &[Json], loop_start: Option<usize>) -> String {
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
        && ["nodes", "messages"].iter().any(|name| states[index - 1][name] != last[name])
    {
        meta["description"] = json!("The loop repeats up to growing terms and obsolete messages.");
    }
    // One state per line.
    let states = states.iter().map(Json::to_string).collect::<Vec<_>>().join(",\n");
    let vars = json!(["step", "nodes", "messages"]);
    let lasso = loop_start.map(|index| format!("\"loop\":{index},\n")).unwrap_or_default();
    format!("{{\"#meta\":{meta},\n\"vars\":{vars},\n{lasso}\"states\":[\n{states}\n]}}\n")
}

/// Turns each empty set into an empty map if some state has a map at the same path, so that no variable
/// changes its type. `Debug` prints both as `{}`.
fn restore_empty_maps(states: &mut [Json]) {
    let mut maps = BTreeSet::new();
    for state in &mut *states {
        visit(state, "", &mut |path, value| {
            if value.get("#map").is_some() {
                maps.insert(path.to_string());
            }
        });
    }
    let empty = json!({ "#set": [] });
    for state in states {
        visit(state, "", &mut |path, value| {
            if *value == empty && maps.contains(path) {
                *value = json!({ "#map": [] });
            }
        });
    }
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

/// Returns one state: the step that led to it, the nodes, and the messages in flight.
#[inline]
fn state(scenario: &AnyScenario, here: &Situation, index: usize, step: &str) -> Json {
    let names: Vec<String> = scenario.node_ids().map(|node| node.to_string()).collect();
    let nodes =
        names.iter().zip(&here.world.nodes).map(|(name, node)| json!([name, of(scenario, node)]));
    let nodes: Vec<Json> = nodes.collect();
    let mail = names.iter().zip(&here.world.mail).flat_map(|(to, mail)| {
        mail.letters().iter().map(move |letter| {
            json!({ "from": letter.from.to_string(), "to": to, "message": read(&letter.message) })
        })
    });
    let mail: Vec<Json> = mail.collect();
    let messages = if scenario.links == Links::Set { json!({ "#set": mail }) } else { json!(mail) };
    json!({
        "#meta": { "index": index }, "step": step, "nodes": { "#map": nodes }, "messages": messages,
    })
}

#[inline]
fn of(scenario: &AnyScenario, node: &AnyNode) -> Json {
    let name = |timer: String| unquoted(&timer).unwrap_or(timer);
    let timers: Vec<String> = scenario.own_timers(node).map(|timer| name(clear(timer))).collect();
    let mut told =
        json!({ "up": node.up, "state": read(&node.state), "timers": { "#set": timers } });
    if let Some(clock) = node.clock {
        told["clock"] = number(&clock.to_string());
    }
    told
}

fn read(value: &impl std::fmt::Debug) -> Json {
    expression(&Shape::clear(&format!("{value:?}")))
}

/// Converts a value to an ITF expression. Enum variants and named structs become ITF variants.
#[inline]
fn expression(shape: &Shape) -> Json {
    let all = |items: &[Shape]| items.iter().map(expression).collect::<Vec<Json>>();
    let variant = |name: &str, value: Json| match name {
        "" => value,
        name => json!({ "tag": name, "value": value }),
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
        Shape::Tuple { name, items } => variant(name, json!({ "#tup": all(items) })),
        Shape::List(items) => json!(all(items)),
        Shape::Set(items) => json!({ "#set": all(items) }),
        Shape::Map(entries) => {
            let entries = entries.iter().map(|(key, value)| [expression(key), expression(value)]);
            json!({ "#map": entries.collect::<Vec<_>>() })
        }
    }
}

/// Converts a number, boolean, string or unit variant. Anything else stays as printed.
fn atom(text: &str) -> Json {
    let digits = text.strip_prefix('-').unwrap_or(text);
    if !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return number(text);
    }
    if let Ok(truth) = text.parse::<bool>() {
        return json!(truth);
    }
    if let Some(text) = unquoted(text) {
        return json!(text);
    }
    let is_name = text.chars().all(|letter| letter.is_alphanumeric() || letter == '_');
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
            assert_eq!(expression(&Shape::clear(printed)), expected, "{printed}");
        }
    }

    #[test]
    fn an_empty_map_has_the_type_that_its_field_has_elsewhere() {
        let printed =
            ["(A({}), B({}), {})", "(A({a: {}}), B({a}), {})", "(A({a: {b: c}}), A({}), {a})"];
        let mut states = printed.map(|state| expression(&Shape::clear(state)));
        restore_empty_maps(&mut states);
        let (map, set) = (json!({ "#map": [] }), json!({ "#set": [] }));
        let first = &states[0]["#tup"];
        assert_eq!([&first[0]["value"], &first[1]["value"], &first[2]], [&map, &set, &set]);
        assert_eq!(states[1]["#tup"][0]["value"]["#map"][0][1], map);
    }

    #[test]
    fn there_is_a_state_before_each_step_and_one_behind_the_last() {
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
