//! A runtime that cannot produce the requested schedules, as after a change in tokio.

use splitbrain::internal::RuntimeHooks;
use splitbrain::testing::CheckOptions;
use splitbrain::{NodeId, Nothing, Outbox, Protocol, Scenario, To, Verdict, data};

#[data(Saved)]
struct Unpreempted;

impl Protocol for Unpreempted {
    type State = ();
    type Message = Nothing;
    type Timer = Nothing;
    type Input = ();
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) {}
    fn on_message(&self, (): &mut (), _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_input(&self, (): &mut (), (): (), _: &mut Outbox<Self>) {}
    fn runtime(&self) -> &dyn RuntimeHooks<Self> {
        self
    }
}

impl RuntimeHooks<Self> for Unpreempted {
    fn missing_schedules(&self, _: bool) -> Option<String> {
        Some("no task can be preempted".to_string())
    }
}

#[test]
fn every_check_is_inconclusive_if_a_preemption_cannot_happen() {
    let scenario = Scenario::new("unpreempted", Unpreempted, 1).client([(To::Any, ())]);
    let briefly = CheckOptions::new().budget(0.001);
    for checked in [scenario.explore(), scenario.simulate(1, 1), scenario.check_using(&briefly)] {
        assert!(matches!(checked.verdict, Verdict::Inconclusive { .. }), "{}", checked.verdict);
    }
}
