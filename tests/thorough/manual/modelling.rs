//! The examples of the manual's pages on modelling, simulation, fault plans and regression tests.

use splitbrain::play::StateView;
use splitbrain::settings::Clocks;
use splitbrain::simulate::{Plan, SimulationConfig};
use splitbrain::testing::SimulationOptions;
use splitbrain::{Act, ClientId, Disk, Faults, Goal, Invariant, InvariantResult, NodeId, Nothing};
use splitbrain::{Observed, Outbox, Protocol, Scenario, Step, To, Units, data, violated};

#[data(Saved)]
struct Store {
    syncs: bool,
}

impl Protocol for Store {
    type State = Disk<u8>;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = u8;
    type Event = u8;

    fn start(&self, _: &mut Outbox<Self>) -> Disk<u8> {
        Disk::new()
    }

    fn on_message(&self, _: &mut Disk<u8>, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_input(&self, disk: &mut Disk<u8>, value: u8, out: &mut Outbox<Self>) {
        out.persist(disk, value);
        if self.syncs {
            out.sync(disk);
        }
        out.emit(value); // The acknowledgement.
    }

    fn restart(&self, crashed: &Disk<u8>, out: &mut Outbox<Self>) -> Disk<u8> {
        let mut disk = out.recover(crashed);
        disk.truncate(disk.readable().count()); // Removes a torn record.
        disk
    }
}

fn durable(acknowledged: &mut usize, observed: &Observed<'_, Store>) -> InvariantResult {
    match observed {
        Observed::Event { .. } => *acknowledged += 1,
        Observed::Restart { state, .. } if state.len() < *acknowledged => {
            return violated("a write is lost");
        }
        _ => {}
    }
    Ok(())
}

fn store(syncs: bool) -> Scenario<Store> {
    Scenario::new("store", Store { syncs }, 1)
        .client([(To::Any, 1), (To::Any, 2)])
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .invariant(Invariant::history("durable", "Acknowledged writes survive.", 0, durable))
}

#[test]
fn a_write_must_be_synced() {
    store(true).explore().assert_holds();
    let lost = store(false).explore();
    assert_eq!(lost.assert_violates("durable").length(), 3);
    test_support::golden::pin(&lost.render().unwrap().steps[2].label);
}

#[test]
fn a_prefix_skips_earlier_states() {
    let write = Step::new(NodeId(0), Act::Input { client: ClientId(0), input: 1 });
    let checked = store(true).after("one write", vec![write]).explore();
    checked.assert_holds();
    assert!(checked.covered.states < store(true).explore().covered.states);
}

#[test]
fn a_progress_goal_is_reached() {
    let scenario = store(true);
    let progress = Goal::event("acknowledged", "A write is acknowledged.", |_| true);
    let config = SimulationConfig::default().lasts(10.s(), 20.s()).progress(progress);
    scenario.simulation(config).simulate(100, 1).assert_holds();
}

#[test]
fn a_known_violation_does_not_end_the_simulation() {
    let scenario = store(false);
    let options = SimulationOptions::new(100, 1).known_violation("durable", "is lost");
    scenario.simulate_using(&options).assert_holds_except_known();
    assert!(!scenario.simulate_using(&options).verdict.holds());
}

#[test]
fn a_fix_is_accepted() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("lost.json");
    store(false).explore().assert_violates("durable").save(&path).unwrap();
    let scenario = store(true);

    use splitbrain::testing::{CheckOptions, assert_fixed_with};

    let options = CheckOptions::new().budget(0.01).accept_sample();
    assert_fixed_with(folder, &[scenario], options); // `folder` is a path, such as "tests/saved".
}

const HOLDER: NodeId = NodeId(0);
const SUCCESSOR: NodeId = NodeId(1);
const EXPIRY: u64 = 2;

#[data(Saved)]
struct Lease {
    margin: u64,
}

impl Protocol for Lease {
    type State = ();
    type Message = Nothing;
    type Timer = Nothing;
    type Input = u8;
    type Event = u8;

