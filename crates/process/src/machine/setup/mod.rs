//! Sets a cluster up once, and starts runs from the result.
//!
//! Setup is a simulation of its own (`simulator.rs`), in which `sequence.rs` starts the commands.
//! The engines see only its result, as the initial state, so no trace has its steps and no fault or
//! shrinker can reach them.

mod sequence;
mod simulator;

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use splitbrain::Span;
use splitbrain::engine::Choices;

use self::simulator::Simulator;
use super::{Action, Context, Machine, SEEDS};
use crate::executable::launch::Launch;
use crate::files::Image;
use crate::settings::Settings;
use crate::supervision::Start;

/// The number of setups that are kept, unless `snapshots` is larger.
const MIN_KEPT: usize = 16;

/// Everything on which the result of a setup depends.
#[derive(PartialEq)]
struct Key {
    seed: u32,
    program: Vec<u8>,
    launches: Vec<Launch>,
    settings: Settings,
}

/// A host at the end of setup.
struct Snapshot {
    machine: Machine,
    /// Its timers, its packets in flight, and its output so far.
    actions: Vec<Action>,
    /// Its disk before the first start, which a wipe restores.
    prepared: Image,
}

type Setup = Arc<(Key, OnceLock<Vec<Snapshot>>)>;

/// Returns the place for the result of a setup, which all threads share.
fn find(key: Key) -> Setup {
    static SETUPS: Mutex<VecDeque<Setup>> = Mutex::new(VecDeque::new());
    let mut setups = SETUPS.lock().unwrap_or_else(PoisonError::into_inner);
    setups.truncate(MIN_KEPT.max(key.settings.snapshots.into()));
    let known = setups.iter().position(|setup| setup.0 == key).and_then(|at| setups.remove(at));
    setups.push_front(known.unwrap_or_else(|| Arc::new((key, OnceLock::new()))));
    setups[0].clone()
}

impl Machine {
    /// Returns a machine as setup has left it or, after a wipe, with only its prepared disk.
    pub(crate) fn after_setup(
        program: Vec<u8>,
        launches: Vec<Launch>,
        images: &dyn Fn() -> Vec<Image>,
        context: &mut Context<'_>,
    ) -> Machine {
        let settings = context.settings;
        let now = context.choices.time(Span::ZERO).as_micros();
        let seeds = if settings.snapshots == 0 { SEEDS } else { settings.snapshots.into() };
        let seed = context.choices.sample_common(seeds) + context.first_start_seed(true);
        let (key, result) = &*find(Key { seed, program, launches, settings: settings.clone() });
        let hosts = result.get_or_init(|| sequence::run(Simulator::new(key, images(), context)));
        let Snapshot { machine, actions, prepared } = &hosts[context.me.index()];
        let start = settings.service(context.me).expect("setup is supervised").start;
        let mut machine = if now == 0 {
            context.actions.extend(actions.iter().cloned());
            machine.clone()
        } else {
            Machine {
                now,
                clock: machine.clock,
                incarnation: machine.incarnation + now,
                powered_on: machine.clock.to_local(now),
                ..Machine::timed(prepared.clone(), settings)
            }
        };
        context.choices.describe(|| Vec::from_iter(machine.clock.faults()).join(", "));
        machine.is_stopped = start == Start::OnRequest;
        if machine.is_running() {
            machine.next_seed = Some(context.choices.sample(SEEDS));
            machine.sample_fault_rate(context);
            machine.sample_sigterm(context);
            let deadline = machine.deadline.take();
            machine.set_wake(deadline, true, context);
        } else if now > 0 || start == Start::AfterSetup {
            machine.boot(key.program.clone(), key.launches.clone(), context);
        }
        machine
    }

    fn timed(image: Image, settings: &Settings) -> Machine {
        Machine::new(image, settings, &mut Choices::again(vec![true.into()]))
    }
}
