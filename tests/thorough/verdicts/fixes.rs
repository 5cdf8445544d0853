//! One rule judges a fix, whatever has found its file.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use splitbrain::settings::{Clocks, TimerBound};
use splitbrain::testing::{CheckOptions, assert_fixed_with};
use test_support::child::in_child;
use test_support::golden::{line_with, panic_message};

use super::faults::Quorum;
use super::*;

const EXCLUDED: &str = "the scenario excludes this run, but that is no fix";

#[track_caller]
fn assert_excluded<P: Saved>(folder: &Path, narrower: Scenario<P>) {
    assert!(passes(|| check(&narrower).assert_no_violation()), "the bug is not excluded");
    let objection = panic_message(|| assert_fixed(folder, &[narrower]));
    line_with(&objection, "still violates");
    assert!(line_with(&objection, EXCLUDED).contains("remove the file"));
}

/// Asserts that the check of a fix is inconclusive, because this kind of `rule` refuses the recorded run.
#[track_caller]
fn assert_refused<P: Saved>(folder: &Path, scenario: Scenario<P>, rule: &str) {
    assert!(passes(|| check(&scenario).assert_no_violation()), "the bug is not excluded");
    let objection = panic_message(|| assert_fixed(folder, &[scenario]));
    let line = line_with(&objection, &format!("but {rule} refuses step"));
    assert!(line.contains("inconclusive") && line.contains("remove the file"), "{objection}");
}

const GUARD: &str = "an input guard";
const TIMING: &str = "a timing assumption";

/// Repeats a job `retries` times, or until it is acknowledged.
#[data(Saved)]
struct Sender {
    retries: Option<u8>,
    /// The content of its messages.
    tag: u8,
}

impl Sender {
    fn transmit(&self, left: Option<u8>, out: &mut Outbox<Self>) {
        out.send(NodeId(1), self.tag);
        if left != Some(0) {
            out.set_timer((), 1.s());
        }
    }
}

impl Protocol for Sender {
    type State = Option<u8>;
    type Message = u8;
    type Timer = ();
    type Input = u32;
    type Event = u32;
    fn start(&self, _: &mut Outbox<Self>) -> Option<u8> {
        self.retries
    }
    fn on_input(&self, left: &mut Option<u8>, _: u32, out: &mut Outbox<Self>) {
        *left = self.retries;
        self.transmit(*left, out)
    }
    fn on_timeout(&self, left: &mut Option<u8>, _: (), out: &mut Outbox<Self>) {
        *left = left.map(|left| left - 1);
        self.transmit(*left, out)
    }
    fn on_message(&self, _: &mut Option<u8>, from: NodeId, tag: u8, out: &mut Outbox<Self>) {
        if out.me() == NodeId(1) {
            return out.send(from, tag);
        }
        out.cancel_timer(());
        out.emit(1);
    }
}

fn sender(retries: impl Into<Option<u8>>) -> Scenario<Sender> {
    Scenario::new("sender", Sender { retries: retries.into(), tag: 0 }, 2)
        .client([(at(0), 1)])
        .faults(DROP)
        .timer("retries", |_| true, TimerBound::Times(1))
        .invariant(answered())
        .goal(any_event())
}

#[test]
fn a_fix_must_pass_the_default_check_whatever_has_found_the_file() {
    check(&sender(15)).assert_violates("answered");
    let findings = [
        ("explored", sender(0).explore()),
        ("simulated", sample(&sender(0), 100)),
        ("short", sender(0).check_using(&options().budget(0.05))),
        ("searched", sender(0).check_using(&options().no_simulation())),
    ];
    for (name, checked) in findings {
        let folder = keep(name, checked, "answered");
        assert_rejected(&folder, sender(3));
        assert_rejected(&folder, sender(15));
        assert_fixed(&folder, &[sender(None)]);
    }
}

