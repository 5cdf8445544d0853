//! Replays a trace and records what each step did.

use std::sync::Arc;

use crate::explain::change::{NodeChange, printout, state_changes, timer_changes, timers};
use crate::explain::connections::{lost_connection, subject_on_connection};
use crate::explain::described::{StepValues, Wording};
use crate::explain::label::{
    Choices, START, StepLabel, describe_refusal, describe_step, described_choices, displayed_act,
    subject,
};
use crate::explain::liveness::Unrecovered;
use crate::explain::rendered::{Ending, RenderedStep, RenderedTrace, Sent, StepKind};
use crate::protocol::asides;
use crate::protocol::{Links, NodeId, Protocol, StateView};
use crate::recovery::FailingRun;
use crate::system::replay::{replay, try_step};
use crate::system::sent_messages::{SendOrigin, SentMessages};
use crate::system::starts::{initial_choices, initial_step_count};
use crate::system::untyped::{AnyAct, AnyNode, AnyOutbox, AnyScenario, AnyStep, AnyWorld, Value};
use crate::system::{Replay, SearchState, Start};
use crate::util::changes::{ParseCache, ParsedDebug, TRACE_WIDTH};
use crate::util::shape::{Shape, simplified_debug};
use crate::util::words::to_strings;

/// A rendered trace and the state in which it ends.
pub(super) type TraceAndState = (RenderedTrace, AnyWorld);

/// See [`render`](super::render). If a `stored` run continues the trace, none is searched for.
pub(crate) fn render(
    scenario: &AnyScenario,
    trace: &[AnyStep],
    invariant: Option<&str>,
    stored: Option<FailingRun>,
    wording: Wording<'_>,
) -> RenderedTrace {
    let take = &mut |renderer: &mut Renderer<'_>, step: &AnyStep| renderer.take(step);
    let ((rendered, _), _) = render_with(scenario, trace, invariant, stored, wording, take);
    rendered
}

