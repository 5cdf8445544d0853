//! Interactive stepping through a scenario.
//!
//! A [`Play`] has no current position. Each call takes a path (`way`): one code per step, joined by
//! dots, such as `0c.4k`. A code is the step's index among the enabled steps, followed by a
//! checksum letter that detects stale paths.
//!
//! Finding that index calls every enabled handler, which is too slow for long runs. So `r` stands for
//! the next step of a long recorded run, and other late steps have the index of their action and that
//! of its outcome: `12-0k`.

mod long_run;

use std::sync::{Arc, OnceLock};

use serde::Serialize;

use self::long_run::{WindowCache, WindowStart};
use crate::counterexample::{Counterexample, FoundBy};
use crate::explain::causes::{causes, contradicting};
use crate::explain::lost_run::Unrecovered;
use crate::explain::telling::Teller;
use crate::explain::{Moment, Sent};
use crate::explore::{Limits, explore, reach};
use crate::lists::distinct;
use crate::observer::Observer;
use crate::protocol::Protocol;
use crate::protocol::mail::Links;
use crate::protocol::shared::Shared;
use crate::protocol::step::Act;
use crate::protocol::step::Step;
use crate::scenario::Scenario;
use crate::scenario::invariant::{Scope, Violation};
use crate::shape::{Shape, clear};
use crate::shrink::Minimality;
use crate::system::behaviour::LivenessViolation;
use crate::system::replay::{follow, go_on, possible_acts, unwatched};
use crate::system::situation::Situation;
use crate::system::starts::{Start, starts_in};
use crate::system::untyped::{AnyInvariant, AnyNode, AnyScenario, AnyStep, untyped_steps};

#[doc(hidden)]
pub use self::long_run::RunWindow;
pub use crate::explain::Highlights;
// Old names, kept for compatibility.
#[doc(hidden)]
pub use self::{PossibleStep as Choice, WayFound as Found};

/// The self-contained HTML page. Without an embedded recording, it queries a server.
#[doc(hidden)]
pub const PAGE: &str = include_str!("page.html");

/// The number of steps above which a run is long.
const LONG: usize = 100;

/// The number of items that a card shows of each collection in a long run.
const ITEMS: usize = 4;

/// A scenario to step through, with an optional recorded trace.
#[derive(Clone)]
pub struct Play {
    scenario: AnyScenario,
    /// The scenario without invariants and goals, for rendering.
    bare: AnyScenario,
    /// The scenario without its injected bug.
    correct: Option<AnyScenario>,
    /// The choices that nodes made at startup in the recorded trace.
    started: Vec<AnyStep>,
    recorded: Vec<AnyStep>,
    /// The full recorded run, if it fails to recover.
    unrecovered: Option<Unrecovered>,
    highlights: Highlights,
    /// The codes of the recorded steps that can be replayed.
    recorded_codes: OnceLock<Vec<String>>,
    cache: Arc<WindowCache>,
}

/// The steps taken so far and the steps enabled next.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct View {
    /// The model.
    pub model: String,
    /// The scenario's name within the model.
    pub scenario: String,
    /// The injected bug, if any.
    pub bug: Option<String>,
    /// Which fields are shown first.
    pub highlights: Highlights,
    /// The node names, in order.
    pub nodes: Vec<String>,
    /// The name and description of each invariant.
    pub invariants: Vec<(String, String)>,
    /// The invariants about recovery and liveness, which no single step violates.
    pub once_calm: Vec<String>,
    /// The name and description of each goal.
    pub goals: Vec<(String, String)>,
    /// The codes of the recorded run, if there is one.
    pub recorded: Vec<String>,
    /// The codes of the steps taken. The requested path is truncated at its first invalid code.
    pub way: Vec<String>,
    /// The initial state of each node.
    pub cards: Vec<Card>,
    /// The messages that each node sent at startup.
    pub greetings: Vec<Vec<Sent>>,
    /// The name and reason of each invariant that the initial state violates.
    pub broken: Vec<(String, String)>,
    /// The steps that happened.
    pub steps: Vec<Effect>,
    /// Notes on a recorded run that fails to recover: where faults stop, which steps loop, and how
    /// it ends. Each follows the step with its number, or precedes the first step if that is 0.
    pub remarks: Vec<(usize, String)>,
    /// What can happen next.
    #[serde(flatten)]
    pub menu: Menu,
    /// For each step, the numbers of its causal predecessors.
    pub causes: Vec<Vec<usize>>,
    /// The conflicting steps of the first violation.
    pub proof: Vec<usize>,
    /// The first step at which the injected bug has an effect, if any.
    pub mistake: Option<Mistake>,
}

