//! `assert_fixed` on bugs that need more of the scheduler than a scenario's search has.

use std::panic::{AssertUnwindSafe, catch_unwind};

use splitbrain::testing::{CheckOptions, assert_fixed_with};
use splitbrain::{Invariant, Nothing, Observed, Scenario, To, data, violated};
use splitbrain_async::tokio::task::{JoinSet, yield_now};
use splitbrain_async::{Async, Net, Service};
use test_support::engine::edited;
use test_support::golden::pin;

#[data(Copy, Saved)]
enum Race {
    /// Fails if its second task finishes first.
    Buggy,
    /// The same bug, with other choices.
    Refactored,
    /// Fails in every order.
    Broken,
    Fixed,
    /// It also accepts a second input.
    FixedServer,
}

impl Service for Race {
    type Message = Nothing;
    type Input = ();
    /// Whether it succeeded.
    type Event = bool;
    type Memory = ();

    async fn run(self, net: Net<Race>, (): ()) {
        net.input().await;
        if self == Race::Refactored {
            yield_now().await;
            yield_now().await;
        }
        let order = (0..2).map(|number| async move { number }).collect::<JoinSet<_>>().join_all();
        let is_in_order = order.await == [0, 1];
        let is_fixed = matches!(self, Race::Fixed | Race::FixedServer);
        net.emit(is_fixed || self != Race::Broken && is_in_order);
        if self == Race::FixedServer {
            net.input().await;
        }
    }
}

fn scenario(race: Race) -> Scenario<Async<Race>> {
    let succeeds = |(): &mut (), observed: &Observed<'_, Async<Race>>| match observed {
        Observed::Event { event: false, .. } => violated("it failed"),
        _ => Ok(()),
    };
    Async::scenario("race", race, 1).client([(To::Any, ())]).invariant(Invariant::history(
        "succeeds",
        "It succeeds.",
        (),
        succeeds,
    ))
}

/// Calls `assert_fixed_with` on one file, and returns the message of its panic.
fn recheck(file: &str, race: Race, effort: CheckOptions) -> Result<(), String> {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("race.json"), file).unwrap();
    let assert = || assert_fixed_with(dir.path(), &[scenario(race)], effort);
    catch_unwind(AssertUnwindSafe(assert)).map_err(|panic| *panic.downcast().unwrap())
}

#[test]
fn a_file_is_rechecked_with_the_bounds_that_found_it() {
    scenario(Race::Buggy).explore().assert_holds();
    let mut wide = scenario(Race::Buggy);
    wide.protocol.orders = 1;
    let file = wide.explore().assert_violates("succeeds").to_json();
    for race in [Race::Buggy, Race::Refactored] {
        pin(&recheck(&file, race, CheckOptions::new().budget(0.02).states(20_000)).unwrap_err());
    }
    assert_eq!(
        recheck(&file, Race::Fixed, CheckOptions::new().budget(0.02).states(20_000)),
        Ok(())
    );
}

#[test]
fn a_bug_that_only_a_simulation_has_found_is_simulated_again() {
    let file = scenario(Race::Buggy).simulate(100, 1).assert_violates("succeeds").to_json();
    let objection =
        recheck(&file, Race::Refactored, CheckOptions::new().budget(0.02).states(20_000))
            .unwrap_err();
    assert!(objection.contains("still violates"), "{objection}");
    assert_eq!(
        recheck(&file, Race::Fixed, CheckOptions::new().budget(0.02).states(20_000)),
        Ok(())
    );
}

#[test]
fn a_simulated_trace_keeps_no_samples_that_its_bug_does_not_need() {
    for seed in 1..=8 {
        let simulated = scenario(Race::Broken).simulate(1, seed);
        let file = simulated.assert_violates("succeeds");
        assert!(file.steps.iter().flat_map(|step| &step.choices).all(|choice| *choice == 0));
        assert_eq!(
            recheck(&file.to_json(), Race::Fixed, CheckOptions::new().budget(0.02).states(20_000)),
            Ok(())
        );
    }
}

#[test]
fn a_repair_gets_each_input_as_often_as_in_the_failing_check() {
    let with_unique_input = |race| {
        let succeeds = |has_input: &mut bool, observed: &Observed<'_, Async<Race>>| match observed {
            Observed::Input { .. } if std::mem::replace(has_input, true) => violated("it repeats"),
            Observed::Event { event: false, .. } => violated("it failed"),
            _ => Ok(()),
        };
        let invariants = vec![Invariant::history("succeeds", "It succeeds.", false, succeeds)];
        edited(scenario(race), |it| it.invariants = invariants)
    };
    let dir = tempfile::tempdir().unwrap();
    let checked = with_unique_input(Race::Buggy).check();
    checked.assert_violates("succeeds").save(&dir.path().join("race.json")).unwrap();
    assert_fixed_with(
        dir,
        &[with_unique_input(Race::FixedServer)],
        CheckOptions::new().budget(0.02).accept_sample(),
    );
}
