//! Replays a trace and records what each step did.

use std::sync::Arc;

use crate::explain::connections::{is_discarded, lost_connection, subject_on_connection};
use crate::explain::described::{StepValues, Wording};
use crate::explain::liveness::Unrecovered;
use crate::explain::markers::{CHOOSING, CLOCK, TIMERS, as_fields};
use crate::explain::rendered::{Ending, RenderedStep, RenderedTrace, Sent, StepKind};
use crate::explain::step_words::at_node;
use crate::protocol::asides::{self, Aside};
use crate::protocol::{Links, NodeId, Protocol, StateView};
use crate::recovery::FailingRun;
use crate::system::replay::{replay, try_step};
use crate::system::sent_messages::SentMessages;
use crate::system::starts::{initial_choices, initial_step_count};
use crate::system::untyped::{AnyAct, AnyNode, AnyOutbox, AnyScenario, AnyStep, AnyWorld, Value};
use crate::system::{Replay, SearchState, Start};
use crate::util::changes::{ARROW, ParseCache, ParsedDebug, TRACE_WIDTH, WHOLE_STATE};
use crate::util::shape::simplified_debug;
use crate::util::words::{escape_controls, pluralize};

/// A rendered trace, with what its released type has no field for.
pub(super) struct Rendering {
    pub(super) trace: RenderedTrace,
    /// The final state.
    pub(super) world: AnyWorld,
    pub(super) views: NodeViews,
}

/// What the protocol shows of the nodes during a trace.
#[derive(Clone, Default)]
pub(super) struct NodeViews {
    /// Each node before the first step.
    pub(super) initial: Vec<Option<Arc<StateView>>>,
    /// The node of each step, after it.
    pub(super) after: Vec<Option<Arc<StateView>>>,
    /// The asides of the steps, each with the number of its step.
    pub(super) asides: Vec<(usize, Aside)>,
}

/// See [`render`](super::render).
pub(super) fn render(
    scenario: &AnyScenario,
    trace: &[AnyStep],
    invariant: Option<&str>,
    wording: Wording<'_>,
) -> Rendering {
    render_with(scenario, trace, invariant, wording, &mut |renderer, step| renderer.take(step)).0
}

