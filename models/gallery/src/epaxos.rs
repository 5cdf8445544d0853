//! Egalitarian Paxos (Moraru, Andersen and Kaminsky, SOSP 2013), after module EgalitarianPaxos in
//! github.com/efficient/epaxos at 791b115.
//!
//! Any replica leads the commands that it proposes, each in an instance of its own. The replicas
//! agree on a command and on the instances that it depends on. If a quorum sees the same
//! dependencies, one round is enough. Any replica may take an instance over in a higher ballot. The
//! quorums are those of MCEgalitarianPaxos in github.com/verse-lab/veil: up to five replicas, fast
//! and slow ones are the same.
//!
//! Not modelled:
//! - `executed`: no action changes it.
//! - `Stability`: it is a temporal formula.

use std::collections::BTreeMap;

use splitbrain::{Enabled, Scenario, SmallSet, StateStorage, Transitions, data};

use crate::sets::subsets;

#[data(Saved)]
pub struct EPaxos {
    pub replicas: usize,
    pub commands: u8,
    pub max_ballot: u8,
}

/// The replica that started the instance, and how many it had started before.
type Instance = (usize, u8);
/// A number, and the replica that leads in it.
type Ballot = (u8, usize);
type Quorum = SmallSet<usize>;

#[data(Default, Compact)]
pub struct State {
    replicas: Vec<Replica>,
    /// The messages in flight. Commits are kept separately, because they go to all replicas and are
    /// never consumed.
    messages: SmallSet<Message>,
    commits: SmallSet<(Instance, Record)>,
    proposed: SmallSet<u8>,
    /// The highest ballot that was begun.
    ballots: u8,
}

#[data(Default, Compact)]
pub struct Replica {
    log: BTreeMap<Instance, Record>,
    begun: u8,
    leads: SmallSet<Instance>,
    preparing: SmallSet<Instance>,
}

#[data(Compact)]
pub struct Record {
    status: Status,
    ballot: Ballot,
    value: Value,
}

/// The value that an instance agrees on. Without a command, it is a no-op.
#[data(Default, Compact)]
pub struct Value {
    command: Option<u8>,
    deps: SmallSet<Instance>,
    seq: u8,
}

#[data(Copy, Compact)]
pub enum Status {
    NotSeen,
    PreAccepted,
    Accepted,
    Committed,
}

#[data(Compact)]
pub struct Message {
    from: usize,
    to: usize,
    instance: Instance,
    ballot: Ballot,
    body: Body,
}

#[data(Compact)]
pub enum Body {
    PreAccept(Value),
    PreAcceptReply { deps: SmallSet<Instance>, seq: u8, committed: SmallSet<Instance> },
    Accept(Value),
    AcceptReply,
    Prepare,
    PrepareReply(Record),
    TryPreAccept(Value),
    TryPreAcceptReply { conflict: Option<Status> },
}

/// An action's name, replica and instance.
#[data(Saved)]
pub struct Action(Name, usize, Instance);

#[data(Copy, Saved)]
pub enum Name {
    Propose,
    Phase1Reply,
    Phase1Fast,
    Phase1Slow,
    Phase2Reply,
    Phase2Finalize,
    Commit,
    SendPrepare,
    ReplyPrepare,
    PrepareFinalize,
    ReplyTryPreaccept,
    FinalizeTryPreAccept,
}

impl Transitions for EPaxos {
    type State = State;
    type Action = Action;
    const STORAGE: StateStorage<State> = StateStorage::COMPACT;

    fn first(&self) -> Vec<State> {
        vec![State { replicas: vec![Replica::default(); self.replicas], ..State::default() }]
    }

