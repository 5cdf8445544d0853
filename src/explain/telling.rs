//! Replays a trace and records what each step did.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::changes::{Printout, Printouts};
use crate::explain::lost_run::Unrecovered;
use crate::explain::story::{Ending, Moment, Sent, StepKind, Story, at_node};
use crate::protocol::mail::Links;
use crate::protocol::shared::Shared;
use crate::protocol::{NodeId, Protocol};
use crate::shape::{Shape, clear};
use crate::system::replay::{Replay, follow, replay, unwatched};
use crate::system::situation::Situation;
use crate::system::starts::{Start, starts_in, taken_in};
use crate::system::untyped::{AnyAct, AnyNode, AnyOutbox, AnyScenario, AnyStep, AnyWorld, Value};

/// See [`tell`](super::tell).
pub(super) fn tell(scenario: &AnyScenario, trace: &[AnyStep], invariant: Option<&str>) -> Story {
    let outcome = replay(scenario, trace, invariant);
    let happened = match &outcome {
        Replay::Breaks { steps, .. } => *steps,
        Replay::RanToEnd => trace.len(),
        Replay::WentAnotherWay(detour) => detour.at,
    };
    let mut teller = Teller::new(scenario, &trace[..happened]);
    for step in &trace[starts_in(&trace[..happened])..happened] {
        if teller.take(step).is_err() {
            // Only a nondeterministic handler gets here, because the replay took this step.
            break;
        }
    }
    let prefix = scenario.prefix.as_ref().filter(|(_, steps)| trace.starts_with(steps));
    let prefix = prefix.map(|(name, steps)| (steps.len(), (*name).to_string()));
    let broken = match &outcome {
        Replay::Breaks { violation, .. } => Some(violation.invariant.as_str()),
        Replay::RanToEnd | Replay::WentAnotherWay(_) => None,
    };
    let whole = Unrecovered::behind(scenario, trace, &teller.here, broken);
    let mut ending = ending(scenario, outcome, starts_in(trace));
    if let (Some(whole), Ending::Breaks { step, .. }) = (whole, &mut ending) {
        let _ = whole.steps[whole.calm..].iter().try_for_each(|step| teller.take(step));
        *step = teller.steps.len();
        teller.remarks = whole.remarks;
    }
    Story { prefix, ..teller.story(ending) }
}

/// Renders the steps `last`, which follow `before`, and returns the final nodes too.
pub(super) fn tell_from(
    scenario: &AnyScenario,
    before: &[AnyStep],
    last: &[AnyStep],
) -> (Story, Vec<Shared<AnyNode>>) {
    let scenario = &unwatched(scenario);
    let (mut teller, told) = match before {
        [] => (Teller::new(scenario, last), starts_in(last)),
        _ => (Teller::behind(scenario, before), 0),
    };
    // Only the last step can fail, by panicking.
    let _ = last[told..].iter().try_for_each(|step| teller.take(step));
    let nodes = teller.here.world.nodes.clone();
    (teller.story(Ending::RanToEnd), nodes)
}

/// Converts the outcome of a replay. The first `starts` steps are the nodes' start steps.
fn ending(scenario: &AnyScenario, outcome: Replay, starts: usize) -> Ending {
    match outcome {
        Replay::Breaks { steps, violation } => {
            let sentence = scenario.sentence_of(&violation.invariant).unwrap_or_default();
            Ending::Breaks {
                step: steps,
                invariant: violation.invariant,
                sentence: sentence.to_string(),
                reason: scenario.in_names(&violation.reason),
            }
        }
        Replay::RanToEnd => Ending::RanToEnd,
        Replay::WentAnotherWay(detour) => {
            let in_words = |step| in_words(scenario, step, detour.at < starts);
            Ending::WentAnotherWay {
                at: (detour.at + 1).saturating_sub(starts),
                step: in_words(&detour.step),
                why: detour.why,
                enabled: detour.enabled.iter().map(in_words).collect(),
            }
        }
    }
}

/// Describes a step, or a node's start if `starts`, using the scenario's node names.
pub(super) fn in_words(scenario: &AnyScenario, step: &AnyStep, starts: bool) -> String {
    let what = match starts {
        true => format!("{START}, choosing {:?}", step.choices),
        false => label(scenario, step, &subject(scenario, None, &step.act), None),
    };
    at_node(&scenario.node_name(step.node), &what)
}

