//! Protocols in which two features meet, each with a similar one that lacks one of the features.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use splitbrain::Omission;
use splitbrain::engine::Saved;
use splitbrain::explore::ExploreOptions;
use splitbrain::report::Note;
use splitbrain::settings::TimerBound::Times;
use splitbrain::simulate::{Campaign, MinAvailable, SimulationConfig, simulate};
use splitbrain::testing::{CheckOptions, Checked, assert_fixed_with, assert_reproduces};
use splitbrain::{
    Faults, Invariant, Links, NodeId, Nodes, Nothing, Obligations, Observed, Outbox, Protocol,
};
use splitbrain::{RecoveryConfig, Scenario, Terms, To, Units, Verdict, data, violated};
use test_support::engine::{Saver, run_campaign};
use test_support::golden::{pin, pin_case};

const N0: NodeId = NodeId(0);
const N1: NodeId = NodeId(1);
const N2: NodeId = NodeId(2);
const N3: NodeId = NodeId(3);

#[data(Saved, Copy)]
enum Input {
    Request,
    Suspect,
}

#[data(Saved, Copy)]
enum Message {
    Ask,
    Reply,
    Beat,
}

/// A request opens the obligation, and any event closes it.
fn answered<P: Protocol<Input = Input>>() -> Invariant<P> {
    let track = |open: &mut Obligations<()>, seen: &Observed<'_, P>| match seen {
        Observed::Input { input: Input::Request, .. } => open.open(()),
        Observed::Event { .. } => open.close(&()),
        _ => {}
    };
    Invariant::responds("answered", "The request is answered.", RecoveryConfig::default(), track)
}

fn one_request<P: Protocol<Input = Input>>(protocol: P, nodes: usize) -> Scenario<P> {
    Scenario::new("case", protocol, nodes)
        .client([(To::Node(N0), Input::Request)])
        .invariant(answered())
}

#[track_caller]
fn assert_no_pass<P: Saved>(checked: Checked<P>) {
    assert!(
        !checked.verdict.holds(),
        "false pass: {}\n{:?}",
        checked.verdict,
        checked.facts().notes
    );
}

/// n0 forwards one request at a time to n1, or to n2 after a failover, which loses the request.
#[data(Saved)]
struct Proxy;

#[data(Default)]
struct ProxyState {
    busy: bool,
    failed_over: bool,
}

impl Protocol for Proxy {
    type State = ProxyState;
    type Message = Message;
    type Timer = Nothing;
    type Input = Input;
    type Event = ();

    fn start(&self, _: &mut Outbox<Self>) -> ProxyState {
        ProxyState::default()
    }
    fn accepts(&self, _: NodeId, state: &ProxyState, input: &Input) -> bool {
        *input == Input::Suspect || !state.busy
    }
    fn on_input(&self, state: &mut ProxyState, input: Input, out: &mut Outbox<Self>) {
        state.busy = input == Input::Request;
        match input {
            Input::Request => out.send(if state.failed_over { N2 } else { N1 }, Message::Ask),
            Input::Suspect => state.failed_over = true,
        }
    }
    fn on_message(
        &self,
        state: &mut ProxyState,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        if message == Message::Ask {
            return out.send(from, Message::Reply);
        }
        state.busy = false;
        out.emit(());
    }
}

fn with_detector<P: Protocol<Input = Input>>(
    s: Scenario<P>,
    subject: fn(&Input) -> NodeId,
) -> Scenario<P> {
    s.client([(To::Node(N0), Input::Suspect)])
        .faults(Faults { crashes: 1, ..Faults::NONE })
        .may_crash([N1])
        .input_guard_about(subject, |input, node| *input == Input::Request || !node.up)
}

fn reports_only(input: &Input) -> NodeId {
    if *input == Input::Suspect { N1 } else { N0 }
}