/// Like [`render`], but takes each step with `take`, and also returns the run after faults stop.
pub(super) fn render_with(
    scenario: &AnyScenario,
    trace: &[AnyStep],
    invariant: Option<&str>,
    wording: Wording<'_>,
    take: &mut dyn FnMut(&mut Renderer<'_>, &AnyStep) -> Result<(), String>,
) -> (Rendering, Option<FailingRun>) {
    let outcome = replay(scenario, trace, invariant);
    let taken = steps_taken(&outcome, trace);
    let mut renderer = Renderer::new(scenario, &trace[..taken], wording);
    for step in &trace[initial_step_count(&trace[..taken])..taken] {
        if take(&mut renderer, step).is_err() {
            // Only a nondeterministic handler gets here, because the replay took this step.
            break;
        }
    }
    let prefix = scenario.prefix.as_ref().filter(|(_, steps)| trace.starts_with(steps));
    let prefix = prefix.map(|(name, steps)| (steps.len(), (*name).to_string()));
    let violated = match &outcome {
        Replay::Breaks { violation, .. } => Some(violation.invariant.as_str()),
        Replay::RanToEnd | Replay::WentAnotherWay(_) => None,
    };
    let run = Unrecovered::after(scenario, trace, &renderer.state, violated);
    let mut ending = ending(scenario, outcome, initial_step_count(trace));
    if let (Some(run), Ending::Breaks { step, .. }) = (&run, &mut ending) {
        let _ = run.steps[run.trace_len..].iter().try_for_each(|step| take(&mut renderer, step));
        *step = renderer.steps.len();
        renderer.remarks.clone_from(&run.remarks);
    }
    let mut rendering = renderer.finish(ending);
    rendering.trace.prefix = prefix;
    (rendering, run.map(|it| it.run))
}

/// Renders the steps `last`, which start in the state `before`, or else start the nodes.
pub(super) fn render_from(
    scenario: &AnyScenario,
    before: Option<SearchState>,
    last: &[AnyStep],
    wording: Wording<'_>,
) -> Rendering {
    let (mut renderer, starts) = match before {
        None => (Renderer::new(scenario, last, wording), initial_step_count(last)),
        Some(state) => (Renderer::at(scenario, state, wording), 0),
    };
    // Only the last step can fail, by panicking.
    let _ = last[starts..].iter().try_for_each(|step| renderer.take(step));
    renderer.finish(Ending::RanToEnd)
}

/// Renders `steps` of a longer run, which start in `state`.
#[inline]
pub(super) fn render_at(
    scenario: &AnyScenario,
    state: SearchState,
    steps: &[AnyStep],
    wording: Wording<'_>,
) -> RenderedTrace {
    let mut renderer = Renderer::at(scenario, state, wording);
    // The run has taken these steps, so only a nondeterministic handler can fail here.
    let _ = steps.iter().try_for_each(|step| renderer.take(step));
    renderer.finish(Ending::RanToEnd).trace
}

/// Returns the number of steps of `trace` that a replay has taken.
pub(super) fn steps_taken(outcome: &Replay, trace: &[AnyStep]) -> usize {
    match outcome {
        Replay::Breaks { steps, .. } => *steps,
        Replay::RanToEnd => trace.len(),
        Replay::WentAnotherWay(divergence) => divergence.at,
    }
}

/// Converts the outcome of a replay. The first `starts` steps are the nodes' start steps.
pub(super) fn ending(scenario: &AnyScenario, outcome: Replay, starts: usize) -> Ending {
    match outcome {
        Replay::Breaks { steps, violation } => {
            let description = scenario.description_of(&violation.invariant).unwrap_or_default();
            Ending::Breaks {
                step: steps,
                reason: scenario.reason_of(&violation),
                invariant: violation.invariant,
                sentence: description.to_string(),
            }
        }
        Replay::RanToEnd => Ending::RanToEnd,
        Replay::WentAnotherWay(divergence) => {
            let in_words = |step| describe_step(scenario, step, divergence.at < starts);
            Ending::WentAnotherWay {
                at: (divergence.at + 1).saturating_sub(starts),
                step: in_words(&divergence.step),
                why: describe_refusal(scenario, &divergence.step, &divergence.why),
                enabled: divergence.enabled.iter().map(in_words).collect(),
            }
        }
    }
}

/// Describes a step, or a node's start if `starts`, using the scenario's node names.
pub(crate) fn describe_step(scenario: &AnyScenario, step: &AnyStep, starts: bool) -> String {
    let what = if starts {
        format!("{START}, {CHOOSING} {:?}", step.choices)
    } else {
        let (kind, subject) = subject(scenario, None, &step.act);
        label(scenario, step, kind, &value_with_names(scenario, &subject), None)
    };
    at_node(&scenario.node_name(step.node), &what)
}

/// Returns `why`, the reason that `step` is not enabled, with values and nodes as in diagrams.
#[inline]
pub(crate) fn describe_refusal(scenario: &AnyScenario, step: &AnyStep, why: &str) -> String {
    match &step.act {
        AnyAct::Deliver { message: value, .. }
        | AnyAct::Drop { message: value, .. }
        | AnyAct::Duplicate { message: value, .. }
        | AnyAct::Timeout(value)
        | AnyAct::Input { input: value, .. } => {
            let printed = format!("{value:?}");
            let around = why.split(&printed).map(|part| scenario.with_node_names(part));
            Vec::from_iter(around).join(&value_with_names(scenario, &simplified_debug(value)))
        }
        AnyAct::Tick | AnyAct::Crash | AnyAct::Restart | AnyAct::Wiped => {
            scenario.with_node_names(why)
        }
    }
}

/// Replaces the node ids in a printed value, unless it is the text of a real program.
pub(super) fn value_with_names(scenario: &AnyScenario, value: &str) -> String {
    match scenario.profile().rows {
        Some(_) => escape_controls(value),
        None => scenario.with_node_names(value),
    }
}

/// The label of a start step.
pub(super) const START: &str = "start";
/// The maximum length of a node's printed initial state.
const MAX_STATE_LEN: usize = 120;

/// Shows a forged Byzantine message, which the engines model as a timer, as a delivery.
fn displayed_act(scenario: &AnyScenario, act: &AnyAct) -> AnyAct {
    if let AnyAct::Timeout(timer) = act
        && let Some((from, message)) = scenario.forgery_in(timer)
    {
        return AnyAct::Deliver { from, message };
    }
    act.clone()
}

/// Returns the label of a step. `choices` describes its choices, if the protocol can.
pub(super) fn label(
    scenario: &AnyScenario,
    step: &AnyStep,
    kind: StepKind,
    subject: &str,
    choices: Option<String>,
) -> String {
    let name = |node: &NodeId| scenario.node_name(*node);
    let act = match &displayed_act(scenario, &step.act) {
        AnyAct::Deliver { from, .. } if kind == StepKind::Drop => {
            format!("drop {subject} from {}", name(from))
        }
        AnyAct::Deliver { from, .. } => format!("deliver {subject} from {}", name(from)),
        AnyAct::Drop { from, .. } => format!("drop {subject} from {}", name(from)),
        AnyAct::Duplicate { from, .. } => format!("duplicate {subject} from {}", name(from)),
        AnyAct::Timeout(_) if kind == StepKind::Action => subject.to_string(),
        AnyAct::Timeout(timer) => match lost_connection(scenario, timer) {
            Some((peer, _)) => format!("lose {subject} to {}", name(&peer)),
            None => format!("timeout {subject}"),
        },
        AnyAct::Input { client, .. } => format!("input {subject} of {client}"),
        act @ (AnyAct::Tick | AnyAct::Crash | AnyAct::Restart | AnyAct::Wiped) => act.to_string(),
    };
    match choices {
        _ if step.choices.is_empty() => act,
        Some(text) if text.is_empty() => act,
        Some(text) => format!("{act} ({CHOOSING} {text})"),
        None => format!("{act} ({CHOOSING} {:?})", step.choices),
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
        let own = after.and_then(|node| scenario.protocol.runtime().describe_choices(&node.state));
        return own.or_else(|| describe_disk_loss(out));
    }
    parts.retain(|part| !part.is_empty());
    Some(parts.join(", and "))
}

/// Describes what a restart loses of a `Disk`, if that is the step's only choice.
fn describe_disk_loss(out: &AnyOutbox) -> Option<String> {
    let lost = pluralize(out.lost.records, "unsynced record");
    let torn = if out.lost.torn > 0 { ", leaving a torn one" } else { "" };
    (out.choices.recorded.len() == 1 && out.lost.records > 0)
        .then(|| format!("to lose {lost}{torn}"))
}

/// Takes steps and records their effects.
#[derive(Clone)]
pub(crate) struct Renderer<'a> {
    scenario: &'a AnyScenario,
    wording: Wording<'a>,
    views: NodeViews,
    /// The last step as `Debug` output, if the protocol describes it differently.
    pub(crate) last_in_full: Option<RenderedStep>,
    pub(super) state: SearchState,
    /// The width to which the values in changes are shortened.
    pub(super) value_width: usize,
    /// The running timers that the last step has set again.
    pub(super) resets: Vec<String>,
    messages: SentMessages,
    down: Vec<usize>,
    /// The messages that each node sent when it started.
    pub(crate) initial_sends: Vec<Vec<Sent>>,
    /// The steps so far.
    pub(crate) steps: Vec<RenderedStep>,
    /// Annotations, each with the number of steps that precede it.
    remarks: Vec<(usize, String)>,
    /// The printed state of each node since its last change, if it has changed.
    states: Vec<Option<Arc<ParsedDebug>>>,
    cache: Option<&'a ParseCache>,
    /// The view of each node after its last step, with the first entry of its logs.
    latest_views: Vec<Option<(u64, StateView)>>,
    /// The [first entry](Wording::first_entry) of each node.
    pub(crate) first_entries: Vec<u64>,
}

