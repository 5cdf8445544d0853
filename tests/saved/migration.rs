//! Every stored counterexample has the facts that a release has read from it, also after saving it again.

use std::process::Command;

use serde_json::{Map, Value, json};
use splitbrain::counterexample::Counterexample;
use splitbrain::serde::{Deserialize, Deserializer, Serialize, Serializer};
use splitbrain::{NodeId, Nothing, Outbox, Protocol};

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// Any JSON, as the configuration, the messages, the timers and the inputs of any protocol.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Json(String);

impl Serialize for Json {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        serde_json::from_str::<Value>(&self.0).unwrap().serialize(to)
    }
}

impl<'de> Deserialize<'de> for Json {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Json, D::Error> {
        Ok(Json(Value::deserialize(from)?.to_string()))
    }
}

impl Protocol for Json {
    type State = ();
    type Message = Json;
    type Timer = Json;
    type Input = Json;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) {}
    fn on_message(&self, _: &mut (), _: NodeId, _: Json, _: &mut Outbox<Self>) {}
}

fn stored(name: &str) -> String {
    if !name.contains(':') {
        return std::fs::read_to_string(format!("{REPOSITORY}/{name}")).unwrap();
    }
    let shown = Command::new("git").current_dir(REPOSITORY).args(["show", name]).output().unwrap();
    String::from_utf8(shown.stdout).unwrap()
}

/// Returns the facts of a file in format 2, with the keys of `facts.jsonl`.
fn facts_of(mut file: Value, was_format_1: bool) -> Value {
    let mut facts = file["failure"].as_object().cloned().unwrap_or_default();
    facts.entry("text").or_insert(file["reason"].take());
    if let Some(signature) = file["failure"]["cause"].get("signature") {
        facts.remove("cause");
        facts.insert("signature".into(), signature.clone());
    }
    if let Some(inputs) = file["needs"].as_object_mut().and_then(|it| it.remove("inputs")) {
        facts.insert("inputs".into(), inputs);
    }
    if was_format_1 {
        // That format had only the rules that this states, for every violation of liveness.
        let former = file["needs"].as_object_mut().and_then(|it| it.remove("former_liveness"));
        assert!(former.is_some() || !facts.contains_key("recovery"), "{file}");
    }
    facts.insert("quoted".into(), json!(file["migrated"] != true));
    for key in ["invariant", "needs", "check"] {
        facts.insert(key.into(), file[key].take());
    }

    let empty = [Value::Null, json!(false), json!(""), json!({})];
    facts.retain(|key, value| key == "recovery" || !empty.contains(value));
    Value::Object(facts)
}

#[test]
fn every_stored_file_keeps_its_facts() {
    let recorded = stored("tests/saved/facts.jsonl");
    assert!(recorded.lines().count() > 400);
    for line in recorded.lines() {
        let mut expected: Map<String, Value> = serde_json::from_str(line).unwrap();
        let name = expected.remove("file").unwrap();
        let name = name.as_str().unwrap();
        expected.retain(|key, _| !["replay", "as_recorded", "passes"].contains(&key.as_str()));

        let text = stored(name);
        let was_format_1 = text.parse::<Value>().unwrap()["version"] == 1;
        let file = Counterexample::<Json>::parse(&text, name).unwrap();
        let saved = file.to_json();
        let fields: Value = serde_json::from_str(&saved).unwrap();
        assert_eq!(fields["version"], 2, "{name}");
        assert_eq!(facts_of(fields, was_format_1), Value::Object(expected), "{name}");

        let again = Counterexample::<Json>::parse(&saved, name).unwrap();
        assert_eq!((&again, again.to_json()), (&file, saved), "{name}");
    }
}