/// A path found by [`Play::find`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[doc(alias("path"))]
pub struct WayFound {
    /// Its codes, from the first step on.
    pub way: Vec<String>,
    /// The path as a counterexample file, if the violation is one of liveness. Opening the file
    /// also shows the steps after faults stop, or the loop.
    pub file: Option<String>,
}

/// A trace with the alternatives at each step, from which a page can work without a server.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Recording {
    /// The whole run.
    #[serde(flatten)]
    pub view: View,
    /// The enabled steps before each step of the trace.
    pub menus: Vec<Menu>,
    /// The trace as a counterexample file, if the protocol is serializable.
    pub file: Option<String>,
}

/// What can happen next.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Menu {
    /// All enabled steps, including those outside the bounds.
    pub next: Vec<PossibleStep>,
    /// The messages in flight that cannot be delivered now.
    pub held: Vec<Held>,
}

/// A message that cannot arrive now.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
pub struct Held {
    /// The receiver.
    pub node: usize,
    /// Why it cannot arrive: `n1 defers for now`.
    pub why: String,
    /// The sender.
    pub from: usize,
    /// The formatted message.
    pub message: String,
}

/// A snapshot of a node.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Card {
    /// The name of its state's type or variant.
    pub name: String,
    /// The names and formatted values of its state's fields.
    pub fields: Vec<(String, String)>,
    /// The timers that are set.
    pub timers: Vec<String>,
    /// Its clock reading, if it has a clock.
    pub clock: Option<u64>,
    /// Whether the node is up.
    pub up: bool,
}

/// A step and its effects.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Effect {
    /// The step as it appears in a rendered trace.
    #[serde(flatten)]
    pub moment: Moment,
    /// The node after the step.
    pub card: Card,
    /// The name and reason of each invariant violated after the step.
    pub broken: Vec<(String, String)>,
    /// The goals that are reached there, by name.
    pub reached: Vec<String>,
}

/// An enabled step.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct PossibleStep {
    /// The code that selects the step.
    pub code: String,
    /// The bound that excludes the step from exploration, if any.
    pub beyond: Option<String>,
    /// The effects that the step would have.
    #[serde(flatten)]
    pub effect: Effect,
}

/// The first step that behaves differently without the injected bug.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[doc(alias("bug"))]
pub struct Mistake {
    /// The number of the step, from 1.
    pub step: usize,
    /// The effects that occur only with the bug, one per line.
    pub does: Vec<String>,
    /// The effects that occur only without it.
    pub should: Vec<String>,
}

impl Play {
    /// Creates a `Play`. If `recorded` is empty, the scenario's prefix is the recorded trace.
    pub fn new<P: Protocol>(scenario: &Scenario<P>, recorded: &[Step<P>]) -> Play {
        let scenario = scenario.system().into_owned();
        let mut recorded = untyped_steps(recorded);
        if let (true, Some((_, steps))) = (recorded.is_empty(), &scenario.prefix) {
            recorded.clone_from(steps);
        }
        let started = recorded.drain(..starts_in(&recorded)).collect();
        Play {
            bare: unwatched(&scenario),
            scenario,
            correct: None,
            started,
            recorded,
            unrecovered: None,
            highlights: Highlights::default(),
            recorded_codes: OnceLock::new(),
            cache: Arc::default(),
        }
    }

    /// Extends the recorded trace with a run that fails to recover, if one is given.
    pub(crate) fn going_on(mut self, unrecovered: Option<Unrecovered>) -> Play {
        if let Some(whole) = &unrecovered {
            self.recorded = whole.steps[self.started.len()..].to_vec();
        }
        Play { unrecovered, ..self }
    }

    /// Sets the scenario without the injected bug, so that views show where the bug takes effect.
    #[must_use]
    pub fn beside<P: Protocol>(self, correct: &Scenario<P>) -> Play {
        Play { correct: Some(unwatched(&correct.system())), cache: Arc::default(), ..self }
    }

    /// Sets the fields of states and messages to show first.
    #[must_use]
    pub fn highlighting(self, highlights: Highlights) -> Play {
        Play { highlights, ..self }
    }

    /// Returns the view after the steps of `way`.
    pub fn look(&self, way: &str) -> View {
        self.walk(self.steps(way), PlayPosition::first(self), &mut |_, _| {})
    }