    fn start(&self, _: &mut Outbox<Self>) {}

    fn on_message(&self, _: &mut (), _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_input(&self, _: &mut (), value: u8, out: &mut Outbox<Self>) {
        let now = out.now();
        let may_write = if out.me() == HOLDER { now < EXPIRY } else { now >= EXPIRY + self.margin };
        if may_write {
            out.emit(value);
        }
    }

    fn visualize(&self, _: &(), _: &mut StateView) {
        assert!(self.margin > 0, "a faulty view");
    }
}

fn in_order(has_taken_over: &mut bool, observed: &Observed<'_, Lease>) -> InvariantResult {
    match observed {
        Observed::Event { node: SUCCESSOR, .. } => *has_taken_over = true,
        Observed::Event { .. } if *has_taken_over => return violated("the old holder writes"),
        _ => {}
    }
    Ok(())
}

fn lease(margin: u64) -> Scenario<Lease> {
    Scenario::new("lease", Lease { margin }, 2)
        .clocks(Clocks { of: vec![HOLDER, SUCCESSOR], until: 4, apart: 1, tick: 100.ms() })
        .client([(To::Node(HOLDER), 1)])
        .client([(To::Node(SUCCESSOR), 2)])
        .invariant(Invariant::history("in-order", "Leases do not overlap.", false, in_order))
        .goal(Goal::event("taken-over", "The successor writes.", |value| *value == 2))
}

#[test]
fn the_margin_must_cover_the_skew() {
    lease(1).explore().assert_holds();
    lease(0).explore().assert_violates("in-order");
}

#[test]
fn a_view_that_panics_does_not_hide_the_violation() {
    let message = test_support::golden::panic_message(|| lease(0).explore().assert_holds());
    assert!(message.contains("in-order"), "{message}");
}

const MONITOR: NodeId = NodeId(0);
const TARGET: NodeId = NodeId(1);

/// The monitor pings the target, and suspects it after a timeout or a report.
#[data(Saved)]
struct Detector;

#[data(Saved)]
struct Suspect;

impl Protocol for Detector {
    type State = bool;
    type Message = ();
    type Timer = Suspect;
    type Input = Suspect;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> bool {
        if out.me() == MONITOR {
            out.send(TARGET, ());
            out.set_timer(Suspect, 1.s());
        }
        false
    }

    fn on_message(&self, _: &mut bool, from: NodeId, _: (), out: &mut Outbox<Self>) {
        if from == MONITOR { out.send(from, ()) } else { out.cancel_timer(Suspect) }
    }

    fn on_timeout(&self, suspects: &mut bool, _: Suspect, _: &mut Outbox<Self>) {
        *suspects = true;
    }

