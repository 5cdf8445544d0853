//! Raft with PreVote, CheckQuorum, leadership transfer, fast reads and snapshots.
//!
//! Example program: `models/examples/reads.rs`
//!
//! Ongaro and Ousterhout, *In Search of an Understandable Consensus Algorithm (Extended Version)*
//! (2014), §7 and §8; Ongaro, *Consensus: Bridging Theory and Practice* (2014), §3.10, §5, §6.2,
//! §6.4 and §9.6. Each is an [option](super::Options) of [`Raft`]; a disabled option changes no
//! state.
//!
//! **PreVote (§9.6).** A partitioned server keeps incrementing its term, and deposes a healthy
//! leader when it rejoins. With PreVote it first asks who would vote for it, and increments its
//! term only if a majority would. A server refuses if its own log is more up-to-date, or if it has
//! heard from a leader since its election timer last expired. Pre-votes change neither term nor
//! vote, so Raft's safety argument is unaffected. There is a trap (etcd#8243): of two remaining
//! servers, one has the later term and the other the longer log. The first is rejected for its log;
//! the second, if it is ignored for its term, never learns the later term. Here a rejection carries
//! the voter's term, which the pre-candidate adopts.
//!
//! **CheckQuorum (§6.2).** A leader whose heartbeats arrive prevents a new election even if the
//! responses are lost. It cannot commit anything, so its clients wait forever. It therefore steps
//! down when an election timeout passes without responses from a majority. Safety does not depend
//! on this: a partitioned leader cannot commit either way. Such a server soon becomes a candidate
//! and receives no votes; without PreVote, its increasing terms depose every leader that the others
//! elect.
//!
//! **Leadership transfer (§3.10).** The leader stops accepting commands, brings the target's log up
//! to date, and sends it TimeoutNow to start an election at once. In that election voters do not
//! check whether they have heard from a leader, but compare logs as usual. The leader aborts a
//! transfer that times out.
//!
//! **Reads (§8, §6.4).** A leader's state can be stale in two ways: a newer leader has committed
//! more, or this leader does not yet know what earlier leaders committed. The second ends once an
//! entry of the leader's own term is committed. To rule out the first, *ReadIndex* contacts a
//! majority after the read arrives; a server that responds has not yet voted for a later leader. A
//! *lease* saves that round trip: a server that responds also promises not to elect anyone for some
//! time. Each server measures that time on its own clock, so clocks need not be synchronized, but
//! none may gain or lose more than `skew` ticks during a lease of `lease` ticks. A follower keeps
//! its promise for `lease + skew` ticks from its response, and the leader relies on it for `lease -
//! skew` ticks from its request. (The dissertation uses a factor instead of margins: followers wait
//! an election timeout, and the leader divides that by the drift bound.) With more drift, a read
//! may be stale. A restarted server has forgotten its promise, so it waits as long as any promise
//! can last. A leader that has sent TimeoutNow has no lease for the rest of its term, because the
//! target's vote requests override promises. A leader that changes the configuration has no lease
//! until the new configuration confirms it. A read waits for a valid lease, so `lease - skew` must
//! exceed a round trip, or each lease expires before it is confirmed. With `--lease 13 --skew 12`
//! that margin is one tick of 250 ms, and simulated runs with a latency of 150 ms stall.
//!
//! **Snapshots (§7, §5).** A snapshot of the state machine, including its sessions, replaces the
//! applied entries. The log discards them and keeps the index and term of the last one. A follower
//! that needs discarded entries receives the snapshot instead. A snapshot may arrive late, so a
//! follower that has its last entry keeps the entries after it, which it may have acknowledged.
//!
//! **After faults stop**, every schedule must reach a leader that can commit (`leader-in-the-end`):
//! a server that refuses votes, steps down or transfers leadership must not prevent that. This is
//! not checked with leases, because the recovery check does not define how clocks advance.
//!
//! **Two branches are outside the default explorations.** A follower confirms a second round before
//! the first has a majority only in a cluster of four or more. A membership change ends a lease, but
//! no scenario has both, so only the tests of `raft_membership` reach that.
//!
//! Not modelled:
//! - Membership changes: the cluster is fixed.
//! - Reads at followers: they would ask the leader for its commit index.
//! - Applying as a separate step: committed entries are applied at once, so no read waits for that.
//! - Snapshots in chunks, and the time that it takes to write or load one.
//! - Session expiry: clients are never forgotten.
//! - Disk writes as a separate step: a handler's changes are durable when its messages are sent.

