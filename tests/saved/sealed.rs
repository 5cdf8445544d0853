//! The protocol of the files in `sealed/`. ab1a507a wrote them with `explore`, or with
//! `simulate_using` and no shrinking. Never regenerate them.

use std::time::{Instant, SystemTime};

use splitbrain::{
    Faults, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, Units, data, violated,
};
use splitbrain_process::sealed::{Machine, Sealed};

use super::answers::assert_answers;

/// Returns entropy directly, because the hash function of `RandomState` may change with Rust.
#[allow(unsafe_code, reason = "the standard library has no stable interface")]
fn random() -> u32 {
    let mut bytes = [0; 4];
    // SAFETY: The pointer and the length are those of `bytes`.
    assert_eq!(unsafe { libc::getrandom(bytes.as_mut_ptr().cast(), bytes.len(), 0) }, 4);
    u32::from_le_bytes(bytes)
}

struct Session {
    started: Instant,
    nonce: u32,
}

impl Machine for Session {
    type Start = ();
    type Event = ();
    type Answer = u32;
    /// The nonce, the age in milliseconds, and the milliseconds since the Unix epoch.
    type View = (u32, u64, u64);

    fn start((): &()) -> Session {
        Session { started: Instant::now(), nonce: random() }
    }

    fn step(&mut self, (): &()) -> u32 {
        self.nonce = random();
        self.nonce
    }

    fn view(&self) -> Self::View {
        let date = SystemTime::UNIX_EPOCH.elapsed().unwrap();
        (self.nonce, self.started.elapsed().as_millis() as u64, date.as_millis() as u64)
    }
}

/// Each node sends one nonce. Files have those in their steps, and the clocks in their reasons.
#[data(Saved)]
struct Sessions;

impl Protocol for Sessions {
    /// The machine, whether the node has restarted, and whether it has received a nonce.
    type State = (Sealed<Session>, bool, bool);
    type Message = u32;
    type Timer = ();
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Self::State {
        out.set_timer((), 1.s());
        (Sealed::new((), out), false, false)
    }

    fn restart(&self, _: &Self::State, out: &mut Outbox<Self>) -> Self::State {
        (self.start(out).0, true, false)
    }

    fn on_timeout(&self, (session, ..): &mut Self::State, (): (), out: &mut Outbox<Self>) {
        session.advance(1.s());
        out.broadcast(session.step(()));
    }

    fn on_message(&self, state: &mut Self::State, _: NodeId, _: u32, out: &mut Outbox<Self>) {
        state.0.renew((), out);
        state.2 = true;
    }
}

fn sessions() -> [Scenario<Sessions>; 2] {
    let fresh =
        Invariant::<Sessions>::nodes("fresh", "A restarted n0 gets no nonce.", |_, nodes| {
            let views = [0, 1].map(|index| nodes[index].state.0.view());
            if nodes[0].state.1 && nodes[0].state.2 {
                violated(format!("{views:?}"))
            } else {
                Ok(())
            }
        });
    let reboot = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    ["explored", "simulated"]
        .map(|name| Scenario::new(name, Sessions, 2).faults(reboot).invariant(fresh.clone()))
}

#[test]
fn files_of_sealed_machines_reproduce() {
    assert_answers("sealed", &sessions(), &[]);
}