#[test]
fn a_failure_detector_does_not_repeat_ordinary_requests() {
    // The guard admits a request whatever its subject is, so both scenarios have the same runs.
    with_detector(one_request(Proxy, 3), reports_only).check().assert_violates("answered");
    with_detector(one_request(Proxy, 3), |_| N1).check().assert_violates("answered");
}

/// n0 sends its pending request to n2 on each report, but does not remember the report.
/// n3 is a gateway that passes a request on to n0.
#[data(Saved)]
struct Forgetful;

impl Protocol for Forgetful {
    type State = bool;
    type Message = Message;
    type Timer = Nothing;
    type Input = Input;
    type Event = ();

    fn start(&self, _: &mut Outbox<Self>) -> bool {
        false
    }
    fn on_input(&self, pending: &mut bool, input: Input, out: &mut Outbox<Self>) {
        match input {
            Input::Request if out.me() == N3 => out.send(N0, Message::Ask),
            Input::Request => {
                *pending = true;
                out.send(N1, Message::Ask);
            }
            Input::Suspect if *pending => out.send(N2, Message::Ask),
            Input::Suspect => {}
        }
    }
    fn on_message(&self, pending: &mut bool, _: NodeId, _: Message, out: &mut Outbox<Self>) {
        if out.me() == N0 { self.on_input(pending, Input::Request, out) } else { out.emit(()) }
    }
}

#[test]
fn a_detector_keeps_reporting() {
    for entry in [N0, N3] {
        let s = Scenario::new("case", Forgetful, 4).client([(To::Node(entry), Input::Request)]);
        with_detector(s.invariant(answered()), reports_only).check().assert_holds();
    }
}

/// n0 has a bit for each node that was reported.
#[data(Saved, Copy)]
enum Listener {
    RefusesRepeats,
    /// Three of four reports make it forget the node for 100 ms.
    Flickers,
}

impl Protocol for Listener {
    type State = u8;
    type Message = Nothing;
    type Timer = u8;
    type Input = NodeId;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> u8 {
        0
    }
    fn accepts(&self, _: NodeId, reported: &u8, node: &NodeId) -> bool {
        *self == Listener::Flickers || reported & node.0 == 0
    }
    fn on_input(&self, reported: &mut u8, node: NodeId, out: &mut Outbox<Self>) {
        *reported |= node.0;
        if *self == Listener::Flickers && out.sample(4) > 0 {
            *reported &= !node.0;
            out.set_timer(node.0, 100.ms());
        }
    }
    fn on_timeout(&self, reported: &mut u8, bit: u8, _: &mut Outbox<Self>) {
        *reported |= bit;
    }
    fn on_message(&self, _: &mut u8, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
}

fn listener(listener: Listener) -> Scenario<Listener> {
    let knows = Invariant::<Listener>::stabilizes(
        "knows",
        "n0 knows of each crash.",
        RecoveryConfig::default(),
        2.s(),
        |_, nodes| {
            let is_known = |node: &NodeId| nodes[node.index()].up || nodes[0].state & node.0 != 0;
            if [N1, N2].iter().all(is_known) { Ok(()) } else { violated("a crash is unknown") }
        },
    );
    Scenario::new("case", listener, 3)
        .client([(To::Node(N0), N1), (To::Node(N0), N2)])
        .faults(Faults { crashes: 2, ..Faults::NONE })
        .may_crash([N1, N2])
        .input_guard_about(|node| *node, |_, node| !node.up)
        .invariant(knows)
}

#[test]
fn a_refused_report_blocks_no_other_on_fifo_links() {
    listener(Listener::RefusesRepeats).explore().assert_holds();
    listener(Listener::RefusesRepeats).links(Links::Fifo).explore().assert_holds();
}

#[test]
fn a_simulation_repeats_a_report_whose_effect_is_random() {
    listener(Listener::Flickers).simulate(30, 1).assert_violates("knows");
}

/// Every node but n0 ticks each 100 ms, and n1 sends a heartbeat on every second tick. n0 retries
/// a request after 300 ms, but each heartbeat restarts that timer. So it never retries.
#[data(Saved)]
struct Starved;

impl Protocol for Starved {
    type State = bool;
    type Message = Message;
    type Timer = ();
    type Input = Input;
    type Event = ();

