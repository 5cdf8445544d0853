//! The execution algorithm (§4.3.2): every replica finds the same order in the same graph.

use splitbrain_models::parts::counted::Request;
use splitbrain_models::parts::machine::{self, Add, Seen};
use splitbrain_models::parts::version_vector::VersionVector;

use super::{Bug, Command, EPaxos, Event, Instance, Out, Record, Replica};

impl EPaxos {
    /// Executes all that can be executed, now that `latest` is committed.
    ///
    /// The paper sorts the strongly connected components of the graph. Sorting by the number of
    /// reachable instances is equivalent: it is equal within a component, and greater than in any
    /// component that it depends on.
    pub(super) fn execute(&self, replica: &mut Replica, latest: Instance, out: &mut Out) {
        let pending: Vec<(Instance, &Record)> = replica.pending().collect();
        let mut ready: Vec<(usize, Instance)> = (pending.iter())
            .filter_map(|(instance, _)| {
                Some((replica.reachable_count(*instance, &pending)?, *instance))
            })
            .collect();
        ready.sort_unstable();
        if self.bug == Some(Bug::CycleAsCommitted) {
            let agreed = ready.clone();
            ready
                .sort_by_key(|(reachable_count, instance)| (*reachable_count, *instance == latest));
            if ready != agreed {
                out.mark(Bug::CycleAsCommitted.name());
            }
        }
        for (_, instance) in ready {
            replica.apply(instance, out);
        }
    }
}

impl Replica {
    /// Returns the number of pending instances reachable from `start`, including itself, or `None`
    /// if one of them is not committed.
    fn reachable_count(&self, start: Instance, pending: &[(Instance, &Record)]) -> Option<usize> {
        let mut deps = VersionVector::new();
        let mut reached = 0;
        loop {
            let before = std::mem::take(&mut reached);
            for (instance, record) in pending {
                if *instance == start || instance.is_among(&deps) {
                    let Record::Committed(proposal) = record else { return None };
                    deps.merge(&proposal.deps);
                    reached += 1;
                }
            }
            if reached == before {
                let is_known =
                    |(leader, number)| self.log.contains_key(&Instance { leader, number });
                return deps.iter().all(is_known).then_some(reached);
            }
        }
    }

    /// Executes one command, unless an earlier instance had it, too. Its leader answers the client.
    fn apply(&mut self, instance: Instance, out: &mut Out) {
        let Some(Record::Committed(proposal)) = self.log.remove(&instance) else {
            unreachable!("only what is committed is ready");
        };
        let command = proposal.command;
        self.log.insert(instance, Record::Executed(proposal));
        let Some(command) = command else { return };
        let Request { client, serial } = command.request();
        let add = Add { add: u32::from(matches!(command, Command::Update(_))) };
        let reply = match self.applied.seen(client, serial) {
            Seen::New => {
                Some(self.applied.apply(&machine::Request { client, serial, command: add }))
            }
            Seen::Again(total) => Some(total),
            // The client has moved on to a later request.
            Seen::Old => None,
        };
        out.emit(Event::Executed(instance, self.applied.machine.0));
        if let Some(total) = reply.filter(|_| instance.leader == out.me()) {
            out.emit(Event::Replied(command, total));
        }
    }
}