#[test]
fn a_fix_gets_the_runs_and_the_inputs_that_have_found_the_file() {
    let longer = options().runs(1000).repeats(true);
    sender(100).check_using(&longer).assert_violates("answered");
    check(&sender(100)).assert_holds();

    let folder = keep("more-runs", sender(0).check_using(&longer), "answered");
    assert_rejected(&folder, sender(100));
    assert_fixed(&folder, &[sender(None)]);
    assert_fixed_with(&folder, &[sender(100)], options().budget(1.0).repeats(false));
}

#[test]
fn a_file_records_only_a_budget_above_the_default() {
    let json = |budget| {
        sender(0).check_using(&options().budget(budget)).assert_violates("answered").to_json()
    };
    assert!(json(3.0).contains(r#""budget":3"#));
    assert_eq!(json(0.5), json(1.0));
    assert!(!json(1.0).contains("budget"));
}

#[test]
fn a_test_can_say_that_its_scenario_is_valid_only_within_its_bounds() {
    let folder = keep("bounded", check(&sender(0)), "answered");
    line_with(&panic_message(|| assert_fixed(&folder, &[sender(3)])), "no_simulation()");
    assert_fixed_with(&folder, &[sender(3)], options().no_simulation());
    assert!(!passes(|| assert_fixed_with(&folder, &[sender(0)], options().no_simulation())));
}

#[test]
fn a_half_fix_is_checked_with_the_kinds_of_fault_that_the_scenario_has_dropped() {
    let folder = keep("dropped", sender(0).explore(), "answered");
    assert_rejected(&folder, sender(15).faults(Faults::NONE));
    assert_fixed(&folder, &[sender(None).faults(Faults::NONE)]);

    let mut renumbered = sender(0).faults(Faults::NONE);
    renumbered.protocol.tag = 1;
    assert_rejected(&folder, renumbered);
}

#[test]
fn an_input_guard_is_no_fix() {
    let folder = keep("guard", check(&parser(100..200)), "no-panic");
    let guarded = |scenario: Scenario<Parser>| scenario.input_guard(|_, _, size| *size >= 200);
    assert_refused(&folder, guarded(parser(100..200)), GUARD);
    assert_fixed_with(
        &folder,
        &[guarded(parser(0..0))],
        CheckOptions::new().budget(0.02).states(20_000),
    );
}

#[test]
fn a_stricter_guard_is_no_fix() {
    let guarded = |least: u32| parser(100..200).input_guard(move |_, _, size| *size >= least);
    assert_refused(&keep("stricter", check(&guarded(50)), "no-panic"), guarded(200), GUARD);
}

#[test]
fn a_guard_is_no_fix_after_a_renumbering() {
    let folder = keep("renumbered-guard", sender(0).explore(), "answered");
    let mut guarded = sender(0).input_guard(|_, _, _| false);
    guarded.goals.clear();
    guarded.protocol.tag = 1;
    line_with(&panic_message(|| assert_fixed(&folder, &[guarded])), "still violates");
}

#[test]
fn a_progress_goal_repeats_the_inputs_for_every_property() {
    /// Counts its inputs, and panics at this count.
    #[data(Saved)]
    struct Counter(u32);

    impl Protocol for Counter {
        type State = u32;
        type Message = Nothing;
        type Timer = Nothing;
        type Input = ();
        type Event = ();
        fn start(&self, _: &mut Outbox<Self>) -> u32 {
            0
        }
        fn on_message(&self, _: &mut u32, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
        fn on_input(&self, count: &mut u32, _: (), out: &mut Outbox<Self>) {
            *count += 1;
            assert_ne!(*count, self.0);
            out.emit(());
        }
    }

    let counter = |limit| {
        let scenario = Scenario::new("counter", Counter(limit), 1).client([(at(0), ())]);
        scenario.goal(any_event()).simulation(progress(Goal::event("live", "", |_| true)))
    };
    let folder = keep("progress", counter(1).explore(), "no-panic");
    line_with(&panic_message(|| assert_fixed(&folder, &[counter(2)])), "still violates");
}

#[test]
fn a_restart_is_no_fix() {
    let quorum = |acks, faults| {
        Scenario::new("quorum", Quorum { acks }, 4)
            .may_crash((1..4).map(NodeId))
            .client([(at(0), 1)])
            .faults(faults)
            .goal(any_event())
            .invariant(answered())
    };
    let stays_down = Faults { crashes: 1, ..Faults::NONE };
    let folder = keep("restart", check(&quorum(3, stays_down)), "answered");
    assert_excluded(&folder, quorum(3, CRASH));
    assert_fixed(&folder, &[quorum(2, CRASH)]);

    assert_excluded(&folder, quorum(3, Faults::NONE).may_crash([]));
    assert_fixed(&folder, &[quorum(2, Faults::NONE).may_crash([])]);
}

/// n1 takes over when its timer fires, unless it has heard from n0. It also obeys any message.
#[data(Saved)]
struct Backup {
    /// Whether n0 says that it is alive.
    beats: bool,
    /// The reading of its clock from which n1 takes over by itself.
    lease: u64,
}

impl Protocol for Backup {
    /// Whether the node has taken over.
    type State = bool;
    /// Whether to take over.
    type Message = bool;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;
    fn start(&self, out: &mut Outbox<Self>) -> bool {
        match out.me() {
            NodeId(0) if self.beats => out.send(NodeId(1), false),
            NodeId(1) => out.set_timer((), 1.s()),
            _ => {}
        }
        false
    }
    fn on_message(&self, leads: &mut bool, _: NodeId, obeys: bool, out: &mut Outbox<Self>) {
        *leads |= obeys && out.me() == NodeId(1);
        out.cancel_timer(());
    }
    fn on_timeout(&self, leads: &mut bool, _: (), out: &mut Outbox<Self>) {
        *leads |= self.lease == 0 || out.now() >= self.lease;
    }
}

fn backup(beats: bool, lease: u64) -> Scenario<Backup> {
    let alone = Invariant::<Backup>::nodes("alone", "One node leads.", |backup, nodes| {
        let has_expired = nodes[0].clock.is_some_and(|now| now + 1 >= backup.lease);
        require(!nodes[1].state || has_expired, "both lead")
    });
    Scenario::new("backup", Backup { beats, lease }, 3).invariant(alone)
}

fn patient(scenario: Scenario<Backup>) -> Scenario<Backup> {
    scenario.timers_wait_for("timeouts are long", |_| true, |_, _| true)
}

#[test]
fn less_skew_is_no_fix() {
    let skewed = |apart| {
        let of = vec![NodeId(0), NodeId(1)];
        backup(false, 3).clocks(Clocks { of, until: 4, apart, tick: 1.s() })
    };
    assert_excluded(&keep("skew", skewed(2).explore(), "alone"), skewed(1));
}

#[test]
fn a_new_timing_assumption_is_no_fix() {
    assert_refused(
        &keep("timing", backup(true, 0).explore(), "alone"),
        patient(backup(true, 0)),
        TIMING,
    );
}

#[test]
fn a_wider_timing_assumption_is_no_fix() {
    let waits =
        |is_long: bool| backup(true, 0).timers_wait_for("long", move |_| is_long, |_, _| true);
    assert_refused(&keep("wider", waits(false).explore(), "alone"), waits(true), TIMING);
}

#[test]
fn a_message_for_which_a_timer_has_always_waited_makes_the_user_remove_the_file() {
    let folder = keep("heartbeat", patient(backup(false, 0)).explore(), "alone");
    assert_refused(&folder, patient(backup(true, 0)), TIMING);
}

#[test]
fn fewer_byzantine_messages_are_no_fix() {
    let lying = |lies| patient(backup(true, 0)).with_byzantine([(NodeId(2), lies)]);
    let folder = keep("byzantine", lying(vec![false, true]).explore(), "alone");
    assert_excluded(&folder, lying(vec![false]));
}

#[test]
fn a_known_violation_may_remain_beside_the_fixed_one() {
    /// Panics at each of these inputs, with its number.
    #[data(Saved)]
    struct Picky(Vec<u32>);

    impl Protocol for Picky {
        type State = ();
        type Message = Nothing;
        type Timer = Nothing;
        type Input = u32;
        type Event = Nothing;
        fn start(&self, _: &mut Outbox<Self>) {}
        fn on_message(&self, _: &mut (), _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
        fn on_input(&self, _: &mut (), input: u32, _: &mut Outbox<Self>) {
            assert!(!self.0.contains(&input), "input {input}");
        }
    }

    let picky = |bugs: &[u32]| {
        let scenario = Scenario::new("picky", Picky(bugs.to_vec()), 1);
        [scenario.client([(at(0), 1)]).client([(at(0), 2)])]
    };
    let folder = keep("known", check(&picky(&[1])[0]), "no-panic");
    let known = |text| options().known_violation("no-panic", text);
    assert!(!passes(|| assert_fixed(&folder, &picky(&[2]))));
    assert_fixed_with(&folder, &picky(&[2]), known("input 2"));
    // The violation of the file itself cannot be set aside.
    for bugs in [&[1, 2][..], &[2]] {
        assert!(!passes(|| assert_fixed_with(&folder, &picky(bugs), known("input"))));
    }
}

#[test]
fn files_that_need_the_same_check_share_it() {
    /// How often a node has got the input that no file has, as each search and each simulation sends it.
    static CALLS: AtomicU64 = AtomicU64::new(0);

    /// Passes on jobs, and must not run those below this number.
    #[data(Saved)]
    struct Jobs(u32);

    impl Protocol for Jobs {
        type State = ();
        type Message = u32;
        type Timer = Nothing;
        type Input = u32;
        type Event = u32;
        fn start(&self, _: &mut Outbox<Self>) {}
        fn on_input(&self, _: &mut (), job: u32, out: &mut Outbox<Self>) {
            CALLS.fetch_add(u64::from(job == 6), Relaxed);
            out.send(NodeId(1), job);
        }
        fn on_message(&self, _: &mut (), _: NodeId, job: u32, out: &mut Outbox<Self>) {
            assert!(job >= self.0, "job {job}");
            out.emit(job);
        }
    }

    let jobs = |least| {
        let scenario = Scenario::new("jobs", Jobs(least), 2).goal(any_event());
        (0..7).fold(scenario, |scenario, job| scenario.client([(at(0), job)]))
    };
    let [one, six] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let mut remaining = options().no_simulation();
    for job in 0..6 {
        let checked = jobs(6).check_using(&remaining);
        let file = checked.assert_violates("no-panic");
        file.save(&six.path().join(format!("{job}.json"))).unwrap();
        file.save(&one.path().join("last.json")).unwrap();
        remaining = remaining.known_violation("no-panic", &format!("job {job}"));
    }

    let calls = |work: &dyn Fn()| {
        CALLS.store(0, Relaxed);
        work();
        CALLS.load(Relaxed)
    };
    for options in [options().no_simulation().no_warnings(), options().no_warnings()] {
        let of_one_check = calls(&|| jobs(0).check_using(&options).assert_holds());
        for folder in [&one, &six] {
            let checks = calls(&|| assert_fixed_with(folder, &[jobs(0)], &options));
            assert_eq!((checks / of_one_check, checks % of_one_check), (1, 0));
        }
    }
}

#[test]
fn two_scenarios_of_one_name_are_an_error() {
    let folder = keep("twice", sender(0).explore(), "answered");
    let message = panic_message(|| assert_fixed(&folder, &[sender(None), sender(0)]));
    line_with(&message, "two scenarios are called `sender`");
}

#[test]
fn a_subfolder_with_a_file_of_the_scenario_gets_a_note() {
    let work = || {
        let folder = keep("nested", sender(0).explore(), "answered");
        keep("nested/old/older", sender(0).explore(), "answered");
        keep("nested/other", backup(true, 0).explore(), "alone");
        assert_fixed(&folder, &[sender(None)]);
    };
    let Some((code, printed)) = in_child(&[], work) else { return };
    assert_eq!((code, printed.matches("reads no subfolder").count()), (Some(0), 1), "{printed}");
    assert!(line_with(&printed, "reads no subfolder").contains("older has files of"));
}

/// What a node does with job 7, which it has sent to itself. It answers all others.
#[data(Saved, Copy)]
enum Seventh {
    Answers,
    Ignores,
    Panics,
    /// It sends the job again, for ever.
    Loops,
    /// It sends three new jobs for each that it gets.
    Multiplies,
    /// It answers, but some simulated runs panic at any job.
    IsUnlucky,
}

impl Protocol for Seventh {
    type State = ();
    type Message = u32;
    type Timer = Nothing;
    type Input = u32;
    type Event = u32;
    fn start(&self, _: &mut Outbox<Self>) {}
    fn on_input(&self, _: &mut (), job: u32, out: &mut Outbox<Self>) {
        assert!(*self != Seventh::IsUnlucky || out.sample(20) != 1, "bad luck");
        out.send(out.me(), job);
    }
    fn on_message(&self, _: &mut (), me: NodeId, job: u32, out: &mut Outbox<Self>) {
        match self {
            _ if job < 7 => out.emit(job),
            Seventh::Answers | Seventh::IsUnlucky => out.emit(job),
            Seventh::Ignores => {}
            Seventh::Panics => panic!("job 7"),
            Seventh::Loops => out.send(me, job),
            Seventh::Multiplies => (0..3).for_each(|it| out.send(me, job.saturating_mul(4) | it)),
        }
    }
}

fn seventh(reply: Seventh, jobs: impl IntoIterator<Item = u32>) -> Scenario<Seventh> {
    let short = SimulationConfig { steps: 200, ..SimulationConfig::default() };
    let scenario = Scenario::new("seventh", reply, 3).simulation(short).goal(any_event());
    jobs.into_iter().fold(scenario, |scenario, job| scenario.client([(at(0), job)]))
}

#[test]
fn runs_that_are_cut_short_within_the_bounds_of_the_trace_are_no_pass() {
    let folder = keep("cut-short", seventh(Seventh::Panics, [7]).explore(), "no-panic");
    assert_fixed(&folder, &[seventh(Seventh::Answers, [1])]);

    check(&seventh(Seventh::Loops, [1])).assert_holds();
    line_with(
        &panic_message(|| assert_fixed(&folder, &[seventh(Seventh::Loops, [1])])),
        "cut short",
    );
}

#[test]
fn an_accepted_sample_must_cover_the_bounds_of_the_trace() {
    let folder = keep("uncovered", seventh(Seventh::Panics, [7]).explore(), "no-panic");
    let options = options().no_simulation().budget(0.002).accept_sample();
    let assert = |reply| assert_fixed_with(&folder, &[seventh(reply, [1])], &options);

    assert(Seventh::Answers);
    line_with(&panic_message(|| assert(Seventh::Multiplies)), "no search or simulated run");
}

#[test]
fn a_trace_may_need_too_few_nodes_for_a_cut() {
    let scenario = |reply| seventh(reply, [7]).shrinks_to(1).invariant(answered().despite_cuts(1));
    let checked = sample(&scenario(Seventh::Ignores), 10);
    assert!(checked.assert_violates("answered").nodes < 3);
    assert_fixed(keep("no-cut", checked, "answered"), &[scenario(Seventh::Answers)]);
}

#[test]
fn a_later_proof_keeps_the_known_violations_of_the_runs() {
    let work = || {
        let folder = keep("unlucky", seventh(Seventh::Panics, [7]).explore(), "no-panic");
        let scenario = seventh(Seventh::IsUnlucky, 1..=7).depth(20);
        let options = options().budget(0.00005).runs(50).known_violation("no-panic", "bad luck");
        let size = scenario.check_using(&options).covered;
        assert!(size.states < 3_usize.pow(7), "the check has a proof");
        assert_fixed_with(&folder, &[scenario], options);
    };
    let Some((code, printed)) = in_child(&[], work) else { return };
    assert_eq!(code, Some(0), "{printed}");
    line_with(&printed, "apart from known violations; nothing");
}