    fn start(&self, out: &mut Outbox<Self>) -> bool {
        if out.me() != N0 {
            out.set_timer((), 100.ms());
        }
        false
    }
    fn on_input(&self, pending: &mut bool, _: Input, out: &mut Outbox<Self>) {
        *pending = true;
        self.on_timeout(pending, (), out);
    }
    fn on_timeout(&self, is_odd: &mut bool, (): (), out: &mut Outbox<Self>) {
        out.set_timer((), if out.me() == N0 { 300.ms() } else { 100.ms() });
        if out.me() == N0 {
            out.send(N1, Message::Ask);
        } else if out.me() == N1 && std::mem::replace(is_odd, !*is_odd) {
            out.send(N0, Message::Beat);
        }
    }
    fn on_message(
        &self,
        pending: &mut bool,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match message {
            Message::Ask => out.send(from, Message::Reply),
            Message::Beat if *pending => out.set_timer((), 300.ms()),
            Message::Beat => {}
            Message::Reply => {
                *pending = false;
                out.cancel_timer(());
                out.emit(());
            }
        }
    }
}

#[test]
fn idle_nodes_do_not_force_a_timer_to_fire_early() {
    let cluster = |nodes| {
        one_request(Starved, nodes).faults(Faults { drops: 1, ..Faults::NONE }).timer(
            "all",
            |_| true,
            Times(3),
        )
    };
    cluster(3).check().assert_violates("answered");
    let idle = Invariant::<Starved>::stabilizes(
        "idle",
        "n0 is idle.",
        RecoveryConfig::default(),
        2.s(),
        |_, nodes| {
            if nodes[0].state { violated("n0 waits") } else { Ok(()) }
        },
    );
    cluster(4)
        .invariant(idle)
        .explore_using(&ExploreOptions::new().only("idle"))
        .assert_violates("idle");
    pin(&cluster(4).explore().diagram().unwrap().to_text());
    for nodes in [4, 5] {
        cluster(nodes).check().assert_violates("answered");
        cluster(nodes).simulate(100, 1).assert_violates("answered");
    }
}

/// Both nodes tick. n0 is done after `ticks` timeouts in a row without a heartbeat of n1.
#[data(Saved)]
struct Watchdog {
    millis: [u64; 2],
    ticks: u8,
    beats: bool,
}

impl Protocol for Watchdog {
    type State = u8;
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        out.set_timer((), self.millis[out.me().index()].ms());
        0
    }
    fn on_timeout(&self, ticks: &mut u8, (): (), out: &mut Outbox<Self>) {
        self.start(out);
        if out.me() == N0 {
            *ticks = self.ticks.min(*ticks + 1);
        } else if self.beats {
            out.send(N0, ());
        }
    }
    fn on_message(&self, ticks: &mut u8, _: NodeId, (): (), _: &mut Outbox<Self>) {
        *ticks = 0;
    }
}

fn watchdog(millis: [u64; 2], ticks: u8, beats: bool) -> Scenario<Watchdog> {
    let done = Invariant::<Watchdog>::recovers(
        "done",
        "n0 is done.",
        RecoveryConfig::default(),
        |watchdog, nodes| {
            if nodes[0].state == watchdog.ticks { Ok(()) } else { violated("n0 waits") }
        },
    );
    Scenario::new("case", Watchdog { millis, ticks, beats }, 2)
        .timer("all", |_| true, Times(2))
        .invariant(done)
}

#[test]
#[ignore = "slow"]
fn a_timer_that_is_far_longer_than_another_needs_no_large_search() {
    let scenario = watchdog([3_600_000, 10], 2, false);
    scenario.explore_using(&ExploreOptions::new().states(20_000)).assert_holds();
    scenario.simulate(1, 1).assert_holds();
}

