//! Client-side measurements of runs with explicit plans.

use serde::{Deserialize, Serialize};
use splitbrain::engine::Undisturbed;
use splitbrain::simulate::{
    Campaign, Fault, FaultKinds, Measured, Measures, Plan, Plans, Simulation, Slice, Storm,
    Workload, run, simulate,
};
use splitbrain::{
    ClientId, Goal, NodeId, Nothing, Observed, Outbox, Protocol, Scenario, Span, To, Units,
};

use super::simulation::with_faults;

/// A counter that takes requests from clients, and a store that has the answers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Shop;

/// A client and its request number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Order(u8, u32);

/// An order was answered.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Served(Order);

pub const COUNTER: NodeId = NodeId(0);
pub const STORE: NodeId = NodeId(1);

impl Protocol for Shop {
    type State = ();
    type Message = Order;
    type Timer = Nothing;
    type Input = Order;
    type Event = Served;

    fn start(&self, _: &mut Outbox<Self>) {}
    fn on_message(&self, (): &mut (), from: NodeId, order: Order, out: &mut Outbox<Self>) {
        match out.me() {
            STORE => out.send(from, order),
            _ => out.emit(Served(order)),
        }
    }
    fn on_input(&self, (): &mut (), order: Order, out: &mut Outbox<Self>) {
        out.send(STORE, order);
    }
}

/// Returns the shop scenario, whose clients wait for answers.
pub fn shop() -> Scenario<Shop> {
    let storm = Storm::default()
        .fault_kinds(FaultKinds { partitions: true, loss: true, ..FaultKinds::NONE })
        .clients(2, |_, ClientId(client), k| Some((To::Node(COUNTER), Order(client, k))))
        .answered(|Served(Order(client, k))| Some((ClientId(*client), *k)))
        .counts("first orders", |Served(Order(_, k))| *k == 0)
        .counts("orders", |_| true)
        .lasts(10.s(), 5.s());
    Scenario::new("shop", Shop, 2).storm(storm).goal(Goal::seen(
        "served",
        "An order is served.",
        |_, observed| matches!(observed, Observed::Event { .. }),
    ))
}

/// Returns a ten-second plan with 10 ms latency, two busy clients, and these faults.
fn plan(faults: &[(u64, u64, Fault)]) -> Plan {
    Plan {
        stormy: 10.s(),
        latency: splitbrain::simulate::Latency::Constant(10.ms()),
        workload: Workload { clients: 2, think: 50.ms(), gives_up: 0, ..Workload::default() },
        ..with_faults(faults)
    }
}

fn measured(plan: &Plan) -> Measures {
    run(&shop(), plan, 1).measures
}

fn served(slices: &[Slice]) -> Vec<(u64, u64)> {
    slices.iter().map(|slice| (slice.wanted, slice.served)).collect()
}

#[test]
fn without_faults_a_shop_is_always_available_with_a_latency_of_two_messages() {
    let seen = measured(&plan(&[]));
    assert!(seen.asked > 100, "{}", seen.asked);
    assert!(seen.asked - seen.answered <= 2, "what is open at the end");
    let most = |of| seen.latency.at_most(of).expect("there are some");
    assert_eq!((most(0), most(50_000), most(100_000)), (20.ms(), 20.ms(), 20.ms()));
    assert_eq!(served(&seen.stormy), [(1, 1); 10]);
    assert!(seen.healed.is_empty(), "there is no such phase");
    // One message to the store and one back, plus those of retried requests.
    assert!(seen.sent >= 2 * seen.answered, "{} for {}", seen.sent, seen.answered);
    assert_eq!(seen.counts[0], 2, "each client's first");
    assert!(seen.counts[1] >= seen.answered, "{:?}", seen.counts);
}

