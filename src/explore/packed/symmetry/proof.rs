//! Proves symmetry by evaluating handlers, monitors and invariants under every renaming.
//!
//! The user writes no permutation function. If a step takes n0 from state `s` to `t`, then the
//! image of `t` is the state that the renamed step takes n1 to from the image of `s`. Each handler
//! is therefore called under every renaming, which takes no more calls than an unreduced search.
//!
//! The results define the images of states and messages. They are also the proof: a value that is
//! reached along two paths must get the same images. If it does not, the proof fails, and the
//! search ends with an error that says where. That is no evidence that the nodes differ; see
//! [`asymmetry`](super::asymmetry).

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::explore::packed::calls::Call;
use crate::explore::packed::symmetry::canonical::CanonicalForms;
use crate::explore::packed::symmetry::group::{Group, Renaming};
use crate::explore::packed::symmetry::matching::{names_a_node, timer_image, timers_match};
use crate::explore::packed::symmetry::orbits::Orbits;
use crate::explore::packed::tables::Tables;
use crate::explore::packed::templates::ActionKind;
use crate::explore::packed::trace::{StepNumbers, UNCHOSEN};
use crate::explore::packed::values::{Cause, HandlerAnswer, Values};
use crate::explore::threads::Threads;
use crate::lists::{SharedSort, collect_by_insert};
use crate::protocol::cluster::InFlightRef;
use crate::protocol::mailbox::{Envelope, Mailbox};
use crate::protocol::{NodeId, Protocol};
use crate::scenario::invariant::Violation;
use crate::system::search_state::SearchState;
use crate::system::untyped::{AnyScenario, AnyStep, AnyWorld};

/// The images of the interned values under every renaming.
pub(crate) struct ValueImages {
    pub(crate) group: Arc<Group>,
    pub(crate) locals: Orbits,
    pub(crate) letters: Orbits,
    observations: Orbits,
}

impl ValueImages {
    pub(crate) fn bytes(&self) -> usize {
        self.locals.bytes() + self.letters.bytes() + self.observations.bytes()
    }
}