/// The label of a start step.
pub(super) const START: &str = "start";
/// The maximum length of a node's printed initial state.
const STATE: usize = 120;

/// Shows a forged Byzantine message, which the engines model as a timer, as a delivery.
fn as_told(scenario: &AnyScenario, act: &AnyAct) -> AnyAct {
    if let AnyAct::Timeout(timer) = act
        && let Some((from, message)) = scenario.lie_in(timer)
    {
        return AnyAct::Deliver { from, message };
    }
    act.clone()
}

/// Returns the label of a step. `choices` describes its choices, if the protocol can.
fn label(
    scenario: &AnyScenario,
    step: &AnyStep,
    (kind, subject): &(StepKind, String),
    choices: Option<String>,
) -> String {
    let name = |node: &NodeId| scenario.node_name(*node);
    let act = match &as_told(scenario, &step.act) {
        AnyAct::Deliver { from, .. } => format!("deliver {subject} from {}", name(from)),
        AnyAct::Drop { from, .. } => format!("drop {subject} from {}", name(from)),
        AnyAct::Duplicate { from, .. } => format!("duplicate {subject} from {}", name(from)),
        AnyAct::Timeout(_) if *kind == StepKind::Action => subject.to_string(),
        AnyAct::Timeout(_) => format!("timeout {subject}"),
        AnyAct::Input { client, .. } => format!("input {subject} of {client}"),
        act @ (AnyAct::Tick | AnyAct::Crash | AnyAct::Restart | AnyAct::Wiped) => act.to_string(),
    };
    match choices {
        _ if step.choices.is_empty() => act,
        Some(words) if words.is_empty() => act,
        Some(words) => format!("{act} (choosing {words})"),
        None => format!("{act} (choosing {:?})", step.choices),
    }
}

/// Returns the protocol's description of the choices of the step that filled `out`. `after` is its
/// node after the step, if the handler returned.
fn described_choices(
    scenario: &AnyScenario,
    out: &mut AnyOutbox,
    after: Option<&AnyNode>,
) -> Option<String> {
    let mut parts = out.choices.descriptions.take().unwrap_or_default();
    if parts.is_empty() {
        return after.and_then(|node| scenario.protocol.describe_choices(&node.state));
    }
    parts.retain(|part| !part.is_empty());
    Some(parts.join(", and "))
}

/// Equal messages on one link, in send order. Each entry has the number of the sending step, if
/// that is shown, and the message's index among that step's sends.
#[derive(Clone, Default)]
struct Flights {
    sent: Vec<(Option<usize>, usize)>,
    /// The number of leading entries that have been delivered or dropped.
    ended: usize,
}

/// All messages that were sent, by sender, receiver and content.
type Mail = BTreeMap<(NodeId, NodeId, Value), Flights>;

/// Takes steps and records their effects.
#[derive(Clone)]
pub(crate) struct Teller<'a> {
    scenario: &'a AnyScenario,
    here: Situation,
    mail: Mail,
    down: Vec<usize>,
    /// The messages that each node sent when it started.
    pub(crate) greetings: Vec<Vec<Sent>>,
    /// The steps so far.
    pub(crate) steps: Vec<Moment>,
    /// Annotations, each with the number of steps that precede it.
    remarks: Vec<(usize, String)>,
    /// The printed state of each node since its last change, if it has changed.
    states: Vec<Option<Arc<Printout>>>,
    cache: Option<&'a Printouts>,
    /// Whether to record only that a node changed, without describing the change.
    wordless: bool,
}