#[test]
fn the_shop_is_unavailable_while_the_store_is_cut_off() {
    let seen = measured(&plan(&[(2_000, 4_000, Fault::Isolate(STORE))]));
    let expected = [(1, 1), (1, 1), (1, 0), (1, 0), (1, 0), (1, 0), (1, 1), (1, 1), (1, 1), (1, 1)];
    assert_eq!(served(&seen.stormy), expected);
    assert!(seen.latency.most() > 3_500.ms(), "who waited since: {}", seen.latency.most());
    assert!(seen.latency.at_most(50_000) < Some(21.ms()), "most waited as ever");
    // A client that arrives while the counter is paused waits, although its request is not
    // accepted.
    let closed = measured(&plan(&[(2_000, 4_000, Fault::Pause(COUNTER))]));
    assert_eq!(served(&closed.stormy)[2..5], [(1, 0), (1, 0), (1, 0)]);
}

#[test]
fn an_abandoned_request_is_not_counted_as_answered() {
    let patience = Plan {
        workload: Workload { clients: 2, think: 50.ms(), gives_up: 3, ..Workload::default() },
        ..plan(&[(0, 10_000, Fault::Isolate(STORE))])
    };
    let seen = measured(&patience);
    assert_eq!((seen.given_up, seen.answered, seen.asked), (6, 0, 8), "three each, and one open");
    assert_eq!(seen.latency.count(), 0);
    let simulated = campaign(&patience, Campaign::new(3, 1));
    let reported = Measured::of(&shop().storm, &simulated.measures).expect("it is measured");
    let requests = reported.requests.expect("clients wait");
    assert_eq!((requests.given_up, requests.answered), (18, 0));
    assert_eq!((requests.latency, requests.tenths_of_messages_each), (None, None));
    assert_eq!(reported.counts, [("first orders", 0), ("orders", 0)]);
}

/// Clients that get no answers violate no invariant, but the verdict must not read as a plain pass.
#[test]
fn a_verdict_says_that_clients_were_hardly_ever_answered() {
    let reported = |closes: u64| {
        let faults = [(closes, 100_000 - closes, Fault::Isolate(STORE))];
        let simulated = campaign(&Plan { stormy: 100.s(), ..plan(&faults) }, Campaign::new(3, 1));
        assert!(simulated.verdict.holds(), "{}", simulated.verdict);
        let of_clients = simulated.untested.into_iter().filter(|said| said.contains("clients"));
        of_clients.collect::<Vec<String>>()
    };
    let expected = "in 3 of 3 runs clients were answered in less than a tenth of the seconds in \
                    which they waited";
    assert_eq!(reported(5_000), [expected]);
    assert_eq!(reported(50_000), [""; 0], "half of the time they were");
}

fn campaign(plan: &Plan, campaign: Campaign) -> Simulation<Shop> {
    let campaign = Campaign { plans: Plans::Given(Box::new(plan.clone())), ..campaign };
    simulate(&shop(), &campaign, &mut Undisturbed).expect("a valid scenario")
}

#[test]
fn runs_add_up_to_the_same_measures_for_any_number_of_threads() {
    let made = |threads, first, runs| {
        let campaign = Campaign { threads, first, ..Campaign::new(runs, 3) };
        simulate(&shop(), &campaign, &mut Undisturbed).expect("a valid scenario").measures
    };
    let whole = made(1, 0, 100);
    assert_eq!(made(3, 0, 100), whole);
    assert_eq!(made(1, 0, 40).answered + made(2, 40, 60).answered, whole.answered);
    let stormy = Slice::sum(&whole.stormy);
    assert!(stormy.served > 0 && stormy.served < stormy.wanted, "{stormy:?}");
    assert_eq!(whole.latency.count(), whole.answered);
}

#[test]
fn clients_that_do_not_wait_are_not_measured() {
    let mut scenario = shop();
    scenario.storm.answered = None;
    scenario.storm.counts.clear();
    let simulated = simulate(&scenario, &Campaign::new(3, 1), &mut Undisturbed).expect("sense");
    assert!(simulated.tally.requests > 0);
    assert_eq!((simulated.measures.asked, simulated.measures.latency.count()), (0, 0));
    assert_eq!(Measured::of(&scenario.storm, &simulated.measures), None);
    assert_eq!(Span::ZERO, simulated.measures.latency.most());
}