    /// Returns the trace of `way` with the alternatives at each step.
    pub fn record(&self, way: &str) -> Recording {
        let mut menus = Vec::new();
        let view = self.walk(self.steps(way), PlayPosition::first(self), &mut |position, taken| {
            menus.push(self.menu(position, taken));
        });
        Recording { view, menus, file: self.save(way) }
    }

    /// Returns a self-contained HTML page that steps through `way`.
    ///
    /// The page of a run of more than 100 steps has no alternatives, and shows only the last items of
    /// each collection in a node.
    pub fn page(&self, way: &str) -> String {
        let path = self.steps(way);
        let recording = if path.1.len() <= LONG {
            self.record(way)
        } else {
            let position = PlayPosition { detail: Detail::Steps, ..PlayPosition::first(self) };
            let menus = vec![Menu { next: Vec::new(), held: Vec::new() }; path.1.len()];
            Recording {
                view: self.walk(path, position, &mut |_, _| {}),
                menus,
                file: self.save(way),
            }
        };
        let run = serde_json::to_string(&recording).expect("it is text and numbers");
        // Escape `<`, so that the data cannot close its script element.
        let run = run.replace('<', "\\u003c");
        let script = "<script>\n";
        let recording =
            format!("<script type=\"application/json\" id=\"recording\">{run}</script>\n{script}");
        PAGE.replacen(script, &recording, 1)
    }

    /// Returns the steps of `way` as a counterexample file, if the protocol is serializable. If
    /// invariants are violated, the file ends at the step that first violates the last of them.
    pub fn save(&self, way: &str) -> Option<String> {
        let (_, mut steps) = self.steps(way);
        let (mut here, mut out) = (self.first(&self.scenario), self.scenario.outbox());
        let mut broken: Vec<(usize, Violation)> = Vec::new();
        for taken in 0..=steps.len() {
            if let Some(step) = taken.checked_sub(1).and_then(|last| steps.get(last)) {
                here.take(&self.scenario, step, &mut out);
            }
            for violation in here.violations(&self.scenario, None) {
                if broken.iter().all(|(_, other)| other.invariant != violation.invariant) {
                    broken.push((taken, violation));
                }
            }
        }
        let last = broken.iter().map(|(taken, _)| *taken).max();
        let ends = broken.into_iter().find(|(taken, _)| Some(*taken) == last);
        let ends = match self.unrecovered_by(&steps) {
            Some(whole) => Some((whole.calm - self.started.len(), whole.violation.clone())),
            None => ends.or_else(|| Some((steps.len(), self.lost(&steps, &here)?))),
        };
        let (length, violation) = ends.unwrap_or((steps.len(), Violation::none()));
        steps.truncate(length);
        self.file([&self.started[..], &steps].concat(), violation)
    }

    /// Serializes the steps as a counterexample file, if the protocol is serializable.
    fn file(&self, mut steps: Vec<AnyStep>, violation: Violation) -> Option<String> {
        // A run that does not recover shows its losses. On set links they change nothing, and files
        // have none.
        if self.scenario.links == Links::Set {
            steps.retain(|step| !matches!(step.act, Act::Drop { .. }));
        }
        let (by, minimality) = (FoundBy::Hand, Minimality::AsFound);
        let file = Counterexample::new(&self.scenario, steps, violation, by, minimality);
        self.scenario.protocol.has_files().then(|| file.text().ok())?
    }

    /// Returns the violation that follows if faults stop in `here`, the state after `steps`, or if
    /// the steps are read as a lasso.
    fn lost(&self, steps: &[AnyStep], here: &Situation) -> Option<Violation> {
        let trace = [&self.started[..], steps].concat();
        self.scenario.invariants.iter().find_map(|invariant| {
            let name = Some(invariant.name);
            let lasso = LivenessViolation::of(&self.scenario, &trace, name).map(|it| it.violation);
            lasso.or_else(|| Some(here.lost(&self.scenario, name)?.0))
        })
    }

