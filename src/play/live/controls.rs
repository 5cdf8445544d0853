//! The actions that the user of a running cluster can take, and why the scenario rules out others.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::LiveRun;
use super::clients::Request;
use super::conditions::Conditions;
use super::cursor::Cursor;
use crate::explain::abbreviate;
use crate::play::{Play, WORDING, path};
use crate::protocol::{Act, NodeId, Protocol, Step};
use crate::scenario::To;
use crate::simulate::Fault;
use crate::simulate::run::resumed::leaves_enough_nodes;
use crate::system::untyped::{AnyScenario, AnyStep, Value};
use crate::util::words::pluralize;

/// What the user does to a running cluster. Nodes are given by their indices.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Action {
    /// Crashes a node.
    Crash(usize),
    /// Restarts a node.
    Restart(usize),
    /// Restarts a node with an empty disk.
    Wipe(usize),
    /// Pauses a node, and holds the messages that it has just sent.
    Pause(usize),
    /// Ends a pause.
    Resume(usize),
    /// Moves a node to the other side of the split.
    Move(usize),
    /// Ends all partitions.
    Heal,
    /// Sets whether clients send requests by themselves.
    Clients(bool),
    /// Sends a node the request with this code.
    Request(usize, String),
    /// Takes the step of the menu with this code.
    Step(String),
}

pub(super) enum Effect {
    /// A step, which may still lack its choices.
    Step(AnyStep),
    Conditions(Conditions),
}

/// A button of the page.
pub(super) struct Control {
    /// The node on whose card it is.
    pub(super) node: Option<usize>,
    pub(super) label: String,
    pub(super) action: Action,
    /// Whether it is a failure detector's report, which its node has yet to act on.
    pub(super) is_awaited: bool,
    /// What it does, or why it is refused.
    pub(super) effect: Result<Effect, String>,
}

/// A position, from which the controls are derived.
struct Controls<'a> {
    play: &'a Play,
    scenario: &'a AnyScenario,
    cursor: &'a Cursor,
    conditions: Conditions,
}

impl LiveRun {
    /// Returns the actions that are possible at position `at`, including the steps of the menu.
    ///
    /// # Errors
    /// The run is shorter.
    pub fn actions(&mut self, at: usize) -> Result<Vec<Action>, String> {
        self.show(at)?;
        if self.why_frozen().is_some() {
            return Ok(Vec::new());
        }
        let controls = self.controls(&self.shown).into_iter().filter(|it| it.effect.is_ok());
        let steps = self.next_steps().into_iter().map(|(code, _)| Action::Step(code));
        Ok(controls.map(|control| control.action).chain(steps).collect())
    }

    /// Returns what an action does at the position that is shown.
    pub(super) fn effect_of(&self, action: &Action) -> Result<Effect, String> {
        let found = if let Action::Step(code) = action {
            let step = self.next_steps().into_iter().find(|(other, _)| other == code);
            step.map(|(_, step)| Ok(Effect::Step(step)))
        } else {
            let control = self.controls(&self.shown).into_iter().find(|it| it.action == *action);
            control.map(|control| control.effect)
        };
        let at = self.shown.position();
        found.unwrap_or_else(|| Err(format!("that action is not possible after step {at}")))
    }

    pub(super) fn controls(&self, cursor: &Cursor) -> Vec<Control> {
        if !self.play.can_run() {
            return Vec::new();
        }
        let scenario = &self.play.scenario;
        let conditions = self.conditions(cursor.position());
        let here = Controls { play: &self.play, scenario, cursor, conditions };
        let requests = cursor.clients.next_requests(scenario, cursor.state());
        let mut controls = here.of_cluster();
        if scenario.protocol.as_transitions().is_none() {
            for me in scenario.node_ids() {
                controls.extend(here.faults(me));
                controls.extend(here.requests(me, &requests));
            }
        }
        controls
    }
}