    fn next(&self, state: &State, enabled: &mut Enabled<'_, Self>) {
        let mut all = subsets(0..self.replicas);
        all.retain(|quorum| quorum.len() == self.replicas / 2 + 1);
        for (me, replica) in state.replicas.iter().enumerate() {
            let quorums: Vec<&Quorum> = all.iter().filter(|quorum| quorum.contains(&me)).collect();
            for quorum in &quorums {
                // A replica proposes a new command in its next instance.
                let new = Round { me, instance: (me, replica.begun), ballot: (0, me) };
                for command in (0..self.commands).filter(|id| !state.proposed.contains(id)) {
                    enabled.add(new.action(Name::Propose), |state| {
                        state.proposed.insert(command);
                        state.replicas[me].begun += 1;
                        new.start_phase1(state, Some(command), quorum);
                    });
                }
                // It asks a quorum to let it take over an instance that it has not seen committed.
                for instance in state.instances().filter(|_| state.ballots < self.max_ballot) {
                    if !replica.leads.contains(&instance) && !replica.has_committed(instance) {
                        let round = Round { me, instance, ballot: (state.ballots + 1, me) };
                        enabled.add(round.action(Name::SendPrepare), |state| {
                            state.ballots += 1;
                            state.replicas[me].preparing.insert(instance);
                            round.send(state, quorum.iter(), &Body::Prepare);
                        });
                    }
                }
                for (&instance, record) in &replica.log {
                    let round = Round { me, instance, ballot: record.ballot };
                    if replica.leads.contains(&instance) {
                        round.lead(state, record, (quorum, &quorums), enabled);
                        round.finish_try(state, record, quorum, enabled);
                    }
                    if replica.preparing.contains(&instance) && record.status != Status::Committed {
                        round.recover(state, quorum, enabled);
                    }
                }
            }
            // It learns of a commit, unless it has joined a higher ballot.
            for (instance, commit) in &state.commits {
                let is_open = |old: &Record| {
                    old.status != Status::Committed && old.ballot.0 <= commit.ballot.0
                };
                if replica.log.get(instance).is_none_or(is_open) {
                    enabled.add(Action(Name::Commit, me, *instance), |state| {
                        state.replicas[me].log.insert(*instance, commit.clone());
                    });
                }
            }
        }
        state.messages.iter().for_each(|message| state.handle(message, enabled));
    }

    fn in_words(&self, Action(name, replica, (owner, number)): &Action) -> String {
        format!("{name:?} at {replica} in instance {owner}.{number}")
    }
}

impl State {
    fn instances(&self) -> impl Iterator<Item = Instance> {
        self.replicas
            .iter()
            .zip(0..)
            .flat_map(|(replica, owner)| (0..replica.begun).map(move |n| (owner, n)))
    }

