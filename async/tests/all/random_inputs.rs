//! A service whose inputs come from a strategy.

use splitbrain::testing::CheckOptions;
use splitbrain::{Act, Goal, RandomInputs, To, data};
use splitbrain_async::{Async, Net, Service};

/// Answers each request, and panics at one above its limit.
#[data(Copy, Saved)]
struct Echo(u16);

impl Service for Echo {
    type Message = ();
    type Input = u16;
    type Event = u16;
    type Memory = ();

    async fn run(self, net: Net<Echo>, (): ()) {
        loop {
            let request = net.input().await;
            assert!(request <= self.0);
            net.emit(request);
        }
    }

    fn random_inputs(&self) -> Option<RandomInputs<u16>> {
        Some(RandomInputs::new(0..1_000_u16))
    }
}

#[test]
fn a_failing_input_is_found_and_shrunk() {
    let check = |limit| {
        Async::scenario("echo", Echo(limit), 1)
            .client([(To::Any, 1)])
            .goal(Goal::event("answered", "A request is answered.", |_| true))
            .check_using(&CheckOptions::new().budget(0.01).no_warnings())
    };
    check(999).assert_holds();

    let checked = check(900);
    let [step] = &checked.assert_violates("no-panic").steps[..] else { panic!("not one step") };
    assert!(matches!(step.act, Act::Input { input: 901, .. }), "{step}");
}
