//! The differences between the crate and the model, and the injected bugs that the tests must
//! detect.

/// A difference that `bridged` compensates for. `README.md` explains where each comes from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Bridge {
    /// The crate sends a vote refusal where the model sends nothing. The bridge drops the refusal.
    Refusals,
    /// The crate's candidate ignores a vote that follows a refusal from the same voter. The bridge
    /// drops the refusal.
    CountedRefusals,
    /// The crate ignores a request from an older term. The bridge responds as the model does.
    StaleCalls,
    /// The crate grants no new vote in a term whose leader it knows. The bridge clears the leader.
    KnownLeader,
    /// The crate's vote requests carry the commit index. The bridge removes it.
    CommitByVote,
    /// The crate persists its commit index. The bridge clears it on restart.
    DurableCommit,
    /// The crate's leader broadcasts a new commit index at once. The bridge sets
    /// `skip_bcast_commit`.
    CommitBroadcast,
    /// The crate's leader sends each entry once, and waits for the response to a probe. After each
    /// step, the bridge makes it forget what is in flight.
    Pipelining,
    /// After a successful append, the crate's leader sends the remaining entries. The bridge drops
    /// them.
    CatchingUp,
    /// The crate's heartbeat has no consistency check. The bridge turns it into an empty append.
    Heartbeats,
    /// The crate's leader resends entries only on a heartbeat response, a separate message type.
    /// The bridge converts the first success after a heartbeat that reports no progress into one.
    HeartbeatAnswers,
    /// If an append starts below its commit index, the crate responds with that index and accepts
    /// no entries. The bridge strips the committed entries, and caps the response at the append's
    /// end.
    BelowCommit,
    /// After a rejection, the crate skips back over whole terms. The bridge gives it the model's
    /// hint.
    TermSkipping,
    /// The crate's leader uses the index of the rejected append, and the model's uses the hint. The
    /// bridge sets the index for which the two behave the same.
    LateRejections,
    /// The crate has no client sessions. The bridge does not propose a committed command again.
    Sessions,
}

/// A fragment of the report that appears when a bridge is removed, or `None` if the test passes.
type Shows = Option<&'static str>;

const LACKS_APPEND: Shows = Some(r#"nothing in the system, {"append""#);
const LACKS_REJECTION: Shows = Some(r#"nothing in the system, {"rejected""#);

/// Each bridge, with what trace validation and the generated tests report without it.
pub const BRIDGES: [(Bridge, Shows, Shows); 15] = [
    (Bridge::Refusals, Some(r#""send":{"vote":{"granted":false"#), Some(r#""granted":false"#)),
    (Bridge::CountedRefusals, None, Some("state.role")),
    (Bridge::StaleCalls, Some("sends Rejected {"), LACKS_REJECTION),
    (Bridge::KnownLeader, Some("state.voted_for is null"), Some("state.voted_for is null")),
    (Bridge::CommitByVote, Some("state.commit"), None),
    (Bridge::DurableCommit, Some("state.commit"), Some("state.commit")),
    (Bridge::CommitBroadcast, Some(r#""entries":[]"#), Some(r#""entries":[]"#)),
    (Bridge::Pipelining, Some("sends Append {"), Some("append.prev_index")),
    (Bridge::CatchingUp, Some("sends and emits nothing more"), Some("nothing in the model")),
    (Bridge::Heartbeats, Some("append.prev_index is 0"), Some("append.prev_index is 0")),
    (Bridge::HeartbeatAnswers, Some("sends Append {"), LACKS_APPEND),
    (Bridge::BelowCommit, Some("appended.matched"), Some("appended.matched")),
    (Bridge::TermSkipping, Some("append.prev_index"), Some("rejected.hint")),
    (Bridge::LateRejections, Some("receives Rejected {"), Some(r#"receive {"rejected""#)),
    (Bridge::Sessions, Some("state.last_index"), Some("state.last_index")),
];

/// The bridges that the model `raft_textbook` needs, with `noop` and `durable-commit`.
pub const TEXTBOOK: [Bridge; 6] = [
    Bridge::StaleCalls,
    Bridge::CountedRefusals,
    Bridge::KnownLeader,
    Bridge::CommitByVote,
    Bridge::Heartbeats,
    Bridge::BelowCommit,
];

/// A bug that is injected into the crate. Each makes `voted_for` wrong.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fault {
    /// A restart loses the vote.
    ForgetsVote,
    /// A voter compares only the lengths of the logs, as in noraft 0.4.0.
    ComparesLengths,
}

pub const FAULTS: [Fault; 2] = [Fault::ForgetsVote, Fault::ComparesLengths];

/// The bridges and the injected bug with which the crate runs.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    bridged: bool,
    except: Option<Bridge>,
    /// Whether to enable only the bridges that the model `raft_textbook` needs.
    textbook: bool,
    pub fault: Option<Fault>,
}

impl Setup {
    /// The crate without bridges.
    pub const BARE: Setup = Setup { bridged: false, except: None, textbook: false, fault: None };
    /// The crate with every bridge.
    pub const BRIDGED: Setup = Setup { bridged: true, ..Setup::BARE };

    /// The crate with the bridges in [`TEXTBOOK`].
    pub const TEXTBOOK: Setup = Setup { textbook: true, ..Setup::BRIDGED };

    pub fn without(self, bridge: Bridge) -> Setup {
        Setup { except: Some(bridge), ..self }
    }

    pub fn with(self, fault: Fault) -> Setup {
        Setup { fault: Some(fault), ..self }
    }

    pub fn has(self, bridge: Bridge) -> bool {
        self.bridged
            && self.except != Some(bridge)
            && (!self.textbook || TEXTBOOK.contains(&bridge))
    }
}

#[test]
fn the_readme_lists_each_bridge_and_the_tests_that_need_it() {
    for (bridge, in_log, in_generated_test) in BRIDGES {
        let found_by = match (in_log, in_generated_test) {
            (Some(_), Some(_)) => "| both |",
            (Some(_), None) => "| log |",
            (None, Some(_)) => "| generated test |",
            (None, None) => panic!("nothing needs {bridge:?}"),
        };
        let mut rows = include_str!("../../README.md").lines();
        let row = rows.find(|row| row.starts_with(&format!("| `{bridge:?}`")));
        assert!(row.is_some_and(|row| row.contains(found_by)), "{bridge:?} {found_by}");
    }
}