impl<'a> Renderer<'a> {
    /// Starts in the initial state that `trace` chooses, and records its start steps.
    pub(crate) fn new(scenario: &'a AnyScenario, trace: &[AnyStep], wording: Wording<'a>) -> Self {
        let mut out = scenario.outbox();
        let mut renderer = Renderer {
            scenario,
            wording,
            views: NodeViews::default(),
            last_in_full: None,
            state: Start::of_trace(scenario, trace).state,
            messages: SentMessages::default(),
            down: Vec::new(),
            initial_sends: vec![Vec::new(); scenario.nodes],
            steps: Vec::new(),
            remarks: Vec::new(),
            states: (0..scenario.nodes).map(|_| None).collect(),
            cache: None,
            latest_views: vec![None; scenario.nodes],
            first_entries: Vec::new(),
            value_width: TRACE_WIDTH,
            resets: Vec::new(),
        };
        let mut labels = vec![START.to_string(); scenario.nodes];
        out.choices.descriptions = Some(Vec::new());
        // If a node panics at its start there is no state to show. The ending reports the panic.
        let _ = AnyWorld::initial(scenario, initial_choices(trace), &mut out, |me, _, out| {
            let mut sends = record_sends(&mut renderer.messages, me, 0, out);
            for (sent, (_, message)) in sends.iter_mut().zip(&out.sends) {
                sent.message = wording.message(scenario, message);
            }
            renderer.initial_sends[me.index()] = sends;
            if let Some(text) =
                described_choices(scenario, out, None).filter(|text| !text.is_empty())
            {
                labels[me.index()] = format!("{START} ({CHOOSING} {text})");
            }
            out.choices.descriptions = Some(Vec::new());
        });
        renderer.record_initial_views();
        // Nothing else in the trace of a transition system says where it has started.
        let is_system = scenario.protocol.as_transitions().is_some();
        let width = if is_system { usize::MAX } else { MAX_STATE_LEN };
        for (number, step) in (1..).zip(&trace[..initial_step_count(trace)]) {
            let node = renderer.state.world.nodes.get(step.node.index());
            let state =
                node.map(|node| wording.state(scenario, step.node.index(), node).folded(width));
            let view = renderer.views.initial.get(step.node.index());
            renderer.views.after.push(view.cloned().flatten());
            renderer.steps.push(RenderedStep {
                number,
                node: step.node.index(),
                kind: StepKind::Start,
                label: labels.get(step.node.index()).map_or(START, String::as_str).to_string(),
                subject: START.to_string(),
                client: None,
                from: None,
                sent_at: None,
                sends: Vec::new(),
                events: Vec::new(),
                changes: state.map(|state| format!("{WHOLE_STATE}: {state}")).into_iter().collect(),
                up: true,
            });
        }
        renderer
    }

