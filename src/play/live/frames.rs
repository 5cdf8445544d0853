//! Renders the steps of a running cluster for the page, which keeps those that it has loaded.

use std::collections::BTreeSet;

use serde::Serialize;
use serde_json::{Value, json};

use super::conditions::{Change, describe};
use super::cursor::Cursor;
use super::timers::RunningTimer;
use super::{Action, LiveRun};
use crate::explain::RenderedStep;
use crate::explain::described::Wording;
use crate::play::export::embed;
use crate::play::{BuggyStep, Card, Effect, RunWindow, StateView, WORDING, path};
use crate::protocol::asides::Aside;
use crate::protocol::{Act, Links, NodeId, Protocol, Step};
use crate::simulate::run::resumed::partitions_lose;
use crate::simulate::run::watched::RunEnd;
use crate::system::replay::try_step;
use crate::system::untyped::AnyStep;

/// The menu offers copies of the messages that this many last steps have delivered.
const RECENT_STEPS: usize = 40;

/// Consecutive steps.
#[derive(Serialize)]
struct Frames {
    /// The buttons before the first step.
    buttons: Vec<Button>,
    /// The timers of each node before it.
    timers: Vec<Vec<RunningTimer>>,
    steps: Vec<Frame>,
    /// The changes of conditions before, between and after the steps.
    changes: Vec<Value>,
    mistake: Option<BuggyStep>,
    /// Set if no step follows.
    end: Option<End>,
    /// The scenario's shortest timer. Like all times, it is in microseconds.
    unit: u64,
    partitions_lose: bool,
    /// The bounds on timers that the run keeps.
    notes: Vec<String>,
    /// What the scenario assumes. That may explain why a fault has no effect.
    assumptions: Vec<String>,
}

#[derive(Serialize)]
struct Frame {
    #[serde(flatten)]
    step: RenderedStep,
    time: u64,
    in_full: Option<RenderedStep>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    asides: Vec<Aside>,
    broken: Vec<(String, String)>,
    reached: Vec<String>,
    is_outside_constraint: bool,
    /// The timers of the step's node after it.
    timers: Vec<RunningTimer>,
    /// The node and the buttons after the step, unless they are unchanged.
    shown: Option<(Card, StateView)>,
    buttons: Option<Vec<Button>>,
}

#[derive(Clone, PartialEq, Serialize)]
struct Button {
    node: Option<usize>,
    label: String,
    action: Action,
    refusal: Option<String>,
}

#[derive(Default, Serialize)]
struct End {
    text: String,
    violation: Option<(String, String)>,
    /// Whether the cluster only waits for an action.
    is_idle: bool,
    /// Whether the violation is a missed progress goal.
    is_stall: bool,
}

impl LiveRun {
    /// Returns the steps from position `from` to `to`, or to the end, as JSON for the page.
    ///
    /// # Errors
    /// The run ends before `from`, or a handler is not deterministic.
    pub fn frames(&mut self, from: usize, to: usize) -> Result<String, String> {
        Ok(serde_json::to_string(&self.render(from, to)?).expect("it is text and numbers"))
    }

    /// Returns a self-contained HTML page of the run up to position `to`, or to its end.
    ///
    /// # Errors
    /// A handler is not deterministic.
    pub fn page(&mut self, to: usize) -> Result<String, String> {
        let mut frames = self.render(0, to)?;
        frames.buttons.clear();
        frames.steps.iter_mut().for_each(|frame| frame.buttons = None);
        if frames.end.as_ref().is_none_or(|end| end.is_idle) {
            let text = "The recording ends here.".to_string();
            frames.end = Some(End { text, ..End::default() });
        }

        #[derive(Serialize)]
        struct PageData {
            #[serde(flatten)]
            start: RunWindow,
            file: Option<String>,
            live: Frames,
        }
        let file = self.save(frames.steps.len()).ok();
        Ok(embed(&PageData { start: self.play.window(""), file, live: frames }))
    }

