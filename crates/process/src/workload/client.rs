//! The `main` function of a client.

#![allow(clippy::disallowed_types, reason = "in a node, `Instant` reads the virtual clock")]

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::Instant;

use super::model::Model;
use super::{Event, Outcome, Reply, Service, Workload};
use crate::Host;

/// The last decimal digit of a value is the number of its client.
const VALUE_STRIDE: usize = 10;
/// A client leaves a working server after one in this many operations.
const SWITCH_ODDS: u32 = 8;
/// The number of possible pauses up to the mean.
const PAUSE_STEPS: u32 = 50;

pub(super) struct Client<S: Service> {
    workload: Workload<S>,
    host: Host<Workload<S>>,
    servers: usize,
    worker: Option<Worker<S>>,
    random: File,
}

impl<S: Service> Client<S> {
    pub fn new(workload: Workload<S>, host: Host<Workload<S>>, servers: usize) -> Self {
        let random = File::open("/dev/urandom").expect("every node has this device");
        Client { workload, host, servers, worker: None, random }
    }

    pub fn run(mut self, index: usize) {
        let end = Instant::now() + self.workload.duration;
        self.random_operations(index, end);
        if index == 0 {
            // By then, the other clients' last operations have completed or timed out.
            thread::sleep((end + self.workload.timeout).saturating_duration_since(Instant::now()));
            // Only a round that ends after the faults counts, and a node cannot see when they stop.
            loop {
                self.final_reads();
                self.host.emit(Event::Finished);
                thread::sleep(self.workload.interval);
            }
        }
        // Exiting would cancel the operations that have timed out.
        loop {
            thread::park();
        }
    }

    fn random_operations(&mut self, index: usize, end: Instant) {
        let mut server = index % self.servers;
        for value in (index as u64 + 1..).step_by(VALUE_STRIDE) {
            thread::sleep(self.workload.interval * self.sample(2 * PAUSE_STEPS + 1) / PAUSE_STEPS);
            if Instant::now() >= end {
                return;
            }
            let key = self.sample(self.workload.keys);
            let is_write = self.sample(2) == 0;
            let operation = if is_write { Model::write(key, value) } else { Model::read(key) };
            let is_ok = matches!(self.perform(server, operation), Outcome::Ok(_));
            if !is_ok || self.sample(SWITCH_ODDS) == 0 {
                server = (server + 1) % self.servers;
            }
        }
    }

    /// Tries each read at every server, until it has succeeded at one.
    fn final_reads(&mut self) {
        let reads: BTreeSet<S::Operation> = (0..self.workload.keys).map(Model::read).collect();
        for read in reads {
            while (0..self.servers).filter(|&server| self.final_read(server, read)).count() == 0 {
                thread::sleep(self.workload.interval);
            }
        }
    }

    fn final_read(&mut self, server: usize, read: S::Operation) -> bool {
        while let Outcome::Ok(reply) = self.perform(server, read) {
            if !S::Operation::DRAINS || reply == Default::default() {
                return true;
            }
        }
        false
    }

    fn perform(&mut self, server: usize, operation: S::Operation) -> Outcome<Reply<S::Operation>> {
        self.host.emit(Event::Invoke(operation));
        let worker =
            self.worker.take().unwrap_or_else(|| Worker::spawn(self.workload.service.clone()));
        let request = (self.host.names()[server].clone(), operation);
        worker.requests.send(request).expect("a panic ends the node");
        let result = worker.outcomes.recv_timeout(self.workload.timeout);
        self.worker = result.is_ok().then_some(worker);
        let outcome = result.unwrap_or(Outcome::Unknown);
        self.host.emit(Event::Complete(operation, outcome.clone()));
        outcome
    }

    /// Returns a random number below `bound`.
    fn sample(&self, bound: u32) -> u32 {
        let mut bytes = [0; size_of::<u32>()];
        (&self.random).read_exact(&mut bytes).expect("the device never ends");
        u32::from_le_bytes(bytes) % bound
    }
}

/// A thread that calls [`Service::perform`], so that the client can time out a blocking call.
struct Worker<S: Service> {
    requests: Sender<(String, S::Operation)>,
    outcomes: Receiver<Outcome<Reply<S::Operation>>>,
}

impl<S: Service> Worker<S> {
    fn spawn(service: S) -> Self {
        let (requests, inbox) = channel::<(String, S::Operation)>();
        let (outbox, outcomes) = channel();
        thread::spawn(move || {
            inbox.iter().try_for_each(|(server, operation)| {
                outbox.send(service.perform(&server, operation))
            })
        });
        Worker { requests, outcomes }
    }
}