impl<'a> Teller<'a> {
    /// Starts in the initial state that `trace` chooses, and records its start steps.
    pub(crate) fn new(scenario: &'a AnyScenario, trace: &[AnyStep]) -> Self {
        let mut out = scenario.outbox();
        let mut teller = Teller {
            scenario,
            here: Start::of_trace(scenario, trace).here,
            mail: Mail::new(),
            down: Vec::new(),
            greetings: vec![Vec::new(); scenario.nodes],
            steps: Vec::new(),
            remarks: Vec::new(),
            states: (0..scenario.nodes).map(|_| None).collect(),
            cache: None,
            wordless: false,
        };
        // If a node panics at its start there is no state to show. The ending reports the panic.
        let _ = AnyWorld::first(scenario, taken_in(trace), &mut out, |me, _, out| {
            teller.greetings[me.index()] = posted(&mut teller.mail, me, 0, out);
        });
        for (number, step) in (1..).zip(&trace[..starts_in(trace)]) {
            let node = teller.here.world.nodes.get(step.node.index());
            let state = node.map(|node| Shape::clear(&format!("{:?}", node.state)).folded(STATE));
            teller.steps.push(Moment {
                number,
                node: step.node.index(),
                kind: StepKind::Start,
                label: START.to_string(),
                subject: START.to_string(),
                client: None,
                from: None,
                sent_at: None,
                sends: Vec::new(),
                events: Vec::new(),
                changes: state.map(|state| format!("state: {state}")).into_iter().collect(),
                up: true,
            });
        }
        teller
    }

    /// Starts after the steps `before`, with the messages that are in flight there.
    fn behind(scenario: &'a AnyScenario, before: &[AnyStep]) -> Self {
        if before.is_empty() {
            return Teller::new(scenario, &[]);
        }
        Teller::at(scenario, Situation::behind(scenario, before).0)
    }

    /// Starts in the state `here`, with the messages that are in flight there.
    pub(crate) fn at(scenario: &'a AnyScenario, here: Situation) -> Self {
        let mut teller = Teller { here, ..Teller::new(scenario, &[]) };
        teller.greetings.iter_mut().for_each(Vec::clear);
        teller.mail.clear();
        let places = teller.here.world.nodes.iter().enumerate();
        teller.down = places.filter(|(_, node)| !node.up).map(|(place, _)| place).collect();
        // Set links keep delivered messages, so none is known to be still on its way.
        if scenario.links == Links::Set {
            return teller;
        }
        for (to, mail) in scenario.node_ids().zip(&teller.here.world.mail) {
            for letter in mail.letters() {
                let flights = teller.mail.entry((letter.from, to, letter.message.clone()));
                flights.or_default().sent.push((None, 0));
            }
        }
        teller
    }

    /// Skips describing state changes, which can take longer than the step itself. For callers that
    /// only need causality.
    pub(crate) fn wordless(self) -> Self {
        Teller { wordless: true, ..self }
    }

    /// Looks up printed states in `cache`.
    pub(crate) fn caching(self, cache: &'a Printouts) -> Self {
        Teller { cache: Some(cache), ..self }
    }

    /// Returns the printed state of a node.
    pub(crate) fn printout(&mut self, node: usize) -> Arc<Printout> {
        let state = &self.here.world.nodes[node].state;
        Arc::clone(self.states[node].get_or_insert_with(|| printout(self.cache, state)))
    }

    fn story(self, ending: Ending) -> Story {
        let scenario = self.scenario;
        Story {
            model: scenario.model.clone(),
            scenario: scenario.name.clone(),
            bug: scenario.bug.clone(),
            nodes: scenario.node_ids().map(|node| scenario.node_name(node)).collect(),
            prefix: None,
            left_out: 0,
            down: self.down,
            greetings: self.greetings,
            steps: self.steps,
            remarks: self.remarks,
            ending,
        }
    }

    /// Returns the sender, receiver and content of each message in flight.
    pub(crate) fn on_their_way(&self) -> impl Iterator<Item = (NodeId, NodeId, &Value)> {
        let open = self.mail.iter().filter(|(_, flights)| flights.ended < flights.sent.len());
        open.map(|((from, to, message), _)| (*from, *to, message))
    }

