//! A server wrapped in bridges. Each adjustment is guarded by a condition that names its bridge.

use raft::eraftpb::MessageType::{
    MsgAppend, MsgAppendResponse, MsgHeartbeat, MsgHeartbeatResponse, MsgRequestVote,
    MsgRequestVoteResponse,
};
use raft::eraftpb::{Entry, Message};
use raft::storage::MemStorage;
use raft::{INVALID_ID, ProgressState};
use serde_json::json;
use splitbrain::NodeId;
use splitbrain_adapters::raft::{node_on, time_out};
use splitbrain_models::parts::machine::{Add, Request};

use crate::SERVERS;
use crate::bridges::{Bridge, Fault, Setup};
use crate::convert::id_of;
use crate::server::{self, Output, Server, leads};

pub struct Bridged {
    pub server: Server,
    setup: Setup,
    /// The followers that lacked entries at the last heartbeat, and have not been sent them since.
    lagging: Vec<u64>,
}

impl Bridged {
    /// Returns all servers, with empty disks.
    pub fn cluster(setup: Setup) -> Vec<Bridged> {
        let ids = || (0..SERVERS as u8).map(|index| id_of(NodeId(index)));
        let disk = || MemStorage::new_with_conf_state((ids(), []));
        ids().map(|id| Bridged { server: node_on(id, disk()), setup, lagging: vec![] }).collect()
    }

    /// Starts the server from its disk, for the first time or after a crash.
    pub fn start(&mut self) -> Output {
        let disk = self.server.store().clone();
        if self.setup.has(Bridge::DurableCommit) {
            disk.wl().mut_hard_state().commit = 0;
        }
        if self.setup.fault == Some(Fault::ForgetsVote) {
            disk.wl().mut_hard_state().vote = INVALID_ID;
        }
        self.server = node_on(self.server.raft.id, disk);
        self.finish()
    }

    pub fn time_out(&mut self) -> Output {
        if leads(&self.server) {
            let raft = &self.server.raft;
            let lagging =
                raft.prs().iter().filter(|(_, peer)| peer.matched < raft.raft_log.last_index());
            self.lagging = lagging.map(|(id, _)| *id).collect();
        }
        time_out(&mut self.server);
        self.finish()
    }

    /// Passes a client's request to a leader.
    pub fn propose(&mut self, request: &Request<Add>) -> Output {
        let data = json!(request).to_string().into_bytes();
        let log = &self.server.raft.raft_log;
        let has_it = |entry: &Entry| entry.index <= log.committed && entry.data == data;
        if !(self.setup.has(Bridge::Sessions) && log.all_entries().iter().any(has_it)) {
            self.server.propose(vec![], data).expect("a leader takes commands");
        }
        self.finish()
    }

    pub fn receive(&mut self, message: Message) -> Output {
        let term = self.server.raft.term;
        let is_current = message.term == term;
        match message.msg_type {
            MsgRequestVote | MsgAppend if message.term < term => self.on_stale_request(message),
            MsgRequestVote => self.on_vote_request(message),
            MsgRequestVoteResponse
                if is_current && message.reject && self.setup.has(Bridge::CountedRefusals) =>
            {
                self.finish()
            }
            MsgAppend => self.on_append(message),
            MsgAppendResponse if is_current && leads(&self.server) => {
                if message.reject {
                    self.on_rejection(message)
                } else {
                    self.on_success(message)
                }
            }
            _ => self.step(message),
        }
    }

    fn on_stale_request(&mut self, request: Message) -> Output {
        let msg_type =
            if request.msg_type == MsgAppend { MsgAppendResponse } else { MsgRequestVoteResponse };
        let from = request.to;
        let to = request.from;
        let term = self.server.raft.term;
        let mut output = self.step(request);
        if self.setup.has(Bridge::StaleCalls) {
            output.sent.push(Message {
                msg_type,
                from,
                to,
                term,
                reject: true,
                ..Message::default()
            });
        }
        output
    }

