//! The invariants of fencing, on histories that are written out.

use splitbrain::properties::fencing::{self, Fence, Fencing, FencingEvent, Token};
use splitbrain::{Faults, Invariant, Node, NodeId, Nothing, Outbox, Protocol, Scenario, To, data};
use test_support::engine::assert_verdict;

use Act::{Abandons, Acquires, Found, Grants, Reads, Stored, Writes, Wrote};

const ALICE: NodeId = NodeId(0);
const BOB: NodeId = NodeId(1);
const STORE: NodeId = NodeId(2);

const INITIAL: Fence = Fence { token: Token(0), number: 0 };
const FIRST: Fence = Fence { token: Token(1), number: 1 };
const FIRST_AGAIN: Fence = Fence { token: Token(1), number: 2 };
const SECOND: Fence = Fence { token: Token(2), number: 1 };

/// Emits each input. A node holds the lock from `Acquires` until `Abandons`.
#[data(Saved)]
struct Script;

#[data(Copy, Saved)]
enum Act {
    Acquires(NodeId, u32),
    Grants(NodeId, u32),
    Reads,
    Found(Fence),
    Writes(Fence, Option<Fence>),
    Wrote,
    Abandons,
    Stored(Fence),
}

impl Protocol for Script {
    type State = Option<Token>;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = Act;
    type Event = Act;

    fn start(&self, _: &mut Outbox<Self>) -> Option<Token> {
        None
    }

    fn on_message(&self, _: &mut Option<Token>, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}

    fn on_input(&self, held: &mut Option<Token>, act: Act, out: &mut Outbox<Self>) {
        if let Acquires(_, token) = act {
            *held = Some(Token(token));
        } else if act == Abandons {
            *held = None;
        }
        out.emit(act);
    }
}

impl Fencing for Script {
    type Holder = NodeId;

    fn fencing_event(act: &Act, _: &Option<Token>) -> Option<FencingEvent> {
        Some(match *act {
            Acquires(holder, token) | Grants(holder, token) => {
                FencingEvent::Granted { token: Token(token), holder }
            }
            Reads => FencingEvent::Reads,
            Found(fence) => FencingEvent::Found(fence),
            Writes(fence, over) => FencingEvent::Writes { fence, over },
            Wrote => FencingEvent::Wrote,
            Abandons => FencingEvent::Abandons,
            Stored(fence) => FencingEvent::Stored(fence),
        })
    }

    fn held_token(node: &Node<Self>) -> Option<Token> {
        node.state
    }
}

fn scenario(history: &[(NodeId, Act)]) -> Scenario<Script> {
    Scenario::new("script", Script, 3).client(history.iter().map(|&(at, act)| (To::Node(at), act)))
}

#[track_caller]
fn assert_accepts(history: &[(NodeId, Act)]) {
    // Without two grants, the check would be vacuous.
    let grants = [8, 9].map(|token| (STORE, Grants(ALICE, token)));
    let history = [history, &[(BOB, Abandons)], &grants].concat();
    scenario(&history).with_invariants(fencing::invariants()).explore().assert_holds();
}

/// The invariant must accept the history until its last event, and be one of `invariants`.
#[track_caller]
fn assert_rejects(invariant: Invariant<Script>, history: &[(NodeId, Act)], reason: &str) {
    let name = invariant.name;
    assert!(fencing::invariants::<Script>().iter().any(|other| other.name == name));

    let prefix = &history[..history.len() - 1];
    assert!(scenario(prefix).invariant(invariant.clone()).explore().counterexample.is_none());

    let checked = scenario(history).invariant(invariant).explore();
    let found = &checked.assert_violates(name).reason;
    assert!(found.contains(reason), "{found}");
}

/// Returns the events of a complete update.
fn update(client: NodeId, found: Fence, fence: Fence) -> Vec<(NodeId, Act)> {
    let write = Writes(fence, Some(found));
    vec![
        (client, Reads),
        (client, Found(found)),
        (client, write),
        (STORE, Stored(fence)),
        (client, Wrote),
    ]
}

#[test]
fn holders_may_take_turns() {
    let history = [
        vec![(ALICE, Acquires(ALICE, 1)), (ALICE, Acquires(ALICE, 1))],
        update(ALICE, INITIAL, FIRST),
        update(ALICE, FIRST, FIRST_AGAIN),
        vec![(ALICE, Abandons), (BOB, Acquires(BOB, 2))],
        update(BOB, FIRST_AGAIN, SECOND),
    ];
    assert_accepts(&history.concat());
}

