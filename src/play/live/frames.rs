//! Renders the steps of a running cluster for the page, which keeps those that it has loaded.

use std::collections::BTreeSet;

use serde::Serialize;
use serde_json::{Value, json};

use super::conditions::{Change, describe};
use super::cursor::Cursor;
use super::timers::RunningTimer;
use super::{Action, LiveRun};
use crate::explain::described::Wording;
use crate::play::data::{MistakeData, TakenStep, ViolationData};
use crate::play::export::embed;
use crate::play::long_run::RunWindow;
use crate::play::{BuggyStep, Menu, PossibleStep, WORDING, path};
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
    mistake: Option<MistakeData>,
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
    step: TakenStep,
    time: u64,
    is_outside_constraint: bool,
    /// The timers of the step's node after it.
    timers: Vec<RunningTimer>,
    /// The buttons after the step, unless they are unchanged.
    buttons: Option<Vec<Button>>,
}

#[derive(Clone, PartialEq, Serialize)]
struct Button {
    node: Option<usize>,
    label: String,
    action: Action,
    refusal: Option<String>,
    is_awaited: bool,
}

#[derive(Default, Serialize)]
struct End {
    text: String,
    violation: Option<ViolationData>,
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
        let (mut next, mut copies) = (Vec::new(), Vec::new());
        for (code, step) in steps {
            let Some(effect) = position.clone().take(play, &step) else { continue };
            next.push(PossibleStep { code, beyond: None, effect });
            copies.push(matches!(&step.act, Act::Deliver { from, message }
                if !in_flight.contains(&(*from, step.node, message))));
        }

        let mut menu = play.menu_data(&Menu { next, held: play.blocked(&position) }, at);
        menu.next.iter_mut().zip(copies).for_each(|(option, is_copy)| option.is_copy = is_copy);
        let mut menu = json!(menu);
        menu["nodes_in_full"] = json!(play.full_cards(self.shown.state()));
        Ok(menu)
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
        if from + replayed.effects.len() < to {
            return Err("the run does not replay: is a handler not deterministic?".to_string());
        }

        let mut nodes = Vec::from_iter(replayed.cards.into_iter().zip(replayed.initial_views));
        let buttons = self.buttons();
        let timers = play.scenario.node_ids().map(|me| self.timers(me)).collect();
        let mut last_buttons = buttons.clone();
        let (mut frames, mut mistake) = (Vec::new(), None);
        let taken = replayed.effects.into_iter().zip(replayed.aftermaths);
        for (index, (mut effect, aftermath)) in (from..).zip(taken) {
            let was_correct = self.loaded.start.correct.is_some();
            let origin = self.loaded.take(play, &steps[index]);
            if was_correct && self.loaded.start.correct.is_none() {
                mistake = self.mistake_in(index).map(|bug| play.mistake_data(&bug));
            }

            let moment = &mut effect.moment;
            moment.number = index + 1;
            (moment.sent_at, moment.sent_index) = origin.map(|it| (it.step, it.index)).unzip();
            moment.sends.iter_mut().for_each(|sent| sent.ends.clear());
            let mut step = play.taken_step(&effect, &aftermath, 0);
            if if_changed(&mut nodes[effect.moment.node], (effect.card, aftermath.view)).is_none() {
                step.after = None;
            }

            frames.push(Frame {
                step,
                time: self.run.times[index].as_micros(),
                is_outside_constraint: !play.scenario.includes(&self.loaded.state().world),
                timers: self.timers(steps[index].node),
                buttons: if_changed(&mut last_buttons, self.buttons()),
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
        let bug =
            play.buggy_step(Some(&before.start), &steps[index..], &step.effects, &step.aftermaths)?;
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
        self.loaded.timers.of(&self.play, self.loaded.state(), me)
    }

    fn buttons(&self) -> Vec<Button> {
        let buttons = self.controls(&self.loaded).into_iter().map(|control| Button {
            node: control.node,
            label: control.label,
            action: control.action,
            refusal: control.effect.err(),
            is_awaited: control.is_awaited,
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
            RunEnd::Idle => "Nothing more happens by itself.",
        };
        let is_stall = self.violation(at).is_some_and(|violation| self.is_stall(violation));
        let violation = self.violation(at).map(|violation| self.play.in_words(violation));
        let violation = violation.map(|it| self.play.violation_data(&it, at, None));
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