    fn on_input(&self, suspects: &mut bool, _: Suspect, _: &mut Outbox<Self>) {
        *suspects = true;
    }
}

fn detector() -> Scenario<Detector> {
    let accurate = Invariant::nodes("accurate", "No live node is suspected.", |_, nodes| {
        if nodes[0].state && nodes[1].up { violated("n1 is up") } else { Ok(()) }
    });
    Scenario::new("detector", Detector, 2).invariant(accurate)
}

fn timely() -> Scenario<Detector> {
    detector().timers_wait_for(
        "a round trip is faster than the timeout",
        |timer| *timer == Suspect,
        |node, in_flight| in_flight.from == node || in_flight.to == node,
    )
}

#[test]
fn a_timeout_is_accurate_only_under_a_timing_assumption() {
    detector().explore().assert_violates("accurate");
    timely().explore().assert_holds();
}

#[test]
fn a_guard_makes_a_failure_detector_perfect() {
    timely().client([(To::Node(MONITOR), Suspect)]).explore().assert_violates("accurate");
    timely()
        .faults(Faults { crashes: 1, ..Faults::NONE })
        .client([(To::Node(MONITOR), Suspect)])
        .input_guard_about(|_report| TARGET, |_report, target| !target.up)
        .goal(Goal::node("suspected", "A crash is reported.", |node| node.state))
        .explore()
        .assert_holds();
}

#[test]
fn a_test_can_script_a_partition() {
    let scenario = detector();
    let text = r#"
        stormy = "5s"
        faults = [{ at = "0s", lasts = "2s", fault = { isolate = "n1" } }]
    "#;
    let plan = Plan::from_toml_for(text, &scenario).unwrap();
    let checked = scenario.simulate_using(&SimulationOptions::new(100, 1).plan(plan));
    checked.assert_violates("accurate");

    // Sampled plans have pauses, so only the written one lets this pass.
    scenario.simulate(100, 1).assert_violates("accurate");
    let late = Plan::from_toml_for(&text.replace("0s", "1s"), &scenario).unwrap();
    scenario.simulate_using(&SimulationOptions::new(100, 1).plan(late.clone())).assert_holds();

    // The report gives the plan's length, and not that of sampled fault phases.
    let no_runs = SimulationOptions::new(0, 1).plan(late);
    test_support::golden::pin_panic(|| scenario.simulate_using(&no_runs).assert_holds());
}

#[test]
fn a_plan_for_another_cluster_is_refused() {
    let text = "stormy = '5s'\nfaults = [{ at = '0s', lasts = '2s', fault = { isolate = 'n7' } }]";
    let options = SimulationOptions::new(1, 1).plan(Plan::from_toml(text).unwrap());
    test_support::golden::pin_panic(|| drop(store(true).simulate_using(&options)));
}

/// The examples of `docs/recipes.md`.
mod recipes {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;

    fn synced() -> Invariant<Store> {
        Invariant::<Store>::nodes("synced", "Acknowledged writes are on disk.", |_, nodes| {
            let disk = &nodes[0].state;
            if disk.synced() < disk.len() { violated("a write is not synced") } else { Ok(()) }
        })
    }

    #[test]
    fn an_invariant_on_states_needs_no_crash_to_find_a_missing_sync() {
        let scenario = store(false).faults(Faults::NONE);
        scenario.explore().assert_holds();
        assert_eq!(scenario.invariant(synced()).explore().assert_violates("synced").length(), 1);
        store(true).invariant(synced()).explore().assert_holds();
    }

    const SERVER: NodeId = NodeId(0);
    const WORKER: NodeId = NodeId(1);
    const CORRECT: Jobs = Jobs { ttl: 4, max_age: Some(2), keeps_counter: true };

    /// A worker submits jobs, and retries each once. The server deduplicates them for `ttl` ticks.
    #[data(Saved)]
    struct Jobs {
        ttl: u64,
        /// The most ticks that are assumed to pass between a first attempt and the arrival of any.
        max_age: Option<u64>,
        keeps_counter: bool,
    }

    #[data(Default)]
    struct State {
        server: Server,
        worker: Worker,
    }

    #[data(Default)]
    struct Server {
        expiries: BTreeMap<RequestId, u64>,
    }

    #[data(Default)]
    struct Worker {
        counter: u64,
        pending: Option<Request>,
    }

    #[data(Copy, Saved)]
    struct RequestId {
        worker: NodeId,
        number: u64,
    }

    #[data(Copy, Saved)]
    struct Request {
        id: RequestId,
        job: u8,
        first_sent: u64,
    }

    #[data(Saved)]
    enum Message {
        Run(Request),
        Done(RequestId),
    }

    #[data(Saved)]
    struct Retry;

    #[data]
    enum Event {
        Ran(u8),
        Acknowledged(u8),
        Expired,
    }

    impl Server {
        fn run(&mut self, config: &Jobs, request: Request, out: &mut Outbox<Jobs>) {
            let now = out.now();
            if config.max_age.is_some_and(|max_age| now > request.first_sent + max_age) {
                return; // Assumed not to happen. The real server has no such test.
            }

            if self.expiries.values().any(|expiry| *expiry <= now) {
                self.expiries.retain(|_, expiry| now < *expiry);
                out.emit(Event::Expired);
            }

            self.expiries.entry(request.id).or_insert_with(|| {
                out.emit(Event::Ran(request.job));
                now + config.ttl
            });
            out.send(request.id.worker, Message::Done(request.id));
        }
    }

