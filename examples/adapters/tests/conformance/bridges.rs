//! Where the crate and the model differ, and the faults that the tests must notice.

/// A difference that `bridged` makes up for. `README.md` says whose each one is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Bridge {
    /// The crate says no to a candidate of its term, and the model says nothing. The no is lost.
    Refusals,
    /// The crate's candidate counts a no, and takes no later yes from that voter. It is given no such no.
    CountedRefusals,
    /// The crate ignores a call of an older term. The bridge answers it as the model does.
    StaleCalls,
    /// The crate gives no new vote in a term whose leader it knows. It is made to forget the leader.
    KnownLeader,
    /// The crate's candidate tells voters what is committed. The bridge takes that out.
    CommitByVote,
    /// The crate keeps its commit index on disk. A restart clears it.
    DurableCommit,
    /// The crate's leader tells a new commit index at once. Its option `skip_bcast_commit` ends that.
    CommitBroadcast,
    /// The crate's leader sends an entry once, and waits for the answer to a probe. After each step it
    /// is made to forget what is on its way.
    Pipelining,
    /// The crate's leader answers a success with the entries that the follower still lacks. They are lost.
    CatchingUp,
    /// The crate's heartbeat names no entry, and has no consistency check. It becomes an empty append.
    Heartbeats,
    /// The crate's leader sends entries again only for the answer to a heartbeat, a message of its own.
    /// The first success without news after a heartbeat becomes one.
    HeartbeatAnswers,
    /// The crate answers an append that begins below its commit index with that index, and takes no
    /// entry of it. The bridge cuts off the committed entries, and lowers the answer to the append's end.
    BelowCommit,
    /// The crate goes back over whole terms after a rejection. It is given the model's hint.
    TermSkipping,
    /// The crate's rejection names its append, and the leader goes by that; the model's leader goes by
    /// the hint. The bridge names the append for which the crate does the same.
    LateRejections,
    /// The crate knows no clients. The bridge does not propose a command again that is committed.
    Sessions,
}

/// A part of what is reported without a bridge; `None` where nothing is.
type Shows = Option<&'static str>;

const LACKS_APPEND: Shows = Some(r#"nothing in the system, {"append""#);
const LACKS_REJECTION: Shows = Some(r#"nothing in the system, {"rejected""#);

/// Each bridge, with what a log and what a made test show without it.
pub const BRIDGES: [(Bridge, Shows, Shows); 15] = [
    (Bridge::Refusals, Some(r#""send":{"vote":{"granted":false"#), Some(r#""granted":false"#)),
    (Bridge::CountedRefusals, None, Some("state.role")),
    (Bridge::StaleCalls, Some("sends Rejected {"), LACKS_REJECTION),
    (Bridge::KnownLeader, Some("state.voted_for is null"), Some("state.voted_for is null")),
    (Bridge::CommitByVote, Some("state.commit"), None),
    (Bridge::DurableCommit, Some("state.commit"), Some("state.commit")),
    (Bridge::CommitBroadcast, Some(r#""entries":[]"#), Some(r#""entries":[]"#)),
    (Bridge::Pipelining, Some("sends Append {"), Some("append.prev_index")),
    (Bridge::CatchingUp, Some("sends and tells no more"), Some("nothing in the model")),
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

/// A fault that is put into the crate. Each makes `voted_for` wrong.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fault {
    /// A restart loses the vote.
    ForgetsVote,
    /// A voter compares only the lengths of the logs, as in noraft 0.4.0.
    ComparesLengths,
}

pub const FAULTS: [Fault; 2] = [Fault::ForgetsVote, Fault::ComparesLengths];

/// How the crate is run.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    bridged: bool,
    but: Option<Bridge>,
    /// Whether only the bridges stand that the model `raft_textbook` needs.
    textbook: bool,
    pub fault: Option<Fault>,
}

impl Setup {
    /// The crate as it is published.
    pub const BARE: Setup = Setup { bridged: false, but: None, textbook: false, fault: None };
    /// The crate behind every bridge.
    pub const BRIDGED: Setup = Setup { bridged: true, ..Setup::BARE };

    /// The crate behind the bridges of [`TEXTBOOK`].
    pub const TEXTBOOK: Setup = Setup { textbook: true, ..Setup::BRIDGED };

    pub fn without(self, bridge: Bridge) -> Setup {
        Setup { but: Some(bridge), ..self }
    }

    pub fn with(self, fault: Fault) -> Setup {
        Setup { fault: Some(fault), ..self }
    }

    pub fn has(self, bridge: Bridge) -> bool {
        self.bridged && self.but != Some(bridge) && (!self.textbook || TEXTBOOK.contains(&bridge))
    }
}

#[test]
fn the_readme_has_a_row_for_each_bridge_that_says_where_it_shows() {
    for (bridge, in_log, in_made_test) in BRIDGES {
        let found_by = match (in_log, in_made_test) {
            (Some(_), Some(_)) => "| both |",
            (Some(_), None) => "| log |",
            (None, Some(_)) => "| made test |",
            (None, None) => panic!("nothing needs {bridge:?}"),
        };
        let mut rows = include_str!("../../README.md").lines();
        let row = rows.find(|row| row.starts_with(&format!("| `{bridge:?}`")));
        assert!(row.is_some_and(|row| row.contains(found_by)), "{bridge:?} {found_by}");
    }
}
