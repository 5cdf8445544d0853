//! Hints at the cause of a counterexample: the scenario, or the line that panicked.

use super::{Counterexample, FoundBy};
use crate::protocol::adapters::usage::AdapterUse;
use crate::protocol::panic_site::recording;
use crate::protocol::{Act, ClientId, Protocol};
use crate::scenario::facts::Note;
use crate::scenario::unreplayable::remedy;
use crate::scenario::{DETERMINISTIC, InvariantKind, Scenario};
use crate::system::replay::replay_all;
use crate::system::untyped::untyped_steps;
use crate::system::waiting::{Wait, give_ups};
use crate::util::shape::simplified_debug;

impl<P: Protocol> Counterexample<P> {
    /// Returns a hint if the scenario, and not the protocol, may be the cause, and the location of a
    /// panic.
    pub(crate) fn hint(&self, scenario: &Scenario<P>) -> Option<String> {
        if let Some(remedy) = self.makes_deterministic(scenario) {
            return Some(remedy.to_string());
        }
        let hint = self.repeats_inputs(scenario).or_else(|| self.waits_for_timers(scenario));
        let hint = hint.or_else(|| self.discards_messages());
        let hint = hint.or_else(|| self.gives_up(scenario));
        let hint =
            hint.or_else(|| self.advice_on_loop(scenario)).or_else(|| shares_entropy(scenario));

        let site = self.failure(scenario).is_panic().then(|| self.panic_site(scenario)).flatten();
        match (hint, site) {
            (Some(hint), Some(site)) => Some(format!("{hint}; {site}")),
            (hint, site) => hint.or(site),
        }
    }

    /// If a replay ends in a panic, returns its location. With `RUST_BACKTRACE`, the further lines are
    /// its backtrace.
    pub(crate) fn panic_site(&self, scenario: &Scenario<P>) -> Option<String> {
        if scenario.runtime_kind().is_programs() {
            return None;
        }
        let (failure, panics) = recording(|| self.replayed(scenario).violation());
        // The monitor of another invariant may have panicked too.
        let site = failure?.site()?.clone();
        let panic = panics.iter().rfind(|panic| panic.site == site)?;
        // An async service has the location in its reason.
        (panic.has_backtrace() || !is_async(scenario) && !site.is_in_engine())
            .then(|| panic.to_string())
    }

    /// Returns the remedy for a violation of `deterministic`.
    fn makes_deterministic(&self, scenario: &Scenario<P>) -> Option<&'static str> {
        if self.invariant != DETERMINISTIC {
            None
        } else if is_async(scenario) {
            Some(
                "tokio makes random choices too: create each `watch` channel with \
                 `splitbrain_async::tokio::sync::watch::channel`, not with `Sender::new` or \
                 `Sender::default`, and use `splitbrain_async::tokio::select!`",
            )
        } else {
            (scenario.runtime_kind().is_model() && scenario.protocol.as_transitions().is_none())
                .then(|| remedy(scenario))
        }
    }

    /// Returns a note if the timed run of `converges` starts by losing messages, which no step
    /// shows.
    fn discards_messages(&self) -> Option<String> {
        self.needs().loses_in_flight.then(|| {
            format!(
                "the timed run of `{}` loses the messages in flight after the last step, as \
                 Invariant::despite_loss or set links allow",
                self.invariant
            )
        })
    }

    /// Returns the advice of an adapted model on the loop of a lasso.
    fn advice_on_loop(&self, scenario: &Scenario<P>) -> Option<String> {
        let advise = scenario.protocol.as_transitions()?.loop_advice()?;
        let lasso = self.unrecovered(scenario)?;
        let (prefix, cycle) = lasso.steps.split_at(lasso.loop_start?);

        let state = replay_all(&scenario.erased(), prefix).ok()?;
        let actions = cycle.iter().filter_map(|step| match &step.act {
            Act::Timeout(action) => Some(format!("{action:?}")),
            _ => None,
        });
        advise(&format!("{:?}", state.world.nodes[0].state), &Vec::from_iter(actions))
    }

    /// Returns a hint if a state counts as quiescent although timers are set.
    fn waits_for_timers(&self, scenario: &Scenario<P>) -> Option<String> {
        let invariant = scenario.find_invariant(&self.invariant)?;
        if invariant.kind() != InvariantKind::Quiescent
            || scenario.protocol.as_transitions().is_some()
        {
            return None;
        }
        let state = replay_all(scenario, &self.steps).ok()?;
        let mut up = scenario.node_ids().zip(&state.world.nodes).filter(|(_, node)| node.up);
        let (id, timer) =
            up.find_map(|(id, node)| Some((id, scenario.own_timers(node).next()?)))?;
        Some(format!(
            "`{}` waits for messages in flight, but not for timers: {} has set {}, and may \
             continue when it fires; exempt such a node (Node::has_set), or use \
             Invariant::recovers",
            self.invariant,
            scenario.node_name(id),
            simplified_debug(timer)
        ))
    }

    /// Returns a hint if a client stops waiting for its answer, which no step shows.
    fn gives_up(&self, scenario: &Scenario<P>) -> Option<String> {
        let found = give_ups(&scenario.erased(), &untyped_steps(&self.steps));
        // A file from `play` or from an earlier release may have a client that does not wait.
        let first = found.first().filter(|it| it.wait != Wait::Required)?;
        Some(format!(
            "before step {}, the client gave up its last request, which a fault may have lost",
            self.step_number(first.step + 1)
        ))
    }

    /// Returns a hint if a client repeats its script, as it does in simulation.
    fn repeats_inputs(&self, scenario: &Scenario<P>) -> Option<String> {
        let sent = |client: ClientId| {
            let is_input =
                |act: &Act<P>| matches!(act, Act::Input { client: one, .. } if *one == client);
            self.steps.iter().filter(|step| is_input(&step.act)).count()
        };
        let clients =
            scenario.scripts.iter().zip(0..).map(|(script, client)| (script, ClientId(client)));
        let mut repeating = clients
            .take(scenario.scripted_clients().into())
            .filter(|(script, client)| sent(*client) > script.inputs.len());
        // The options of a check may have overridden the scenario.
        let may_repeat = scenario.repeats()
            || self.check().simulation.repeats() == Some(true)
            || matches!(self.found_by, FoundBy::Simulate { .. });
        let (_, client) = repeating.next().filter(|_| may_repeat)?;
        let is_once = self.check().simulation.repeats() == Some(false);
        let setting = match (scenario.repeats() && !is_once, scenario.retries()) {
            (true, _) => "SimulationConfig::repeats",
            (false, true) => "SimulationConfig::answered",
            (false, false) => "CheckOptions::repeats, or `repeats` in a plan",
        };
        Some(format!(
            "{client} repeats its inputs; if each input may be sent only once, turn that off \
             ({setting})"
        ))
    }
}

/// Returns a note if sealed machines may have shared their entropy.
fn shares_entropy<P: Protocol>(scenario: &Scenario<P>) -> Option<String> {
    let usage = scenario.erased().protocol.usage();
    usage.has(AdapterUse::UnknownLife).then(|| Note::SharedEntropy.to_string())
}

fn is_async<P: Protocol>(scenario: &Scenario<P>) -> bool {
    !scenario.runtime_kind().is_programs()
        && scenario.protocol.runtime().scheduled_like(&scenario.protocol).is_some()
}