#[test]
fn an_abandoned_write_may_take_effect_or_not() {
    let abandoned = vec![(ALICE, Writes(FIRST, None)), (ALICE, Abandons)];
    assert_accepts(&[abandoned.clone(), update(BOB, INITIAL, SECOND)].concat());
    assert_accepts(&[abandoned, vec![(STORE, Stored(FIRST))], update(BOB, FIRST, SECOND)].concat());
}

#[test]
fn a_token_has_one_holder() {
    let history = [(ALICE, Acquires(ALICE, 1)), (ALICE, Abandons), (BOB, Acquires(BOB, 1))];
    let reason = "token 1 has two holders: n0, then n1";
    assert_rejects(fencing::one_holder_per_token(), &history, reason);
}

#[test]
fn only_running_holders_exclude_each_other() {
    let history = [(ALICE, Acquires(ALICE, 1)), (BOB, Acquires(BOB, 2))];
    assert_rejects(fencing::mutual_exclusion(), &history, "token 1, but n1 was granted token 2");
    let same = [(ALICE, Acquires(ALICE, 1)), (BOB, Acquires(BOB, 1))];
    assert_rejects(fencing::mutual_exclusion(), &same, "n0 (token 1) and n1 (token 1) both");

    let after_crash = scenario(&history)
        .faults(Faults { crashes: 1, ..Faults::NONE })
        .input_guard(|nodes, node, _| node == ALICE || !nodes[ALICE.index()].up);
    after_crash.invariant(fencing::mutual_exclusion()).explore().assert_holds();
}

#[test]
fn no_token_is_held_after_a_greater_one_was_granted() {
    let history = [(BOB, Acquires(BOB, 2)), (BOB, Abandons), (ALICE, Acquires(ALICE, 1))];
    let reason = "n0 believes that it holds the lock with token 1, but n1 was granted token 2";
    assert_rejects(fencing::mutual_exclusion(), &history, reason);
}

#[test]
fn a_renewal_may_give_the_holder_a_greater_token() {
    let history = [(ALICE, Acquires(ALICE, 1)), (STORE, Grants(ALICE, 2))];
    scenario(&history).invariant(fencing::mutual_exclusion()).explore().assert_holds();
}

#[test]
fn a_single_grant_makes_a_check_vacuous() {
    let history = [vec![(ALICE, Acquires(ALICE, 1))], update(ALICE, INITIAL, FIRST)].concat();
    let checked = scenario(&history).with_invariants(fencing::invariants()).explore();
    assert_verdict(&checked.verdict, "vacuous");
}

#[test]
fn mutual_exclusion_is_not_exercised_unless_a_token_is_held() {
    let history = update(ALICE, INITIAL, FIRST);
    let checked = scenario(&history).invariant(fencing::mutual_exclusion()).explore();
    assert_verdict(&checked.verdict, "vacuous");
}

#[test]
fn the_store_accepts_no_older_write() {
    for newer in [SECOND, FIRST_AGAIN] {
        let history = [(STORE, Stored(newer)), (STORE, Stored(FIRST))];
        let reason = format!("takes request 1 of token 1 after it took {newer}");
        assert_rejects(fencing::tokens_never_decrease(), &history, &reason);
    }
}

#[test]
fn a_read_returns_the_last_confirmed_write() {
    let stale = vec![(BOB, Reads), (BOB, Found(INITIAL))];
    let history = [update(ALICE, INITIAL, FIRST), stale].concat();
    assert_rejects(fencing::store_linearizable(), &history, "impossible");
    assert_rejects(fencing::updates_add_up(), &history, "an update since is lost");
}

#[test]
fn a_late_write_is_not_confirmed() {
    let late = vec![(ALICE, Writes(FIRST, Some(INITIAL))), (ALICE, Wrote)];
    let history = [update(BOB, INITIAL, SECOND), late].concat();
    assert_rejects(fencing::store_linearizable(), &history, "impossible");
    assert_rejects(fencing::updates_add_up(), &history, "is told that its update is written");
}

#[test]
fn a_write_between_a_read_and_its_write_is_lost() {
    let history = |over| {
        [
            (BOB, Reads),
            (BOB, Found(INITIAL)),
            (ALICE, Writes(FIRST, None)),
            (STORE, Stored(FIRST)),
            (BOB, Writes(SECOND, over)),
            (STORE, Stored(SECOND)),
        ]
    };
    assert_accepts(&history(None));
    let reason = "the holder of token 2 writes over an update that it has not read";
    assert_rejects(fencing::updates_add_up(), &history(Some(INITIAL)), reason);
}
