//! Viewstamped Replication: an in-memory log whose primaries take turns.
//!
//! 2f + 1 replicas go through numbered **views**. The view number determines the **primary**, so
//! there is no election. The others are **backups**. Clients increment a counter and get the total.
//!
//! - **Normal operation (§4.1).** The primary appends a request to its log and sends `Prepare`.
//!   When f backups have replied `PrepareOk`, the request is committed: the primary executes it and
//!   replies. If a client repeats a request, the primary does not append it again.
//! - **View change (§4.2).** A backup that times out on its primary moves to the next view and
//!   sends `StartViewChange`. A replica that receives that from f others sends its log to the new
//!   primary in `DoViewChange`. The primary waits for f + 1 logs. It takes the longest of those
//!   from the latest view, and sends it in `StartView`. If the view does not start, the replicas
//!   try the next.
//! - **Recovery (§4.3).** A restarted replica has no log, and takes part in nothing. It asks the
//!   others, waits for f + 1 responses, and takes the log of the primary of the latest view among
//!   them.
//! - **State transfer (§5.2).** A backup that has missed operations, or the start of a view, asks
//!   for them with `GetState`.
//!
//! **The model departs from the paper in two places**, because the published protocol loses
//! acknowledged writes in both.
//!
//! *A replica keeps its log until the new one has come.* In §5.2 a replica that hears of a later
//! view cuts its log back to what it knows to be committed, and then asks for the rest. If the view
//! changes again before the answer comes, its short log counts as the latest, and wins. That is the
//! bug `transfer-truncates`. The search finds it in 11 steps. Vanlightly's trace has 23 (24
//! states): there a replica executes and sends in steps of their own, a view is skipped, and only a
//! gap of two more requests starts the transfer. Here any message of the new primary starts it.
//!
//! *A replica keeps the number of its view on disk*, as the original protocol did (§8.2), and
//! recovers into no earlier view. In §4.3 a replica keeps nothing, so it can forget that it has
//! left a view (Michael et al. 2017, §6). That is the bug `view-forgotten`. Both engines find the
//! replica that goes back. The bug loses a write only after two crashes, when a whole recovery
//! overtakes some messages. A search finds that in 17 steps: `explore viewstamped --scenario
//! two-crashes --bug view-forgotten --only acknowledged-survive`.
//!
//! The group stops permanently if more than f replicas lack a log at the same time. It stays safe,
//! and `all-catch-up` does not apply then.
//!
//! Not modelled:
//! - Checkpoints (§5.1), and parts of logs in a view change (§5.3): whole logs are sent.
//! - Witnesses, batches and fast reads (§6): they save work, and every request goes through the log
//!   here.
//! - Reconfiguration (§7): the group is fixed.
//! - Clients that crash (§4.5): a client never uses a number twice.
//!
//! Sources: B. Liskov, J. Cowling, *Viewstamped Replication Revisited*,
//! MIT-CSAIL-TR-2012-021, 2012. J. Vanlightly, the specifications and the trace in
//! `Vanlightly/vsr-tlaplus`. E. Michael, D. R. K. Ports, N. Kr. Sharma, A. Szekeres, *Recovering
//! Shared Objects Without Stable Storage*, DISC 2017.

mod bugs;
mod invariants;
mod normal;
mod scenarios;
mod state;
mod views;

use std::collections::BTreeMap;

use splitbrain::play::StateView;
use splitbrain::{NodeId, Outbox, Protocol, Units, data};
use splitbrain_models::parts::counted::Request;
use splitbrain_models::parts::machine::{Applied, Total};

pub use bugs::Bug;
pub use scenarios::ViewstampedModel;
pub use state::{Event, Log, Message, Offer, Replica, Source, Status, Timer, View};

/// A group of 2f + 1 replicas.
#[data(Saved)]
pub struct Viewstamped {
    /// The number of replicas that may fail at the same time.
    pub f: usize,
    /// The deliberate bug, if any.
    pub bug: Option<Bug>,
}

type Out = Outbox<Viewstamped>;

impl Protocol for Viewstamped {
    type State = Replica;
    type Message = Message;
    type Timer = Timer;
    type Input = Request;
    type Event = Event;

    fn start(&self, out: &mut Out) -> Replica {
        if self.primary(View(0)) == out.me() {
            switch_timer(Timer::Heartbeat, out);
            return empty_replica(Status::Primary { prepared: BTreeMap::new() });
        }
        switch_timer(Timer::GiveUp, out);
        empty_replica(Status::Backup)
    }

