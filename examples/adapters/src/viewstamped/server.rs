//! One of three replicas, with a service that records its requests.

use viewstamped_replication::buffer::{BufferedMailbox, ProtocolPayload};
use viewstamped_replication::{Client, Configuration, Protocol, Replica, Service};

pub const REPLICAS: usize = 3;

pub type Payload = ProtocolPayload<Journal>;

#[derive(Default)]
pub struct Journal(Vec<u32>);

impl Protocol for Journal {
    type Request = u32;
    type Prediction = ();
    type Reply = ();
    type Checkpoint = Vec<u32>;
}

impl From<Vec<u32>> for Journal {
    fn from(applied: Vec<u32>) -> Journal {
        Journal(applied)
    }
}

impl Service for Journal {
    fn predict(&self, _: &u32) {}
    fn checkpoint(&self) -> Vec<u32> {
        self.0.clone()
    }
    fn invoke(&mut self, request: &u32, (): &()) {
        self.0.push(*request);
    }
}

pub struct Server {
    replica: Replica<Journal>,
    mailbox: BufferedMailbox<Journal>,
}

impl Server {
    pub fn new(me: usize) -> Server {
        let replica = Replica::new(REPLICAS.into(), me, Journal::default());
        Server { replica, mailbox: BufferedMailbox::default() }
    }

    /// Starts the recovery protocol, as after a restart.
    pub fn recover(&mut self) {
        let Server { replica, mailbox } = self;
        *replica =
            Replica::recovering(REPLICAS.into(), replica.index(), replica.checkpoint(), mailbox);
    }

    pub fn idle(&mut self) {
        self.replica.idle(&mut self.mailbox);
    }

    /// Handles the first request of a new client.
    pub fn request(&mut self, value: u32) {
        let request = Client::new(REPLICAS.into()).new_request(value);
        self.replica.handle_request(request, &mut self.mailbox);
    }

    /// Handles a message, and then those that the replica had deferred.
    pub fn receive(&mut self, message: &Payload) {
        let Server { replica, mailbox } = self;
        let deferred = Vec::from_iter(mailbox.drain_inbound());
        for message in [message.clone()].into_iter().chain(deferred) {
            match message {
                Payload::Prepare(it) => replica.handle_prepare(it, mailbox),
                Payload::PrepareOk(it) => replica.handle_prepare_ok(it, mailbox),
                Payload::Commit(it) => replica.handle_commit(it, mailbox),
                Payload::GetState(it) => replica.handle_get_state(it, mailbox),
                Payload::NewState(it) => replica.handle_new_state(it, mailbox),
                Payload::StartViewChange(it) => replica.handle_start_view_change(it, mailbox),
                Payload::DoViewChange(it) => replica.handle_do_view_change(it, mailbox),
                Payload::StartView(it) => replica.handle_start_view(it, mailbox),
                Payload::Recovery(it) => replica.handle_recovery(it, mailbox),
                Payload::RecoveryResponse(it) => replica.handle_recovery_response(it, mailbox),
            }
        }
    }

    /// Removes the messages to send, each with its receiver. Replies to clients are discarded.
    pub fn take_messages(&mut self) -> Vec<(usize, Payload)> {
        let Server { replica, mailbox } = self;
        mailbox.drain_replies().for_each(drop);
        let mut sent = Vec::from_iter(mailbox.drain_send().map(|it| (it.destination, it.payload)));
        for message in mailbox.drain_broadcast() {
            let peers = (0..REPLICAS).filter(|peer| *peer != replica.index());
            sent.extend(peers.map(|peer| (peer, message.clone())));
        }
        sent
    }

    pub fn is_primary(&self) -> bool {
        Configuration::from(REPLICAS) % self.replica.view() == self.replica.index()
    }

    pub fn applied(&self) -> Vec<u32> {
        self.replica.checkpoint().state
    }
}