    fn record_initial_views(&mut self) {
        let nodes = self.state.world.nodes.iter().enumerate();
        self.first_entries = nodes
            .clone()
            .map(|(at, node)| self.wording.first_entry(self.scenario, at, node))
            .collect();
        let views = nodes.map(|(at, node)| self.wording.view(self.scenario, at, node));
        self.views.initial = views.map(|view| view.map(Arc::new)).collect();
    }

    /// Starts in the state `state`, with the messages that are in flight there.
    pub(crate) fn at(scenario: &'a AnyScenario, state: SearchState, wording: Wording<'a>) -> Self {
        let mut renderer = Renderer { state, ..Renderer::new(scenario, &[], wording) };
        renderer.record_initial_views();
        renderer.initial_sends.iter_mut().for_each(Vec::clear);
        renderer.messages = SentMessages::default();
        let nodes = renderer.state.world.nodes.iter().enumerate();
        renderer.down = nodes.filter(|(_, node)| !node.up).map(|(index, _)| index).collect();
        // Set links keep delivered messages, so none is known to be still on its way.
        if scenario.links == Links::Set {
            return renderer;
        }
        for (to, mailbox) in scenario.node_ids().zip(&renderer.state.world.mail) {
            for envelope in mailbox.envelopes() {
                renderer.messages.add(envelope.from, to, &envelope.message, None);
            }
        }
        renderer
    }

    /// Looks up printed states in `cache`.
    pub(crate) fn caching(self, cache: &'a ParseCache) -> Self {
        Renderer { cache: Some(cache), ..self }
    }