    fn on_message(&self, replica: &mut Replica, from: NodeId, message: Message, out: &mut Out) {
        if self.is_stale(replica, &message) {
            return;
        }
        let view = message.view();
        if view > replica.view {
            self.on_later_view(replica, &message, out);
        }
        let is_current = view == replica.view && replica.is_normal();
        match (&replica.status, message) {
            (Status::Recovering { .. }, Message::RecoveryResponse { log, .. }) => {
                self.on_recovery_response(replica, from, view, log, out);
            }
            // It may have promised anything before its crash, so it takes part in nothing.
            (Status::Recovering { .. }, _) => {}

            (Status::Backup, Message::Prepare { op, request, commit, .. }) if is_current => {
                self.on_prepare(replica, op, request, commit, out);
            }
            (Status::Backup, Message::Commit { commit, .. }) if is_current => {
                self.on_primary_progress(replica, commit, commit, out);
            }
            (_, Message::Prepare { .. } | Message::Commit { .. }) => {
                self.request_state(replica, view, out);
            }
            (Status::Primary { .. }, Message::PrepareOk { op, .. }) if is_current => {
                self.on_prepare_ok(replica, from, op, out);
            }

            (_, Message::StartViewChange { .. }) => self.on_start_view_change(replica, from, out),
            (_, Message::DoViewChange { offer, .. }) => {
                self.on_do_view_change(replica, from, offer, out)
            }
            (_, Message::StartView { log, .. }) => {
                self.join(replica, view, log, Source::StartView, out);
            }

            (_, Message::Recovery { nonce, .. }) if replica.is_normal() => {
                let log = replica.leads().then(|| replica.log_after(0));
                out.send(from, Message::RecoveryResponse { view: replica.view, nonce, log });
            }
            (_, Message::GetState { after, .. }) if is_current => {
                out.send(from, Message::NewState { view, after, log: replica.log_after(after) });
            }
            (_, Message::NewState { after, log, .. }) if is_current => {
                self.fill_gap(replica, after, log, out);
            }
            (_, Message::NewState { after, log, .. }) => {
                let entries = replica.log.iter().copied().take(after).chain(log.entries).collect();
                self.join(replica, view, Log { entries, ..log }, Source::StateTransfer, out);
            }

            // The replica is not operating in that view. The sender will retry.
            (_, Message::Recovery { .. } | Message::GetState { .. }) => {}
            // It has not asked for these.
            (_, Message::PrepareOk { .. } | Message::RecoveryResponse { .. }) => {}
        }
    }

    fn on_timeout(&self, replica: &mut Replica, timer: Timer, out: &mut Out) {
        match timer {
            Timer::Heartbeat => normal::send_latest(replica, out),
            Timer::GiveUp => self.change_view(replica, View(replica.view.0 + 1), out),
            Timer::Recovery => views::request_recovery(replica, out),
        }
    }

    fn on_input(&self, replica: &mut Replica, request: Request, out: &mut Out) {
        self.on_request(replica, request, out);
    }

    /// Only a primary takes requests. A client tries one replica after the other.
    fn accepts(&self, _: NodeId, replica: &Replica, _: &Request) -> bool {
        replica.leads()
    }

    /// A stale message stays stale, as long as views only grow.
    fn ignores(&self, _: NodeId, replica: &Replica, _: NodeId, message: &Message) -> bool {
        self.bug != Some(Bug::ViewForgotten) && self.is_stale(replica, message)
    }

    /// The number of the view survives, and the counter from which nonces come. The log does not.
    fn restart(&self, crashed: &Replica, out: &mut Out) -> Replica {
        let status = Status::Recovering { views: BTreeMap::new(), log: None };
        let mut replica =
            Replica { view: crashed.view, nonce: crashed.nonce + 1, ..empty_replica(status) };
        if replica.view > View(0) && out.triggers(self.bug, Bug::ViewForgotten, Bug::name) {
            replica.view = View(0);
        }
        views::request_recovery(&replica, out);
        replica
    }

    fn visualize(&self, replica: &Replica, view: &mut StateView) {
        view.field("last_normal", replica.last_normal.0);
        let log = view.log("log").commit(replica.commit as u64);
        for (number, request) in (1..).zip(&replica.log) {
            log.entry(number, (), format_args!("{}#{}", request.client, request.serial.0));
        }
    }
}

impl Viewstamped {
    /// Returns the primary of `view`. The replicas take turns.
    pub fn primary(&self, view: View) -> NodeId {
        NodeId::at(view.0 as usize % (2 * self.f + 1))
    }

    /// Whether the message belongs to a view, a view change or a recovery that is over for the
    /// replica.
    fn is_stale(&self, replica: &Replica, message: &Message) -> bool {
        let is_changing = matches!(replica.status, Status::ViewChange { .. });
        match message {
            Message::Recovery { .. } => false,
            Message::RecoveryResponse { nonce, .. } => {
                *nonce < replica.nonce || *nonce == replica.nonce && !replica.recovers()
            }
            _ if message.view() != replica.view => message.view() < replica.view,
            Message::StartViewChange { .. }
            | Message::DoViewChange { .. }
            | Message::StartView { .. } => !is_changing,
            Message::PrepareOk { op, .. } if replica.leads() => *op <= replica.commit,
            Message::PrepareOk { .. } => !is_changing,
            Message::Prepare { .. }
            | Message::Commit { .. }
            | Message::GetState { .. }
            | Message::NewState { .. } => false,
        }
    }
}

/// A replica that knows nothing.
fn empty_replica(status: Status) -> Replica {
    Replica {
        view: View(0),
        status,
        last_normal: View(0),
        log: Vec::new(),
        commit: 0,
        applied: Applied::new(Total(0)),
        nonce: 0,
    }
}

/// Starts `timer` and cancels the others.
fn switch_timer(timer: Timer, out: &mut Out) {
    for other in [Timer::Heartbeat, Timer::GiveUp, Timer::Recovery] {
        if other != timer {
            out.cancel_timer(other);
        }
    }
    match timer {
        Timer::Heartbeat | Timer::Recovery => out.set_timer(timer, 100.ms()),
        Timer::GiveUp => out.set_timer(timer, 300.ms()..600.ms()),
    }
}
