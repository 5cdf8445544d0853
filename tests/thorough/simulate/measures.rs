//! Client-side measurements of runs with explicit plans.

use splitbrain::simulate::{
    Campaign, Fault, FaultKinds, Measured, Measures, Plan, Plans, Simulation, SimulationConfig,
    Slice, Workload, run,
};
use splitbrain::{
    ClientId, Goal, NodeId, Nothing, Observed, Outbox, Protocol, Scenario, Span, To, Units, data,
};
use test_support::engine::{run_campaign, simulate_runs};
use test_support::golden::pin_lines;
use test_support::protocols::executed::with_faults;

/// A counter that takes requests from clients, and a store that has the answers.
#[data(Saved)]
pub struct Shop;

/// A client and its request number.
#[data(Copy, Saved)]
pub struct Order(u8, u32);

/// An order was answered.
#[data(Copy)]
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
    let config = SimulationConfig::default()
        .fault_kinds(FaultKinds { partitions: true, loss: true, ..FaultKinds::NONE })
        .clients(2, |_, ClientId(client), k| Some((To::Node(COUNTER), Order(client, k))))
        .answered(|Served(Order(client, k))| Some((ClientId(*client), *k)))
        .counts("first orders", |Served(Order(_, k))| *k == 0)
        .counts("orders", |_| true)
        .lasts(10.s(), 5.s());
    Scenario::new("shop", Shop, 2).simulation(config).goal(Goal::seen(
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
    let measures = measured(&plan(&[]));
    assert!(measures.asked > 100, "{}", measures.asked);
    assert!(measures.asked - measures.answered <= 2, "what is open at the end");
    let percentile = |of| measures.latency.at_most(of).expect("there are some");
    assert_eq!(
        (percentile(0), percentile(50_000), percentile(100_000)),
        (20.ms(), 20.ms(), 20.ms())
    );
    assert_eq!(served(&measures.stormy), [(1, 1); 10]);
    assert!(measures.healed.is_empty(), "there is no such phase");
    // One message to the store and one back, plus those of retried requests.
    assert!(measures.sent >= 2 * measures.answered, "{} for {}", measures.sent, measures.answered);
    assert_eq!(measures.counts[0], 2, "each client's first");
    assert!(measures.counts[1] >= measures.answered, "{:?}", measures.counts);
}

#[test]
fn the_shop_is_unavailable_while_the_store_is_cut_off() {
    let measures = measured(&plan(&[(2_000, 4_000, Fault::Isolate(STORE))]));
    let expected = [(1, 1), (1, 1), (1, 0), (1, 0), (1, 0), (1, 0), (1, 1), (1, 1), (1, 1), (1, 1)];
    assert_eq!(served(&measures.stormy), expected);
    assert!(measures.latency.most() > 3_500.ms(), "who waited since: {}", measures.latency.most());
    assert!(measures.latency.at_most(50_000) < Some(21.ms()), "most waited as ever");
    // A client that arrives while the counter is paused waits, although its request is not
    // accepted.
    let closed = measured(&plan(&[(2_000, 4_000, Fault::Pause(COUNTER))]));
    assert_eq!(served(&closed.stormy)[2..5], [(1, 0), (1, 0), (1, 0)]);
}

#[test]
fn an_abandoned_request_is_not_counted_as_answered() {
    let gives_up = Plan {
        workload: Workload { clients: 2, think: 50.ms(), gives_up: 3, ..Workload::default() },
        ..plan(&[(0, 10_000, Fault::Isolate(STORE))])
    };
    let measures = measured(&gives_up);
    assert_eq!(
        (measures.given_up, measures.answered, measures.asked),
        (6, 0, 8),
        "three each, and one open"
    );
    assert_eq!(measures.latency.count(), 0);
    let simulated = campaign(&gives_up, Campaign::new(3, 1));
    let report =
        Measured::of(shop().simulation_config(), &simulated.measures).expect("it is measured");
    let requests = report.requests.expect("clients wait");
    assert_eq!((requests.given_up, requests.answered), (18, 0));
    assert_eq!((requests.latency, requests.tenths_of_messages_each), (None, None));
    assert_eq!(report.counts, [("first orders", 0), ("orders", 0)]);
}

/// Clients that get no answers violate no invariant, but the verdict must not read as a plain pass.
#[test]
fn a_verdict_says_that_clients_were_hardly_ever_answered() {
    let report = |closes: u64| {
        let faults = [(closes, 100_000 - closes, Fault::Isolate(STORE))];
        let simulated = campaign(&Plan { stormy: 100.s(), ..plan(&faults) }, Campaign::new(3, 1));
        assert!(simulated.verdict.holds(), "{}", simulated.verdict);
        simulated.untested
    };
    pin_lines(&report(5_000));
    // Here they were answered half of the time.
    pin_lines(&report(50_000));
}

fn campaign(plan: &Plan, campaign: Campaign) -> Simulation<Shop> {
    let campaign = Campaign { plans: Plans::Given(Box::new(plan.clone())), ..campaign };
    run_campaign(&shop(), &campaign)
}

#[test]
fn runs_add_up_to_the_same_measures_for_any_number_of_threads() {
    let measure = |threads, first, runs| {
        let campaign = Campaign { threads, first, ..Campaign::new(runs, 3) };
        run_campaign(&shop(), &campaign).measures
    };
    let whole = measure(1, 0, 100);
    assert_eq!(measure(3, 0, 100), whole);
    assert_eq!(measure(1, 0, 40).answered + measure(2, 40, 60).answered, whole.answered);
    let fault_phase = Slice::sum(&whole.stormy);
    assert!(fault_phase.served > 0 && fault_phase.served < fault_phase.wanted, "{fault_phase:?}");
    assert_eq!(whole.latency.count(), whole.answered);
}

#[test]
fn clients_that_do_not_wait_are_not_measured() {
    let mut scenario = shop();
    scenario.simulation_config_mut().answered = None;
    scenario.simulation_config_mut().counts.clear();
    let simulated = simulate_runs(&scenario, 3);
    assert!(simulated.tally.requests > 0);
    assert_eq!((simulated.measures.asked, simulated.measures.latency.count()), (0, 0));
    assert_eq!(Measured::of(scenario.simulation_config(), &simulated.measures), None);
    assert_eq!(Span::ZERO, simulated.measures.latency.most());
}