    /// Returns the steps that can be chosen at position `at`, and the whole nodes, for the page.
    ///
    /// # Errors
    /// The run is shorter.
    pub fn menu(&mut self, at: usize) -> Result<Value, String> {
        self.show(at)?;
        let (play, position) =
            (&self.play, self.shown.start.position(&self.play, Wording::Abridged));
        let in_flight = BTreeSet::from_iter(self.shown.messages.in_flight());
        let steps = if self.why_frozen().is_none() { self.next_steps() } else { Vec::new() };
        let next = steps.into_iter().filter_map(|(code, step)| {
            let mut option = json!(position.clone().take(play, &step)?);
            option["code"] = json!(code);
            if let Act::Deliver { from, message } = &step.act {
                option["is_copy"] = json!(!in_flight.contains(&(*from, step.node, message)));
            }
            Some(option)
        });
        Ok(json!({
            "next": Vec::from_iter(next),
            "held": play.blocked(&position),
            "nodes_in_full": play.full_cards(self.shown.state()),
        }))
    }

    /// Returns the steps of the menu at the position that is shown, with their codes.
    pub(super) fn next_steps(&self) -> Vec<(String, AnyStep)> {
        let taken = &self.shown.start.steps;
        let recent = &taken[taken.len().saturating_sub(RECENT_STEPS)..];
        let in_flight = BTreeSet::from_iter(self.shown.messages.in_flight());
        let state = &self.shown.start.unmonitored;
        let mut steps = self.play.enabled(state, taken, &|_, step| match &step.act {
            Act::Deliver { from, message } if self.play.scenario.links == Links::Set => {
                in_flight.contains(&(*from, step.node, message))
                    || recent.iter().any(|it| (it.node, &it.act) == (step.node, &step.act))
            }
            Act::Timeout(timer) => !self.play.scenario.lacks_clock_for(step.node, timer),
            Act::Input { .. } => self.shown.clients.follow_scripts,
            _ => true,
        });

        // A search needs no step for a loss on set links, or may have no budget for it.
        let scenario = &self.play.unmonitored;
        for (index, (from, to, message)) in in_flight.into_iter().enumerate() {
            let loss = Step::new(to, Act::Drop { from, message: message.clone() });
            if partitions_lose(scenario)
                && steps.iter().all(|(_, other)| *other != loss)
                && try_step(scenario, &mut state.clone(), &loss, &mut scenario.outbox()).is_ok()
            {
                steps.push((path::code(&format!("x{index}"), &loss), loss));
            }
        }
        steps
    }

    fn render(&mut self, from: usize, to: usize) -> Result<Frames, String> {
        self.require(from)?;
        let to = self.advance(to.max(from));
        let play = &self.play;
        let steps = &self.run.steps[..to];
        self.loaded.seek(play, &steps[..from]);

        let start = &self.loaded.start;
        let replayed =
            play.replay(steps, &mut start.position(play, Wording::Abridged), &mut |_, _| {});
        let (effects, in_full) = (replayed.effects, replayed.steps_in_full);
        if from + effects.len() < to {
            return Err("the run does not replay: is a handler not deterministic?".to_string());
        }

        let mut asides = replayed.asides.into_iter();
        let mut views = replayed.state_views.into_iter();
        let mut nodes = Vec::from_iter(replayed.cards.into_iter().zip(views.by_ref()));
        let buttons = self.buttons();
        let timers = play.scenario.node_ids().map(|me| self.timers(me)).collect();
        let mut last_buttons = buttons.clone();
        let (mut frames, mut mistake) = (Vec::new(), None);
        for (index, ((effect, view), in_full)) in
            (from..).zip(effects.into_iter().zip(views).zip(in_full))
        {
            let Effect { moment: mut step, card, broken, reached } = effect;
            let was_correct = self.loaded.start.correct.is_some();
            let origin = self.loaded.take(play, &steps[index]);
            if was_correct && self.loaded.start.correct.is_none() {
                mistake = self.mistake_in(index);
            }
            (step.number, step.sent_at) = (index + 1, origin.map(|origin| origin.step));
            step.sends.iter_mut().for_each(|sent| sent.ends.clear());
            frames.push(Frame {
                time: self.run.times[index].as_micros(),
                in_full,
                asides: asides.next().unwrap_or_default(),
                broken,
                reached,
                is_outside_constraint: !play.scenario.includes(&self.loaded.state().world),
                timers: self.timers(steps[index].node),
                shown: if_changed(&mut nodes[step.node], (card, view)),
                buttons: if_changed(&mut last_buttons, self.buttons()),
                step,
            });
        }

        let changes = self.changes.iter().filter(|change| (from..=to).contains(&change.after));
        Ok(Frames {
            buttons,
            timers,
            steps: frames,
            changes: changes.map(|change| self.render_change(change)).collect(),
            mistake,
            end: self.end_at(to),
            unit: self.unit.as_micros(),
            partitions_lose: partitions_lose(&play.scenario),
            notes: self.notes(),
            assumptions: self.assumptions(),
        })
    }

