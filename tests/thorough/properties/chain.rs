//! Chain ordering, on servers that take whichever state a script dictates.

use splitbrain::properties::chain::{self, ChainReplication};
use splitbrain::{
    Faults, Goal, Invariant, NodeId, Nodes, Nothing, Outbox, Protocol, Scenario, To, data,
};
use test_support::engine::assert_verdict;

/// The chain is n0, n1. The server n2 is outside.
#[data(Saved)]
struct Scripted;

#[data(Default)]
struct Server {
    history: Vec<char>,
    clean: usize,
}

/// An input, which the server also emits.
#[data(Copy, Saved)]
enum Action {
    Apply(char),
    Clean(usize),
    Reply(char),
}

use Action::{Apply, Clean, Reply};

impl Protocol for Scripted {
    type State = Server;
    type Message = ();
    type Timer = Nothing;
    type Input = Action;
    type Event = Action;

    fn start(&self, _: &mut Outbox<Self>) -> Server {
        Server::default()
    }

    fn on_input(&self, server: &mut Server, action: Action, out: &mut Outbox<Self>) {
        match action {
            Apply(update) => server.history.push(update),
            Clean(updates) => server.clean = updates,
            Reply(_) => out.emit(action),
        }
    }

    fn on_message(&self, _: &mut Server, _: NodeId, (): (), _: &mut Outbox<Self>) {}
}

impl ChainReplication for Scripted {
    type Update = char;

    fn members(_: &Nodes<Scripted>) -> Vec<NodeId> {
        vec![NodeId(0), NodeId(1)]
    }

    fn history(server: &Server) -> &[char] {
        &server.history
    }

    fn clean(server: &Server) -> usize {
        server.clean
    }

    fn acknowledged(event: &Action) -> Option<char> {
        if let Reply(update) = *event { Some(update) } else { None }
    }
}

/// The actions in order, each with its server.
type Script = [(u8, Action)];

fn scenario(script: &Script) -> Scenario<Scripted> {
    Scenario::new("scripted", Scripted, 3)
        .client(script.iter().map(|&(id, action)| (To::Node(NodeId(id)), action)))
        .with_invariants(chain::invariants())
}

#[test]
fn updates_that_flow_down_the_chain_pass() {
    scenario(&[
        (2, Apply('x')),
        (0, Apply('a')),
        (0, Apply('b')),
        (1, Apply('a')),
        (1, Reply('a')),
        (0, Clean(1)),
    ])
    .explore()
    .assert_holds();
}

#[test]
fn each_rule_rejects_its_violation() {
    let cases: [(&Script, &str, &str); 4] = [
        (&[(1, Apply('a'))], "update-propagation", "n1 has a at position 0, where n0 has nothing"),
        (
            &[(0, Apply('a')), (0, Apply('b')), (1, Apply('b'))],
            "update-propagation",
            "n1 has b at position 0, where n0 has a",
        ),
        (
            &[(0, Apply('a')), (0, Clean(1))],
            "clean-is-everywhere",
            "n0 calls update 1 clean, and n1 has only 0",
        ),
        (&[(0, Apply('a')), (0, Reply('a'))], "durability", "n1 lacks a, which was acknowledged"),
    ];
    for (script, name, reason) in cases {
        assert_eq!(scenario(script).explore().assert_violates(name).reason, reason);
    }
}

#[test]
fn a_member_that_is_down_is_skipped() {
    let script = [(1, Apply('a')), (1, Clean(1))];
    scenario(&script).explore().assert_violates("update-propagation");

    // The reply exercises `durability`.
    scenario(&[script[0], script[1], (1, Reply('a'))])
        .faults(Faults { crashes: 1, ..Faults::NONE })
        .input_guard(|nodes, _, _| !nodes[0].up)
        .goal(Goal::node("clean", "An update is clean.", |node| node.state.clean == 1))
        .explore()
        .assert_holds();
}

#[test]
fn a_chain_without_an_acknowledgement_is_vacuous_beside_any_other_monitor() {
    let other = Invariant::history("other", "It holds.", (), |(), _| Ok(()));
    let checked = scenario(&[(0, Apply('a')), (1, Apply('a'))]).invariant(other).explore();
    assert_verdict(&checked.verdict, "vacuous");
}
