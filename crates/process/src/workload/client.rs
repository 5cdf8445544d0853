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
use crate::program::Host;
use crate::random::Random;

/// The last decimal digit of a value is the number of its client.
const VALUE_STRIDE: usize = 10;
/// A client leaves a working server after one in this many operations.
const SWITCH_ODDS: usize = 8;
/// The number of possible pauses up to the mean.
const PAUSE_STEPS: u32 = 50;
/// The timeout of final reads grows only while this many fit in the recovery time.
const MIN_FINAL_ATTEMPTS: u32 = 8;

pub(super) struct Client<S: Service> {
    workload: Workload<S>,
    host: Host<Workload<S>>,
    servers: usize,
    worker: Option<Worker<S>>,
    seed: u64,
}

impl<S: Service> Client<S> {
    pub fn new(workload: Workload<S>, host: Host<Workload<S>>, servers: usize) -> Self {
        let mut seed = [0; size_of::<u64>()];
        let read = File::open("/dev/urandom").and_then(|mut device| device.read_exact(&mut seed));
        read.expect("every node has this device");
        Client { workload, host, servers, worker: None, seed: u64::from_le_bytes(seed) }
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
        let mut random = Random::from_seeds([self.seed, 0, 0]);
        for value in (index as u64 + 1..).step_by(VALUE_STRIDE) {
            let pause = 1 + random.below(2 * PAUSE_STEPS as usize - 1) as u32;
            thread::sleep(self.workload.interval * pause / PAUSE_STEPS);
            let left = end.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return;
            }
            // Seeded by the time, so that the shrinker can remove an operation and keep the next.
            random = Random::from_seeds([self.seed, left.as_micros() as u64, 0]);
            let key = random.below(self.workload.keys as usize) as u32;
            let is_write = random.below(2) == 0;
            let operation = if is_write { Model::write(key, value) } else { Model::read(key) };
            let is_ok = matches!(self.perform(server, operation), Outcome::Ok(_));
            if !is_ok || random.below(SWITCH_ODDS) == 0 {
                server = (server + 1) % self.servers;
            }
        }
    }

    /// Tries each read at every server, until it has succeeded at one.
    fn final_reads(&mut self) {
        let reads: BTreeSet<S::Operation> = (0..self.workload.keys).map(Model::read).collect();
        for read in reads {
            let mut start = Instant::now();
            while (0..self.servers).filter(|&server| self.final_read(server, read)).count() == 0 {
                // The network may be too slow for the timeout, even without faults.
                let Workload { timeout, recovery, .. } = self.workload;
                if start.elapsed() >= timeout {
                    self.workload.timeout =
                        (2 * timeout).min(recovery / MIN_FINAL_ATTEMPTS).max(timeout);
                }
                thread::sleep(self.workload.interval);
                start = Instant::now();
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