    /// Takes the steps of `way` that follow `position`, calling `watch` before each. The view numbers
    /// them from 1.
    fn walk(
        &self,
        (way, steps): (Vec<String>, Vec<AnyStep>),
        mut position: PlayPosition<'_>,
        watch: &mut dyn FnMut(&PlayPosition<'_>, &[AnyStep]),
    ) -> View {
        let skipped = position.start.map_or(0, |start| start.steps.len());
        let cards =
            (0..position.here.world.nodes.len()).map(|at| position.card(self, at)).collect();
        let mut broken = position.broken(self);
        let mut effects = Vec::with_capacity(steps.len() - skipped);
        for (taken, step) in steps.iter().enumerate().skip(skipped) {
            watch(&position, &steps[..taken]);
            effects.extend(position.take(self, step));
        }
        let menu = self.menu(&position, &steps);
        // Where messages were delivered is known only after all steps.
        let rendered = position.teller.steps.iter().skip(position.hidden);
        for (effect, moment) in effects.iter_mut().zip(rendered) {
            effect.moment = position.numbered(moment);
        }
        if let Some(whole) = self.unrecovered_by(&steps) {
            let Violation { invariant, reason } = &whole.violation;
            let last = self.recorded.len().checked_sub(skipped + 1);
            let last = last.and_then(|last| effects.get_mut(last));
            let broken = last.map_or(&mut broken, |last| &mut last.broken);
            broken.push((invariant.clone(), self.scenario.in_names(reason)));
        }
        let mut remarks = self.remarks(&steps);
        remarks.retain(|(after, _)| *after >= skipped);
        remarks.iter_mut().for_each(|(after, _)| *after -= skipped);
        let moments: Vec<&Moment> = effects.iter().map(|effect| &effect.moment).collect();
        let nodes = self.scenario.node_ids().map(|node| self.scenario.node_name(node));
        let nodes: Vec<String> = nodes.collect();
        let breaks = effects.iter().position(|effect| !effect.broken.is_empty());
        let proof = breaks.into_iter().flat_map(|at| {
            let reasons = effects[at].broken.iter();
            distinct(reasons.flat_map(|(_, why)| contradicting(&moments[..=at], &nodes, why)))
        });
        let greetings =
            position.teller.greetings.iter().map(|sends| position.ending(sends)).collect();
        let named = |name: &str, sentence: &str| (name.to_string(), sentence.to_string());
        let Scenario { model, name, bug, invariants, goals, .. } = &self.scenario;
        let once_calm = invariants.iter().filter(|it| self.needs_search(it));
        View {
            model: model.clone(),
            scenario: name.clone(),
            bug: bug.clone(),
            highlights: self.highlights,
            causes: causes(&moments),
            proof: proof.collect(),
            nodes,
            invariants: invariants.iter().map(|it| named(it.name, it.sentence)).collect(),
            once_calm: once_calm.map(|it| it.name.to_string()).collect(),
            goals: goals.iter().map(|it| named(it.name, it.sentence)).collect(),
            recorded: self.recorded_codes().to_vec(),
            way,
            cards,
            greetings,
            broken,
            mistake: self.mistake(position.start, &steps[skipped..], &effects),
            remarks,
            steps: effects,
            menu,
        }
    }

    /// The recorded run, if it does not recover and these steps take all of it.
    fn unrecovered_by(&self, steps: &[AnyStep]) -> Option<&Unrecovered> {
        self.unrecovered.as_ref().filter(|_| steps.starts_with(&self.recorded))
    }

    /// Returns the notes for the prefix that `steps` shares with the recorded run.
    fn remarks(&self, steps: &[AnyStep]) -> Vec<(usize, String)> {
        let Some(whole) = &self.unrecovered else { return Vec::new() };
        let same = steps.iter().zip(&self.recorded).take_while(|(one, other)| one == other).count();
        // The notes say nothing about a path that diverges.
        let goes_on = same == steps.len() || same == self.recorded.len();
        let remarks = whole.remarks.iter().map(|(behind, it)| (behind - self.started.len(), it));
        let remarks = remarks.filter(|(behind, _)| *behind < same || *behind == same && goes_on);
        remarks.map(|(behind, it)| (behind, it.clone())).collect()
    }

    /// Returns the menu after the steps `taken`.
    fn menu(&self, position: &PlayPosition<'_>, taken: &[AnyStep]) -> Menu {
        if position.detail == Detail::Steps {
            return Menu { next: Vec::new(), held: Vec::new() };
        }
        let is_offered = |act: &AnyStep| position.start.is_none_or(|it| it.offers(act));
        let possible = self.possible(&position.here, taken, &|_, act| is_offered(act));
        let choices = possible.into_iter().filter_map(|(code, step)| {
            let effect = position.clone().take(self, &step)?;
            let beyond = position.here.affordable(&self.scenario, &step).err();
            let beyond = beyond.map(|bound| self.scenario.bound_in_words(bound));
            let is_recorded =
                self.recorded.len() > LONG && self.next_recorded(taken) == Some(&step);
            let code = if is_recorded { self::code(RECORDED, &step) } else { code };
            Some(PossibleStep { code, beyond, effect })
        });
        Menu { next: choices.collect(), held: self.held(position) }
    }

    /// Returns the messages in flight that cannot be delivered now.
    fn held(&self, position: &PlayPosition<'_>) -> Vec<Held> {
        let Scenario { links, protocol, .. } = &self.scenario;
        let world = &position.here.world;
        let held = position.teller.on_their_way().filter_map(|(from, me, message)| {
            let (node, mail) = (world.nodes.get(me.index())?, world.mail.get(me.index())?);
            let name = self.scenario.node_name(me);
            let why = if !node.up {
                format!("in flight, but {name} is down")
            } else if mail.ready(*links, from, message).is_none() {
                "queued after earlier messages".to_string()
            } else if !node.takes(protocol, me, from, message) {
                format!("{name} defers for now")
            } else {
                return None;
            };
            Some(Held { node: me.index(), why, from: from.index(), message: clear(message) })
        });
        distinct(held)
    }

    /// Extends `way` by a shortest path, within the scenario's bounds, to the goal `sought` or to a
    /// violation of the invariant `sought`.
    ///
    /// # Errors
    ///
    /// Returns the reason if no path is found.
    pub fn find(
        &self,
        way: &str,
        sought: &str,
        limits: &Limits,
        observer: &mut dyn Observer,
    ) -> Result<WayFound, String> {
        let mut steps = Start::of_trace(&self.scenario, &self.started).steps;
        steps.extend(self.steps(way).1);
        let prefix = (!steps.is_empty()).then_some(("the steps so far", steps));
        let way = |trace: &[AnyStep]| self.codes(&trace[starts_in(trace)..]);
        let mut from = Scenario { prefix, waypoints: Vec::new(), ..self.scenario.clone() };
        if self.scenario.goals.iter().any(|goal| goal.name == sought) {
            let steps = reach(&from, sought, limits, observer)?;
            return Ok(WayFound { way: way(&steps), file: None });
        }
        from.promised(sought)?;
        // Other invariants may already be violated, and a search cannot start in such a state.
        from.invariants.retain(|invariant| invariant.name == sought);
        let limits = Limits { only: Some(sought.to_string()), ..limits.clone() };
        let explored = explore(&from, &limits, observer)?;
        let found = explored.found.into_iter().find(|found| found.invariant == sought);
        let found = found.ok_or_else(|| explored.verdict.to_string())?;
        let asked = self.scenario.find_invariant(sought);
        let way = way(&found.trace);
        let file = asked.is_some_and(|it| self.needs_search(it)).then(|| {
            let violation = Violation { invariant: found.invariant, reason: found.reason };
            self.file(found.trace, violation)
        });
        Ok(WayFound { way, file: file.flatten() })
    }

    /// Whether the states of a run are not enough to check an invariant.
    fn needs_search(&self, invariant: &AnyInvariant) -> bool {
        matches!(invariant.scope, Scope::Recovers(..))
            || invariant.has_claims(&self.scenario.protocol)
    }

    /// Returns the initial state.
    fn first(&self, scenario: &AnyScenario) -> Situation {
        Start::of_trace(scenario, &self.started).here
    }

    fn recorded_codes(&self) -> &[String] {
        self.recorded_codes.get_or_init(|| self.codes(&self.recorded))
    }

    /// Returns the step that follows `taken` in the recorded run, if that starts with them.
    fn next_recorded(&self, taken: &[AnyStep]) -> Option<&AnyStep> {
        self.recorded.strip_prefix(taken)?.first()
    }

    /// Decodes the longest valid prefix of `way`.
    fn steps(&self, way: &str) -> (Vec<String>, Vec<AnyStep>) {
        let recorded = self.recorded_codes();
        let same = way.split('.').zip(recorded).take_while(|(one, other)| one == other).count();
        let (mut codes, mut steps) = (recorded[..same].to_vec(), self.recorded[..same].to_vec());
        let (mut here, mut out) = (None, self.bare.outbox());
        for sign in way.split('.').skip(same) {
            let here = here.get_or_insert_with(|| self.bare_after(&steps));
            let step = if recorded.get(steps.len()).is_some_and(|code| code == sign) {
                self.next_recorded(&steps).cloned()
            } else {
                None
            };
            let Some(step) = step.or_else(|| self.decoded(here, &steps, sign)) else { break };
            if go_on(&self.bare, here, &step, &mut out).is_err() {
                break;
            }
            codes.push(sign.to_string());
            steps.push(step);
        }
        (codes, steps)
    }

    /// Returns the enabled step that has the code `sign`.
    fn decoded(&self, here: &Situation, taken: &[AnyStep], sign: &str) -> Option<AnyStep> {
        let place = sign.get(..sign.len().checked_sub(1)?)?;
        let (act, outcome) = match place.split_once('-') {
            Some((act, outcome)) => (Some(act.parse::<usize>().ok()?), outcome),
            None => (None, place),
        };
        let possible = self.possible(here, taken, &|at, _| act.is_none_or(|act| act == at));
        let (_, step) = possible.into_iter().nth(outcome.parse().ok()?)?;
        (code(place, &step) == sign).then_some(step)
    }

    /// Encodes the longest prefix of `steps` that can be replayed.
    fn codes(&self, steps: &[AnyStep]) -> Vec<String> {
        let (mut here, mut out) = (self.first(&self.bare), self.bare.outbox());
        let same = steps.iter().zip(&self.recorded).take_while(|(one, other)| one == other).count();
        let coded = steps.iter().enumerate().map_while(|(taken, step)| {
            let code = if taken < same && self.recorded.len() > LONG {
                code(RECORDED, step)
            } else {
                let possible = self.possible(&here, &steps[..taken], &|_, _| true);
                possible.into_iter().find(|(_, other)| other == step)?.0
            };
            go_on(&self.bare, &mut here, step, &mut out).ok()?;
            Some(code)
        });
        coded.collect()
    }

    /// Returns the enabled steps regardless of budgets, one for each outcome of a handler's
    /// choices, with their codes. `is_wanted` selects actions, given with their indices.
    fn possible(
        &self,
        here: &Situation,
        taken: &[AnyStep],
        is_wanted: &dyn Fn(usize, &AnyStep) -> bool,
    ) -> Vec<(String, AnyStep)> {
        let mut out = self.bare.outbox();
        let mut steps = Vec::new();
        for (at, act) in possible_acts(&self.bare, here).iter().enumerate() {
            if !is_wanted(at, act) {
                continue;
            }
            let first = steps.len();
            here.outcomes(&self.bare, act, &mut out, |step, _, _| {
                let place = match taken.len() > LONG {
                    true => format!("{at}-{}", steps.len() - first),
                    false => steps.len().to_string(),
                };
                steps.push((code(&place, &step), step));
            });
        }
        // A simulation takes steps that exploration does not, such as repeating a client script.
        let missing = self.next_recorded(taken).filter(|step| {
            steps.iter().all(|(_, other)| other != *step)
                && follow(&self.bare, &mut here.clone(), step, &mut out).is_ok()
        });
        steps.extend(missing.map(|step| (code(&steps.len().to_string(), step), step.clone())));
        steps
    }

    /// Replays the steps after `start` without the injected bug, and returns the first that differs.
    fn mistake(
        &self,
        start: Option<&WindowStart>,
        steps: &[AnyStep],
        effects: &[Effect],
    ) -> Option<Mistake> {
        let correct = self.correct.as_ref()?;
        let mut teller = match start {
            Some(start) => {
                Teller::at(correct, start.correct.clone()?).caching(&self.cache.printouts)
            }
            None => Teller::new(correct, &self.started),
        };
        for (step, effect) in steps.iter().zip(effects) {
            let should = match teller.take(step) {
                Ok(()) => lines(teller.steps.last()?),
                Err(why) => vec![why],
            };
            let does = lines(&effect.moment);
            if does != should {
                let without = |lines: &[String], others: &[String]| {
                    lines.iter().filter(|line| !others.contains(line)).cloned().collect()
                };
                let (does, should) = (without(&does, &should), without(&should, &does));
                return Some(Mistake { step: effect.moment.number, does, should });
            }
        }
        None
    }
}

/// Describes the effects of a step, one per line.
fn lines(moment: &Moment) -> Vec<String> {
    let rendered = moment.events.iter().map(|event| format!("emits {event}"));
    let sent = moment.sends.iter().map(|sent| format!("sends {}", sent.message));
    moment.changes.iter().cloned().chain(rendered).chain(sent).collect()
}

/// The place of the next step of a long recorded run.
const RECORDED: &str = "r";

/// Returns a step's code: its place and a checksum letter.
fn code(place: &str, step: &AnyStep) -> String {
    let add = |sum: u32, byte: u8| sum.wrapping_mul(31).wrapping_add(byte.into());
    let letter = step.to_string().bytes().fold(0, add) % 26;
    format!("{place}{}", char::from(b'a' + letter as u8))
}

/// How much a view shows.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Detail {
    Everything,
    /// Cards have only the last items of each collection.
    Abridged,
    /// The same, and menus are empty.
    Steps,
}

