//! A row shows a field that its step may have wrongly left unchanged.

use splitbrain::explain::CompactDiagram;
use splitbrain::*;

/// Keeps a log, the number of voters that its last entry gives, and a cell.
#[data(Saved)]
struct Replica {
    /// What the invariant says when it fails.
    reason: String,
}

#[data(Saved, Copy)]
struct Entry {
    term: u8,
    index: u8,
    size: u8,
}

#[data(Default)]
struct State {
    log: Vec<Entry>,
    voters: u8,
    cell: Option<u8>,
    repairs: u8,
    is_finished: bool,
}

#[data(Saved)]
enum Input {
    Append(Entry),
    /// Forgets to update the voters.
    Install(Entry),
    Write(u8),
    /// Forgets to erase the cell.
    Repair(Option<u8>),
    Finish,
}

impl Protocol for Replica {
    type State = State;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = Input;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> State {
        State::default()
    }

    fn on_message(&self, _: &mut State, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_input(&self, state: &mut State, input: Input, _: &mut Outbox<Self>) {
        match input {
            Input::Append(entry) => {
                state.log.push(entry);
                state.voters = entry.size;
            }
            Input::Install(entry) => state.log.push(entry),
            Input::Write(value) => state.cell = Some(value),
            Input::Repair(cell) => {
                state.cell = cell.or(state.cell);
                state.repairs += 1;
            }
            Input::Finish => state.is_finished = true,
        }
    }
}

/// Returns the diagram of `inputs`, after which an invariant fails for `reason`.
fn diagram(inputs: &[Input], reason: &str) -> CompactDiagram {
    let script = inputs.iter().cloned().chain([Input::Finish]).map(|input| (To::Any, input));
    let safe = Invariant::<Replica>::node("safe", "It is safe.", |replica, _, node| {
        if node.state.is_finished { violated(replica.reason.clone()) } else { Ok(()) }
    });
    let replica = Replica { reason: reason.to_string() };
    let scenario = Scenario::new("replica", replica, 1).client(script).invariant(safe);
    scenario.explore().diagram().expect("a violation")
}

/// Returns the line of the step with this input.
#[track_caller]
fn row(diagram: &CompactDiagram, input: &str) -> String {
    let text = diagram.to_text();
    text.lines().find(|line| line.contains(input)).expect(&text).to_string()
}

const SNAPSHOT: [Input; 2] = [
    Input::Append(Entry { term: 1, index: 1, size: 2 }),
    Input::Install(Entry { term: 2, index: 2, size: 3 }),
];

#[test]
fn a_field_that_the_reason_names_is_shown_where_it_stays_the_same() {
    let named = diagram(&SNAPSHOT, "it counts too few voters");
    assert!(row(&named, "Install").ends_with("voters stays 2"), "{}", named.to_text());

    let unnamed = diagram(&SNAPSHOT, "its quorum is too small").to_text();
    assert!(!unnamed.contains("stays"), "{unnamed}");
}

#[test]
fn such_a_field_takes_the_room_of_an_effect_that_repeats_the_message() {
    let wide = diagram(&SNAPSHOT, "it counts too few voters").width(200);
    let whole = row(&wide, "Install");
    assert!(whole.ends_with("log +[Entry(…)]; voters stays 2"), "{whole}");

    let narrow = wide.width(whole.chars().count() - 1);
    assert!(row(&narrow, "Install").ends_with("⇒ voters stays 2 (+1)"), "{}", narrow.to_text());
}

#[test]
fn a_field_that_a_later_step_of_the_same_kind_changes_is_shown() {
    let (write, erase) = (Input::Write(1), Input::Repair(None));
    let repaired = diagram(&[write.clone(), erase.clone(), Input::Repair(Some(2))], "it is stale");
    assert!(row(&repaired, "Repair(None)").ends_with("cell stays 1"), "{}", repaired.to_text());

    let written = diagram(&[write, erase, Input::Write(2)], "it is stale").to_text();
    assert!(!written.contains("stays"), "{written}");
}