#[test]
fn a_run_that_needs_timers_to_drift_is_no_violation() {
    for (heartbeat, needs_drift) in [(150, false), (1_000, true)] {
        let checked = watchdog([100, heartbeat], 3, true).explore();
        assert_eq!(checked.verdict.holds(), needs_drift, "{}", checked.verdict);
        assert_eq!(checked.counterexample.is_none(), needs_drift);
        assert_eq!(checked.facts().notes.contains(&Note::ReliesOnDelays("done")), needs_drift);
    }
}

/// n0 sends a request only `tries` times, although its timer goes on. It counts up to `cap`.
#[data(Saved)]
struct GivesUp {
    tries: u32,
    cap: u32,
}

impl Protocol for GivesUp {
    type State = u32;
    type Message = Message;
    type Timer = ();
    type Input = Input;
    type Event = ();

    fn start(&self, _: &mut Outbox<Self>) -> u32 {
        0
    }
    fn on_input(&self, attempts: &mut u32, _: Input, out: &mut Outbox<Self>) {
        *attempts = 0;
        self.on_timeout(attempts, (), out);
    }
    fn on_timeout(&self, attempts: &mut u32, (): (), out: &mut Outbox<Self>) {
        if *attempts < self.tries {
            out.send(N1, Message::Ask);
        }
        *attempts = self.cap.min(*attempts + 1);
        out.set_timer((), 200.ms());
    }
    fn on_message(&self, _: &mut u32, from: NodeId, message: Message, out: &mut Outbox<Self>) {
        if message == Message::Ask {
            return out.send(from, Message::Reply);
        }
        out.cancel_timer(());
        out.emit(());
    }
}

fn gives_up(tries: u32, cap: u32) -> Scenario<GivesUp> {
    one_request(GivesUp { tries, cap }, 2).faults(Faults { drops: 1, ..Faults::NONE }).timer(
        "all",
        |_| true,
        Times(2),
    )
}

#[test]
fn assert_fixed_does_not_pass_if_its_simulated_runs_never_recover() {
    let folder = tempfile::tempdir().unwrap();
    gives_up(3, 3)
        .check()
        .assert_violates("answered")
        .save(&folder.path().join("bug.json"))
        .unwrap();
    let is_fixed = |cap| {
        catch_unwind(AssertUnwindSafe(|| {
            assert_fixed_with(
                &folder,
                &[gives_up(5, cap)],
                CheckOptions::new().budget(0.02).states(20_000),
            )
        }))
        .is_ok()
    };
    assert!(!is_fixed(5));
    assert!(!is_fixed(u32::MAX), "assert_fixed passes");
}

#[test]
fn check_does_not_pass_if_its_simulated_runs_never_recover() {
    gives_up(3, 3).check().assert_violates("answered");
    assert_no_pass(gives_up(3, u32::MAX).simulate(100, 1));
    let checked = gives_up(3, u32::MAX).check();
    assert!(
        matches!(checked.facts().omitted[..], [Omission::Recovery { .. }]),
        "{}",
        checked.verdict
    );
    assert_eq!(checked.facts().undecided_runs.len(), 1);
}

#[test]
fn check_does_not_pass_if_its_simulation_cannot_inject_a_fault() {
    let scenario =
        gives_up(9, 1).faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE }).may_crash([N1]);
    let checked = scenario.check();
    checked.assert_holds();
    assert_eq!(checked.facts().caveats, [Note::NodesRestart]);
    let checked =
        scenario.simulation(SimulationConfig::default().keeps(MinAvailable::AtLeast(2))).check();
    assert!(
        matches!(checked.facts().omitted[..], [Omission::FaultNotInjected(_)]),
        "{}",
        checked.verdict
    );
}