/// A position in a trace: the steps rendered so far, and the state with its budgets and monitors.
#[derive(Clone)]
struct PlayPosition<'a> {
    teller: Teller<'a>,
    here: Situation,
    /// The number of startup steps that the teller has rendered, and views hide.
    hidden: usize,
    /// Where rendering began, unless that is the initial state.
    start: Option<&'a WindowStart>,
    detail: Detail,
}

impl<'a> PlayPosition<'a> {
    fn first(play: &'a Play) -> Self {
        PlayPosition {
            teller: Teller::new(&play.bare, &play.started),
            here: play.first(&play.scenario),
            hidden: play.started.len(),
            start: None,
            detail: Detail::Everything,
        }
    }

    /// Renumbers a step to exclude the hidden startup steps.
    fn numbered(&self, moment: &Moment) -> Moment {
        let shown = |number: usize| number.saturating_sub(self.hidden);
        let (number, sent_at) = (shown(moment.number), moment.sent_at.map(shown));
        Moment { number, sent_at, sends: self.ending(&moment.sends), ..moment.clone() }
    }

    /// Renumbers the delivery steps of messages likewise.
    fn ending(&self, sends: &[Sent]) -> Vec<Sent> {
        let mut sends = sends.to_vec();
        let ends = sends.iter_mut().flat_map(|sent| &mut sent.ends);
        ends.for_each(|end| *end -= self.hidden);
        sends
    }

