//! The combinations of faults that paced runs of programs have.
//!
//! A run with every kind of fault serves no client, and so shows no wrong answer. Each run
//! therefore has one short list of tactics. Times are in thousandths of the run's time scale: 10 ms
//! with the default `duration`. `benches/programs` measures what a change here gains.

/// A kind of fault, and when to inject it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Tactic {
    pub(super) action: Action,
    pub(super) trigger: Trigger,
    /// The shortest and the longest duration of a fault.
    pub(super) durations: [u64; 2],
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Action {
    /// Holds the connections on which the step has sent data.
    Hold,
    /// Stalls a thread of the node, or of one to which it has sent data.
    Stall,
    /// Pauses a client that has just sent a request.
    PauseClient,
    /// Pauses all clients until the same time, so that their next operations overlap.
    AlignClients,
    /// Crashes the node.
    Crash,
    /// Kills a server that has stalled between a change of a file and its next message.
    KillBeforeReply,
    /// Crashes all nodes.
    CrashAll,
    /// Crashes the server that a paused client has last asked. The client then resumes.
    CrashDuringPause,
    /// Cuts the node off from the other servers, but not from clients, and ends the previous cut.
    Cut,
    /// Cuts off the server that has sent the most messages lately, which is usually the leader, and
    /// pauses all clients but one.
    CutBusiest,
    /// Injects any fault that a timed run can have.
    Any,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Trigger {
    /// About once in this time, evenly over shapes: a rare step gets as many faults as a heartbeat.
    Every(u64),
    /// At each occurrence of one shape for this time, and then of another.
    Focus(u64),
    /// Likewise, but only for messages that make their receiver change a file.
    FocusOnUpdates(u64),
    /// At one in this many answers to a client that follow a change of a file.
    Acknowledgement(u64),
    /// When another server has answered this many rounds of a server since the last cut, as it does
    /// for a new leader.
    Takeover(u64),
    /// At one in this many occurrences of a shape that has not occurred lately, such as a vote.
    Rare(u64),
}

const fn tactic(action: Action, trigger: Trigger, durations: [u64; 2]) -> Tactic {
    Tactic { action, trigger, durations }
}

/// Follows each list, but has an effect only in the runs that stall replies. A client that retries
/// then repeats an update that has taken effect.
pub(super) const LOST_REPLY: Tactic = tactic(Action::KillBeforeReply, Trigger::Every(150), [0, 0]);

/// The tactics of consecutive runs. A list is used if the scenario allows its first fault.
pub(super) const ROTATION: &[&[Tactic]] = {
    use Action::*;
    use Trigger::*;
    &[
        &[tactic(Hold, FocusOnUpdates(400), [150, 300])],
        &[tactic(Crash, Every(70), [0, 0])],
        &[tactic(Stall, Every(3), [5, 80])],
        &[tactic(CutBusiest, Every(30), [200, 400])],
        &[tactic(AlignClients, Every(10), [30, 60])],
        &[tactic(Hold, Focus(150), [30, 300])],
        &[tactic(CrashAll, Acknowledgement(2), [0, 0])],
        &[tactic(Cut, Takeover(2), [200, 400])],
        &[tactic(PauseClient, Every(20), [250, 500]), tactic(CrashDuringPause, Every(10), [0, 0])],
        &[tactic(Hold, FocusOnUpdates(200), [60, 250]), tactic(Stall, Every(50), [10, 200])],
        &[tactic(Cut, Acknowledgement(1), [200, 400]), tactic(Hold, Rare(3), [30, 60])],
        &[tactic(Any, Every(70), [5, 300])],
        &[tactic(Hold, Every(15), [10, 300])],
    ]
};