#[test]
fn despite_loss_is_inconclusive_if_it_can_lose_nothing() {
    let unordered = Scenario::new("case", GivesUp { tries: 1, cap: 1 }, 2)
        .client([(To::Node(N0), Input::Request)])
        .invariant(answered().despite_loss());
    unordered.check().assert_violates("answered");
    let waiting = unordered.clone().timers_wait_for("no timer", |_| false, |_, _| false);
    for (name, scenario) in [("waiting", waiting), ("FIFO", unordered.links(Links::Fifo))] {
        let brief = splitbrain::testing::CheckOptions::new().budget(0.05);
        for checked in [scenario.check_using(&brief), scenario.explore(), scenario.simulate(5, 1)] {
            assert!(
                matches!(checked.facts().omitted[..], [Omission::FaultNotInjected(_)]),
                "{}",
                checked.verdict
            );
        }
        pin_case(name, &scenario.explore().facts().omitted[0]);
        scenario.clone().lost_only_when_down().check().assert_holds();
        scenario.faults(Faults { drops: 1, ..Faults::NONE }).check().assert_violates("answered");
    }
}

/// n0 answers one request, and then stays busy. The other nodes accept none.
#[data(Saved)]
struct StaysBusy;

impl Protocol for StaysBusy {
    type State = bool;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = Input;
    type Event = ();

    fn start(&self, out: &mut Outbox<Self>) -> bool {
        out.me() != N0
    }
    fn accepts(&self, _: NodeId, is_busy: &bool, _: &Input) -> bool {
        !is_busy
    }
    fn on_input(&self, is_busy: &mut bool, _: Input, out: &mut Outbox<Self>) {
        *is_busy = true;
        out.emit(());
    }
    fn on_message(&self, _: &mut bool, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
}

fn second_request(node: NodeId, input: Input) -> Scenario<StaysBusy> {
    Scenario::new("case", StaysBusy, 2)
        .client([(To::Node(N0), Input::Request), (To::Node(node), input)])
        .invariant(answered())
}

#[test]
fn a_request_that_no_run_accepts_is_named() {
    // A sample is vacuous only if the request would have opened an obligation.
    for (node, input, sampled) in
        [(N0, Input::Request, 4), (N0, Input::Suspect, 0), (N1, Input::Request, 0)]
    {
        // An obligation that is closed at once counts, also under a constraint.
        let scenario = second_request(node, input).node_constraint("any state", |_, _, _| true);
        let reference = scenario.explore_using(&ExploreOptions::new().reference());
        for (checked, exit_code) in
            [(scenario.check(), 4), (reference, 4), (scenario.simulate(5, 1), sampled)]
        {
            assert_eq!(checked.verdict.exit_code(), exit_code, "{}", checked.verdict);
            let [missed] = &checked.facts().missed[..] else { panic!("{checked}") };
            assert!(missed.to_string().contains(&format!("{input:?}")), "{missed}");
        }
    }
    pin(&second_request(N0, Input::Request).check().verdict);
}

#[test]
fn a_resumed_campaign_remembers_the_requests_that_no_run_accepted() {
    let (scenario, mut saver) = (second_request(N0, Input::Request), Saver::default());
    simulate(&scenario, &Campaign::new(2, 1), &mut saver).unwrap();
    let resumed = run_campaign(
        &scenario,
        &Campaign { from: Some(saver.state().into()), ..Campaign::new(4, 1) },
    );
    assert!(matches!(resumed.verdict, Verdict::Vacuous { .. }), "{}", resumed.verdict);
    assert!(resumed.marks.is_empty());
}

/// n1 ignores a request that it has served, but forgets that in a crash. It is live.
#[data(Saved)]
struct Dedup {
    claims: bool,
}

impl Protocol for Dedup {
    type State = bool;
    type Message = Message;
    type Timer = ();
    type Input = Input;
    type Event = ();