    fn card(&mut self, play: &Play, node: usize) -> Card {
        let state = &self.teller.printout(node).shape;
        let state = match self.detail {
            Detail::Everything => state.clone(),
            Detail::Abridged | Detail::Steps => state.abridged(ITEMS),
        };
        Card::of(&play.bare, &self.here.world.nodes[node], state)
    }

    /// Takes an enabled step.
    fn take(&mut self, play: &Play, step: &AnyStep) -> Option<Effect> {
        self.teller.take(step).ok()?;
        let shown = self.here.take(&play.scenario, step, &mut play.scenario.outbox());
        let card = self.card(play, step.node.index());
        let goals = play.scenario.goals.iter().enumerate();
        let reached = goals.filter(|(at, goal)| {
            shown.goals.contains(at) || self.here.reaches(&play.scenario, goal) == Ok(true)
        });
        Some(Effect {
            moment: self.numbered(self.teller.steps.last()?),
            card,
            broken: self.broken(play),
            reached: reached.map(|(_, goal)| goal.name.to_string()).collect(),
        })
    }

    fn broken(&self, play: &Play) -> Vec<(String, String)> {
        let broken = self.here.violations(&play.scenario, None).into_iter();
        broken.map(|it| (it.invariant, play.scenario.in_names(&it.reason))).collect()
    }
}

