//! Laws on random protocols: neither a machine nor a known violation changes what a check finds.

use std::collections::BTreeSet;
use std::mem::discriminant;

use splitbrain::adapters::{Machine, Replayed};
use splitbrain::testing::CheckOptions;
use splitbrain::{
    Faults, Invariant, Links, NodeId, Nodes, Nothing, Outbox, Protocol, RecoveryConfig, Scenario,
    Units, Verdict, data,
};
use test_support::engine::require;
use test_support::random::Rng;

const CASES: u64 = 60;

/// Two nodes with four modes. The rules have the next mode and whether to send, by mode and trigger.
#[data(Copy, Saved)]
struct Pair {
    rules: [[(u8, bool); 2]; 4],
    has_machines: bool,
    /// A handler panics if it would enter this mode.
    fatal: Option<u8>,
}

/// Its view has only one bit of the mode.
struct Mode(u8);

impl Machine for Mode {
    type Start = ();
    type Event = u8;
    type Answer = ();
    type View = bool;

    fn start((): &()) -> Mode {
        Mode(0)
    }
    fn step(&mut self, change: &u8) {
        self.0 ^= change;
    }
    fn view(&self) -> bool {
        self.0 > 1
    }
    fn state_key(&self) -> Option<String> {
        Some((self.0 % 2).to_string())
    }
}

#[data]
enum State {
    Plain(u8),
    Wrapped(Replayed<Mode>),
}

impl State {
    fn mode(&self) -> u8 {
        match self {
            State::Plain(mode) => *mode,
            State::Wrapped(machine) => machine.look(|mode| mode.0),
        }
    }
}

impl Pair {
    fn apply(&self, state: &mut State, trigger: usize, out: &mut Outbox<Self>) {
        let old = state.mode();
        let (new, sends) = self.rules[usize::from(old)][trigger];
        assert!(self.fatal != Some(new), "from {old}");
        match state {
            State::Plain(mode) => *mode = new,
            State::Wrapped(machine) => machine.step(old ^ new),
        }
        if sends {
            out.broadcast(());
        }
    }
}

impl Protocol for Pair {
    type State = State;
    type Message = ();
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        out.set_timer((), 1.s());
        if self.has_machines { State::Wrapped(Replayed::new(())) } else { State::Plain(0) }
    }
    fn on_message(&self, state: &mut State, _: NodeId, (): (), out: &mut Outbox<Self>) {
        self.apply(state, 0, out);
    }
    fn on_timeout(&self, state: &mut State, (): (), out: &mut Outbox<Self>) {
        out.set_timer((), 1.s());
        self.apply(state, 1, out);
    }
}

fn random_scenario(case: u64) -> Scenario<Pair> {
    let mut random = Rng::xorshift(case);
    let rules = [[(); 2]; 4].map(|row| row.map(|()| (random.below(4) as u8, random.below(3) == 0)));
    let [crashes, restarts, drops] = [[0, 0, 0], [1, 1, 0], [1, 0, 0], [0, 0, 1]][random.below(4)];
    Scenario::new("pair", Pair { rules, has_machines: false, fatal: None }, 2)
        .links([Links::Unordered, Links::Fifo, Links::Set][random.below(3)])
        .faults(Faults { crashes, restarts, drops, ..Faults::NONE })
        .constraint("few messages", |_, world| world.mail.iter().all(|to| to.envelopes().len() < 3))
}

fn modes(nodes: &Nodes<Pair>) -> [u8; 2] {
    [0, 1].map(|index: usize| nodes[index].state.mode())
}

#[test]
fn a_machine_with_a_complete_key_has_the_results_of_a_plain_state() {
    let mut seen = BTreeSet::new();
    for case in 0..CASES {
        let well = Invariant::recovers("well", "It is.", RecoveryConfig::default(), |_, nodes| {
            require(modes(nodes).contains(&1), "it is not")
        });
        let mut scenario = random_scenario(case).invariant(well);
        let plain = scenario.explore();
        scenario.protocol.has_machines = true;
        let wrapped = scenario.explore();

        let (one, other) = (&plain.verdict, &wrapped.verdict);
        assert_eq!(discriminant(one), discriminant(other), "case {case}: {one}\n{other}");
        assert_eq!(plain.covered, wrapped.covered, "case {case}");
        seen.insert((one.holds(), plain.counterexample.is_some()));
    }
    assert!(seen.contains(&(true, false)) && seen.contains(&(false, true)));
}

/// Sets each violation aside in turn, and returns all their reasons.
fn all_reasons(scenario: &Scenario<Pair>) -> BTreeSet<String> {
    let (mut options, mut reasons) = (CheckOptions::new().no_simulation(), BTreeSet::new());
    loop {
        let checked = scenario.check_using(&options);
        let Some((_, file)) = &checked.counterexample else {
            assert_eq!(matches!(checked.verdict, Verdict::Violated { .. }), !reasons.is_empty());
            assert_eq!(checked.facts().omitted, []);
            return reasons;
        };
        let (_, origin) = file.reason.split_once("from ").unwrap();
        let reason = format!("from {}", &origin[..1]);
        options = options.known_violation(&file.invariant, &reason);
        assert!(reasons.insert(reason));
    }
}

#[test]
fn setting_panics_aside_finds_each_that_is_reachable() {
    let mut most = 0;
    for case in 0..CASES {
        let mut scenario = random_scenario(case);
        scenario.protocol.fatal = Some(3);
        let expected = reachable_panics(&scenario);
        assert_eq!(all_reasons(&scenario), expected, "case {case}");
        most = most.max(expected.len());
    }
    assert!(most > 1);
}

/// Returns the panics by asking, for each rule, whether a state is reachable in which it applies.
fn reachable_panics(scenario: &Scenario<Pair>) -> BTreeSet<String> {
    let is_reachable = |mode: &u8| {
        let mode = *mode;
        let safe =
            Invariant::<Pair>::world_capturing("safe", "No panic is next.", move |pair, world| {
                let [on_message, on_timeout] =
                    pair.rules[usize::from(mode)].map(|(next, _)| Some(next) == pair.fatal);
                let is_expanded = world.mail.iter().all(|to| to.envelopes().len() < 3);
                let may_panic = world.nodes.iter().zip(&world.mail).any(|(node, mailbox)| {
                    node.up
                        && node.state.mode() == mode
                        && (on_timeout || on_message && !mailbox.is_empty())
                });
                require(!(is_expanded && may_panic), "one is")
            });
        let options = splitbrain::explore::ExploreOptions::new().only("safe");
        let checked = scenario.clone().invariant(safe).explore_using(&options);
        checked.counterexample.is_some_and(|(_, file)| file.invariant == "safe")
    };
    (0..3).filter(is_reachable).map(|mode| format!("from {mode}")).collect()
}