    /// Returns the printed state of a node.
    pub(crate) fn printout(&mut self, node: usize) -> Arc<ParsedDebug> {
        let state = &self.state.world.nodes[node].state;
        Arc::clone(self.states[node].get_or_insert_with(|| printout(self.cache, state)))
    }

    /// Returns the printed timers of a node.
    pub(crate) fn timers(&self, node: usize) -> Vec<String> {
        names(self.scenario, &self.state.world.nodes[node], |_| true)
    }

    fn finish(self, ending: Ending) -> Rendering {
        let Renderer { scenario, down, initial_sends: greetings, steps, remarks, .. } = self;
        let mut trace = RenderedTrace::empty(scenario, ending);
        trace.remarks.extend(remarks);
        let trace = RenderedTrace { down, greetings, steps, ..trace };
        Rendering { trace, world: self.state.world, views: self.views }
    }

    /// Returns the sender, receiver and content of each message in flight.
    pub(crate) fn in_flight(&self) -> impl Iterator<Item = (NodeId, NodeId, &Value)> {
        self.messages.in_flight()
    }

    /// Takes `step` exactly as given, and records it.
    pub(crate) fn take(&mut self, step: &AnyStep) -> Result<(), String> {
        let at = step.node.index();
        let before = self.state.world.nodes.get(at).cloned();
        let mut out = self.scenario.outbox();
        out.choices.descriptions = Some(Vec::new());
        let (taken, asides) = asides::recording(self.scenario.nodes, || {
            try_step(self.scenario, &mut self.state, step, &mut out)
        });
        taken?;
        let (Some(before), Some(after)) = (before, self.state.world.nodes.get(at)) else {
            return Err(format!("the cluster has no {}", step.node));
        };
        let number = self.steps.len() + 1;
        let (kind, subject) = subject(self.scenario, Some(&before), &step.act);
        let subject = subject_on_connection(self.scenario, &before, step, simplified_debug)
            .unwrap_or(subject);
        let fired = match &step.act {
            AnyAct::Timeout(timer) => Some(timer),
            _ => None,
        };
        self.resets = names(self.scenario, after, |timer| {
            before.has_set(timer)
                && fired != Some(timer)
                && out.timers.iter().any(|(set, _)| set == timer)
        });
        let returned = self.state.panicked.is_none().then_some(&**after);
        let choices = if step.choices.is_empty() {
            None
        } else {
            described_choices(self.scenario, &mut out, returned)
        };
        let first_entry = self.wording.first_entry(self.scenario, at, after);
        let first_entry =
            std::mem::replace(&mut self.first_entries[at], first_entry).min(first_entry);
        let changes = if first_entry == 0 {
            node_changes(
                self.scenario,
                &mut self.states[at],
                self.cache,
                &before,
                after,
                fired,
                self.value_width,
            )
        } else {
            self.states[at] = None;
            let state = (before.state != after.state).then(|| format!("{WHOLE_STATE}: changes"));
            state.into_iter().chain(timer_changes(self.scenario, &before, after, fired)).collect()
        };
        let mut rendered = RenderedStep {
            number,
            node: at,
            kind,
            label: label(self.scenario, step, kind, &subject, choices),
            subject,
            client: None,
            from: None,
            sent_at: None,
            sends: Vec::new(),
            events: Vec::new(),
            changes,
            up: after.up,
        };
        match &step.act {
            AnyAct::Deliver { from, .. }
            | AnyAct::Drop { from, .. }
            | AnyAct::Duplicate { from, .. } => {
                rendered.from = Some(from.index());
                rendered.sent_at = self.link_to_send(step, *from, number);
            }
            AnyAct::Input { client, .. } => rendered.client = Some(client.to_string()),
            AnyAct::Timeout(timer) => {
                let sender = self.scenario.forgery_in(timer).map(|(sender, _)| sender);
                let peer = lost_connection(self.scenario, timer).map(|(peer, _)| peer);
                rendered.from = sender.or(peer).map(NodeId::index);
            }
            AnyAct::Tick | AnyAct::Crash | AnyAct::Restart | AnyAct::Wiped => {}
        }
        if self.state.panicked.is_none() {
            rendered.sends = record_sends(&mut self.messages, step.node, number, &out);
            rendered.events = out.events.iter().map(simplified_debug).collect();
        }
        if self.wording != Wording::Debug {
            self.describe(&mut rendered, step, &before, &out, first_entry);
            self.views.asides.extend(asides.into_iter().map(|aside| (number, aside)));
        }
        name_clients(self.scenario, &mut rendered);
        self.steps.push(rendered);
        Ok(())
    }