impl Controls<'_> {
    fn of_cluster(&self) -> Vec<Control> {
        let conditions = &self.conditions;
        let mut controls = Vec::new();
        let mut add = |label: &str, action, conditions| {
            let effect = Ok(Effect::Conditions(conditions));
            controls.push(Control {
                node: None,
                label: label.to_string(),
                action,
                is_awaited: false,
                effect,
            });
        };
        if !self.cursor.clients.positions().is_empty() {
            let has_clients = !conditions.has_clients;
            let label = if has_clients { "Start clients" } else { "Stop clients" };
            let changed = Conditions { has_clients, ..conditions.clone() };
            add(label, Action::Clients(has_clients), changed);
        }
        if conditions.faults.iter().any(Fault::is_partition) {
            add("Heal", Action::Heal, conditions.without(Fault::is_partition));
        }
        controls
    }

    fn faults(&self, me: NodeId) -> Vec<Control> {
        let (scenario, index) = (self.scenario, me.index());
        let mut controls = Vec::new();
        let mut add = |label: &str, action, effect| {
            controls.push(Control {
                node: Some(index),
                label: label.to_string(),
                action,
                is_awaited: false,
                effect,
            });
        };

        if self.is_up(me) {
            add("Crash", Action::Crash(index), self.crash(me));
        } else {
            add("Restart", Action::Restart(index), self.restart(me));
            if scenario.faults.wipes > 0 || scenario.simulated_faults().wipes {
                add("Wipe", Action::Wipe(index), Ok(Effect::Step(Step::new(me, Act::Wiped))));
            }
        }

        if self.conditions.is_paused(me) {
            let resumed = self.conditions.without(|fault| *fault == Fault::Pause(me));
            add("Resume", Action::Resume(index), Ok(Effect::Conditions(resumed)));
        } else {
            add("Pause", Action::Pause(index), self.pause(me));
        }

        let label = if self.conditions.side().contains(&me) { "Rejoin" } else { "Cut off" };
        add(label, Action::Move(index), self.change_side(me));
        controls
    }

    fn crash(&self, me: NodeId) -> Result<Effect, String> {
        let (scenario, kinds) = (self.scenario, self.scenario.simulated_faults());
        if scenario.faults.crashes == 0 && !(kinds.crashes || kinds.waves || kinds.power) {
            return Err(assumes("no node crashes"));
        }
        if !scenario.can_crash(me) {
            let claim = format!("{} does not crash", scenario.node_name(me));
            return Err(assumes(&claim));
        }
        if let Some(max) = scenario.permanent_crashes()
            && scenario.down_limit().counted(self.down().chain([me]).collect()) > max
        {
            let claim = format!("at most {} can be lost", pluralize(max, "node"));
            return Err(assumes(&claim));
        }
        self.impose(self.conditions.with(Fault::Crash(me)))?;
        Ok(Effect::Step(Step::new(me, Act::Crash)))
    }

    fn restart(&self, me: NodeId) -> Result<Effect, String> {
        if self.scenario.faults.restarts == 0 {
            return Err(assumes("a crashed node stays down"));
        }
        Ok(Effect::Step(Step::new(me, Act::Restart)))
    }

    fn pause(&self, me: NodeId) -> Result<Effect, String> {
        if !self.scenario.simulated_faults().pauses {
            return Err(assumes("no node pauses"));
        }
        if !self.is_up(me) {
            return Err(format!("{} is down", self.scenario.node_name(me)));
        }
        self.impose(self.conditions.with(Fault::Pause(me)))
    }

    fn change_side(&self, me: NodeId) -> Result<Effect, String> {
        let side = self.conditions.side();
        let side = self.scenario.node_ids().filter(|node| side.contains(node) != (*node == me));
        let side = Vec::from_iter(side);
        if side.len() == self.scenario.nodes {
            return Err("a split needs a node on each side".to_string());
        }
        self.impose(self.conditions.with_side(side))
    }

    fn impose(&self, conditions: Conditions) -> Result<Effect, String> {
        let faults = conditions.faults.iter().cloned().chain(self.down().map(Fault::Crash));
        if leaves_enough_nodes(self.scenario, &Vec::from_iter(faults)) {
            return Ok(Effect::Conditions(conditions));
        }
        let min = self.scenario.simulation.keeps.of(self.scenario.nodes as u8);
        let claim = format!("{} can always run and communicate", pluralize(min, "node"));
        Err(assumes(&claim))
    }

    /// Returns the requests that a node accepts, and those for it that only the scenario or a pause
    /// rules out. If there is none, one that it refuses says why.
    fn requests(&self, me: NodeId, requests: &[Request]) -> Vec<Control> {
        let (mut controls, mut refused) = (Vec::<Control>::new(), None);
        let mut senders = BTreeMap::new();
        for (index, request) in requests.iter().enumerate().filter(|(_, it)| it.to.admits(me)) {
            let Request { client, to, input, is_open } = request;
            let text = self.scenario.with_client_names(WORDING.input(self.scenario, input).0);
            let text = self.scenario.with_node_names(&abbreviate(&text));
            let step = Step::new(me, Act::Input { client: *client, input: input.clone() });
            let control = Control {
                node: Some(me.index()),
                action: Action::Request(me.index(), path::code(&index.to_string(), &step)),
                is_awaited: self.is_news(&step, input),
                effect: self.admit(me, request, &text).map(|()| Effect::Step(step)),
                label: if *is_open { format!("{text} again") } else { text },
            };
            if control.effect.is_err() {
                if *to == To::Node(me) && self.accepts(me, request) {
                    controls.push(control);
                } else {
                    refused.get_or_insert(control);
                }
                continue;
            }

            // Clients that wait take turns, so one stands for all whose requests differ only in numbers.
            let takes_turns = self.scenario.retries() && *to != To::Node(me);
            let key = control.label.replace(|ch: char| takes_turns && ch.is_ascii_digit(), "");
            if *senders.entry(key).or_insert(client) == client {
                controls.push(control);
            }
        }
        if controls.is_empty() { Vec::from_iter(refused) } else { controls }
    }

    /// Whether `step` reports a node that is down, and has an effect.
    fn is_news(&self, step: &AnyStep, input: &Value) -> bool {
        let (scenario, before) = (&self.play.unmonitored, &self.cursor.start.unmonitored);
        let nodes = &before.world.nodes;
        if !self.down().any(|subject| scenario.is_report(input, subject, &nodes[subject])) {
            return false;
        }
        let mut after = before.clone();
        after.take(scenario, step, &mut scenario.outbox());
        after.world.nodes[step.node].state != nodes[step.node].state
    }

    fn admit(&self, me: NodeId, request: &Request, text: &str) -> Result<(), String> {
        let (scenario, world) = (self.scenario, &self.cursor.state().world);
        let name = scenario.node_name(me);
        if !self.is_up(me) {
            Err(format!("{name} is down"))
        } else if self.conditions.is_paused(me) {
            Err(format!("{name} is paused. To delay a request, send it just before the pause"))
        } else if request.is_open && !scenario.retries() {
            Err(format!("the client waits for the answer to {text}, and never retries"))
        } else if !scenario.guards_allow(world, me, &request.input) {
            let reason = scenario.protocol.assumes().map(|claim| format!(": it assumes {claim}"));
            let reason = scenario.with_node_names(&reason.unwrap_or_default());
            Err(format!("this scenario rules out {text} in this state{reason}"))
        } else if !self.accepts(me, request) {
            Err(format!("{name} does not accept {text} in its current state"))
        } else {
            Ok(())
        }
    }

    fn accepts(&self, me: NodeId, request: &Request) -> bool {
        self.cursor.state().world.nodes[me.index()].accepts(
            &self.scenario.protocol,
            me,
            &request.input,
        )
    }

    fn is_up(&self, node: NodeId) -> bool {
        self.cursor.state().world.nodes[node.index()].up
    }

    fn down(&self) -> impl Iterator<Item = NodeId> {
        self.scenario.node_ids().filter(|node| !self.is_up(*node))
    }
}

fn assumes(claim: &str) -> String {
    format!("this scenario assumes that {claim}")
}