    /// Adds the actions by which a replica handles a leader's message.
    fn handle(&self, message: &Message, enabled: &mut Enabled<'_, EPaxos>) {
        let Message { from, to: me, instance, ballot, ref body } = *message;
        let round = Round { me, instance, ballot };
        let replica = &self.replicas[me];
        let old = replica.log.get(&instance);
        let others = || replica.log.iter().filter(|(id, _)| **id != instance);
        let is_current = old.is_none_or(|old| old.ballot == ballot || old.ballot.0 < ballot.0);
        let mut reply = |name, record: Option<(Status, &Value)>, body: Body| {
            enabled.add(round.action(name), |state| {
                state.messages.remove(message);
                round.send(state, [from].iter(), &body);
                record.into_iter().for_each(|(status, value)| round.record(state, status, value));
                if name == Name::ReplyPrepare && old.is_some() {
                    state.replicas[me].leads.remove(&instance);
                }
            });
        };
        match body {
            // It adds the instances that it knows to the dependencies.
            Body::PreAccept(value) if is_current => {
                let mut value = Value { seq: value.seq.max(replica.next_seq()), ..value.clone() };
                value.deps.extend(others().map(|(id, _)| id));
                let deps = value.deps.clone();
                let seq = value.seq;
                let committed = replica.committed();
                let body = Body::PreAcceptReply { deps, seq, committed };
                reply(Name::Phase1Reply, Some((Status::PreAccepted, &value)), body);
            }
            // It accepts a value as it is.
            Body::Accept(value) if is_current => {
                reply(Name::Phase2Reply, Some((Status::Accepted, value)), Body::AcceptReply);
            }
            // It joins a higher ballot, stops leading, and reports its record.
            Body::Prepare if old.is_none_or(|old| old.ballot.0 < ballot.0) => {
                let unseen =
                    Record { status: Status::NotSeen, ballot: (0, me), value: Value::default() };
                let old = old.unwrap_or(&unseen);
                reply(
                    Name::ReplyPrepare,
                    Some((old.status, &old.value)),
                    Body::PrepareReply(old.clone()),
                );
            }
            // It pre-accepts a value unchanged, unless another instance conflicts with it.
            Body::TryPreAccept(value)
                if old.is_none_or(|old| {
                    old.ballot.0 <= ballot.0 && old.status < Status::Accepted
                }) =>
            {
                let conflicts = others().filter(|(id, Record { value: other, .. })| {
                    !other.deps.contains(&instance)
                        && (!value.deps.contains(id) || other.seq >= value.seq)
                });
                let conflicts: Vec<_> = conflicts.map(|(_, record)| Some(record.status)).collect();
                if conflicts.is_empty() {
                    let agreed = Body::TryPreAcceptReply { conflict: None };
                    reply(Name::ReplyTryPreaccept, Some((Status::PreAccepted, value)), agreed);
                }
                for conflict in conflicts {
                    reply(Name::ReplyTryPreaccept, None, Body::TryPreAcceptReply { conflict });
                }
            }
            // A message of an old ballot stays. Leaders take replies a quorum at a time.
            _ => {}
        }
    }
}

impl Replica {
    fn next_seq(&self) -> u8 {
        1 + self.log.values().map(|record| record.value.seq).max().unwrap_or(0)
    }

    fn has_committed(&self, instance: Instance) -> bool {
        self.log.get(&instance).is_some_and(|record| record.status == Status::Committed)
    }

    fn committed(&self) -> SmallSet<Instance> {
        self.log.keys().copied().filter(|&id| self.has_committed(id)).collect()
    }
}

/// One replica's part in one ballot of one instance.
#[derive(Clone, Copy)]
struct Round {
    me: usize,
    instance: Instance,
    ballot: Ballot,
}

/// The replies of one kind that a leader has: each message, and what it says.
struct Replies<'a, T>(Vec<(&'a Message, T)>);

impl<T> Replies<'_, T> {
    fn are_from<'a>(&self, mut all: impl Iterator<Item = &'a usize>) -> bool {
        all.all(|&replica| self.0.iter().any(|(message, _)| message.from == replica))
    }

    fn payloads(&self) -> impl Iterator<Item = &T> + Clone {
        self.0.iter().map(|(_, payload)| payload)
    }

    fn consume(&self, state: &mut State) {
        self.0.iter().for_each(|(message, _)| _ = state.messages.remove(message));
    }
}