    /// Rewrites the step that was just taken in the protocol's terms. `before` is its node before it.
    fn describe(
        &mut self,
        rendered: &mut RenderedStep,
        step: &AnyStep,
        before: &AnyNode,
        out: &AnyOutbox,
        first_entry: u64,
    ) {
        let Renderer { scenario, wording, .. } = *self;
        let at = rendered.node;
        let after = &self.state.world.nodes[at];
        let old = match self.latest_views[at].take() {
            Some((start, view)) if start == first_entry => Some(view),
            _ => wording.view_from(scenario, at, before, first_entry),
        };
        let new = wording.view_from(scenario, at, after, first_entry);
        let values = StepValues {
            act: &displayed_act(scenario, &step.act),
            views: old.as_ref().zip(new.as_ref()),
            nodes: (before, after),
            sends: &out.sends,
            // A handler that panics emits nothing.
            events: &out.events[..rendered.events.len()],
        };
        let mut in_full = rendered.clone();
        wording.rewrite(scenario, rendered, &values, self.value_width);
        if first_entry > 0 {
            in_full.changes.clone_from(&rendered.changes);
        }

        self.last_in_full = (in_full != *rendered).then(|| {
            name_clients(scenario, &mut in_full);
            in_full
        });
        self.views.after.push(new.clone().map(|view| Arc::new(view.into_card(&|value| value))));
        self.latest_views[at] = new.map(|view| (first_entry, view));
    }

    /// Returns the number of the step that sent the message of `step`, and notes there if the step
    /// `number` delivers or drops it.
    fn link_to_send(&mut self, step: &AnyStep, from: NodeId, number: usize) -> Option<usize> {
        let origin = self.messages.take(step)?;
        let sends = match origin.step {
            0 => self.initial_sends.get_mut(from.index()),
            sent_at => self.steps.get_mut(sent_at - 1).map(|rendered| &mut rendered.sends),
        };
        if !matches!(step.act, AnyAct::Duplicate { .. })
            && let Some(sent) = sends.and_then(|sends| sends.get_mut(origin.index))
        {
            sent.ends.push(number);
        }
        Some(origin.step)
    }
}

/// Replaces the client ids in a step with the names that the protocol has for them.
pub(super) fn name_clients(scenario: &AnyScenario, step: &mut RenderedStep) {
    let mut texts = vec![&mut step.label, &mut step.subject];
    texts.extend(step.client.iter_mut().chain(&mut step.changes).chain(&mut step.events));
    texts.extend(step.sends.iter_mut().map(|sent| &mut sent.message));
    for text in texts {
        *text = scenario.with_client_names(std::mem::take(text));
    }
}

/// Records a handler's sends as messages in flight.
fn record_sends(
    messages: &mut SentMessages,
    from: NodeId,
    sent_at: usize,
    out: &AnyOutbox,
) -> Vec<Sent> {
    messages.add_sends(from, sent_at, out);
    let sends = out.sends.iter().map(|(to, message)| (to.index(), simplified_debug(message)));
    sends.map(|(to, message)| Sent { to, message, ends: Vec::new() }).collect()
}

/// Returns the transition-system action that a timer stands for, using the node's state if given.
fn action(scenario: &AnyScenario, node: Option<&AnyNode>, timer: &Value) -> Option<String> {
    match node {
        Some(node) => scenario.protocol.action_at(&node.state, timer),
        None => scenario.protocol.action(timer),
    }
}

