//! A protocol that describes its states and messages, in each kind of diagram.

use serde_json::{Value, json};
use splitbrain::play::{Label, Play, StateView};
use splitbrain::settings::Clocks;
use splitbrain::{Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, To, Units, data};
use test_support::engine::require;
use test_support::golden::{line_with, pin};

/// An operator makes n0 grant a lease to n1, which uses it even after it has ended.
#[data(Saved, Copy)]
enum Leases {
    Described,
    OnCards,
    Plain,
    Panicking,
}

#[data(Default)]
struct State {
    until: Option<u64>,
    late_uses: u8,
    audits: u8,
    journal: Vec<u64>,
}

#[data(Saved)]
struct Grant {
    until: u64,
    checksum: u8,
}

#[data(Saved)]
enum Input {
    Audit,
    Grant,
    Use,
}

impl Leases {
    fn label(self, label: Label) -> Option<Label> {
        assert_ne!(self, Leases::Panicking, "no label");
        (self == Leases::Described).then_some(label)
    }
}

fn describe(state: &State, view: &mut StateView) {
    match state.until {
        None if view.me() == NodeId(0) => view.role("Grantor"),
        None => view.role("Idle"),
        Some(until) if view.now() < until => view.leading_role("Holder"),
        Some(_) => view.role("Expired"),
    }
    view.optional("until", state.until);
    if view.is_about("in-time") {
        view.optional("late_uses", state.late_uses);
    }
    let log = view.log("journal");
    state.journal.iter().for_each(|entry| _ = log.entry(*entry, (), entry));
}

impl Protocol for Leases {
    type State = State;
    type Message = Grant;
    type Timer = Nothing;
    type Input = Input;
    type Event = &'static str;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        // The journal of n0 is longer than a card shows.
        let entries = if out.me() == NodeId(0) { 9 } else { 0 };
        State { journal: (1..=entries).collect(), ..State::default() }
    }

    fn on_message(&self, state: &mut State, _: NodeId, grant: Grant, out: &mut Outbox<Self>) {
        state.until = Some(grant.until);
        out.emit("bookkeeping");
    }

    fn on_input(&self, state: &mut State, input: Input, out: &mut Outbox<Self>) {
        match input {
            Input::Audit => state.audits += 1,
            Input::Grant => {
                state.journal.push(10);
                out.send(NodeId(1), Grant { until: 1, checksum: 77 });
            }
            Input::Use => {
                state.late_uses += u8::from(state.until.is_some_and(|end| end <= out.now()))
            }
        }
    }

    fn describe_state(&self, state: &State, view: &mut StateView) {
        assert_ne!(*self, Leases::Panicking, "no view");
        if *self == Leases::Described {
            describe(state, view);
        }
    }

    fn visualize(&self, state: &State, view: &mut StateView) {
        if *self == Leases::OnCards {
            describe(state, view);
        }
    }

    fn describe_message(&self, grant: &Grant) -> Option<Label> {
        self.label(Label::new("Lease").field("until", grant.until))
    }

    fn describe_input(&self, input: &Input) -> Option<Label> {
        let Input::Grant = input else { return None };
        self.label(Label::new("Grant").value(NodeId(1)).source("an operator"))
    }

    fn describe_event(&self, _: &&str) -> Option<Label> {
        self.label(Label::hidden())
    }
}

fn scenario(leases: Leases) -> Scenario<Leases> {
    let [first, second] = [0, 1].map(|node| To::Node(NodeId(node)));
    Scenario::new("leases", leases, 2)
        .names(&["ann", "bob"])
        .clocks(Clocks { of: vec![NodeId(1)], until: 1, apart: 1, tick: 1.s() })
        .client([(first, Input::Audit), (first, Input::Grant), (second, Input::Use)])
        .invariant(Invariant::<Leases>::node("in-time", "No lease is used late.", |_, _, node| {
            require(node.state.late_uses == 0, "it has ended")
        }))
}

fn diagram(leases: Leases) -> String {
    scenario(leases).explore().diagram().expect("a violation").to_text()
}

/// Returns the data of the page at the end of the counterexample.
fn page(leases: Leases) -> Value {
    let (scenario, file) = scenario(leases).explore().counterexample.expect("a violation");
    let play = Play::new(&scenario, &file.steps);
    json!(play.window(&play.look("").recorded.join(".")))
}

fn of_steps(page: &Value, part: &str) -> Vec<Value> {
    page["steps"].as_array().expect("a list").iter().map(|step| step[part].clone()).collect()
}

/// Returns each node before the first step, and then that of each step after it.
fn nodes_of(page: &Value) -> Vec<Value> {
    [page["initial"].as_array().expect("a list").clone(), of_steps(page, "after")].concat()
}

#[test]
fn the_rows_and_the_final_state_use_the_description() {
    let text = diagram(Leases::Described);
    pin(&text);
    assert!(!text.contains("checksum") && !text.contains("bookkeeping"), "{text}");
    assert!(line_with(&text, "tick").contains("Expired"), "{text}");
    assert!(!line_with(&text, "operator").contains("c0"), "{text}");
    assert!(!line_with(&text, "operator").contains('−'), "no entry has left the journal: {text}");
    assert!(line_with(&text, "bob:").contains("late_uses"), "{text}");
}

#[test]
fn a_step_that_would_show_nothing_has_its_changes_in_full() {
    let text = diagram(Leases::Described);
    assert!(line_with(&text, "Audit").contains("audits 0→1"), "{text}");
}

#[test]
fn pictures_mark_a_holder_only_until_its_lease_ends() {
    let svg = scenario(Leases::Described).explore().to_svg().expect("a violation");
    assert_eq!(svg.matches("class=\"leads").count(), 1);
    assert!(svg.contains("★ Holder") && svg.contains("Expired") && !svg.contains("checksum"));

    let page = page(Leases::Described);
    let views = nodes_of(&page);
    let leading = views.iter().filter(|view| view["leads"] == true).map(|view| &view["role"]);
    assert_eq!(Vec::from_iter(leading), ["Holder"]);
    assert_eq!(views.last().expect("a step")["role"], "Expired");
    assert!(of_steps(&page, "in_full").iter().any(|it| it.to_string().contains("checksum")));
}

#[test]
fn a_rendered_trace_keeps_every_field() {
    let [described, plain] =
        [Leases::Described, Leases::Plain].map(|it| scenario(it).explore().render());
    assert_eq!(described.expect("a violation"), plain.expect("a violation"));
}

#[test]
fn visualize_affects_only_the_cards() {
    assert_eq!(diagram(Leases::OnCards), diagram(Leases::Plain));
    let [on_cards, plain] = [Leases::OnCards, Leases::Plain].map(page);
    for part in ["label", "changes", "sends", "events"] {
        assert_eq!(of_steps(&on_cards, part), of_steps(&plain, part));
    }
    assert_ne!(nodes_of(&on_cards), nodes_of(&plain));
}

#[test]
fn a_description_that_panics_hides_nothing() {
    assert_eq!(diagram(Leases::Panicking), diagram(Leases::Plain));
    assert!(page(Leases::Panicking)["initial"].to_string().contains("no view"));
}
