//! CheckQuorum (dissertation §6.2): a leader that loses contact with a majority steps down, so that
//! clients try another server.

use splitbrain::NodeId;

use super::super::state::{Event, Role, State, Timer};
use super::super::{Bug, Out, Raft};
use crate::parts::machine::StateMachine;

impl<S: StateMachine> Raft<S> {
    /// Gives a majority another election timeout to respond, if CheckQuorum is enabled.
    pub(in super::super) fn reset_quorum_timer(&self, out: &mut Out<S>) {
        if self.options.check_quorum {
            out.set_timer(Timer::Election, self.options.timing.election())
        } else {
            out.cancel_timer(Timer::Election)
        }
    }

    /// Records a follower's response, whether it is a success or a failure.
    pub(in super::super) fn record_response(
        &self,
        state: &mut State<S>,
        from: NodeId,
        out: &mut Out<S>,
    ) {
        let Role::Leader(leader) = &mut state.role else {
            unreachable!("only leaders receive responses");
        };
        if !self.options.check_quorum {
            return;
        }
        if let Err(index) = leader.answered.binary_search(&from) {
            leader.answered.insert(index, from);
        }
        let responded = |node| node == out.me() || leader.answered.contains(&node);
        if state.members.decided_if(responded) {
            leader.answered.clear();
            self.reset_quorum_timer(out);
        }
    }

    /// Handles a leader's timeout without responses from a majority. A leader that is a majority by
    /// itself stays leader.
    pub(in super::super) fn on_quorum_timeout(&self, state: &mut State<S>, out: &mut Out<S>) {
        if state.members.decided_by(&[out.me()]) {
            return self.reset_quorum_timer(out);
        }
        out.emit(Event::SteppedDown { term: state.term });
        if out.triggers(self.bug, Bug::NoStepDown, Bug::name) {
            return self.reset_quorum_timer(out);
        }
        self.step_down(state, out);
    }
}
