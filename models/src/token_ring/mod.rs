//! The token ring: mutual exclusion by a circulating token.
//!
//! Example program: `models/examples/token_ring.rs`
//!
//! Nodes share a resource that only one may use at a time. They form a ring and pass a **token**
//! along it (Le Lann 1977). The holder may enter the *critical section*; a node that does not need
//! the token passes it on after a moment. No requests are needed, and every node gets its turn.
//!
//! A lost message or a crash loses the token, and all nodes wait forever. Regenerating it is easy
//! but dangerous: a timeout cannot distinguish a lost token from a slow one, and two tokens are
//! worse than none. So here the token is retransmitted but never regenerated, as in Totem's ring
//! (Amir et al. 1995):
//!
//! - **The token has a number**, which increases each time it is passed on. A node accepts a token
//!   only if its number is higher than that of the last one. Any other is an old copy.
//! - **The sender retransmits the token** until it comes around again. If the original was lost,
//!   the copy becomes the token; otherwise the copy is ignored.
//! - **A node persists the number of its last token.** After a crash it does not know whether it
//!   had passed that token on, so it sends it again. At worst that is one more copy.
//!
//! A permanent crash still loses the token. The others would have to close the ring and agree on
//! who regenerates it. That was the original purpose of leader [`election`](crate::election), and
//! it is safe only if a timeout implies a crash.
//!
//! **Every waiting node eventually enters**, once messages arrive and nodes are up
//! (`everybody-gets-in`).
//!
//! Not modelled:
//! - Nodes that leave the ring or join it.
//! - Work in the critical section: a node that crashes there leaves it.
//!
//! Sources: G. Le Lann, *Distributed Systems: Towards a Formal Approach*, IFIP Congress 1977. Y.
//! Amir et al., *The Totem Single-Ring Ordering and Membership Protocol*, ACM TOCS 13(4), 1995.

mod bugs;
mod scenarios;

use splitbrain::play::StateView;
use splitbrain::{NodeId, Nothing, Outbox, Protocol, Units, data};

pub use bugs::Bug;
pub use scenarios::TokenRingModel;

/// A ring of nodes in the order of their ids.
#[data(Saved)]
pub struct TokenRing {
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

/// The state of a node.
#[data(Copy)]
pub struct Member {
    /// The number of the last token that it had.
    pub token: u32,
    /// The node's status with respect to the token.
    pub stance: Stance,
}

/// A node's status with respect to the token.
#[data(Copy)]
pub enum Stance {
    /// It does not need the token.
    Idle,
    /// It waits for the token.
    Waiting,
    /// It holds the token, and will soon pass it on.
    Holding,
    /// It is in the critical section.
    Inside,
}

/// The token, with its number.
#[data(Copy, Saved)]
pub struct Token(pub u32);

/// The names of the timers.
#[data(Copy, Saved)]
pub enum Timer {
    /// The holder passes the token on.
    PassOn,
    /// The token has not returned, so the node retransmits it.
    SayAgain,
}

/// A client of the node wants to enter the critical section.
#[data(Copy, Saved)]
pub struct Enter;

type Out = Outbox<TokenRing>;

impl Protocol for TokenRing {
    type State = Member;
    type Message = Token;
    type Timer = Timer;
    type Input = Enter;
    type Event = Nothing;

    /// Starts as if the token had already circulated once, from n1 to n0.
    fn start(&self, out: &mut Out) -> Member {
        match out.me() {
            NodeId(0) => {
                out.set_timer(Timer::PassOn, 10.ms()..20.ms());
                Member { token: out.cluster() as u32, stance: Stance::Holding }
            }
            NodeId(me) => Member { token: u32::from(me), stance: Stance::Idle },
        }
    }

    fn accepts(&self, _me: NodeId, member: &Member, _: &Enter) -> bool {
        matches!(member.stance, Stance::Idle | Stance::Holding)
    }

    fn on_input(&self, member: &mut Member, _: Enter, _: &mut Out) {
        let has_token = member.stance == Stance::Holding;
        member.stance = if has_token { Stance::Inside } else { Stance::Waiting };
    }

    fn on_message(&self, member: &mut Member, _: NodeId, Token(token): Token, out: &mut Out) {
        if token > member.token {
            member.accept_token(token, out);
        }
    }

    fn on_timeout(&self, member: &mut Member, timer: Timer, out: &mut Out) {
        match timer {
            Timer::PassOn => {
                member.stance = Stance::Idle;
                self.pass_token(member, out);
            }
            Timer::SayAgain
                if self.bug == Some(Bug::MakesNewToken) && member.stance == Stance::Waiting =>
            {
                out.mark(Bug::MakesNewToken.name());
                member.accept_token(member.token + out.cluster() as u32, out);
            }
            Timer::SayAgain => self.pass_token(member, out),
        }
    }

    /// The number of the last token survives.
    fn restart(&self, crashed: &Member, out: &mut Out) -> Member {
        let mut member = Member { stance: Stance::Idle, ..*crashed };
        match self.bug {
            Some(Bug::ForgetsNumber) => {
                out.mark(Bug::ForgetsNumber.name());
                member.token = 0;
            }
            Some(Bug::DiesWithHolder)
                if matches!(crashed.stance, Stance::Holding | Stance::Inside) =>
            {
                out.mark(Bug::DiesWithHolder.name());
            }
            _ => self.pass_token(&member, out),
        }
        member
    }

    fn describe_state(&self, member: &Member, view: &mut StateView) {
        view.legend(
            "the token's number grows with each pass, and a node keeps the last that it had",
        );
        match member.stance {
            Stance::Idle => view.role("Idle"),
            Stance::Waiting => view.role("Waiting"),
            Stance::Holding => view.leading_role("HasToken"),
            Stance::Inside => view.leading_role("InCriticalSection"),
        }
        view.field("token", member.token);
    }
}

impl TokenRing {
    /// Sends the token to the next node, and sets the retransmission timer.
    fn pass_token(&self, member: &Member, out: &mut Out) {
        let next = (out.me().index() + 1) % out.cluster();
        out.send(NodeId::at(next), Token(member.token + 1));
        if !out.triggers(self.bug, Bug::PassesOnce, Bug::name) {
            out.set_timer(Timer::SayAgain, 100.ms()..200.ms());
        }
    }
}

impl Member {
    fn accept_token(&mut self, token: u32, out: &mut Out) {
        let waits = self.stance == Stance::Waiting;
        *self = Member { token, stance: if waits { Stance::Inside } else { Stance::Holding } };
        out.cancel_timer(Timer::SayAgain);
        out.set_timer(Timer::PassOn, 10.ms()..20.ms());
    }
}