impl Values<'_> {
    fn names(&self) -> &ValueImages {
        self.names.as_ref().expect("symmetry reduction is in use")
    }

    /// Returns the image of a node and its local state under each renaming but the identity, with
    /// that renaming.
    fn renamed(&self, at: usize, local: u32) -> impl Iterator<Item = (usize, u32, u16)> {
        let ValueImages { group, locals, .. } = self.names();
        let by = 1..group.len() as u16;
        by.map(move |by| (group.node(by, at), locals.image(group, at, local, by), by))
    }

    /// Starts the proof in the initial state, where the image of each node's local state is that of
    /// the renamed node.
    pub(crate) fn begin_renaming(
        &mut self,
        tables: &mut Tables,
        group: Group,
        ids: &[u32],
    ) -> Result<(), String> {
        let (group, nodes) = (Arc::new(group), self.places.len());
        let mut forms = CanonicalForms::new(Arc::clone(&group), nodes);
        let mut names = ValueImages {
            group: Arc::clone(&group),
            locals: Orbits::of_nodes(nodes),
            letters: Orbits::of_nodes(nodes),
            observations: Orbits::of_all(),
        };
        // The empty observation and the initial monitors are their own images.
        let same = |id: u32| vec![id; group.len()];
        let fits = names.observations.learn(&group, 0, &same(0)).is_ok()
            && forms.watches.learn(&group, 0, &same(ids[nodes + 1])).is_ok();
        assert!(fits, "the first images contradict nothing");
        for node in 0..nodes {
            let local = |renaming: &Renaming| {
                let to = usize::from(renaming.nodes[node]);
                self.places[to].parts(ids[to]).0
            };
            let images: Vec<u32> = group.renamings().map(local).collect();
            if let Err(by) = names.locals.learn(&group, node, &images) {
                let other = group.node(by, node);
                return Err(format!("n{node} and n{other} start differently"));
            }
            // Of the messages sent at startup, the n-th on a link corresponds to the n-th on the
            // renamed link.
            let letters = |node: usize| {
                let mail = self.places[node].mail(self.places[node].parts(ids[node]).1).envelopes();
                mail.iter().map(|letter| (letter.from.0, letter.message)).collect::<Vec<_>>()
            };
            let here = letters(node);
            for (place, &(from, _)) in here.iter().enumerate() {
                let before = here[..place].iter().filter(|(other, _)| *other == from).count();
                let image = |renaming: &Renaming| {
                    let (to, from) = (renaming.nodes[node], renaming.nodes[usize::from(from)]);
                    let there = letters(to.into());
                    let there = there.into_iter().filter(|(other, _)| *other == from);
                    there.map(|(_, letter)| letter).nth(before)
                };
                let images: Option<Vec<u32>> = group.renamings().map(image).collect();
                let fits = images.is_some_and(|it| names.letters.learn(&group, node, &it).is_ok());
                if !fits {
                    return Err(format!("the initial messages to n{node} are not symmetric"));
                }
            }
        }
        self.names = Some(names);
        tables.forms = Some(forms);
        for (node, &slot) in ids[..nodes].iter().enumerate() {
            self.check_local_symmetric(node, self.places[node].parts(slot).0)?;
            let letters = self.places[node].mail(self.places[node].parts(slot).1).envelopes();
            letters
                .iter()
                .try_for_each(|letter| self.check_waits_symmetric(node, letter.message))?;
        }
        let ledger = ids[nodes];
        self.find_ledgers(tables, ledger)?;
        self.fill_images(tables, &[], Threads::ONE)?;
        let ledgers = &forms_of(tables).ledgers;
        let is_same = |by: u16| ledgers.image(&group, 0, ledger, by) == ledger;
        match (0..group.len() as u16).all(is_same) {
            true => Ok(()),
            false => Err("the clients have already sent different requests".to_string()),
        }
    }

    /// Checks that the timers, clock, liveness and state constraint of a local state are the same
    /// under every renaming.
    fn check_local_symmetric(&self, at: usize, local: u32) -> Result<(), String> {
        let one = self.places[at].local(local);
        let has_names = one.timers.iter().any(|(timer, _)| names_a_node(timer));
        for (to, local, by) in self.renamed(at, local) {
            let other = self.places[to].local(local);
            let same_timers = match has_names {
                true => {
                    timers_match(self.scenario, one, &self.names().group.renaming(by).nodes, other)
                }
                false => one.timers == other.timers,
            };
            if (one.up, one.clock) != (other.up, other.clock) || !same_timers {
                return Err(format!("n{at} sets {:?}, and n{to} {:?}", one.timers, other.timers));
            }
            let includes = |at, node| self.scenario.includes_node(NodeId::at(at), node);
            if includes(at, one) != includes(to, other) {
                return Err(only_one("is outside the state constraint", at, to));
            }
        }
        Ok(())
    }

    /// Checks that a message holds back the same timers under every renaming.
    fn check_waits_symmetric(&self, at: usize, letter: u32) -> Result<(), String> {
        let ValueImages { group, letters, .. } = self.names();
        let awaits = |rule: usize, me: usize, to: usize, letter: u32| {
            let Envelope { from, message } = self.places[to].letter(letter);
            let flight = InFlightRef { from: *from, to: NodeId::at(to), message };
            self.scenario.awaits(rule, NodeId::at(me), &flight)
        };
        let nodes = self.places.len();
        let rules = 0..self.scenario.patience.len();
        for (rule, me) in rules.flat_map(|rule| (0..nodes).map(move |me| (rule, me))) {
            let here = awaits(rule, me, at, letter);
            for by in 1..group.len() as u16 {
                let other = group.node(by, me);
                let image = letters.image(group, at, letter, by);
                if awaits(rule, other, group.node(by, at), image) != here {
                    return Err(only_one("sets a timer that waits for a message", me, other));
                }
            }
        }
        Ok(())
    }

    /// Returns what a cause in a local state becomes under a renaming.
    fn cause_renamed(&self, at: usize, local: u32, cause: &Cause, by: u16) -> Cause {
        let ValueImages { group, locals, letters, .. } = self.names();
        match cause {
            Cause::Letter(letter) => Cause::Letter(letters.image(group, at, *letter, by)),
            Cause::Input(input) => {
                Cause::Input(input_renamed(self.scenario, group.renaming(by), *input))
            }
            Cause::Timer(timer) if by > 0 => {
                let there =
                    self.places[group.node(by, at)].local(locals.image(group, at, local, by));
                let image = timer_image(timer, &group.renaming(by).nodes, there);
                Cause::Timer(
                    there.timers[image.expect("`check_local_symmetric` matched the timers")]
                        .0
                        .clone(),
                )
            }
            same @ (Cause::Timer(_) | Cause::Other(_)) => same.clone(),
        }
    }

    /// Returns the image of a handler call under each renaming, or none without symmetry reduction.
    pub(crate) fn calls_under_renamings(&mut self, (at, local, cause): Call) -> Vec<Call> {
        let mut calls = Vec::new();
        for by in 0..self.names.as_ref().map_or(0, |names| names.group.len() as u16) {
            let ValueImages { group, locals, .. } = self.names();
            let (to, there) = (group.node(by, at), locals.image(group, at, local, by));
            let renamed = self.cause_renamed(at, local, &self.calls[at].causes[cause], by);
            calls.push((to, there, self.calls[to].causes.number_of(renamed)));
        }
        calls
    }

    /// Learns the images of a handler's results from its cached calls under each renaming.
    pub(crate) fn learn_from_calls(&mut self, calls: &[Call]) -> Result<(), String> {
        let (group, (at, local, cause)) = (Arc::clone(&self.names().group), calls[0]);
        // By renaming: the node called, and the index of its first result.
        let mut asked = Vec::with_capacity(group.len());
        let (_, count) = self.calls[at].results(local, cause);
        for &(to, there, renamed) in calls {
            let (first, other_count) = self.calls[to].results(there, renamed);
            if other_count != count {
                return Err(self.differs_there(at, local, cause, to, "it has other choices"));
            }
            asked.push((to, first));
        }
        let partners = (count > 1).then(|| self.pair_answers(&group, &asked, count));
        for nth in 0..count {
            let partner = |by: usize| partners.as_ref().map_or(nth, |it| it[by][nth as usize]);
            let answers = asked.iter().enumerate();
            let answers: Vec<_> =
                answers.map(|(by, (to, first))| (*to, first + partner(by))).collect();
            let learned = self.learn_from(&group, at, &answers);
            learned.map_err(|(by, how)| {
                self.differs_there(at, local, cause, group.node(by, at), how)
            })?;
            let HandlerAnswer { local, sent, .. } = &self.calls[at].answers[answers[0].1 as usize];
            self.check_local_symmetric(at, *local)?;
            sent.iter()
                .try_for_each(|(to, letter)| self.check_waits_symmetric(*to as usize, *letter))?;
        }
        Ok(())
    }

    /// Describes a handler call whose renamed call at node `other` has a different result.
    fn differs_there(&self, at: usize, local: u32, cause: u32, other: usize, how: &str) -> String {
        let (step, before) = (self.seen_step(NodeId::at(at), cause), self.places[at].local(local));
        let who = match other == at {
            true => format!("n{at} behaves differently if other nodes are exchanged,"),
            false => format!("n{other} does not behave like n{at}"),
        };
        format!("{who} after `{step}` in {:?}: {how}", before.state)
    }

    /// Learns images from one result under every renaming. The error has the renaming that
    /// contradicts known images, and the difference.
    fn learn_from(
        &mut self,
        group: &Group,
        at: usize,
        answers: &[(usize, u32)],
    ) -> Result<(), (u16, &'static str)> {
        let answer = |(to, number): &(usize, u32)| &self.calls[*to].answers[*number as usize];
        let answers: Vec<&HandlerAnswer> = answers.iter().map(answer).collect();
        for (by, other) in (0..).zip(&answers) {
            if other.note != answers[0].note || other.panicked() != answers[0].panicked() {
                return Err((by, "it reaches other goals, or panics"));
            }
        }
        let locals: Vec<u32> = answers.iter().map(|answer| answer.local).collect();
        let observed: Vec<u32> = answers.iter().map(|answer| answer.observed).collect();
        // For each message, by receiver and in the order sent: its image under every renaming.
        let mut letters: Vec<(usize, Vec<u32>)> = Vec::new();
        for to in 0..self.places.len() {
            let sent = |by: usize| {
                let to = group.node(by as u16, to) as u32;
                let sent = answers[by].sent.iter();
                sent.filter(move |(other, _)| *other == to).map(|(_, letter)| *letter)
            };
            let count = sent(0).count();
            if let Some(by) = (0..group.len()).find(|by| sent(*by).count() != count) {
                return Err((by as u16, "it sends to other nodes"));
            }
            let all: Vec<Vec<u32>> = (0..group.len()).map(|by| sent(by).collect()).collect();
            letters.extend((0..count).map(|place| (to, all.iter().map(|it| it[place]).collect())));
        }
        let names = self.names.as_mut().expect("symmetry reduction is in use");
        let fits = names.locals.learn(group, at, &locals);
        fits.map_err(|by| (by, "it reaches another state"))?;
        for (to, images) in &letters {
            let fits = names.letters.learn(group, *to, images);
            fits.map_err(|by| (by, "it sends other messages"))?;
        }
        let fits = names.observations.learn(group, 0, &observed);
        fits.map_err(|by| (by, "monitors observe something else"))
    }

    /// Returns the image of a pair of monitors and an observation under each renaming, or none
    /// without symmetry reduction.
    pub(crate) fn observations_under_renamings(
        &self,
        tables: &Tables,
        (watches, observed): (u32, u32),
    ) -> Vec<(u32, u32)> {
        let (Some(names), Some(forms)) = (&self.names, &tables.forms) else { return Vec::new() };
        let image = |orbits: &Orbits, id, by| orbits.image(&names.group, 0, id, by);
        let pair =
            |by| (image(&forms.watches, watches, by), image(&names.observations, observed, by));
        (0..names.group.len() as u16).map(pair).collect()
    }

    /// Learns the images of monitors from the cached results of an observation under each renaming.
    pub(crate) fn learn_from_observations(
        &self,
        tables: &mut Tables,
        pairs: &[(u32, u32)],
    ) -> Result<(), String> {
        let group = &self.names().group;
        let after = |pair: &(u32, u32)| tables.observations.get(pair.0, pair.1);
        let images: Vec<u32> = pairs.iter().map(|it| after(it).expect("it is cached")).collect();
        let breaks = |image: u32| tables.broken[image as usize];
        let other = images.iter().position(|image| breaks(*image) != breaks(images[0]));
        let learned = forms_of(tables).watches.learn(group, 0, &images);
        match other.or(learned.err().map(usize::from)) {
            None => Ok(()),
            Some(other) => Err(format!(
                "the monitors are {:?}, but {:?} if nodes are exchanged",
                self.watches[images[0]], self.watches[images[other]]
            )),
        }
    }

    /// Computes the images of a budget usage under all renamings, which permute the clients.
    pub(crate) fn find_ledgers(&mut self, tables: &mut Tables, ledger: u32) -> Result<(), String> {
        if forms_of(tables).ledgers.knows(0, ledger) {
            return Ok(());
        }
        let group = Arc::clone(&self.names().group);
        let mut images = Vec::with_capacity(group.len());
        for renaming in group.renamings() {
            let (spent, panicked) = self.ledgers[ledger].clone();
            let mut renamed = (*spent).clone();
            for (&to, given) in renaming.lanes.iter().zip(&spent.lanes) {
                renamed.lanes[usize::from(to)] = *given;
            }
            let who = |node: NodeId| NodeId(renaming.nodes[node.index()]);
            let panicked = panicked.map(|(node, why)| (who(node), why));
            images.push(self.ledger(tables, Arc::new(renamed), panicked));
        }
        let learned = forms_of(tables).ledgers.learn(&group, 0, &images);
        learned.map_err(|_| "the clients are not symmetric".to_string())
    }

    /// Checks that `accepts` gives the same result under every renaming.
    pub(crate) fn check_accepts_symmetric(
        &self,
        at: usize,
        local: u32,
        input: u32,
        accepts: bool,
    ) -> Result<(), String> {
        let Some(ValueImages { group, .. }) = &self.names else { return Ok(()) };
        for (to, local, by) in self.renamed(at, local) {
            let input = input_renamed(self.scenario, group.renaming(by), input);
            let (node, (_, _, asked)) =
                (self.places[to].local(local), &self.inputs[input as usize]);
            if node.accepts(&self.scenario.protocol, NodeId::at(to), asked) != accepts {
                return Err(only_one(&format!("accepts {asked:?}"), at, to));
            }
        }
        Ok(())
    }

    /// Checks that `defers` gives the same result under every renaming.
    pub(crate) fn check_defers_symmetric(
        &self,
        at: usize,
        local: u32,
        letter: u32,
        takes: bool,
    ) -> Result<(), String> {
        let Some(ValueImages { group, letters, .. }) = &self.names else { return Ok(()) };
        for (to, local, by) in self.renamed(at, local) {
            let letter = letters.image(group, at, letter, by);
            let place = &self.places[to];
            if place.takes(self.scenario, place.local(local), letter) != takes {
                return Err(only_one("defers a message (Protocol::defers)", at, to));
            }
        }
        Ok(())
    }

    /// Checks that `ignores` gives the same result under every renaming, for each discarded message
    /// in every local state. Also marks the images as discarded, so that
    /// [`obsolete_messages`](crate::explore::packed::obsolete_messages) proves the claim at every
    /// node.
    pub(crate) fn check_ignores_symmetric(&mut self) -> Result<(), String> {
        let Some(ValueImages { group, letters, .. }) = &self.names else { return Ok(()) };
        let ignores = |at: usize, local: u32, letter: u32| {
            let (place, protocol) = (&self.places[at], &self.scenario.protocol);
            let letter = place.letter(letter);
            let state = &place.local(local).state;
            protocol.ignores(NodeId::at(at), state, letter.from, &letter.message)
        };
        let mut discarded = Vec::new();
        for (at, place) in self.places.iter().enumerate() {
            // A message that was already obsolete in the initial state has no images.
            for &letter in place.discarded.iter().filter(|it| letters.knows(at, **it)) {
                let image = |by: u16| letters.image(group, at, letter, by);
                for local in 0..place.locals.len() as u32 {
                    let here = ignores(at, local, letter);
                    let mut others = self.renamed(at, local);
                    if let Some((to, ..)) =
                        others.find(|&(to, local, by)| ignores(to, local, image(by)) != here)
                    {
                        return Err(only_one("ignores a message (Protocol::ignores)", at, to));
                    }
                }
                discarded.extend((1..group.len() as u16).map(|by| (group.node(by, at), image(by))));
            }
        }
        for (to, letter) in discarded {
            self.places[to].discarded.number_of(letter);
        }
        Ok(())
    }

    /// Checks that a state violates the same invariants and reaches the same goals under every
    /// renaming.
    pub(crate) fn check_invariants_symmetric(
        &self,
        ids: &[u32],
        node: usize,
        goals: &[usize],
        (broken, reached): &(Vec<Violation>, Vec<usize>),
    ) -> Result<(), String> {
        let Some(ValueImages { group, .. }) = &self.names else { return Ok(()) };
        for by in 1..group.len() as u16 {
            let there = self.situation_renamed(ids, by);
            let (others, also) = self.judge(&there, group.node(by, node), goals);
            let names = |found: &[Violation]| {
                collect_by_insert(found.iter().map(|it| it.invariant.clone()))
            };
            let (one, other): (BTreeSet<String>, BTreeSet<String>) =
                (names(broken), names(&others));
            if let Some(invariant) = one.symmetric_difference(&other).next() {
                return Err(format!(
                    "`{invariant}` is not symmetric: its result changes if nodes are exchanged"
                ));
            }
            if also != *reached {
                return Err("a goal is not symmetric: its result changes if nodes are exchanged"
                    .to_string());
            }
        }
        Ok(())
    }

    /// Returns a state with its nodes and messages renamed. The monitors are unchanged.
    fn situation_renamed(&self, ids: &[u32], by: u16) -> SearchState {
        let world = self.world_renamed(&ids[..self.places.len()], by, self.judges_mail);
        SearchState { world, ..self.situation(ids, false) }
    }

    /// Returns the renamed nodes of these slots, and their messages in flight if `with_messages` is
    /// set.
    fn world_renamed(&self, slots: &[u32], by: u16, with_messages: bool) -> AnyWorld {
        let (ValueImages { group, locals, letters, .. }, links) =
            (self.names(), self.scenario.links);
        let from = |to: usize| group.node(group.inverse(by), to);
        let parts = |to: usize| self.places[from(to)].parts(slots[from(to)]);
        let node = |to: usize| {
            let local = locals.image(group, from(to), parts(to).0, by);
            self.places[to].local(local).clone()
        };
        let mail = |to: usize| {
            let mut renamed = Mailbox::default();
            for letter in self.places[from(to)].mail(parts(to).1).envelopes() {
                let letter = letters.image(group, from(to), letter.message, by);
                let Envelope { from, message } = self.places[to].letter(letter);
                renamed.insert(links, *from, message.clone());
            }
            Arc::new(renamed)
        };
        let all = 0..slots.len();
        let mail = if with_messages { all.clone().map(mail).collect() } else { Vec::new() };
        AnyWorld { nodes: all.map(node).collect(), mail }
    }

    /// Evaluates a predicate on a global state, and on its image under every renaming. The
    /// predicate also receives the renaming.
    ///
    /// # Errors
    /// Fails if the results differ. The message names the predicate as `looks`.
    pub(crate) fn evaluate_under_renamings(
        &self,
        looks: &str,
        world: &AnyWorld,
        slots: &[u32],
        with_messages: bool,
        is_so: impl Fn(Option<&Renaming>, &AnyWorld) -> bool,
    ) -> Result<bool, String> {
        let here = is_so(None, world);
        let Some(ValueImages { group, .. }) = &self.names else { return Ok(here) };
        for by in 1..group.len() as u16 {
            let other = self.world_renamed(slots, by, with_messages);
            if is_so(Some(group.renaming(by)), &other) != here {
                return Err(format!("{looks} depends on the names of nodes"));
            }
        }
        Ok(here)
    }

    /// Converts a step from ids to values, with the node names that it has in the trace.
    pub(crate) fn step_renamed(&self, step: StepNumbers) -> AnyStep {
        let whole = self.step(step);
        let Some(ValueImages { group, letters, .. }) = self.names.as_ref().filter(|_| step.by > 0)
        else {
            return whole;
        };
        let (at, to) = (step.node, group.node(step.by, step.node));
        let kind = ActionKind::of(step.action);
        if let ActionKind::Letter(fate, letter) = kind
            && kind.is_link_fault()
        {
            let letter = self.places[to].letter(letters.image(group, at, letter, step.by));
            return AnyStep::new(NodeId::at(to), fate.to_act(letter.from, letter.message.clone()));
        }
        let cause = self.cause_of(at, kind).expect("it calls a handler");
        let (local, _) = self.places[at].parts(step.slot);
        let renamed = self.cause_renamed(at, local, &cause, step.by);
        let number =
            self.calls[to].causes.find(&renamed).expect("it was called under every renaming");
        let mut there = self.seen_step(NodeId::at(to), number);
        if step.nth != UNCHOSEN {
            // The corresponding result may have other choices under the renaming.
            let answer = &self.known_answers(at, local, &cause)[step.nth as usize];
            let local = self.names().locals.image(group, at, local, step.by);
            let others = self.known_answers(to, local, &renamed);
            let mut others = [&others[step.nth as usize]].into_iter().chain(others);
            let image = others.find(|other| self.is_image(at, answer, step.by, other));
            there.choices = image.expect("the proof paired the answers").choices.to_vec();
        }
        there
    }

    /// Returns the results of a cached handler call.
    fn known_answers(&self, at: usize, local: u32, cause: &Cause) -> &[HandlerAnswer] {
        let calls = &self.calls[at];
        let known = calls.causes.find(cause).and_then(|cause| calls.known.get(local, cause));
        let (first, count) =
            calls.ranges[known.expect("it was called under every renaming") as usize];
        &calls.answers[first as usize..][..count as usize]
    }

    /// Returns whether `other` is the image of a result of the node `at` under a renaming.
    fn is_image(&self, at: usize, answer: &HandlerAnswer, by: u16, other: &HandlerAnswer) -> bool {
        let ValueImages { group, locals, letters, observations, .. } = self.names();
        let image = |&(to, letter): &(u32, u32)| {
            (group.node(by, to as usize) as u32, letters.image(group, to as usize, letter, by))
        };
        let mut sent: [Vec<_>; 2] = [answer.sent.iter().map(image).collect(), other.sent.to_vec()];
        sent.iter_mut().for_each(|sent| sent.shared_sort_by_key(|(to, _)| *to));
        locals.image(group, at, answer.local, by) == other.local
            && observations.image(group, 0, answer.observed, by) == other.observed
            && (answer.note, answer.panicked()) == (other.note, other.panicked())
            && sent[0] == sent[1]
    }
}

fn forms_of(tables: &mut Tables) -> &mut CanonicalForms {
    tables.forms.as_mut().expect("symmetry reduction is in use")
}

/// Returns the corresponding input of the renamed client.
pub(crate) fn input_renamed(scenario: &AnyScenario, renaming: &Renaming, input: u32) -> u32 {
    let first = |lane: usize| -> u32 {
        scenario.lanes[..lane].iter().map(|lane| lane.inputs.len() as u32).sum()
    };
    let lane = (0..scenario.lanes.len()).rev().find(|lane| first(*lane) <= input);
    let lane = lane.expect("an input of some client");
    first(renaming.lanes[lane].into()) + input - first(lane)
}

/// Describes something that only one of two nodes does, or that one node does only until others are
/// renamed.
pub(super) fn only_one(does: &str, one: usize, other: usize) -> String {
    match one == other {
        true => format!("n{one} {does}, but not if other nodes are exchanged"),
        false => format!("of n{one} and n{other} only one {does}"),
    }
}
