//! Raft with membership changes: adding and removing servers.
//!
//! Ongaro and Ousterhout (2014), §6; Ongaro's dissertation, *Consensus: Bridging Theory and
//! Practice* (2014), §4, as corrected in 2015. Section numbers of the form 4.x refer to the
//! dissertation.
//!
//! Configurations are stored in log entries. A server uses the *latest* configuration in its log,
//! committed or not, and falls back to the previous one if that entry is truncated. Servers do not
//! switch at the same moment, so for a time some use the old configuration and others the new.
//! Safety requires that **every quorum of one intersects every quorum of the other.** Going
//! directly from three servers to five, two old servers form a quorum that is disjoint from a new
//! quorum of the other three (Figure 10). There are two solutions.
//!
//! **One server at a time (dissertation §4.1).** The majorities of two configurations that differ
//! by one server always intersect. A leader begins a change only when the previous one is
//! committed. As was found a year later, that is not enough: the leaders of two terms may each
//! change the same configuration, unaware of each other, and the results differ by two servers. So
//! a leader first commits an entry of its own term (Ongaro, *Safety of Raft single-server
//! membership changes*), after which no change of an earlier term that it lacks can be committed.
//! It appends a no-op for this when it is elected ([`Options::noop`](super::Options)).
//!
//! All this assumes that a configuration takes effect when it is *appended*. A server that waits
//! until it has applied a change may lag two changes behind another, and the two can elect
//! different leaders in one term (the bug `config-on-commit-only`). etcd does wait, and therefore
//! lets no server with an unapplied change become a candidate.
//!
//! **Joint consensus (§6, dissertation §4.3).** Any other change goes through C_old,new, in which
//! elections and commitment need a majority of the old voters *and* a majority of the new. Once
//! that entry is committed, C_old cannot decide alone, and the leader appends C_new.
//!
//! **Learners (dissertation §4.2.1).** A new voter with an empty log may block commitment until it
//! catches up. So it can first receive the log as a non-voting member, and is promoted once it has
//! all committed entries.
//!
//! **A leader that removes itself (§6, dissertation §4.2.2)** leads until C_new is committed,
//! without counting itself, and then retires. While that change is uncommitted, a server that is
//! not a voter according to its own log must still start elections: its log may be the longest, so
//! it votes for nobody, and the others may need it. (Without this rule the scenario `needed-again`
//! stalls.)
//!
//! **Removed servers (§6, dissertation §4.2.3)** receive no more entries, so they do not learn of
//! their removal. They time out and disrupt the cluster with increasing terms. This is safe, but it
//! deposes leaders before they commit anything. So a server disregards candidates and their terms
//! for the minimum election timeout after it hears from a leader
//! ([`Options::loyal`](super::Options)). In exploration that period may end at any moment, which
//! shows that the rule is safe but not that it helps. The simulations show that: they stall without
//! the rule and must make progress with it.
//!
//! **After faults stop**, every schedule must reach a leader that can commit and has completed any
//! change in progress, whichever leader began it (`changes-end`). This is checked in the small
//! scenarios, and with three servers in `storm-joint`. It is not checked where two old and two new
//! voters must agree (`joint-takeover`, `handover`), because some runs are still waiting after
//! thirty timeouts.
//!
//! Not modelled:
//! - The rounds in which a leader measures a learner's progress (dissertation §4.2.1), because they
//!   depend on timing: a learner may be promoted once it has all committed entries.
//! - Starting and stopping servers: one that is not a member yet runs with an empty log, and a
//!   removed one keeps its log and may be added again.
//! - Notifying the operator when a change is committed: it learns only that a leader has accepted
//!   the request, which is idempotent and may be repeated.
//! - Whatever else the model `raft` leaves out.

mod changes;
mod invariants;
mod scenarios;

pub use changes::Change;
pub use invariants::{adjacent_configurations, durability};
pub use scenarios::RaftMembershipModel;
