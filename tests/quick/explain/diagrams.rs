//! The compact diagram of a protocol that has no code for it.

use splitbrain::{
    ClientId, Faults, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, To, Units, data,
};
use test_support::engine::require;
use test_support::golden::{line_with, panic_message, pin};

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

fn diagram<P: splitbrain::Saved>(scenario: &Scenario<P>, width: usize) -> String {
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
    let repeats = splitbrain::simulate::SimulationConfig::default().repeats(true);
    let scenario = ring(2, 60, "hi").simulation(repeats);
    let message = panic_message(|| scenario.simulate_using(&options).assert_holds());
    assert!(message.contains(splitbrain::shrink::EarlyStop::OutOfBudget.in_words()), "{message}");
}

/// Sends each payment to these nodes, which add it up.
#[data(Saved)]
struct Pay(Vec<NodeId>);

impl Protocol for Pay {
    type State = u8;
    type Message = u8;
    type Timer = Nothing;
    type Input = u8;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> u8 {
        0
    }

    fn on_input(&self, payments: &mut u8, amount: u8, out: &mut Outbox<Self>) {
        *payments += 1;
        self.0.iter().for_each(|to| out.send(*to, amount));
    }

    fn on_message(&self, sum: &mut u8, _: NodeId, amount: u8, _: &mut Outbox<Self>) {
        *sum += amount;
    }
}

fn payment(amount: u8, receivers: &[u8]) -> Scenario<Pay> {
    Scenario::new("pay", Pay(receivers.iter().copied().map(NodeId).collect()), 3)
        .client([(To::Node(NodeId(0)), amount)])
        .invariant(Invariant::node("small", "At most 5.", |_, _, node| {
            require(node.state <= 5, "too much")
        }))
}

#[test]
fn a_second_send_is_not_called_a_duplicate() {
    let sent_twice = diagram(&payment(5, &[1, 1]), 100);
    assert!(!sent_twice.contains("duplicate"), "{sent_twice}");
    pin(&sent_twice);
    pin(&diagram(&payment(5, &[1]).faults(Faults { duplicates: 1, ..Faults::NONE }), 100));
}

#[test]
fn a_broadcast_names_all_receivers_although_only_one_message_arrives() {
    let text = diagram(&payment(6, &[1, 2]), 100);
    assert!(text.contains("n1, n2"), "{text}");
    pin(&text);
}

/// Each job is created, locked and removed.
#[data(Saved)]
struct Jobs;

#[data]
struct Job {
    locked: bool,
}

#[data(Default)]
struct Queue {
    job: Option<Job>,
    done: u8,
}

impl Protocol for Jobs {
    type State = Queue;
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> Queue {
        out.set_timer((), 1.s());
        Queue::default()
    }
    fn on_message(&self, _: &mut Queue, _: NodeId, (): (), _: &mut Outbox<Self>) {}
    fn on_timeout(&self, queue: &mut Queue, (): (), out: &mut Outbox<Self>) {
        match &mut queue.job {
            None => queue.job = Some(Job { locked: false }),
            Some(job) if !job.locked => job.locked = true,
            Some(_) => *queue = Queue { job: None, done: queue.done + 1 },
        }
        out.set_timer((), 1.s());
    }
}

#[test]
fn a_fold_has_only_net_changes() {
    let scenario = Scenario::new("jobs", Jobs, 1).invariant(Invariant::<Jobs>::node(
        "few",
        "At most four.",
        |_, _, node| require(node.state.done < 4 || node.state.job.is_none(), "a fifth job"),
    ));
    let text = diagram(&scenario, 200);
    // There is no job before the fold, and none after it.
    assert!(!line_with(&text, "⋮").contains("job"), "{text}");
    pin(&text);
}

#[test]
fn a_crash_shows_the_timers_that_it_cancels() {
    let scenario = Scenario::new("jobs", Jobs, 1)
        .faults(Faults { crashes: 1, ..Faults::NONE })
        .invariant(Invariant::node("up", "It runs.", |_, _, node| require(node.up, "it is down")));
    assert!(scenario.explore().render().expect("a violation").steps[0].changes_timers());
    pin(&diagram(&scenario, 100));
}