    impl Worker {
        fn submit(&mut self, job: u8, out: &mut Outbox<Jobs>) {
            self.counter += 1;
            let id = RequestId { worker: out.me(), number: self.counter };
            let request = Request { id, job, first_sent: out.now() };
            self.pending = Some(request);
            out.send(SERVER, Message::Run(request));
            out.set_timer(Retry, 50.s());
        }

        fn finish(&mut self, id: RequestId, out: &mut Outbox<Jobs>) {
            if let Some(request) = self.pending.take_if(|request| request.id == id) {
                out.cancel_timer(Retry);
                out.emit(Event::Acknowledged(request.job));
            }
        }
    }

    impl Protocol for Jobs {
        type State = State;
        type Message = Message;
        type Timer = Retry;
        type Input = u8;
        type Event = Event;

        fn start(&self, _: &mut Outbox<Self>) -> State {
            State::default()
        }

        fn on_message(&self, me: &mut State, _: NodeId, msg: Message, out: &mut Outbox<Self>) {
            match msg {
                Message::Run(request) => me.server.run(self, request, out),
                Message::Done(id) => me.worker.finish(id, out),
            }
        }

        fn accepts(&self, node: NodeId, me: &State, _: &u8) -> bool {
            node != SERVER && me.worker.pending.is_none()
        }

        fn on_input(&self, me: &mut State, job: u8, out: &mut Outbox<Self>) {
            me.worker.submit(job, out);
        }

        fn on_timeout(&self, me: &mut State, _: Retry, out: &mut Outbox<Self>) {
            out.send(SERVER, Message::Run(me.worker.pending.expect("a request to retry")));
        }

        fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
            if !self.keeps_counter {
                return self.start(out);
            }
            let worker = Worker { counter: crashed.worker.counter, ..Worker::default() };
            State { worker, ..crashed.clone() }
        }
    }

    fn runs_once(ran: &mut BTreeSet<u8>, observed: &Observed<'_, Jobs>) -> InvariantResult {
        let Observed::Event { event, .. } = observed else { return Ok(()) };
        match event {
            Event::Ran(job) if !ran.insert(*job) => violated("a job runs twice"),
            Event::Acknowledged(job) if !ran.contains(job) => violated("a job is skipped"),
            _ => Ok(()),
        }
    }

    fn jobs(protocol: Jobs) -> Scenario<Jobs> {
        Scenario::new("jobs", protocol, 2)
            .client([(To::Node(WORKER), 1), (To::Node(WORKER), 2)])
            .faults(Faults { crashes: 1, restarts: 1, drops: 1, ..Faults::NONE })
            .may_crash([WORKER])
            .invariant(Invariant::history("once", "A job runs once.", BTreeSet::new(), runs_once))
            .clocks(Clocks { of: vec![SERVER, WORKER], until: 5, apart: 1, tick: 900.s() })
            .goal(Goal::event("expired", "An id expires.", |event| *event == Event::Expired))
    }

    #[track_caller]
    fn assert_fails(scenario: Scenario<Jobs>, reason: &str) {
        let verdict = scenario.explore().verdict.to_string();
        assert!(verdict.contains(reason), "{verdict}");
    }

    #[test]
    fn an_id_is_reused_if_its_counter_is_lost() {
        assert_fails(jobs(Jobs { keeps_counter: false, ..CORRECT }), "a job is skipped");
    }

    #[test]
    fn a_ttl_outlasts_a_retry_only_under_the_assumption() {
        jobs(CORRECT).check().assert_holds();
        assert_fails(jobs(Jobs { max_age: None, ..CORRECT }), "a job runs twice");
    }

    #[test]
    fn the_ttl_must_exceed_the_age_and_the_skew() {
        assert_fails(jobs(Jobs { ttl: 3, ..CORRECT }), "a job runs twice");
    }
}