/// Returns a step's kind and subject. `before` is its node before the step, if known.
pub(super) fn subject(
    scenario: &AnyScenario,
    before: Option<&AnyNode>,
    act: &AnyAct,
) -> (StepKind, String) {
    match &displayed_act(scenario, act) {
        AnyAct::Deliver { from, message } => {
            let is_lost = before.is_some_and(|node| is_discarded(scenario, node, *from, message));
            (if is_lost { StepKind::Drop } else { StepKind::Deliver }, simplified_debug(message))
        }
        AnyAct::Drop { message, .. } => (StepKind::Drop, simplified_debug(message)),
        AnyAct::Duplicate { message, .. } => (StepKind::Duplicate, simplified_debug(message)),
        AnyAct::Timeout(timer) => {
            match (lost_connection(scenario, timer), action(scenario, before, timer)) {
                (Some((_, lost)), _) => (StepKind::Drop, lost.to_string()),
                (None, Some(action)) => (StepKind::Action, action),
                (None, None) => (StepKind::Timeout, simplified_debug(timer)),
            }
        }
        AnyAct::Input { input, .. } => (StepKind::Input, simplified_debug(input)),
        AnyAct::Tick => (StepKind::Tick, String::new()),
        AnyAct::Crash => (StepKind::Crash, String::new()),
        AnyAct::Restart => (StepKind::Restart, String::new()),
        AnyAct::Wiped => (StepKind::Wiped, String::new()),
    }
}

/// Describes the changes to a node's state, clock and timers. It omits the timer that just fired,
/// the wake-ups of a program that crashes, and changes in which actions are enabled.
///
/// `state` caches the node's printed state after its last change. Only the node's own steps change
/// it.
pub(super) fn node_changes(
    scenario: &AnyScenario,
    state: &mut Option<Arc<ParsedDebug>>,
    cache: Option<&ParseCache>,
    before: &AnyNode,
    after: &AnyNode,
    fired: Option<&Value>,
    width: usize,
) -> Vec<String> {
    let mut found = if before.state == after.state {
        Vec::new()
    } else {
        let old = state.take().unwrap_or_else(|| printout(cache, &before.state));
        as_fields(old.changes_within(state.insert(printout(cache, &after.state)), width), after)
    };
    found.extend(timer_changes(scenario, before, after, fired));
    found
}

/// Describes the changes to a node's clock and timers.
fn timer_changes(
    scenario: &AnyScenario,
    before: &AnyNode,
    after: &AnyNode,
    fired: Option<&Value>,
) -> Vec<String> {
    let mut found = Vec::new();
    if let (Some(old), Some(new)) = (before.clock, after.clock)
        && old != new
    {
        found.push(format!("{CLOCK}: {old}{ARROW}{new}"));
    }
    let set: Vec<String> = names(scenario, after, |timer| {
        !before.has_set(timer) && action(scenario, Some(after), timer).is_none()
    });
    let is_killed = !after.up && scenario.profile().has_timeline();
    let cancelled = names(scenario, before, |timer| {
        let unset = !is_killed && !after.has_set(timer) && fired != Some(timer);
        unset && action(scenario, Some(before), timer).is_none()
    });
    let parts = [("−", cancelled), ("+", set)].into_iter().filter(|(_, names)| !names.is_empty());
    let parts: Vec<String> =
        parts.map(|(sign, names)| format!("{sign} [{}]", names.join(", "))).collect();
    if !parts.is_empty() {
        found.push(format!("{TIMERS}: {}", parts.join(" ")));
    }
    found
}

fn printout(cache: Option<&ParseCache>, state: &impl std::fmt::Debug) -> Arc<ParsedDebug> {
    cache.map_or_else(|| Arc::new(ParsedDebug::new(state)), |cache| cache.parse(state))
}

/// Returns the printed names of the node's timers that satisfy `predicate`, in order.
fn names(
    scenario: &AnyScenario,
    node: &AnyNode,
    predicate: impl Fn(&Value) -> bool,
) -> Vec<String> {
    scenario.own_timers(node).filter(|timer| predicate(timer)).map(simplified_debug).collect()
}

#[cfg(test)]
mod tests {
    use test_support::golden::{pin, pin_lines};