impl Round {
    /// What a leader does with the replies of a quorum.
    fn lead(
        self,
        state: &State,
        record: &Record,
        (quorum, quorums): (&Quorum, &[&Quorum]),
        enabled: &mut Enabled<'_, EPaxos>,
    ) {
        let replies = self.replies(state, |from, body| match body {
            Body::PreAcceptReply { deps, seq, committed } if quorum.contains(&from) => {
                Some((deps, *seq, committed))
            }
            _ => None,
        });
        if record.status == Status::PreAccepted && replies.are_from(self.others(quorum)) {
            let deps = replies.payloads().flat_map(|&(deps, ..)| deps).copied().collect();
            let seq = replies.payloads().map(|&(_, seq, _)| seq).max().unwrap_or(0);
            let value = Value { command: record.value.command, deps, seq };
            let mut committed = state.replicas[self.me].committed();
            committed.extend(replies.payloads().flat_map(|&(.., committed)| committed));
            // In the first ballot it commits at once, if all agree on committed dependencies.
            let agree =
                replies.payloads().all(|&(deps, seq, _)| *deps == value.deps && seq == value.seq);
            if self.ballot.0 == 0 && agree && value.deps.is_subset(&committed) {
                enabled.add(self.action(Name::Phase1Fast), |state| {
                    replies.consume(state);
                    self.commit(state, &value);
                });
            }
            // It may always ask any quorum to accept the union of the dependencies.
            for next in quorums {
                enabled.add(self.action(Name::Phase1Slow), |state| {
                    replies.consume(state);
                    self.start_phase2(state, &value, next);
                });
            }
        }
        // It commits what a quorum has accepted.
        let accepts = |from, body: &Body| *body == Body::AcceptReply && quorum.contains(&from);
        let replies = self.replies(state, |from, body| accepts(from, body).then_some(()));
        if record.status == Status::Accepted && replies.are_from(self.others(quorum)) {
            enabled.add(self.action(Name::Phase2Finalize), |state| {
                replies.consume(state);
                self.commit(state, &record.value);
            });
        }
    }

    /// `PrepareFinalize`: a new leader continues from the most advanced record that a quorum
    /// reports.
    fn recover(self, state: &State, quorum: &Quorum, enabled: &mut Enabled<'_, EPaxos>) {
        let replies = self.replies(state, |from, body| match body {
            Body::PrepareReply(record) => Some((from, record)),
            _ => None,
        });
        let Some(best) = replies.payloads().map(|(_, record)| record.status).max() else { return };
        if !replies.are_from(quorum.iter()) {
            return;
        }
        let mut finish = |proceed: &dyn Fn(&mut State)| {
            enabled.add(self.action(Name::PrepareFinalize), |state| {
                replies.consume(state);
                state.replicas[self.me].preparing.remove(&self.instance);
                proceed(state);
            });
        };
        let reports = replies.payloads().filter(|(_, record)| record.status == best);
        match best {
            // The commit will reach it by itself.
            Status::Committed => finish(&|_| {}),
            // It asks the quorum to accept the value with the highest ballot.
            Status::Accepted => {
                let highest = reports.clone().map(|(_, record)| record.ballot.0).max();
                for (_, record) in reports.filter(|(_, record)| Some(record.ballot.0) == highest) {
                    finish(&|state| self.start_phase2(state, &record.value, quorum));
                }
            }
            // The first leader may have committed at once, if it is silent and the others agree.
            // With enough of them that value is safe, and with half of them it is worth a try.
            Status::PreAccepted => {
                let value = reports
                    .clone()
                    .map(|(_, report)| &report.value)
                    .max()
                    .expect("one is the best");
                let agree = reports
                    .clone()
                    .all(|(from, report)| *from != self.instance.0 && report.value == *value);
                match reports.count() {
                    count if agree && count >= quorum.len() - 1 => {
                        finish(&|state| self.start_phase2(state, value, quorum));
                    }
                    count if agree && count >= quorum.len() / 2 => finish(&|state| {
                        state.replicas[self.me].leads.insert(self.instance);
                        self.send(state, quorum.iter(), &Body::TryPreAccept(value.clone()));
                    }),
                    _ => finish(&|state| self.start_phase1(state, value.command, quorum)),
                }
            }
            // No replica knows the command, so it proposes a no-op.
            Status::NotSeen => finish(&|state| self.start_phase1(state, None, quorum)),
        }
    }