    /// Takes `step` exactly as given, and records it.
    pub(crate) fn take(&mut self, step: &AnyStep) -> Result<(), String> {
        let at = step.node.index();
        let before = self.here.world.nodes.get(at).cloned();
        let mut out = self.scenario.outbox();
        out.choices.descriptions = Some(Vec::new());
        follow(self.scenario, &mut self.here, step, &mut out)?;
        let (Some(before), Some(after)) = (before, self.here.world.nodes.get(at)) else {
            return Err(format!("the cluster has no {}", step.node));
        };
        let number = self.steps.len() + 1;
        let known = (!self.wordless).then_some(&*before);
        let told = subject(self.scenario, known, &step.act);
        let fired = match &step.act {
            AnyAct::Timeout(timer) => Some(timer),
            _ => None,
        };
        let returned = self.here.panicked.is_none().then_some(&**after);
        let choices = match step.choices.is_empty() {
            true => None,
            false => described_choices(self.scenario, &mut out, returned),
        };
        let mut moment = Moment {
            number,
            node: at,
            kind: told.0,
            label: label(self.scenario, step, &told, choices),
            subject: told.1,
            client: None,
            from: None,
            sent_at: None,
            sends: Vec::new(),
            events: Vec::new(),
            changes: match self.wordless {
                false => node_changes(
                    self.scenario,
                    (&mut self.states[at], self.cache),
                    &before,
                    after,
                    fired,
                ),
                true if *before == **after => Vec::new(),
                true => vec![String::new()],
            },
            up: after.up,
        };
        match &step.act {
            AnyAct::Deliver { from, message }
            | AnyAct::Drop { from, message }
            | AnyAct::Duplicate { from, message } => {
                moment.from = Some(from.index());
                moment.sent_at =
                    self.trace_back(moment.kind, (*from, step.node, message.clone()), number);
            }
            AnyAct::Input { client, .. } => moment.client = Some(client.to_string()),
            AnyAct::Timeout(timer) => {
                moment.from = self.scenario.lie_in(timer).map(|(liar, _)| liar.index());
            }
            AnyAct::Tick | AnyAct::Crash | AnyAct::Restart | AnyAct::Wiped => {}
        }
        if self.here.panicked.is_none() {
            moment.sends = posted(&mut self.mail, step.node, number, &out);
            moment.events = out.events.iter().map(clear).collect();
        }
        self.steps.push(moment);
        Ok(())
    }

    /// Returns the number of the step that sent a message: that of the oldest copy in flight or, if
    /// links keep delivered messages, that of the last delivered copy.
    fn trace_back(
        &mut self,
        kind: StepKind,
        message: (NodeId, NodeId, Value),
        number: usize,
    ) -> Option<usize> {
        let from = message.0.index();
        let flights = self.mail.get_mut(&message)?;
        let at = flights.ended.min(flights.sent.len().checked_sub(1)?);
        let (sent_at, place) = flights.sent[at];
        if kind == StepKind::Duplicate {
            flights.sent.insert(at + 1, (sent_at, place));
        } else {
            flights.ended = at + 1;
            let sends = match sent_at {
                None => None,
                Some(0) => self.greetings.get_mut(from),
                Some(step) => self.steps.get_mut(step - 1).map(|moment| &mut moment.sends),
            };
            if let Some(sent) = sends.and_then(|sends| sends.get_mut(place)) {
                sent.ends.push(number);
            }
        }
        sent_at
    }
}

/// Records a handler's sends as messages in flight.
fn posted(mail: &mut Mail, from: NodeId, sent_at: usize, out: &AnyOutbox) -> Vec<Sent> {
    let mut sends = Vec::with_capacity(out.sends.len());
    for (place, (to, message)) in out.sends.iter().enumerate() {
        let (to, message) = (*to, message.clone());
        sends.push(Sent { to: to.index(), message: clear(&message), ends: Vec::new() });
        mail.entry((from, to, message)).or_default().sent.push((Some(sent_at), place));
    }
    sends
}

/// Returns the transition-system action that a timer stands for, using the node's state if given.
fn action(scenario: &AnyScenario, node: Option<&AnyNode>, timer: &Value) -> Option<String> {
    match node {
        Some(node) => scenario.protocol.action_at(&node.state, timer),
        None => scenario.protocol.action(timer),
    }
}

