//! A `select!` loop creates a new `sleep` in each iteration, so frequent other events postpone it
//! forever.
//!
//! Other work could starve the ticks of a storage engine this way:
//! <https://github.com/slatedb/slatedb/issues/705>.

use splitbrain::settings::TimerBound;
use splitbrain::{Goal, Invariant, Nothing, Observed, Scenario, data, violated};
use splitbrain_async::tokio::sync::mpsc;
use splitbrain_async::tokio::{
    self,
    time::{Instant, sleep, sleep_until},
};
use splitbrain_async::{Async, Net, Service};

use super::{assert_found, assert_holds, ms};

#[data(Copy, Saved)]
struct Meter {
    fixed: bool,
}

/// How many readings are still to be sent.
#[data(Copy)]
struct Unsent(u8);

impl Service for Meter {
    type Message = Nothing;
    type Input = Nothing;
    type Event = Unsent;
    type Memory = ();

    async fn run(self, net: Net<Meter>, (): ()) {
        let (readings, mut read) = mpsc::unbounded_channel();
        tokio::spawn(async move {
            loop {
                sleep(ms(50)).await;
                readings.send(()).unwrap();
            }
        });
        let mut unsent = 0;
        let mut due = Instant::now() + ms(100);
        loop {
            let flush = if self.fixed { sleep_until(due) } else { sleep(ms(100)) };
            tokio::select! {
                Some(()) = read.recv() => {
                    unsent += 1;
                    net.emit(Unsent(unsent));
                }
                () = flush => {
                    unsent = 0;
                    net.emit(Unsent(unsent));
                    due += ms(100);
                }
            }
        }
    }
}

fn scenario(fixed: bool) -> Scenario<Async<Meter>> {
    Async::scenario("meter", Meter { fixed }, 1)
        .timer("timeouts", |_| true, TimerBound::Times(6))
        .invariant(Invariant::history(
            "readings-are-sent",
            "At most three readings are unsent.",
            (),
            |(), observed: &Observed<'_, Async<Meter>>| match observed {
                Observed::Event { event: Unsent(count), .. } if *count > 3 => {
                    violated(format!("{count} are unsent"))
                }
                _ => Ok(()),
            },
        ))
        .goal(Goal::event("sent", "The readings are sent.", |unsent| *unsent == Unsent(0)))
}

#[test]
fn frequent_readings_starve_the_timer() {
    assert_found(&scenario(false), "readings-are-sent", 4);
    assert_holds(&scenario(true));
}
