//! The replicas and their messages in flight, for tests and benchmarks without splitbrain.

use super::server::{Payload, REPLICAS, Server};

pub struct Cluster {
    pub servers: [Server; REPLICAS],
    /// The sender, the receiver and the content of each message.
    pub in_flight: Vec<(usize, usize, Payload)>,
}

impl Default for Cluster {
    fn default() -> Cluster {
        Cluster { servers: std::array::from_fn(Server::new), in_flight: Vec::new() }
    }
}

impl Cluster {
    pub fn call(&mut self, me: usize, event: impl FnOnce(&mut Server)) {
        event(&mut self.servers[me]);
        let sent = self.servers[me].take_messages().into_iter();
        self.in_flight.extend(sent.map(|(to, message)| (me, to, message)));
    }

    /// Delivers the message with this index.
    pub fn deliver(&mut self, index: usize) {
        let (_, to, message) = self.in_flight.remove(index);
        self.call(to, |server| server.receive(&message));
    }
}