/// Returns a step's kind and subject. `before` is its node before the step, if known.
fn subject(scenario: &AnyScenario, before: Option<&AnyNode>, act: &AnyAct) -> (StepKind, String) {
    match &as_told(scenario, act) {
        AnyAct::Deliver { message, .. } => (StepKind::Deliver, clear(message)),
        AnyAct::Drop { message, .. } => (StepKind::Drop, clear(message)),
        AnyAct::Duplicate { message, .. } => (StepKind::Duplicate, clear(message)),
        AnyAct::Timeout(timer) => match action(scenario, before, timer) {
            Some(action) => (StepKind::Action, action),
            None => (StepKind::Timeout, clear(timer)),
        },
        AnyAct::Input { input, .. } => (StepKind::Input, clear(input)),
        AnyAct::Tick => (StepKind::Tick, String::new()),
        AnyAct::Crash => (StepKind::Crash, String::new()),
        AnyAct::Restart => (StepKind::Restart, String::new()),
        AnyAct::Wiped => (StepKind::Wiped, String::new()),
    }
}

/// Describes the changes to a node's state, clock and timers. It omits the timer that just fired,
/// timers lost in a crash, and changes in which actions are enabled.
///
/// `state` caches the node's printed state after its last change. Only the node's own steps change
/// it.
fn node_changes(
    scenario: &AnyScenario,
    (state, cache): (&mut Option<Arc<Printout>>, Option<&Printouts>),
    before: &AnyNode,
    after: &AnyNode,
    fired: Option<&Value>,
) -> Vec<String> {
    let mut found = if before.state == after.state {
        Vec::new()
    } else {
        let old = state.take().unwrap_or_else(|| printout(cache, &before.state));
        old.changes_to(state.insert(printout(cache, &after.state)))
    };
    if let (Some(old), Some(new)) = (before.clock, after.clock)
        && old != new
    {
        found.push(format!("clock: {old} → {new}"));
    }
    let set: Vec<String> = names(scenario, after, |timer| {
        !before.has_set(timer) && action(scenario, Some(after), timer).is_none()
    });
    let cancelled = names(scenario, before, |timer| {
        let unset = after.up && !after.has_set(timer) && fired != Some(timer);
        unset && action(scenario, Some(before), timer).is_none()
    });
    let halves = [("−", cancelled), ("+", set)].into_iter().filter(|(_, names)| !names.is_empty());
    let halves: Vec<String> =
        halves.map(|(sign, names)| format!("{sign} [{}]", names.join(", "))).collect();
    if !halves.is_empty() {
        found.push(format!("timers: {}", halves.join(" ")));
    }
    found
}

fn printout(cache: Option<&Printouts>, state: &impl std::fmt::Debug) -> Arc<Printout> {
    cache.map_or_else(|| Arc::new(Printout::of(state)), |cache| cache.of(state))
}

