//! Raft as in Figure 2 of the paper, with a leader that may send any part of its log.

use splitbrain::conformance::Log;
use splitbrain::engine::Embeds;
use splitbrain::settings::TimerBound;
use splitbrain::{Links, NodeId, Nothing, Outbox, Protocol, Scenario, data};
use splitbrain_models::raft_textbook::{
    Event, Message, RaftTextbook, RaftTextbookModel, Role, Server, Timer,
};
use test_support::catalog::typed;
use test_support::engine::run_search;

#[test]
fn it_holds_with_an_empty_entry_and_with_a_durable_commit_index() {
    for (name, settings) in [
        ("figure-8", &[("noop", 1)][..]),
        ("stale-ack", &[("noop", 1)]),
        ("replication", &[("noop", 1), ("durable-commit", 1), ("commands", 0)]),
    ] {
        let scenario = typed::scenario(&RaftTextbookModel, name, None, settings);
        let _ = typed::assert_holds(&scenario, &typed::up_to(300_000));
    }
}

#[test]
fn a_leader_may_send_any_part_of_its_log_and_nothing_else() {
    let scenario = typed::scenario(&RaftTextbookModel, "storm", None, &[]);
    let sends = |prev: u32, entries: u32, commit: u32| {
        let part = format!(r#""prev_index":{prev},"entries":{entries},"commit":{commit}"#);
        let lines = format!(
            r#"{{"node":"n0","input":{{"command":"a"}}}}
               {{"node":"n0","input":{{"command":"b"}}}}
               {{"node":"n0","input":"replicate",{part}}}
               {{"node":"n0","send":"append","to":"n2",{part}}}"#
        );
        let log = Log::new("election", include_str!("../../../docs/logs/election.jsonl"));
        scenario.check_log(&log.and("append", lines).always("all"))
    };
    for (prev, entries) in [(0, 0), (0, 1), (0, 2), (1, 0), (1, 1), (2, 0)] {
        sends(prev, entries, 0).assert_conforms();
    }
    for (found, error) in [
        (sends(3, 0, 0), "prev_index is 3, but this leader may send 2 at most"),
        (sends(1, 2, 0), "entries is 2, but this leader may send 1 at most"),
        (sends(0, 2, 1), "commit is 1, but this leader may send 0 at most"),
    ] {
        assert!(found.assert_does_not_conform().could[0].why.contains(error), "{found}");
    }
}

#[test]
fn an_append_without_its_input_is_guessed() {
    let append = r#"{"node":"n0","input":{"command":"a"}}
                    {"node":"n0","send":"append","to":"n1","entries":1}"#;
    let log = Log::new("election", include_str!("../../../docs/logs/election.jsonl"));
    let found = typed::scenario(&RaftTextbookModel, "storm", None, &[])
        .check_log(&log.and("append", append));
    found.assert_conforms();
    assert_eq!(found.guessed, [("input replicate".to_string(), 1)]);
}

/// The model, changed so that a candidate starts another election only if `retries` is set.
#[data]
struct Mutant {
    raft: RaftTextbook,
    retries: bool,
}

impl Protocol for Mutant {
    type State = Server;
    type Message = Message;
    type Timer = Timer;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Server {
        out.embed(3, |out| self.raft.start(out)).0
    }

    fn on_message(
        &self,
        server: &mut Server,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        out.embed(3, |out| self.raft.on_message(server, from, message, out));
    }

    fn on_timeout(&self, server: &mut Server, timer: Timer, out: &mut Outbox<Self>) {
        if self.retries || !matches!(server.role, Role::Candidate { .. }) {
            out.embed(3, |out| self.raft.on_timeout(server, timer, out));
        }
    }
}

impl Embeds<RaftTextbook> for Mutant {
    fn inner(&self) -> &RaftTextbook {
        &self.raft
    }
    fn message_of(message: Message) -> Message {
        message
    }
    fn timer_of(timer: Timer) -> Timer {
        timer
    }
    fn state_in(server: &Server) -> Option<&Server> {
        Some(server)
    }
    fn timer_in(timer: &Timer) -> Option<Timer> {
        Some(*timer)
    }
    fn event_in(_: &Nothing) -> Option<&Event> {
        None
    }
}

#[test]
fn a_leader_is_elected_after_faults_stop_only_if_candidates_retry() {
    let model = typed::scenario(&RaftTextbookModel, "election", None, &[]);
    let recovers = model
        .invariants
        .iter()
        .find(|invariant| invariant.name == "leader-in-the-end")
        .expect("it has one");
    for (retries, code) in [(true, 0), (false, 1)] {
        let scenario = Scenario::new("mutant", Mutant { raft: model.protocol.clone(), retries }, 3)
            .links(Links::Set)
            .timer("elections", |_| true, TimerBound::Times(2))
            .invariant(recovers.clone().seen_through());
        let verdict = run_search(&scenario, &typed::up_to(300_000)).verdict;
        assert_eq!(verdict.exit_code(), code, "{verdict}");
    }
}
