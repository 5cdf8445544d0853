//! A server behind the bridges. All that a bridge does stands under a condition that names it.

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
use crate::server::{self, Did, Server, leads};
use crate::words::id_of;

pub struct Bridged {
    pub server: Server,
    setup: Setup,
    /// The followers that lacked entries at the last heartbeat, until an answer makes the leader send them.
    asked: Vec<u64>,
}

impl Bridged {
    /// All servers, with empty disks.
    pub fn cluster(setup: Setup) -> Vec<Bridged> {
        let ids = || (0..SERVERS as u8).map(|at| id_of(NodeId(at)));
        let disk = || MemStorage::new_with_conf_state((ids(), []));
        ids().map(|id| Bridged { server: node_on(id, disk()), setup, asked: vec![] }).collect()
    }

    /// Starts the server from its disk, for the first time or after a crash.
    pub fn start(&mut self) -> Did {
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

    pub fn time_out(&mut self) -> Did {
        if leads(&self.server) {
            let raft = &self.server.raft;
            let behind =
                raft.prs().iter().filter(|(_, it)| it.matched < raft.raft_log.last_index());
            self.asked = behind.map(|(id, _)| *id).collect();
        }
        time_out(&mut self.server);
        self.finish()
    }

    /// Gives a leader a client's request.
    pub fn propose(&mut self, request: &Request<Add>) -> Did {
        let (data, log) = (json!(request).to_string().into_bytes(), &self.server.raft.raft_log);
        let has_it = |entry: &Entry| entry.index <= log.committed && entry.data == data;
        if !(self.setup.has(Bridge::Sessions) && log.all_entries().iter().any(has_it)) {
            self.server.propose(vec![], data).expect("a leader takes commands");
        }
        self.finish()
    }

    pub fn receive(&mut self, message: Message) -> Did {
        let term = self.server.raft.term;
        let is_now = message.term == term;
        match message.msg_type {
            MsgRequestVote | MsgAppend if message.term < term => self.take_stale_call(message),
            MsgRequestVote => self.take_candidacy(message),
            MsgRequestVoteResponse
                if is_now && message.reject && self.setup.has(Bridge::CountedRefusals) =>
            {
                self.finish()
            }
            MsgAppend => self.take_append(message),
            MsgAppendResponse if is_now && leads(&self.server) => match message.reject {
                true => self.take_rejection(message),
                false => self.take_success(message),
            },
            _ => self.step(message),
        }
    }

    fn take_stale_call(&mut self, call: Message) -> Did {
        let msg_type =
            if call.msg_type == MsgAppend { MsgAppendResponse } else { MsgRequestVoteResponse };
        let (from, to, term) = (call.to, call.from, self.server.raft.term);
        let mut did = self.step(call);
        if self.setup.has(Bridge::StaleCalls) {
            did.sent.push(Message { msg_type, from, to, term, reject: true, ..Message::default() });
        }
        did
    }

    fn take_candidacy(&mut self, mut call: Message) -> Did {
        if self.setup.has(Bridge::KnownLeader) && !leads(&self.server) {
            self.server.raft.leader_id = INVALID_ID;
        }
        if self.setup.has(Bridge::CommitByVote) {
            call.commit = 0;
        }
        if self.setup.fault == Some(Fault::ComparesLengths) {
            call.log_term = self.server.raft.raft_log.last_term();
        }
        let mut did = self.step(call);
        if self.setup.has(Bridge::Refusals) {
            did.sent.retain(|answer| !answer.reject);
        }
        did
    }

    fn take_append(&mut self, mut call: Message) -> Did {
        let end = call.index + call.entries.len() as u64;
        if self.setup.has(Bridge::BelowCommit) {
            while call.index < self.server.raft.raft_log.committed.min(end) {
                let entry = call.entries.remove(0);
                (call.index, call.log_term) = (entry.index, entry.term);
            }
        }
        let is_all_committed = end < self.server.raft.raft_log.committed;
        let mut did = self.step(call);
        for answer in &mut did.sent {
            if answer.reject && self.setup.has(Bridge::TermSkipping) {
                (answer.reject_hint, answer.log_term) = (self.server.raft.raft_log.last_index(), 0);
            }
            if is_all_committed && self.setup.has(Bridge::BelowCommit) {
                answer.index = end;
            }
        }
        did
    }

    fn take_rejection(&mut self, mut answer: Message) -> Did {
        if self.setup.has(Bridge::LateRejections) {
            let progress = self.server.raft.prs().get(answer.from).expect("a member");
            answer.reject_hint = answer.reject_hint.min(answer.index.saturating_sub(1));
            answer.index = match progress.state {
                ProgressState::Probe => (answer.reject_hint + 1).max(progress.next_idx - 1),
                ProgressState::Replicate | ProgressState::Snapshot => progress.matched,
            };
        }
        self.step(answer)
    }

    fn take_success(&mut self, mut answer: Message) -> Did {
        let from = answer.from;
        let is_news = answer.index > self.server.raft.prs().get(from).expect("a member").matched;
        if !is_news && self.asked.contains(&from) && self.setup.has(Bridge::HeartbeatAnswers) {
            answer.msg_type = MsgHeartbeatResponse;
        }
        if self.setup.has(Bridge::CommitBroadcast) {
            self.server.skip_bcast_commit(true);
            // That option does nothing while an inherited entry might be a change of members.
            self.server.raft.pending_conf_index = 0;
        }
        let mut did = self.step(answer);
        if is_news && self.setup.has(Bridge::CatchingUp) {
            did.sent.retain(|append| append.to != from || append.entries.is_empty());
        }
        if !is_news && !did.sent.is_empty() {
            self.asked.retain(|id| *id != from);
        }
        did
    }

    fn step(&mut self, message: Message) -> Did {
        self.server.step(message).expect("a message of a member");
        self.finish()
    }

    /// Ends a step.
    fn finish(&mut self) -> Did {
        let mut did = server::write(&mut self.server);
        if !leads(&self.server) {
            self.asked.clear();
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
            for beat in did.sent.iter_mut().filter(|it| it.msg_type == MsgHeartbeat) {
                (beat.msg_type, beat.commit) = (MsgAppend, raft.raft_log.committed);
                beat.index = raft.prs().get(beat.to).expect("a member").next_idx - 1;
                beat.log_term = raft.raft_log.term(beat.index).expect("a place in the log");
            }
        }
        // The crate keeps its peers in a hash table, and a seed must give one run.
        did.sent.sort_by_key(|message| message.to);
        did
    }
}