    fn start(&self, _: &mut Outbox<Self>) -> bool {
        false
    }
    fn on_input(&self, state: &mut bool, _: Input, out: &mut Outbox<Self>) {
        self.on_timeout(state, (), out);
    }
    fn on_timeout(&self, _: &mut bool, (): (), out: &mut Outbox<Self>) {
        if out.me() == N1 {
            return out.emit(());
        }
        out.send(N1, Message::Ask);
        out.set_timer((), 200.ms());
    }
    fn on_message(&self, served: &mut bool, _: NodeId, _: Message, out: &mut Outbox<Self>) {
        if !std::mem::replace(served, true) {
            out.set_timer((), 10.ms());
        }
    }
    fn ignores(&self, _: NodeId, served: &bool, _: NodeId, _: &Message) -> bool {
        self.claims && *served
    }
}

#[test]
fn a_false_claim_on_set_links_does_not_hang() {
    let scenario = |claims| {
        let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
        one_request(Dedup { claims }, 2).links(Links::Set).faults(faults).may_crash([N1])
    };
    scenario(false).explore().assert_holds();
    scenario(true)
        .explore_using(&ExploreOptions::new().reduce(false).time(Duration::from_secs(30)))
        .assert_holds();
}

/// n0 raises its ballot on each retry. n1 wrongly discards ballots above 3.
#[data(Saved)]
struct Ballots {
    declared: bool,
}

impl Protocol for Ballots {
    type State = u32;
    type Message = u32;
    type Timer = ();
    type Input = Input;
    type Event = ();