    fn on_vote_request(&mut self, mut request: Message) -> Output {
        if self.setup.has(Bridge::KnownLeader) && !leads(&self.server) {
            self.server.raft.leader_id = INVALID_ID;
        }
        if self.setup.has(Bridge::CommitByVote) {
            request.commit = 0;
        }
        if self.setup.fault == Some(Fault::ComparesLengths) {
            request.log_term = self.server.raft.raft_log.last_term();
        }
        let mut output = self.step(request);
        if self.setup.has(Bridge::Refusals) {
            output.sent.retain(|response| !response.reject);
        }
        output
    }

    fn on_append(&mut self, mut request: Message) -> Output {
        let end = request.index + request.entries.len() as u64;
        if self.setup.has(Bridge::BelowCommit) {
            while request.index < self.server.raft.raft_log.committed.min(end) {
                let entry = request.entries.remove(0);
                request.index = entry.index;
                request.log_term = entry.term;
            }
        }
        let is_all_committed = end < self.server.raft.raft_log.committed;
        let mut output = self.step(request);
        for response in &mut output.sent {
            if response.reject && self.setup.has(Bridge::TermSkipping) {
                response.reject_hint = self.server.raft.raft_log.last_index();
                response.log_term = 0;
            }
            if is_all_committed && self.setup.has(Bridge::BelowCommit) {
                response.index = end;
            }
        }
        output
    }

    fn on_rejection(&mut self, mut response: Message) -> Output {
        if self.setup.has(Bridge::LateRejections) {
            let progress = self.server.raft.prs().get(response.from).expect("a member");
            response.reject_hint = response.reject_hint.min(response.index.saturating_sub(1));
            response.index = match progress.state {
                ProgressState::Probe => (response.reject_hint + 1).max(progress.next_idx - 1),
                ProgressState::Replicate | ProgressState::Snapshot => progress.matched,
            };
        }
        self.step(response)
    }

    fn on_success(&mut self, mut response: Message) -> Output {
        let from = response.from;
        let advances = response.index > self.server.raft.prs().get(from).expect("a member").matched;
        if !advances && self.lagging.contains(&from) && self.setup.has(Bridge::HeartbeatAnswers) {
            response.msg_type = MsgHeartbeatResponse;
        }
        if self.setup.has(Bridge::CommitBroadcast) {
            self.server.skip_bcast_commit(true);
            // That option has no effect while an inherited entry might be a membership change.
            self.server.raft.pending_conf_index = 0;
        }
        let mut output = self.step(response);
        if advances && self.setup.has(Bridge::CatchingUp) {
            output.sent.retain(|append| append.to != from || append.entries.is_empty());
        }
        if !advances && !output.sent.is_empty() {
            self.lagging.retain(|id| *id != from);
        }
        output
    }

    fn step(&mut self, message: Message) -> Output {
        self.server.step(message).expect("a message of a member");
        self.finish()
    }

    /// Finishes a step, and returns its output.
    fn finish(&mut self) -> Output {
        let mut output = server::write(&mut self.server);
        if !leads(&self.server) {
            self.lagging.clear();
        }
        if self.setup.has(Bridge::Pipelining) {
            for (_, progress) in self.server.raft.mut_prs().iter_mut() {
                match progress.state {
                    ProgressState::Replicate => progress.become_replicate(),
                    ProgressState::Probe | ProgressState::Snapshot => progress.resume(),
                }
            }
        }
        if self.setup.has(Bridge::Heartbeats) {
            let raft = &self.server.raft;
            for beat in output.sent.iter_mut().filter(|message| message.msg_type == MsgHeartbeat) {
                beat.msg_type = MsgAppend;
                beat.commit = raft.raft_log.committed;
                beat.index = raft.prs().get(beat.to).expect("a member").next_idx - 1;
                beat.log_term = raft.raft_log.term(beat.index).expect("a place in the log");
            }
        }
        // The crate keeps its peers in a hash table. Sorting makes runs deterministic.
        output.sent.sort_by_key(|message| message.to);
        output
    }
}