    /// Describes the first step in which the bug has an effect. That may be in any part of the state.
    fn mistake_in(&self, index: usize) -> Option<BuggyStep> {
        let (play, steps) = (&self.play, &self.run.steps[..=index]);
        let mut before = Cursor::initial(play);
        before.seek(play, &steps[..index]);
        let step = play.replay(steps, &mut before.start.position(play, WORDING), &mut |_, _| {});
        let bug = play.buggy_step(
            Some(&before.start),
            &steps[index..],
            &step.effects,
            &step.steps_in_full,
        )?;
        Some(BuggyStep { step: index + 1, ..bug })
    }

    fn notes(&self) -> Vec<String> {
        let scenario = &self.play.scenario;
        let mut notes = Vec::new();
        for rule in &scenario.timers {
            if scenario.node_ids().any(|me| scenario.excludes_for_clock(rule, me)) {
                notes.push(format!("in this scenario, only nodes with a clock have {}", rule.name));
            }
        }
        notes
    }

    fn assumptions(&self) -> Vec<String> {
        let scenario = &self.play.scenario;
        let timing =
            scenario.timing_assumptions.iter().map(|assumption| assumption.description.to_string());
        scenario.protocol.assumes().into_iter().chain(timing).collect()
    }

    fn timers(&self, me: NodeId) -> Vec<RunningTimer> {
        self.loaded.timers.of(&self.play.scenario, self.loaded.state(), me)
    }

    fn buttons(&self) -> Vec<Button> {
        let buttons = self.controls(&self.loaded).into_iter().map(|control| Button {
            node: control.node,
            label: control.label,
            action: control.action,
            refusal: control.effect.err(),
        });
        buttons.collect()
    }

    fn render_change(&self, Change { after, time, text, conditions }: &Change) -> Value {
        let scenario = &self.play.scenario;
        let side = conditions.side();
        json!({
            "after": after,
            "time": time.as_micros(),
            "text": text,
            "has_clients": conditions.has_clients,
            "faults": Vec::from_iter(conditions.faults.iter().map(|it| describe(scenario, it))),
            "cut_off": Vec::from_iter(scenario.node_ids().map(|node| side.contains(&node))),
            "paused": Vec::from_iter(scenario.node_ids().map(|node| conditions.is_paused(node))),
        })
    }

    fn end_at(&self, at: usize) -> Option<End> {
        let length = self.run.steps.len();
        let end = self.run.end.as_ref();
        if at >= Self::MAX_STEPS && (at < length || end.is_none()) {
            let mut text = format!("The page has reached its limit of {at} steps.");
            if let Some(RunEnd::Violated(violation)) = end {
                text += &format!(" The run violates {} later.", violation.invariant);
            }
            return Some(End { text, ..End::default() });
        }
        if at < length {
            return None;
        }

        let text = match end? {
            RunEnd::Violated(_) => "The run has stopped at a violation.",
            RunEnd::Finished => "The simulated run ends here, without a violation.",
            RunEnd::CutShort => "The simulated run ends at its state constraint or step limit.",
            RunEnd::Idle => "Nothing more happens until you send a request or change a fault.",
        };
        let violation = self.violation(at).map(|violation| {
            (violation.invariant.clone(), violation.describe(&self.play.scenario))
        });
        let is_stall =
            violation.iter().any(|(name, _)| self.play.scenario.progress_named(name).is_some());
        Some(End {
            text: text.to_string(),
            violation,
            is_stall,
            is_idle: matches!(end?, RunEnd::Idle),
        })
    }
}

/// Replaces `last`, and returns the new value unless it is the same.
fn if_changed<T: Clone + PartialEq>(last: &mut T, new: T) -> Option<T> {
    (*last != new).then(|| {
        last.clone_from(&new);
        new
    })
}