    fn start(&self, _: &mut Outbox<Self>) -> u32 {
        0
    }
    fn on_input(&self, ballot: &mut u32, _: Input, out: &mut Outbox<Self>) {
        *ballot = 1;
        out.send(N1, 1);
        out.set_timer((), 200.ms());
    }
    fn on_timeout(&self, ballot: &mut u32, (): (), out: &mut Outbox<Self>) {
        *ballot += 1;
        out.send(N1, *ballot);
        out.set_timer((), 200.ms());
    }
    fn on_message(&self, own: &mut u32, from: NodeId, ballot: u32, out: &mut Outbox<Self>) {
        if out.me() == N1 && ballot <= 3 {
            out.send(from, ballot);
        } else if ballot == *own {
            out.cancel_timer(());
            out.emit(());
        }
    }
    fn terms_in_state(&self, ballot: &mut u32, terms: &mut Terms<'_>) {
        self.terms_in_message(ballot, terms);
    }
    fn terms_in_message(&self, ballot: &mut u32, terms: &mut Terms<'_>) {
        if self.declared {
            terms.current(ballot);
        }
    }
}

#[test]
fn terms_that_the_main_search_has_reached_are_tested() {
    let scenario = |declared| {
        one_request(Ballots { declared }, 2)
            .faults(Faults { drops: 6, ..Faults::NONE })
            .timer("all", |_| true, Times(6))
            .timers_wait_for("a round trip is faster than the timeout", |_| true, |_, _| true)
    };
    assert_no_pass(scenario(false).explore());
    assert_no_pass(scenario(true).explore());
    assert_no_pass(scenario(true).check());
}

/// Each timeout wins the next ballot, and an input ends the leadership.
#[data(Saved)]
struct Wins;

impl Protocol for Wins {
    type State = (u32, bool);
    type Message = Nothing;
    type Timer = ();
    type Input = ();
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> (u32, bool) {
        out.set_timer((), 100.ms());
        (1, false)
    }
    fn on_input(&self, (_, leads): &mut (u32, bool), (): (), _: &mut Outbox<Self>) {
        *leads = false;
    }
    fn on_timeout(&self, state: &mut (u32, bool), (): (), out: &mut Outbox<Self>) {
        *state = (state.0 + 1, true);
        out.set_timer((), 100.ms());
    }
    fn on_message(&self, _: &mut (u32, bool), _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn terms_in_state(&self, (ballot, _): &mut (u32, bool), terms: &mut Terms<'_>) {
        terms.current(ballot);
    }
}

#[test]
fn a_predicate_sees_the_actual_terms() {
    for (max, exit_code) in [(u32::MAX, 0), (6, 3)] {
        let leads = move |_: &Wins, nodes: &Nodes<Wins>| {
            let (ballot, leads) = nodes[0].state;
            if leads && ballot <= max { Ok(()) } else { violated("nobody leads") }
        };
        let config = RecoveryConfig::default();
        for invariant in [
            Invariant::recovers_capturing("leads", "n0 leads.", config, leads),
            Invariant::stabilizes_capturing("leads", "n0 leads.", config, 1.s(), leads),
        ] {
            let scenario = Scenario::new("case", Wins, 1).client([(To::Any, ())]).timer(
                "all",
                |_| true,
                Times(5),
            );
            let verdict = scenario.invariant(invariant).explore().verdict;
            assert_eq!(verdict.exit_code(), exit_code, "{verdict}");
        }
    }
}

#[test]
fn an_obligation_that_opens_only_beyond_the_constraint_is_no_pass() {
    // It never sends the request.
    let scenario = gives_up(0, 1).faults(Faults { crashes: 1, ..Faults::NONE });
    scenario.explore().assert_violates("answered");
    let scenario = scenario.node_constraint("no attempts", |_, _, node| node.state < 1);
    for checked in [scenario.check(), scenario.simulate(20, 1)] {
        assert!(matches!(checked.verdict, Verdict::Vacuous { .. }), "{}", checked.verdict);
    }
}

/// n0 sends a heartbeat after 100, 200, 300 or 400 ms. n1 suspects it after 250 ms.
#[data(Saved)]
struct Jitter {
    samples: bool,
}

impl Protocol for Jitter {
    type State = bool;
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> bool {
        out.set_timer((), 100.ms());
        false
    }
    fn on_timeout(&self, suspects: &mut bool, (): (), out: &mut Outbox<Self>) {
        *suspects = out.me() == N1;
        if out.me() == N0 {
            let jitter = if self.samples { out.sample(4) } else { out.choose(4) };
            out.set_timer((), u64::from(100 + 100 * jitter).ms());
            out.send(N1, ());
        }
    }
    fn on_message(&self, suspects: &mut bool, _: NodeId, (): (), out: &mut Outbox<Self>) {
        *suspects = false;
        out.set_timer((), 250.ms());
    }
}

#[test]
fn a_simulation_takes_random_samples_after_faults_stop() {
    let scenario = |samples| {
        let trusted = Invariant::<Jitter>::stabilizes(
            "trusted",
            "n1 trusts n0.",
            RecoveryConfig::default(),
            10.s(),
            |_, nodes| {
                if nodes[1].state { violated("n1 suspects n0") } else { Ok(()) }
            },
        );
        Scenario::new("case", Jitter { samples }, 2)
            .timer("all", |_| true, Times(3))
            .invariant(trusted)
    };
    scenario(false).simulate(1, 1).assert_violates("trusted");
    scenario(true).check().assert_violates("trusted");
    scenario(true).simulate(100, 1).assert_violates("trusted");
}

/// All nodes tick. One that restarts after three ticks, or n0 after two, never serves again.
#[data(Saved)]
struct Compacts;

impl Protocol for Compacts {
    type State = (u8, bool);
    type Message = Nothing;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> (u8, bool) {
        self.restart(&(0, true), out)
    }
    fn restart(&self, &(ticks, _): &(u8, bool), out: &mut Outbox<Self>) -> (u8, bool) {
        out.set_timer((), 100.ms());
        (ticks, ticks < if out.me() == N0 { 2 } else { 3 })
    }
    fn on_timeout(&self, (ticks, _): &mut (u8, bool), (): (), out: &mut Outbox<Self>) {
        *ticks = 3.min(*ticks + 1);
        out.set_timer((), 100.ms());
    }
    fn on_message(&self, _: &mut (u8, bool), _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
}

#[test]
fn a_shrunk_counterexample_reproduces() {
    let scenario = Scenario::new("case", Compacts, 3)
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .timer("all", |_| true, Times(1))
        .invariant(Invariant::<Compacts>::recovers(
            "serves",
            "All serve.",
            RecoveryConfig::default(),
            |_, nodes| {
                if nodes.iter().all(|node| node.up && node.state.1) {
                    Ok(())
                } else {
                    violated("a node does not serve")
                }
            },
        ));
    let folder = tempfile::tempdir().unwrap();
    for seed in 1..=8 {
        let checked = scenario.check_using(&CheckOptions::new().seed(seed));
        checked
            .assert_violates("serves")
            .save(&folder.path().join(format!("{seed}.json")))
            .unwrap();
    }
    assert_reproduces(&folder, &[scenario]);
}

/// n0 asks n1 to stop, once. That is harmless unless n1 has restarted twice.
#[data(Saved)]
struct Stale;

impl Protocol for Stale {
    type State = (u8, bool);
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> (u8, bool) {
        if out.me() == N0 {
            out.send(N1, ());
        }
        (0, true)
    }
    fn restart(&self, (lives, _): &(u8, bool), out: &mut Outbox<Self>) -> (u8, bool) {
        out.set_timer((), 100.ms());
        (2.min(lives + 1), false)
    }
    fn on_timeout(&self, (_, serves): &mut (u8, bool), (): (), _: &mut Outbox<Self>) {
        *serves = true;
    }
    fn on_message(&self, (lives, _): &mut (u8, bool), _: NodeId, (): (), out: &mut Outbox<Self>) {
        if *lives == 2 {
            out.cancel_timer(());
        }
    }
}

#[test]
fn set_links_may_deliver_a_message_after_the_restart() {
    let scenario = Scenario::new("case", Stale, 2)
        .faults(Faults { crashes: 2, restarts: 1, ..Faults::NONE })
        .invariant(Invariant::<Stale>::recovers(
            "serves",
            "n1 serves.",
            RecoveryConfig::default(),
            |_, nodes| {
                if nodes[1].up && nodes[1].state.1 { Ok(()) } else { violated("n1 does not serve") }
            },
        ));
    scenario.explore().assert_violates("serves");
    scenario.links(Links::Set).explore().assert_violates("serves");
}

/// A suspicion makes n0 stop serving until a timeout or an `Ask`. A request starts an endless
/// exchange of `Beat`s, each of which resets the timer.
#[data(Saved)]
struct Echo {
    asks: bool,
}

impl Protocol for Echo {
    /// Whether the node serves.
    type State = bool;
    type Message = Message;
    type Timer = ();
    type Input = Input;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> bool {
        if out.me() == N0 {
            out.set_timer((), 1.s());
        } else if self.asks {
            out.send(N0, Message::Ask);
        }
        true
    }