mod check_quorum;
mod invariants;
mod pre_vote;
mod reads;
mod scenarios;
mod snapshots;
mod transfer;

use splitbrain::NodeId;

use super::log::Index;
use super::state::{Message, Role, State};
use super::{Out, Raft};
use crate::parts::machine::StateMachine;

pub use invariants::{mutual_block, no_unheard_leader, snapshot_matching};
pub use reads::{Pending, Reads, Round, Rounds};
pub use scenarios::RaftExtensionsModel;
pub(super) use snapshots::{needs_snapshot, send_snapshot};

impl<S: StateMachine> Raft<S> {
    /// Handles the extensions' messages for each role. The server has already adopted any later
    /// term.
    pub(super) fn on_extension(
        &self,
        state: &mut State<S>,
        from: NodeId,
        message: Message<S>,
        out: &mut Out<S>,
    ) {
        let stale = message.term() < state.term;
        let term = state.term;
        match (&state.role, message) {
            // The only request that is handled regardless of its term, because it raises no term.
            (_, Message::RequestPreVote { term, last_index, last_term }) => {
                self.on_request_pre_vote(state, from, term, (last_term, last_index), out);
            }
            // Reject a request from an older term, so that the sender learns the current one.
            (_, Message::RequestTransferVote { .. }) if stale => {
                out.send(from, Message::Vote { term, granted: false });
            }
            (_, Message::Confirm { .. } | Message::InstallSnapshot { .. }) if stale => {
                out.send(from, Message::Rejected { term, hint: Index(0) });
            }
            // A response to an outdated request, or a message from a former leader.
            (_, Message::PreVote { .. } | Message::Confirmed { .. }) if stale => {}
            (_, Message::TimeoutNow { .. }) if stale => {}

            (Role::PreCandidate { .. }, Message::PreVote { granted: true, .. }) => {
                self.count_pre_vote(state, from, out);
            }
            // A rejection only passes on its term, and only a pre-candidate needs a grant.
            (_, Message::PreVote { .. }) => {}

            (Role::Leader(_), Message::TimeoutNow { .. }) => {
                unreachable!("{from} transfers term {term}, which this server leads");
            }
            (_, Message::TimeoutNow { .. }) => self.on_timeout_now(state, out),
            (
                Role::Follower | Role::PreCandidate { .. },
                Message::RequestTransferVote { last_index, last_term, .. },
            ) => self.on_transfer_vote(state, from, (last_term, last_index), out),
            // It has voted for itself in this term, and a refusal would change nothing.
            (Role::Candidate { .. } | Role::Leader(_), Message::RequestTransferVote { .. }) => {}

            (Role::Leader(_), Message::Confirm { .. } | Message::InstallSnapshot { .. }) => {
                unreachable!("{from} leads term {term}, which this server leads");
            }
            (_, Message::Confirm { round, .. }) => self.on_confirm(state, from, round, out),
            (_, Message::InstallSnapshot { base, applied, .. }) => {
                self.install_snapshot(state, from, base, applied, out);
            }

            (Role::Leader(_), Message::Confirmed { round, .. }) => {
                self.on_confirmed(state, from, round, out);
            }
            // The server led this term, but has since stepped down or restarted.
            (_, Message::Confirmed { .. }) => {}

            (
                _,
                core @ (Message::RequestVote { .. }
                | Message::Vote { .. }
                | Message::Append { .. }
                | Message::Appended { .. }
                | Message::Rejected { .. }),
            ) => unreachable!("{core:?} is handled by `on_message`"),
        }
    }
}

/// Returns whether this extension message has no effect on the server, now or later.
pub(super) fn ignores_extension<S: StateMachine>(state: &State<S>, message: &Message<S>) -> bool {
    let is_current = message.term() == state.term;
    let is_stale = message.term() < state.term;
    match message {
        Message::PreVote { granted: false, .. } => is_stale || is_current,
        // A server may request pre-votes several times in a term, and counts earlier grants.
        Message::PreVote { granted: true, .. } | Message::TimeoutNow { .. } => is_stale,
        // A server is a candidate at most once per term, so it will not lead this term again.
        Message::Confirmed { round, .. } => match &state.role {
            Role::Leader(leader) => is_stale || is_current && leader.rounds.is_obsolete(*round),
            Role::Candidate { .. } => is_stale,
            Role::Follower | Role::PreCandidate { .. } => is_stale || is_current,
        },
        _ => false,
    }
}
