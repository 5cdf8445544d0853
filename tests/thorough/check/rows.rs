//! A row claims only the runs that were searched, and an unfinished proof gets one next step.

use splitbrain::report::{Method, Note, Status, Withheld};
use splitbrain::testing::{CheckOptions, Checked};
use splitbrain::*;
use test_support::golden::{line_with, panic_message, pin, pin_masked};

const SERVER: NodeId = NodeId(1);
/// The server truncates a request of at least this size.
const LARGE: u8 = 90;

/// Clients repeat their request until the server replies.
#[data(Saved, Default)]
struct Rpc {
    has_strategy: bool,
    /// Whether a client samples the size of its request.
    samples: bool,
}

#[data]
enum Event {
    Replied,
    Truncated,
}

impl Protocol for Rpc {
    /// The size of the request for which the client waits.
    type State = Option<u8>;
    type Message = u8;
    type Timer = ();
    type Input = u8;
    type Event = Event;

    fn start(&self, _: &mut Outbox<Self>) -> Option<u8> {
        None
    }

    fn restart(&self, &request: &Option<u8>, out: &mut Outbox<Self>) -> Option<u8> {
        if request.is_some() {
            out.set_timer((), 100.ms());
        }
        request
    }

    fn on_input(&self, request: &mut Option<u8>, size: u8, out: &mut Outbox<Self>) {
        *request = Some(if self.samples { out.sample(100) as u8 } else { size });
        self.on_timeout(request, (), out);
    }

    fn on_timeout(&self, request: &mut Option<u8>, (): (), out: &mut Outbox<Self>) {
        out.send(SERVER, request.expect("the client waits"));
        out.set_timer((), 100.ms());
    }

    fn on_message(&self, request: &mut Option<u8>, from: NodeId, size: u8, out: &mut Outbox<Self>) {
        if out.me() == SERVER {
            out.send(from, 0);
            if size >= LARGE {
                out.emit(Event::Truncated);
            }
        } else if request.take().is_some() {
            out.cancel_timer(());
            out.emit(Event::Replied);
        }
    }

    fn random_inputs(&self) -> Option<RandomInputs<u8>> {
        self.has_strategy.then(|| RandomInputs::new(0..100_u8).to([NodeId(0)]))
    }
}

fn idle() -> Invariant<Rpc> {
    Invariant::nodes("idle", "The server never waits.", |_, nodes| match nodes[SERVER].state {
        Some(_) => violated("it waits"),
        None => Ok(()),
    })
}

fn one_request(protocol: Rpc) -> Scenario<Rpc> {
    Scenario::new("rpc", protocol, 2)
        .client([(To::Node(NodeId(0)), 1)])
        .timer("retries", |_| true, settings::TimerBound::Times(0))
        .invariant(idle())
}

/// Its safety is proved on set links, but no search of its liveness ends.
fn three_clients() -> Scenario<Rpc> {
    let track = |open: &mut Obligations<NodeId>, observed: &Observed<'_, Rpc>| match observed {
        Observed::Input { node, .. } => open.open(*node),
        Observed::Event { node, .. } => open.close(node),
        Observed::Crash { .. } | Observed::Restart { .. } => {}
    };
    let config = RecoveryConfig::default();

    let mut scenario = Scenario::new("rpc", Rpc::default(), 4)
        .faults(Faults { crashes: 1, restarts: 1, drops: 1, ..Faults::NONE })
        .invariant(idle())
        .invariant(Invariant::responds("answered", "Requests finish.", config, track))
        .goal(Goal::event("replied", "A reply arrives.", |event| *event == Event::Replied));
    for client in [0, 2, 3] {
        scenario = scenario.client([(To::Node(NodeId(client)), 1)]);
    }
    scenario
}

fn options() -> CheckOptions {
    CheckOptions::new().budget(0.01).no_warnings()
}

fn advice(checked: &Checked<Rpc>) -> Vec<String> {
    let notes = checked.facts().notes.iter();
    notes.filter(|note| matches!(note, Note::Advice(_))).map(Note::to_string).collect()
}

#[test]
fn a_row_names_its_stand_ins() {
    let cases = [
        (Rpc::default(), None),
        (Rpc { samples: true, ..Rpc::default() }, Some(Withheld::Samples)),
        (Rpc { has_strategy: true, ..Rpc::default() }, Some(Withheld::RandomInputs)),
    ];
    for (protocol, withheld) in cases {
        let checked = one_request(protocol).explore();
        let [row] = checked.rows() else { panic!("one property has one row") };
        assert_eq!(
            (row.property, row.method, row.status),
            ("idle", Method::Search, Status::Proved)
        );
        assert_eq!(row.withheld, Vec::from_iter(withheld));
        pin(line_with(&checked.to_string(), "`idle`"));
    }
}

#[test]
fn a_waypoint_is_impossible_only_if_nothing_was_withheld() {
    let check = |protocol| {
        let incident = vec![
            Waypoint::input("a request arrives", NodeId(0), |_| true),
            Waypoint::event("it is truncated", SERVER, |event| *event == Event::Truncated),
        ];
        one_request(protocol).outline(incident).check_using(&options().budget(0.002))
    };
    check(Rpc::default()).assert_cannot_happen("it is truncated");

    for protocol in
        [Rpc { samples: true, ..Rpc::default() }, Rpc { has_strategy: true, ..Rpc::default() }]
    {
        let checked = check(protocol);
        let message = panic_message(|| checked.assert_cannot_happen("it is truncated"));
        pin(message.lines().next().unwrap());
    }
}

#[test]
fn a_violation_has_only_its_own_row() {
    let waits =
        Invariant::<Rpc>::node("patient", "No node waits.", |_, _, node| match node.state {
            Some(_) => violated("it waits"),
            None => Ok(()),
        });
    let scenario = one_request(Rpc::default()).invariant(waits);
    for (checked, method) in
        [(scenario.explore(), Method::Search), (scenario.simulate(5, 1), Method::Simulation)]
    {
        let rows = checked.rows().iter().map(|row| (row.property, row.method, row.status));
        assert_eq!(Vec::from_iter(rows), [("patient", method, Status::Violated)]);
        panic_message(|| checked.assert_proves(["idle"]));
    }
}

#[test]
fn safety_can_be_pinned_as_proved_and_the_advice_is_about_liveness() {
    let checked = three_clients().check_using(&options());
    checked.assert_proves(["idle"]);
    for names in [&["answered"][..], &["idle", "answered"], &["unknown"]] {
        pin(panic_message(|| checked.assert_proves(names)).lines().next().unwrap());
    }

    // The suggested bounds are those of a row that proves what is missing.
    let is_narrower = |row: &&report::Row| row.property == "answered" && !row.within.is_empty();
    let narrower = checked.rows().iter().find(is_narrower).expect("a proof within narrower bounds");
    assert_eq!(narrower.status, Status::Proved);
    assert_eq!(narrower.within.len(), checked.facts().suggested_bounds.len());

    let [advice] = &advice(&checked)[..] else { panic!("one next step: {checked:#}") };
    assert!(!advice.contains("`idle`") && !advice.contains("without `answered`"), "{advice}");
    pin_masked(advice);
}

#[test]
fn a_result_says_only_that_a_goal_is_unreachable() {
    let truncated =
        Goal::event("truncated", "It is truncated.", |event| *event == Event::Truncated);
    let checked = three_clients().goal(truncated).check_using(&options().no_simulation());
    assert_eq!(advice(&checked), [""; 0]);
    pin(&panic_message(|| checked.assert_no_violation()));
}
