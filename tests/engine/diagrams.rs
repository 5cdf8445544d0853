//! The compact diagram of a protocol that has no code for it.

use splitbrain::{ClientId, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, To, data};

use crate::golden::{panic_message, pin};
use crate::support::require;

/// Passes a parcel around a ring, and counts its hops.
#[data(Saved)]
struct Ring {
    nodes: u8,
    hops: u32,
    names_clients: bool,
}

#[data(Saved)]
struct Parcel {
    owner: ClientId,
    hops: u32,
    text: String,
}

impl Protocol for Ring {
    type State = u32;
    type Message = Parcel;
    type Timer = Nothing;
    type Input = String;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> u32 {
        0
    }

    fn on_input(&self, hops: &mut u32, text: String, out: &mut Outbox<Self>) {
        self.on_message(hops, out.me(), Parcel { owner: ClientId(0), hops: 0, text }, out);
    }

    fn on_message(&self, hops: &mut u32, _: NodeId, parcel: Parcel, out: &mut Outbox<Self>) {
        *hops = parcel.hops;
        let next = NodeId((out.me().0 + 1) % self.nodes);
        out.send(next, Parcel { hops: parcel.hops + 1, ..parcel });
    }

    fn client_name(&self, _: ClientId) -> Option<&'static str> {
        self.names_clients.then_some("ann")
    }
}

fn ring(nodes: u8, hops: u32, text: &str) -> Scenario<Ring> {
    Scenario::new("ring", Ring { nodes, hops, names_clients: false }, nodes.into())
        .client([(To::Node(NodeId(0)), text.to_string())])
        .invariant(Invariant::<Ring>::node(
            "arrives",
            "A parcel takes few hops.",
            |ring, _, node| require(node.state < ring.hops, "the parcel of c0 is late"),
        ))
}

fn diagram(scenario: &Scenario<Ring>, width: usize) -> String {
    scenario.explore().diagram().expect("a violation").width(width).to_text()
}

#[test]
fn repeated_rounds_take_one_row_in_text_and_svg() {
    let [few, many] = [11, 61].map(|hops| ring(2, hops, "hi"));
    pin(&diagram(&many, 100));
    assert_eq!(diagram(&few, 100).lines().count(), diagram(&many, 100).lines().count());
    let [few, many] = [few, many].map(|ring| ring.explore().render().expect("a violation"));
    assert_eq!(few.to_svg().matches("<circle").count(), many.to_svg().matches("<circle").count());
    assert!(many.to_text().lines().count() > 2 * 61, "the detailed diagram has every step");
}

#[test]
fn many_nodes_and_long_values_fit_any_width() {
    for nodes in [1, 3, 12] {
        let scenario =
            ring(nodes, nodes.into(), &"é".repeat(150)).names(&["a-node-with-a-long-name"]);
        for width in [0, 41, 60, 100] {
            let text = diagram(&scenario, width);
            assert!(text.lines().all(|line| line.chars().count() <= width.max(40)), "{text}");
            // The input, each delivery, and the message that the violating step sends.
            assert!(text.matches('é').count() >= 150 * (usize::from(nodes) + 2), "{text}");
        }
    }
    pin(&diagram(&ring(12, 12, "hi"), 80));
}

#[test]
fn a_failing_test_prints_it_with_the_same_names_as_the_reason() {
    let mut scenario = ring(3, 2, "abc0 c0x");
    scenario.protocol.names_clients = true;
    let message = panic_message(|| scenario.explore().assert_holds());
    assert!(message.contains(&diagram(&scenario, 100)), "{message}");
    let (shown, _) = message.split_once("saved as").expect("a saved file");
    assert!(shown.contains("abc0 c0x") && !shown.replace("abc0 c0x", "").contains("c0"), "{shown}");
    pin(shown);
}

#[test]
fn strings_are_not_taken_for_nodes() {
    let mut scenario = ring(2, 2, "n1 c0").names(&["ann", "bob"]);
    scenario.protocol.names_clients = true;
    let text = diagram(&scenario, 100);
    assert!(text.contains("\"n1 c0\"") && !text.contains("\"bob"), "{text}");
}

#[test]
fn a_failing_test_says_when_shrinking_ran_out_of_budget() {
    let options = splitbrain::testing::SimulationOptions::new(20, 1).shrink_tries(1);
    let message = panic_message(|| ring(2, 60, "hi").simulate_using(&options).assert_holds());
    assert!(message.contains(splitbrain::shrink::EarlyStop::OutOfBudget.in_words()), "{message}");
}