/// Returns the printed names of the node's timers that satisfy `holds`, in order.
fn names(scenario: &AnyScenario, node: &AnyNode, holds: impl Fn(&Value) -> bool) -> Vec<String> {
    scenario.own_timers(node).filter(|timer| holds(timer)).map(clear).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Act;
    use crate::explain::tell;
    use crate::explain::toy::{Input, Message, Timer, scenario, step, two_leaders};
    use crate::explore::{Limits, explore};
    use crate::observer::Undisturbed;
    use crate::scenario::Clocks;
    use crate::scenario::budget::Faults;
    use crate::scenario::invariant::NO_PANIC;

    #[test]
    fn nodes_are_called_by_their_names_and_parts_of_other_values_stay() {
        let named = scenario(3).names(&["ann", "bob"]);
        for (text, told) in [
            ("n0 and n1 lead, not n2.", "ann and bob lead, not n2."),
            ("round 1.n1 of [n0, n1]", "round 1.n1 of [ann, bob]"),
            ("n0.1 was seen by n0: [n0:1]", "n0.1 was seen by ann: [n0:1]"),
            ("node0 n00 n0_x é", "node0 n00 n0_x é"),
        ] {
            assert_eq!(named.in_names(text), told);
        }
    }

    #[test]
    fn every_delivery_names_the_step_that_sent_its_message() {
        let story = tell(&scenario(3), &two_leaders(), Some("election-safety"));
        let sent: Vec<_> = story.steps.iter().map(|moment| moment.sent_at).collect();
        let expected = [
            None,
            Some(0),
            Some(1),
            Some(1),
            None,
            Some(1),
            Some(4),
            None,
            Some(8),
            None,
            None,
            None,
            Some(11),
            Some(13),
        ];
        assert_eq!(sent, expected);
        let ends: Vec<_> = story.steps[0].sends.iter().map(|sent| sent.ends.clone()).collect();
        assert_eq!(ends, [vec![4], vec![6]], "the copy made in step 3 is still on its way");
        assert_eq!(story.greetings[2][0].ends, [2]);
    }

    #[test]
    fn a_copy_arrives_as_what_its_original_sender_sent() {
        let ask = || Message::RequestVote { term: 1 };
        let from = NodeId(0);
        let trace = [
            step(0, Act::Timeout(Timer::Election)),
            step(1, Act::Duplicate { from, message: ask() }),
            step(1, Act::Deliver { from, message: ask() }),
            step(1, Act::Deliver { from, message: ask() }),
        ];
        let story = tell(&scenario(3), &trace, None);
        assert_eq!(story.steps[0].sends[0].ends, [3, 4]);
        assert_eq!(story.ending, Ending::RanToEnd);
    }

    #[test]
    fn a_story_ends_as_its_replay_does() {
        let client = crate::ClientId(0);
        let small = scenario(3)
            .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
            .clocks(Clocks::none())
            .may_crash([NodeId(1)])
            .input_guard(|_, _, _| false);
        let explored =
            explore(&small, &Limits::default(), &mut Undisturbed).expect("a sound scenario");
        let shortest = &explored.found[0];
        let story = tell(&small, &shortest.trace, None);
        assert!(
            matches!(&story.ending, Ending::Breaks { step, invariant, sentence, reason }
                if *step == shortest.trace.len()
                    && *invariant == shortest.invariant
                    && sentence == "At most one leader is elected in a term."
                    && *reason == shortest.reason),
            "{:?}",
            story.ending
        );

        let panics = [step(1, Act::Input { client, input: Input::Panic }), step(1, Act::Tick)];
        let story = tell(&scenario(3), &panics, None);
        assert_eq!(story.steps.len(), 1);
        assert!(
            matches!(&story.ending, Ending::Breaks { step: 1, invariant, reason, .. }
                if invariant == NO_PANIC && reason.contains("asked to")),
            "{:?}",
            story.ending
        );

        let impossible = [step(1, Act::Timeout(Timer::Election)), step(2, Act::Restart)];
        let story = tell(&scenario(3), &impossible, None);
        assert!(
            matches!(&story.ending, Ending::WentAnotherWay { at: 2, step, why, enabled }
                if step == "n2: restart" && why == "n2 is up" && !enabled.is_empty()),
            "{:?}",
            story.ending
        );

        assert_eq!(tell(&scenario(3), &[], None).ending, Ending::RanToEnd);
    }

    #[test]
    fn the_steps_in_words_say_what_changed_and_what_was_sent() {
        let story = tell(&scenario(3), &two_leaders(), None);
        let words = story.steps_in_words();
        for (at, expected) in [
            (
                0,
                "  1  n0: timeout Election — term: 0 → 1; voted_for: None → Some(n0); \
                 role: Follower → Candidate { votes: [n0] }; \
                 sends RequestVote { term: 1 } to n1, n2",
            ),
            (1, "  2  n0: deliver Ping from n2"),
            (
                3,
                "  4  n1: deliver RequestVote { term: 1 } from n0 — term: 0 → 1; \
                 voted_for: None → Some(n0); timers: − [Election]; \
                 sends Vote { term: 1 } to n0",
            ),
            (4, "  5  n0: tick — clock: 0 → 1"),
            (9, " 10  n1: crash"),
            (11, " 12  n1: restart — voted_for: Some(n0) → None; timers: + [Election]"),
            (
                13,
                " 14  n2: deliver Vote { term: 1 } from n1 — \
                 role: Candidate { votes: [n2] } → Leader; emits Elected { term: 1 }",
            ),
        ] {
            assert_eq!(words[at], expected);
        }
    }

    #[test]
    fn names_and_the_prefix_are_told() {
        let trace = two_leaders();
        let named = scenario(3)
            .names(&["amsterdam", "berlin", "copenhagen"])
            .after("an election has begun", trace[..1].to_vec());
        let story = tell(&named, &trace, None);
        assert_eq!(story.prefix, Some((1, "an election has begun".to_string())));
        assert_eq!(story.steps[1].label, "deliver Ping from copenhagen");
        assert_eq!(tell(&named, &trace[1..], None).prefix, None);
    }
}