/// Like [`render`], but takes each step with `take`, and also returns the run after faults stop.
pub(super) fn render_with(
    scenario: &AnyScenario,
    trace: &[AnyStep],
    invariant: Option<&str>,
    stored: Option<FailingRun>,
    wording: Wording<'_>,
    take: &mut dyn FnMut(&mut Renderer<'_>, &AnyStep) -> Result<(), String>,
) -> (TraceAndState, Option<FailingRun>) {
    let stored = stored.zip(invariant);
    let outcome = match &stored {
        Some((run, name)) => Replay::Breaks { steps: trace.len(), violation: run.failure(name) },
        None => replay(scenario, trace, invariant),
    };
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
    let run = match stored {
        Some((run, name)) => Unrecovered::of_run(scenario, trace, &renderer.state, name, run),
        None => Unrecovered::after(scenario, trace, &renderer.state, violated),
    };
    let mut ending = ending(scenario, outcome, initial_step_count(trace));
    if let (Some(run), Ending::Breaks { step, .. }) = (&run, &mut ending) {
        let _ = run.steps[run.trace_len..].iter().try_for_each(|step| take(&mut renderer, step));
        *step = renderer.steps.len();
        renderer.remarks.clone_from(&run.remarks);
    }
    let (rendered, world) = renderer.finish(ending);
    ((RenderedTrace { prefix, ..rendered }, world), run.map(|it| it.run))
}

/// Renders the steps `last`, which start in the state `before`, or else start the nodes.
pub(super) fn render_from(
    scenario: &AnyScenario,
    before: Option<SearchState>,
    last: &[AnyStep],
    wording: Wording<'_>,
) -> TraceAndState {
    let (mut renderer, starts) = match before {
        None => (Renderer::new(scenario, last, wording), initial_step_count(last)),
        Some(state) => (Renderer::at(scenario, state, wording), 0),
    };
    // Only the last step can fail, by panicking.
    let _ = last[starts..].iter().try_for_each(|step| renderer.take(step));
    renderer.finish(Ending::RanToEnd)
}

/// Renders `steps` of a longer run, which start in `state`.
pub(super) fn render_at(
    scenario: &AnyScenario,
    state: SearchState,
    steps: &[AnyStep],
    wording: Wording<'_>,
) -> RenderedTrace {
    let mut renderer = Renderer::at(scenario, state, wording);
    // The run has taken these steps, so only a nondeterministic handler can fail here.
    let _ = steps.iter().try_for_each(|step| renderer.take(step));
    renderer.finish(Ending::RanToEnd).0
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
                reason: violation.describe(scenario),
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

/// The maximum length of a node's printed initial state.
const MAX_STATE_LEN: usize = 120;

/// Takes steps and records their effects.
#[derive(Clone)]
pub(crate) struct Renderer<'a> {
    scenario: &'a AnyScenario,
    wording: Wording<'a>,
    /// The view of each node before the first step.
    initial_views: Vec<Option<Arc<StateView>>>,
    /// The last step as `Debug` output, if the protocol describes it differently.
    pub(crate) last_in_full: Option<RenderedStep>,
    pub(super) state: SearchState,
    /// The width to which the values in changes are shortened.
    pub(super) value_width: usize,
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
            initial_views: Vec::new(),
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
        };
        let mut choices = vec![Choices::Hidden; scenario.nodes];
        out.choices.descriptions = Some(Vec::new());
        // If a node panics at its start there is no state to show. The ending reports the panic.
        let _ = AnyWorld::initial(scenario, initial_choices(trace), &mut out, |me, _, out| {
            let mut sends = record_sends(&mut renderer.messages, me, 0, out);
            for (sent, (_, message)) in sends.iter_mut().zip(&out.sends) {
                sent.message = wording.message(scenario, message);
            }
            renderer.initial_sends[me.index()] = sends;
            choices[me.index()] =
                Choices::described(described_choices(scenario, out, None).unwrap_or_default());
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
            let view = renderer.initial_views.get(step.node.index());
            let choices = choices.get(step.node.index()).cloned().unwrap_or_default();
            let label = StepLabel { choices, ..StepLabel::default() };
            let mut rendered = RenderedStep {
                diffs: Vec::from_iter(state.map(NodeChange::whole_state)),
                view: view.cloned().flatten(),
                ..RenderedStep::new(number, step.node.index(), StepKind::Start, START.into(), label)
            };
            rendered.write_texts();
            renderer.steps.push(rendered);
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
        self.initial_views = views.map(|view| view.map(Arc::new)).collect();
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
        to_strings(&timers(self.scenario, &self.state.world.nodes[node], &|_| true))
    }

    fn finish(self, ending: Ending) -> TraceAndState {
        let Renderer { down, initial_sends: greetings, steps, remarks, initial_views, .. } = self;
        let empty = RenderedTrace::empty(self.scenario, ending);
        (
            RenderedTrace { down, greetings, steps, remarks, initial_views, ..empty },
            self.state.world,
        )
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
        let resets = timers(self.scenario, after, &|timer| {
            before.has_set(timer)
                && fired != Some(timer)
                && out.timers.iter().any(|(set, _)| set == timer)
        });
        let panics = self.state.panicked.is_some();
        let choices = if step.choices.is_empty() {
            None
        } else {
            described_choices(self.scenario, &mut out, (!panics).then_some(&**after))
        };

        let first_entry = self.wording.first_entry(self.scenario, at, after);
        let first_entry =
            std::mem::replace(&mut self.first_entries[at], first_entry).min(first_entry);
        let mut diffs = if first_entry == 0 {
            state_changes(&mut self.states[at], self.cache, (&before, after), self.value_width)
        } else {
            self.states[at] = None;
            let unknown = || NodeChange::whole_state(Shape::Atom("changes".to_string()));
            Vec::from_iter((before.state != after.state).then(unknown))
        };
        diffs.extend(timer_changes(self.scenario, (&before, after), fired));

        let label = StepLabel::new(self.scenario, step, kind, choices);
        let mut rendered = RenderedStep {
            diffs,
            resets,
            expires: fired.is_some_and(|timer| !after.has_set(timer)),
            panics,
            up: after.up,
            ..RenderedStep::new(number, at, kind, subject, label)
        };
        match &step.act {
            AnyAct::Deliver { from, .. }
            | AnyAct::Drop { from, .. }
            | AnyAct::Duplicate { from, .. } => {
                rendered.from = Some(from.index());
                let origin = self.link_to_send(step, *from, number);
                (rendered.sent_at, rendered.sent_index) =
                    origin.map(|it| (it.step, it.index)).unzip();
            }
            AnyAct::Input { client, .. } => rendered.client = Some(client.to_string()),
            AnyAct::Timeout(timer) => {
                let sender = self.scenario.forgery_in(timer).map(|(sender, _)| sender);
                let peer = lost_connection(self.scenario, timer).map(|(peer, _)| peer);
                rendered.from = sender.or(peer).map(NodeId::index);
            }
            AnyAct::Tick | AnyAct::Crash | AnyAct::Restart | AnyAct::Wiped => {}
        }
        if !panics {
            rendered.sends = record_sends(&mut self.messages, step.node, number, &out);
            rendered.events = out.events.iter().map(simplified_debug).collect();
        }
        if self.wording != Wording::Debug {
            self.describe(&mut rendered, step, &before, &out, first_entry);
            rendered.asides = asides;
        }
        rendered.finish(self.scenario);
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
            has_clock: after.clock.is_some(),
            sends: &out.sends,
            // A handler that panics emits nothing.
            events: &out.events[..rendered.events.len()],
        };
        let mut in_full = rendered.clone();
        wording.rewrite(scenario, rendered, &values, self.value_width);
        if first_entry > 0 {
            in_full.diffs.clone_from(&rendered.diffs);
        }

        self.last_in_full = (in_full != *rendered).then(|| {
            in_full.finish(scenario);
            in_full
        });
        rendered.view = new.clone().map(|view| Arc::new(view.into_card(&|value| value)));
        self.latest_views[at] = new.map(|view| (first_entry, view));
    }

    /// Returns where the message of `step` was sent, and notes there if the step `number` delivers or
    /// drops it.
    fn link_to_send(&mut self, step: &AnyStep, from: NodeId, number: usize) -> Option<SendOrigin> {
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
        Some(origin)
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