    fn on_input(&self, serves: &mut bool, input: Input, out: &mut Outbox<Self>) {
        match input {
            Input::Request => out.send(N1, Message::Beat),
            Input::Suspect => *serves = false,
        }
    }

    fn on_message(
        &self,
        serves: &mut bool,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match message {
            Message::Ask => *serves = true,
            _ => out.send(from, Message::Beat),
        }
        if out.me() == N0 {
            out.set_timer((), 1.s());
        }
    }

    fn on_timeout(&self, serves: &mut bool, (): (), out: &mut Outbox<Self>) {
        *serves = true;
        out.set_timer((), 1.s());
    }
}

#[test]
fn old_messages_of_set_links_may_circulate_forever() {
    for (asks, links) in [(true, Links::Unordered), (true, Links::Set), (false, Links::Set)] {
        let serves = Invariant::<Echo>::recovers(
            "serves",
            "n0 serves.",
            RecoveryConfig::default(),
            |_, nodes| if nodes[0].state { Ok(()) } else { violated("n0 does not serve") },
        );
        let inputs = [Input::Request, Input::Suspect].map(|input| (To::Node(N0), input));
        let scenario = Scenario::new("case", Echo { asks }, 2).links(links).client(inputs);
        scenario.invariant(serves).explore().assert_violates("serves");
    }
}
