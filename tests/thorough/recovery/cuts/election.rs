//! One link of three stays broken, and the nodes at its ends depose each other forever.
//! After <https://blog.cloudflare.com/a-byzantine-failure-in-the-real-world/>. The repair is a pre-vote.

use splitbrain::settings::TimerBound::Times;
use splitbrain::*;

#[data(Saved)]
pub struct Election {
    pub bug: bool,
}

#[data(Default)]
pub enum Role {
    #[default]
    Follower,
    Probing,
    Candidate,
    Leader,
}

#[data(Default)]
pub struct State {
    pub term: u64,
    pub role: Role,
    voted: bool,
    hears_leader: bool,
}

#[data(Saved)]
pub enum Kind {
    Probe,
    ProbeOk,
    Ask,
    Vote,
    Heartbeat,
    Stale,
}

#[data(Saved)]
pub enum Timer {
    Election,
    Heartbeat,
    LeaderSilent,
}

fn wait(out: &mut Outbox<Election>) {
    out.set_timer(Timer::Election, 1.s()..2.s());
}

fn campaign(state: &mut State, out: &mut Outbox<Election>) {
    *state =
        State { term: state.term + 1, role: Role::Candidate, voted: true, hears_leader: false };
    out.broadcast((Kind::Ask, state.term));
    wait(out);
}

fn heartbeat(state: &State, out: &mut Outbox<Election>) {
    out.broadcast((Kind::Heartbeat, state.term));
    out.set_timer(Timer::Heartbeat, 100.ms());
}

impl Protocol for Election {
    type State = State;
    type Message = (Kind, u64);
    type Timer = Timer;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        wait(out);
        State::default()
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        match timer {
            Timer::Election if self.bug => campaign(state, out),
            Timer::Election => {
                state.role = Role::Probing;
                out.broadcast((Kind::Probe, state.term));
                wait(out);
            }
            Timer::Heartbeat => heartbeat(state, out),
            Timer::LeaderSilent => state.hears_leader = false,
        }
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        (kind, term): (Kind, u64),
        out: &mut Outbox<Self>,
    ) {
        if term > state.term {
            *state = State { term, ..State::default() };
            out.cancel_timer(Timer::Heartbeat);
            wait(out);
        }
        match kind {
            Kind::Probe | Kind::Heartbeat if term < state.term => {
                out.send(from, (Kind::Stale, state.term))
            }
            _ if term < state.term => {}
            Kind::Probe if !state.hears_leader && state.role != Role::Leader => {
                out.send(from, (Kind::ProbeOk, term))
            }
            Kind::ProbeOk if state.role == Role::Probing => campaign(state, out),
            Kind::Ask if !state.voted => {
                state.voted = true;
                out.send(from, (Kind::Vote, term));
                wait(out);
            }
            // Of three nodes, one vote and its own are a majority.
            Kind::Vote if state.role == Role::Candidate => {
                state.role = Role::Leader;
                out.cancel_timer(Timer::Election);
                heartbeat(state, out);
            }
            Kind::Heartbeat => {
                (state.role, state.hears_leader) = (Role::Follower, true);
                out.set_timer(Timer::LeaderSilent, 900.ms());
                wait(out);
            }
            _ => {}
        }
    }

    fn terms_in_state(&self, state: &mut State, terms: &mut Terms<'_>) {
        terms.current(&mut state.term);
    }

    fn terms_in_message(&self, (_, term): &mut (Kind, u64), terms: &mut Terms<'_>) {
        terms.current(term);
    }
}

fn led(_: &Election, nodes: &Nodes<Election>) -> InvariantResult {
    let followers = |term| nodes.iter().filter(|node| node.state.term == term).count();
    let leads = |state: &State| state.role == Role::Leader && followers(state.term) >= 2;
    if nodes.iter().any(|node| leads(&node.state)) {
        Ok(())
    } else {
        violated("no leader has a majority")
    }
}

pub fn scenario(bug: bool, cuts: u8) -> Scenario<Election> {
    let config = RecoveryConfig::default();
    let stable = Invariant::stabilizes("stable", "A leader stays.", config, 10.s(), led);
    Scenario::new("partial-partition", Election { bug }, 3)
        .faults(Faults { drops: 1, ..Faults::NONE })
        .timer("elections", |timer| matches!(timer, Timer::Election), Times(1))
        .timer("heartbeats", |timer| matches!(timer, Timer::Heartbeat), Times(1))
        .invariant(stable.despite_cuts(cuts))
        .goal(Goal::node("elected", "A leader is elected.", |node| node.state.role == Role::Leader))
}
