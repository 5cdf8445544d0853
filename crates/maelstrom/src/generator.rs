//! Samples the requests of a workload.

use splitbrain::Span;

use crate::case::{Case, ScheduledRequest, Workload};
use crate::random::Random;
use crate::rpc::{Function, MicroOp, Offsets, Operand, Request};

const ECHO_PAYLOADS: u64 = 128;
/// Registers hold, and counters change by, one of this many values.
const SMALL_VALUES: u64 = 5;
/// A register is replaced after this many requests, which bounds the linearizability search.
const REQUESTS_PER_REGISTER: i64 = 100;
/// One in this many requests of `kafka` assigns keys to its client, and as many poll no key.
const ASSIGN_ODDS: u64 = 64;

pub(crate) struct Generator<'a> {
    random: &'a mut Random,
    max_txn_length: u64,
    max_writes_per_key: i64,
    /// The keys in use, each with the number of its writes.
    keys: Vec<(i64, i64)>,
    next_key: i64,
    /// The number of elements so far, or of requests to registers.
    count: i64,
}

impl<'a> Generator<'a> {
    pub fn new(random: &'a mut Random, keys: u16, max_txn_length: u16, max_writes: u32) -> Self {
        Generator {
            random,
            max_txn_length: max_txn_length.into(),
            max_writes_per_key: max_writes.into(),
            keys: (0..keys).map(|key| (key.into(), 0)).collect(),
            next_key: keys.into(),
            count: 0,
        }
    }

    /// Samples requests for the duration of `case`, which are `mean_gap` apart on average.
    pub fn requests(mut self, case: &Case, mean_gap: Span) -> Vec<ScheduledRequest> {
        let mut requests = Vec::new();
        let mut at = Span::ZERO;
        while at < case.duration {
            let client = self.random.index(case.clients.len());
            requests.push(ScheduledRequest { at, client, request: self.request(case) });
            at = at + self.random.span(mean_gap * 2);
        }
        requests
    }

    fn request(&mut self, case: &Case) -> Request {
        let reads = self.random.one_in(2);
        match case.workload {
            Workload::Echo => {
                Request::Echo { echo: format!("Please echo {}", self.random.below(ECHO_PAYLOADS)) }
            }
            Workload::UniqueIds => Request::Generate,
            Workload::Broadcast | Workload::GSet | Workload::GCounter | Workload::PnCounter
                if reads =>
            {
                Request::Read
            }
            Workload::Broadcast => Request::Broadcast { message: self.next_count() },
            Workload::GSet => Request::AddElement { element: self.next_count() },
            Workload::GCounter | Workload::PnCounter => {
                match self.random.below(2 * SMALL_VALUES) as i64 - SMALL_VALUES as i64 {
                    ..0 if case.workload == Workload::GCounter => self.request(case),
                    delta => Request::AddDelta { delta },
                }
            }
            Workload::LinKv => self.register_request(case, reads),
            Workload::Kafka if self.random.one_in(ASSIGN_ODDS) => {
                let keys = self.keys.iter().map(|(key, _)| key.to_string()).collect();
                Request::ListCommittedOffsets { keys }
            }
            Workload::Kafka if self.random.one_in(ASSIGN_ODDS) => {
                Request::Poll { offsets: Offsets::new() }
            }
            Workload::Kafka if reads => {
                let keys = [self.key_to_read(), self.key_to_read()];
                Request::Poll { offsets: keys.map(|key| (key.to_string(), 0)).into() }
            }
            Workload::Kafka => {
                let (key, msg) = self.next_write();
                Request::Send { key: key.to_string(), msg }
            }
            Workload::TxnListAppend => self.transaction(Function::Append),
            Workload::TxnRwRegister => self.transaction(Function::Write),
        }
    }

    fn next_count(&mut self) -> i64 {
        self.count += 1;
        self.count - 1
    }

    /// As in Maelstrom, there are two clients per node for each register in use, and twice as many
    /// `cas` as `write` requests.
    fn register_request(&mut self, case: &Case, reads: bool) -> Request {
        let in_use = case.clients.len().div_ceil(2 * case.nodes.len()) as i64;
        let first = self.next_count() / (REQUESTS_PER_REGISTER * in_use) * in_use;
        let key = first + self.random.below(in_use as u64) as i64;
        let [from, to] = [(); 2].map(|()| self.random.below(SMALL_VALUES) as i64);
        if reads {
            Request::ReadKey { key }
        } else if self.random.one_in(3) {
            Request::Write { key, value: to }
        } else {
            Request::Cas { key, from, to }
        }
    }

    fn transaction(&mut self, write: Function) -> Request {
        let txn = (0..=self.random.below(self.max_txn_length)).map(|_| {
            if self.random.one_in(2) {
                return MicroOp(Function::Read, self.key_to_read(), Operand::Null);
            }
            let (key, value) = self.next_write();
            MicroOp(write, key, Operand::Integer(value))
        });
        Request::Txn { txn: txn.collect() }
    }

    /// Samples an index of `keys`. Each is twice as likely as the one before it.
    fn slot(&mut self) -> usize {
        let mut slots = (0..self.keys.len()).rev().cycle();
        slots.find(|_| self.random.one_in(2)).expect("there is a key")
    }

    fn key_to_read(&mut self) -> i64 {
        let slot = self.slot();
        self.keys[slot].0
    }

    /// Returns a key, and a value that it has not had.
    fn next_write(&mut self) -> (i64, i64) {
        let slot = self.slot();
        if self.keys[slot].1 == self.max_writes_per_key {
            self.keys[slot] = (self.next_key, 0);
            self.next_key += 1;
        }
        self.keys[slot].1 += 1;
        self.keys[slot]
    }
}