impl Card {
    fn of(scenario: &AnyScenario, node: &Shared<AnyNode>, state: Shape) -> Card {
        let (name, fields) = fields(state);
        let timers = scenario.own_timers(node).map(clear).collect();
        Card { name, fields, timers, clock: node.clock, up: node.up }
    }
}

/// The name of a state and its fields; `Server(State { … })` is a `Server`.
fn fields(state: Shape) -> (String, Vec<(String, String)>) {
    match state {
        Shape::Struct { name, fields } => {
            let fields = fields.into_iter().map(|(field, value)| (field, value.to_string()));
            (name, fields.collect())
        }
        Shape::Tuple { name, mut items } if items.len() == 1 => {
            let (inner, fields) = fields(items.remove(0));
            (if name.is_empty() { inner } else { name }, fields)
        }
        other => (String::new(), vec![("state".to_string(), other.to_string())]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::StepKind;
    use crate::explain::toy::{scenario, two_leaders};
    use crate::observer::Undisturbed;
    use crate::scenario::Clocks;

    fn of(choices: &[PossibleStep], kind: StepKind) -> Vec<&PossibleStep> {
        choices.iter().filter(|choice| choice.effect.moment.kind == kind).collect()
    }

    #[test]
    fn a_recorded_run_is_stepped_through_to_where_it_breaks() {
        let play = Play::new(&scenario(3), &two_leaders());
        let codes = play.look("").recorded;
        assert_eq!(codes.len(), two_leaders().len());
        for taken in 0..codes.len() {
            let view = play.look(&codes[..taken].join("."));
            assert_eq!(view.steps.len(), taken);
            let next = view.menu.next.iter().find(|choice| choice.code == codes[taken]);
            let broken = &next.expect("the recorded step is possible").effect.broken;
            assert_eq!(!broken.is_empty(), taken + 1 == codes.len(), "step {}", taken + 1);
        }
        let view = play.look(&codes.join("."));
        assert_eq!(view.steps[13].broken[0].0, "election-safety");
        assert_eq!(view.steps[0].moment.sends[0].ends, [4]);
        let role = ("role".to_string(), "Leader".to_string());
        assert!(view.steps[13].card.fields.contains(&role), "{:?}", view.steps[13].card);
    }

    #[test]
    fn what_the_bounds_forbid_is_offered_with_its_bound() {
        let play = Play::new(&scenario(3), &[]);
        let first = play.look("");
        let crashes = of(&first.menu.next, StepKind::Crash);
        assert!(crashes.len() == 3 && crashes.iter().all(|crash| crash.beyond.is_none()));
        let second = play.look(&crashes[0].code);
        assert!(!second.steps[0].card.up);
        let crashes = of(&second.menu.next, StepKind::Crash);
        assert_eq!(crashes.len(), 2);
        assert_eq!(crashes[0].beyond.as_deref(), Some("crashes ≤ 1"));
        let held = second.menu.held.iter().map(|it| (it.node, it.from, it.why.as_str()));
        assert_eq!(Vec::from_iter(held), [(0, 2, "in flight, but n0 is down")]);
        let beyond = play.look(&format!("{}.{}", second.way[0], crashes[0].code));
        assert_eq!(beyond.steps.len(), 2, "it can be taken all the same");
    }

    #[test]
    fn a_recording_has_the_menu_before_each_step() {
        let play = Play::new(&scenario(3), &two_leaders());
        let codes = play.look("").recorded;
        let recording = play.record(&codes.join("."));
        assert_eq!(recording.view, play.look(&codes.join(".")));
        for (taken, menu) in recording.menus.iter().enumerate() {
            assert_eq!(*menu, play.look(&codes[..taken].join(".")).menu);
        }
        assert_eq!(recording.menus.len(), codes.len());
        assert_eq!(recording.file, None, "this protocol has no files");
    }

    #[test]
    fn a_way_goes_as_far_as_it_fits() {
        let play = Play::new(&scenario(3), &two_leaders());
        let codes = play.look("").recorded;
        for stale in ["", "7", "x", "é", "999a", "-1a"] {
            let view = play.look(&format!("{}.{stale}", codes[0]));
            assert_eq!(view.way, codes[..1], "{stale}");
        }
    }

    #[test]
    fn a_state_keeps_its_name_whatever_it_holds() {
        for (printed, name, field) in [
            ("Server(State { term: Term(2) })", "Server", ("term", "2")),
            ("Door(Open)", "Door", ("state", "Open")),
            ("State { term: 2 }", "State", ("term", "2")),
            ("7", "", ("state", "7")),
        ] {
            let field = (field.0.to_string(), field.1.to_string());
            assert_eq!(fields(Shape::clear(printed)), (name.to_string(), vec![field]));
        }
    }

    #[test]
    fn a_search_goes_on_from_where_one_stands() {
        let small = scenario(3).clocks(Clocks::none()).input_guard(|_, _, _| false);
        let play = Play::new(&small, &[]);
        let begun = of(&play.look("").menu.next, StepKind::Timeout)[0].code.clone();
        let limits = Limits::default();
        let way = play.find(&begun, "election-safety", &limits, &mut Undisturbed);
        let way = way.expect("it can be broken").way;
        assert_eq!(way[0], begun);
        let broken = play.look(&way.join("."));
        assert_eq!(broken.steps.last().expect("steps").broken[0].0, "election-safety");
        let none = play.find(&begun, "no-such-thing", &limits, &mut Undisturbed);
        assert!(none.expect_err("it is unknown").contains("no invariant `no-such-thing`"));
    }
}