    use super::*;
    use crate::Act;
    use crate::explain::render;
    use crate::explain::toy::{Input, Message, Timer, scenario, step, two_leaders};
    use crate::explore::{Limits, explore};
    use crate::observer::NoObserver;
    use crate::scenario::Clocks;
    use crate::scenario::budget::Faults;

    #[test]
    fn node_ids_are_renamed_alone_and_in_ballots() {
        let named = scenario(3).names(&["ann", "bob"]);
        for (text, expected) in [
            ("n0 and n1 lead, not n2.", "ann and bob lead, not n2."),
            ("round 1.n1 of [n0, n1]", "round 1.bob of [ann, bob]"),
            ("n0.1 was seen by n0: [n0:1]", "ann.1 was seen by ann: [n0:1]"),
            ("n0.example.com log.n1 n1.0.log", "n0.example.com log.n1 n1.0.log"),
            ("node0 n00 n0_x é", "node0 n00 n0_x é"),
        ] {
            assert_eq!(named.with_node_names(text), expected);
        }
    }

    #[test]
    fn every_delivery_names_the_step_that_sent_its_message() {
        let trace = render(&scenario(3), &two_leaders(), Some("election-safety"));
        let sent: Vec<_> = trace.steps.iter().map(|step| step.sent_at).collect();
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
        let ends: Vec<_> = trace.steps[0].sends.iter().map(|sent| sent.ends.clone()).collect();
        assert_eq!(ends, [vec![4], vec![6]], "the copy made in step 3 is still on its way");
        assert_eq!(trace.greetings[2][0].ends, [2]);
    }

    #[test]
    fn a_duplicate_is_attributed_to_the_original_send() {
        let request = || Message::RequestVote { term: 1 };
        let from = NodeId(0);
        let trace = [
            step(0, Act::Timeout(Timer::Election)),
            step(1, Act::Duplicate { from, message: request() }),
            step(1, Act::Deliver { from, message: request() }),
            step(1, Act::Deliver { from, message: request() }),
        ];
        let rendered = render(&scenario(3), &trace, None);
        assert_eq!(rendered.steps[0].sends[0].ends, [3, 4]);
        assert_eq!(rendered.ending, Ending::RanToEnd);
    }

    #[test]
    fn the_ending_matches_the_replay() {
        let client = crate::ClientId(0);
        let small = scenario(3)
            .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
            .clocks(Clocks::none())
            .may_crash([NodeId(1)])
            .input_guard(|_, _, _| false);
        let explored =
            explore(&small, &Limits::default(), &mut NoObserver).expect("a sound scenario");
        let shortest = &explored.found[0];
        let trace = render(&small, &shortest.trace, None);
        assert!(
            matches!(&trace.ending, Ending::Breaks { step, invariant, sentence: description, reason }
                if *step == shortest.trace.len()
                    && *invariant == shortest.invariant
                    && description == "At most one leader is elected in a term."
                    && *reason == shortest.reason),
            "{:?}",
            trace.ending
        );

        let panics = [step(1, Act::Input { client, input: Input::Panic }), step(1, Act::Tick)];
        let trace = render(&scenario(3), &panics, None);
        assert_eq!(trace.steps.len(), 1);
        pin(&format!("{:?}", trace.ending));

        let impossible = [step(1, Act::Timeout(Timer::Election)), step(2, Act::Restart)];
        let trace = render(&scenario(3), &impossible, None);
        pin(&format!("{:?}", trace.ending));

        assert_eq!(render(&scenario(3), &[], None).ending, Ending::RanToEnd);
    }

    #[test]
    fn step_lines_list_changes_and_sends() {
        let trace = render(&scenario(3), &two_leaders(), None);
        pin_lines(&trace.steps_in_words());
    }

    #[test]
    fn names_and_the_prefix_are_rendered() {
        let trace = two_leaders();
        let named = scenario(3)
            .names(&["amsterdam", "berlin", "copenhagen"])
            .after("an election has begun", trace[..1].to_vec());
        let rendered = render(&named, &trace, None);
        assert_eq!(rendered.prefix, Some((1, "an election has begun".to_string())));
        pin(&rendered.steps[1].label);
        assert_eq!(render(&named, &trace[1..], None).prefix, None);
    }
}