    /// `FinalizeTryPreAccept`: what a leader does when a whole quorum has answered its try.
    fn finish_try(
        self,
        state: &State,
        record: &Record,
        quorum: &Quorum,
        enabled: &mut Enabled<'_, EPaxos>,
    ) {
        let replies = self.replies(state, |_, body| match body {
            Body::TryPreAcceptReply { conflict } => Some(*conflict),
            _ => None,
        });
        if !replies.are_from(quorum.iter()) {
            return;
        }
        let mut finish = |proceed: &dyn Fn(&mut State)| {
            enabled.add(self.action(Name::FinalizeTryPreAccept), |state| {
                replies.consume(state);
                proceed(state);
            });
        };
        let conflicts: SmallSet<Status> = replies.payloads().flatten().copied().collect();
        match conflicts[..] {
            // Without a conflict the value is safe.
            [] => finish(&|state| self.start_phase2(state, &record.value, quorum)),
            // A settled conflict shows that the value was never committed, so it starts again.
            [.., Status::Accepted | Status::Committed] => {
                finish(&|state| self.start_phase1(state, record.value.command, quorum));
            }
            // It leaves the instance for later while the conflict is open.
            [Status::PreAccepted] => {
                finish(&|state| _ = state.replicas[self.me].leads.remove(&self.instance));
            }
            // The specification has no step for a conflict with an instance that was not seen.
            _ => {}
        }
    }

    /// Pre-accepts a command that depends on all known instances, and asks a quorum to do the same.
    fn start_phase1(self, state: &mut State, command: Option<u8>, quorum: &Quorum) {
        let replica = &mut state.replicas[self.me];
        replica.leads.insert(self.instance);
        let value =
            Value { command, deps: replica.log.keys().copied().collect(), seq: replica.next_seq() };
        self.record(state, Status::PreAccepted, &value);
        self.send(state, self.others(quorum), &Body::PreAccept(value));
    }

    fn start_phase2(self, state: &mut State, value: &Value, quorum: &Quorum) {
        state.replicas[self.me].leads.insert(self.instance);
        self.record(state, Status::Accepted, value);
        self.send(state, self.others(quorum), &Body::Accept(value.clone()));
    }

    fn commit(self, state: &mut State, value: &Value) {
        state.replicas[self.me].leads.remove(&self.instance);
        self.record(state, Status::Committed, value);
        state.commits.insert((self.instance, state.replicas[self.me].log[&self.instance].clone()));
    }

    fn record(self, state: &mut State, status: Status, value: &Value) {
        let record = Record { status, ballot: self.ballot, value: value.clone() };
        state.replicas[self.me].log.insert(self.instance, record);
    }

    fn send<'a>(self, state: &mut State, to: impl Iterator<Item = &'a usize>, body: &Body) {
        let Round { me: from, instance, ballot } = self;
        state.messages.extend(to.map(|&to| Message {
            from,
            to,
            instance,
            ballot,
            body: body.clone(),
        }));
    }

    fn replies<'a, T>(
        self,
        state: &'a State,
        read: impl Fn(usize, &'a Body) -> Option<T>,
    ) -> Replies<'a, T> {
        let is_for_round = |message: &&Message| {
            (message.to, message.instance, message.ballot) == (self.me, self.instance, self.ballot)
        };
        let matching = state.messages.iter().filter(is_for_round);
        Replies(
            matching
                .filter_map(|message| Some((message, read(message.from, &message.body)?)))
                .collect(),
        )
    }

    fn others(self, quorum: &Quorum) -> impl Iterator<Item = &usize> {
        quorum.iter().filter(move |&&replica| replica != self.me)
    }

    fn action(self, name: Name) -> Action {
        Action(name, self.me, self.instance)
    }
}

pub fn scenario(epaxos: EPaxos) -> Scenario<EPaxos> {
    Scenario::of("epaxos", epaxos)
        .always("consistency", "An instance commits one value.", |_, State { commits, .. }| {
            commits
                .windows(2)
                .all(|pair| pair[0].0 != pair[1].0 || pair[0].1.value == pair[1].1.value)
        })
        .always("nontriviality", "Only commands that were proposed are committed.", |_, state| {
            let mut commands = state.commits.iter().filter_map(|(_, commit)| commit.value.command);
            commands.all(|command| state.proposed.contains(&command))
        })
        .sometimes("commits", "An instance commits.", |_, state| !state.commits.is_empty())
}
