//! Handlers, monitors and invariants, asked by all names.
//!
//! Nobody writes down how a state is renamed. If node n0 came from a state to the next by the answer to a
//! question, then the next one, renamed, is what n1 comes to by the answer to the renamed question. So each
//! handler is called by all names, which takes no more calls than to search all states. The answers say
//! what states and messages become by other names. And they are the proof: whatever is reached in two ways
//! must have been renamed alike. Where it is not, the proof has failed, and the search ends with an
//! error that says where. That is no evidence that nodes differ: see [`asymmetry`](super::asymmetry).

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::explore::packed::interned::Interned;
use crate::explore::packed::rows::Rows;
use crate::explore::packed::symmetry::group::{Group, Renaming};
use crate::explore::packed::symmetry::least_forms::LeastForms;
use crate::explore::packed::symmetry::matching::{names_a_node, timer_image, timers_match};
use crate::explore::packed::symmetry::orbits::Orbits;
use crate::explore::packed::tables::Tables;
use crate::explore::packed::trace::{StepNumbers, UNCHOSEN};
use crate::explore::packed::values::{ActionKind, Cause, HandlerAnswer, Values};
use crate::protocol::cluster::Flight;
use crate::protocol::mail::{Letter, Links, Mailbox};
use crate::protocol::{NodeId, Protocol};
use crate::scenario::invariant::Violation;
use crate::system::situation::{MailFate, Situation};
use crate::system::untyped::{AnyScenario, AnyStep, AnyWorld};

/// What the values behind the numbers become by other names.
pub(crate) struct OtherNames {
    pub(crate) group: Arc<Group>,
    pub(crate) locals: Orbits,
    pub(crate) letters: Orbits,
    observations: Orbits,
    /// Kinds of slots, by their least form: node, local state, letters.
    kinds: Interned<Vec<u32>>,
    /// By node: the local states and letters of which it was compared whether the one takes the other.
    taken: Vec<Rows>,
}

impl OtherNames {
    pub(crate) fn bytes(&self) -> usize {
        let taken = self.taken.iter().map(Rows::bytes).sum::<usize>();
        let kinds = self.kinds.iter().map(|form| 32 + form.len() * 4).sum::<usize>();
        self.locals.bytes() + self.letters.bytes() + self.observations.bytes() + taken + kinds
    }
}

impl Values<'_> {
    fn names(&self) -> &OtherNames {
        self.names.as_ref().expect("nodes have other names")
    }

    /// A node as it is here, and by each other name: who it is then, in which local state, and by which renaming.
    fn renamed(&self, at: usize, local: u32) -> impl Iterator<Item = (usize, u32, u16)> {
        let OtherNames { group, locals, .. } = self.names();
        let by = 1..group.len() as u16;
        by.map(move |by| (group.node(by, at), locals.image(group, at, local, by), by))
    }

    /// Begins with the first state: what a node is there, each other is by its name.
    pub(crate) fn begin_renaming(
        &mut self,
        tables: &mut Tables,
        group: Group,
        ids: &[u32],
    ) -> Result<(), String> {
        let (group, nodes) = (Arc::new(group), self.places.len());
        let mut forms = LeastForms::new(Arc::clone(&group), nodes);
        let mut names = OtherNames {
            group: Arc::clone(&group),
            locals: Orbits::of_nodes(nodes),
            letters: Orbits::of_nodes(nodes),
            observations: Orbits::of_all(),
            kinds: Interned::default(),
            taken: (0..nodes).map(|_| Rows::default()).collect(),
        };
        // Nothing observed stays nothing, and monitors begin alike.
        let same = |id: u32| vec![id; group.len()];
        let fits = names.observations.learn(&group, 0, &same(0)).is_ok()
            && forms.watches.learn(&group, 0, &same(ids[nodes + 1])).is_ok();
        assert!(fits, "what is first does not contradict anything");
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
            // What was sent as nodes started: the n-th letter from one node to another is the n-th one.
            let letters = |node: usize| {
                let mail = self.places[node].mail(self.places[node].parts(ids[node]).1).letters();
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
                    return Err(format!("the first mail of n{node} tells others apart"));
                }
            }
        }
        self.names = Some(names);
        tables.forms = Some(forms);
        for (node, &slot) in ids[..nodes].iter().enumerate() {
            self.look_alike(node, self.places[node].parts(slot).0)?;
            let letters = self.places[node].mail(self.places[node].parts(slot).1).letters();
            letters.iter().try_for_each(|letter| self.await_alike(node, letter.message))?;
        }
        let ledger = ids[nodes];
        self.find_ledgers(tables, ledger)?;
        let ledgers = &forms_of(tables).ledgers;
        let is_same = |by: u16| ledgers.image(&group, 0, ledger, by) == ledger;
        match (0..group.len() as u16).all(is_same) {
            true => Ok(()),
            false => Err("clients have asked for different things before".to_string()),
        }
    }

    /// Whether what the engine itself sees of a local state is the same by any name.
    fn look_alike(&self, at: usize, local: u32) -> Result<(), String> {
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
                return Err(only_one("is past the boundary", at, to));
            }
        }
        Ok(())
    }

    /// Whether the same timers wait for a letter by any name.
    fn await_alike(&self, at: usize, letter: u32) -> Result<(), String> {
        let OtherNames { group, letters, .. } = self.names();
        let awaits = |rule: usize, me: usize, to: usize, letter: u32| {
            let Letter { from, message } = self.places[to].letter(letter);
            let flight = Flight { from: *from, to: NodeId::at(to), message };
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
        let OtherNames { group, locals, letters, .. } = self.names();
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
                    there.timers[image.expect("`look_alike` matched the timers")].0.clone(),
                )
            }
            same @ (Cause::Timer(_) | Cause::Other(_)) => same.clone(),
        }
    }

    /// Calls a handler by all names, and learns from the answers what they become.
    pub(crate) fn ask_by_all_names(
        &mut self,
        tables: &mut Tables,
        at: usize,
        local: u32,
        cause: u32,
    ) -> Result<(), String> {
        let group = Arc::clone(&self.names().group);
        // By renaming: the node asked, and where its answers begin.
        let mut asked = Vec::with_capacity(group.len());
        let (_, count) = self.answers_of(tables, at, local, cause);
        for by in 0..group.len() as u16 {
            let to = group.node(by, at);
            let renamed = self.cause_renamed(at, local, &self.calls[at].causes[cause], by);
            let renamed = self.calls[to].causes.number_of(renamed);
            let there = self.names().locals.image(&group, at, local, by);
            let (first, other_count) = self.answers_of(tables, to, there, renamed);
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
            self.look_alike(at, *local)?;
            sent.iter().try_for_each(|(to, letter)| self.await_alike(*to as usize, *letter))?;
        }
        Ok(())
    }

    /// After the same, one node does not do what the other does.
    fn differs_there(&self, at: usize, local: u32, cause: u32, other: usize, how: &str) -> String {
        let (step, before) = (self.seen_step(NodeId::at(at), cause), self.places[at].local(local));
        let who = match other == at {
            true => format!("n{at} answers otherwise if others exchange names,"),
            false => format!("n{other} does not answer as n{at} does"),
        };
        format!("{who} after `{step}` in {:?}: {how}", before.state)
    }

    /// Learns from one answer, given by all names, what its parts become; or by which name it does not fit, and
    /// how.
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
        // By receiver: its letters by all names, each in the place in which it was sent.
        let mut letters: Vec<(usize, Vec<u32>)> = Vec::new();
        for to in 0..self.places.len() {
            let sent = |by: usize| {
                let to = group.node(by as u16, to) as u32;
                let sent = answers[by].sent.iter();
                sent.filter(move |(other, _)| *other == to).map(|(_, letter)| *letter)
            };
            let count = sent(0).count();
            if let Some(by) = (0..group.len()).find(|by| sent(*by).count() != count) {
                return Err((by as u16, "it sends to others"));
            }
            let all: Vec<Vec<u32>> = (0..group.len()).map(|by| sent(by).collect()).collect();
            letters.extend((0..count).map(|place| (to, all.iter().map(|it| it[place]).collect())));
        }
        let names = self.names.as_mut().expect("nodes have other names");
        let fits = names.locals.learn(group, at, &locals);
        fits.map_err(|by| (by, "it comes to another state"))?;
        for (to, images) in &letters {
            let fits = names.letters.learn(group, *to, images);
            fits.map_err(|by| (by, "it sends other messages"))?;
        }
        let fits = names.observations.learn(group, 0, &observed);
        fits.map_err(|by| (by, "monitors see something else"))
    }

    /// What monitors become by an observation, by all names.
    pub(crate) fn see_by_all_names(
        &mut self,
        tables: &mut Tables,
        watches: u32,
        observed: u32,
    ) -> Result<(), String> {
        let group = Arc::clone(&self.names().group);
        let mut images = Vec::with_capacity(group.len());
        for by in 0..group.len() as u16 {
            let observed = self.names().observations.image(&group, 0, observed, by);
            let watches = forms_of(tables).watches.image(&group, 0, watches, by);
            images.push(self.seen_from(tables, watches, observed));
        }
        let breaks = |image: u32| tables.broken[image as usize];
        let other = images.iter().position(|image| breaks(*image) != breaks(images[0]));
        let learned = forms_of(tables).watches.learn(&group, 0, &images);
        match other.or(learned.err().map(usize::from)) {
            None => Ok(()),
            Some(other) => Err(format!(
                "an invariant remembers {:?}, and by other names {:?}",
                self.watches[images[0]], self.watches[images[other]]
            )),
        }
    }

    /// The kind of a slot: the number of the least form that it can be renamed to.
    pub(crate) fn find_kind(&mut self, tables: &mut Tables, at: usize, slot: u32) {
        let (local, mail) = self.places[at].parts(slot);
        let OtherNames { group, locals, letters, .. } = self.names();
        let mut least: Vec<u32> = Vec::new();
        for by in 0..group.len() as u16 {
            let to = group.node(by, at);
            let mut form = vec![to as u32, locals.image(group, at, local, by)];
            if !least.is_empty() && form[..] > least[..2] {
                continue;
            }
            let mail = self.places[at].mail(mail).letters().iter();
            form.extend(mail.map(|letter| letters.image(group, at, letter.message, by)));
            match self.scenario.links {
                // From each sender in its order.
                Links::Fifo => form[2..].sort_by_key(|letter| self.places[to].letter(*letter).from),
                Links::Unordered | Links::Set => form[2..].sort_unstable(),
            }
            if least.is_empty() || form < least {
                least = form;
            }
        }
        let kind = self.names.as_mut().expect("nodes have other names").kinds.number_of(least);
        forms_of(tables).set_kind(at, slot, kind);
    }

    /// What a slot becomes by a renaming.
    pub(crate) fn find_image(
        &mut self,
        tables: &mut Tables,
        at: usize,
        slot: u32,
        by: u16,
    ) -> Result<(), String> {
        if forms_of(tables).kind(at, slot).is_err() {
            self.find_kind(tables, at, slot);
        }
        let (local, mail) = self.places[at].parts(slot);
        let OtherNames { group, locals, letters, .. } = self.names();
        let (group, to) = (Arc::clone(group), group.node(by, at));
        let mut renamed = Mailbox::default();
        for letter in self.places[at].mail(mail).letters() {
            let letter = letters.image(&group, at, letter.message, by);
            renamed.put(self.scenario.links, self.places[to].letter(letter).from, letter);
        }
        let local = locals.image(&group, at, local, by);
        let mail = self.places[to].known_mail(self.scenario, renamed);
        let image = self.places[to].slot_of(self.scenario, &mut tables.places[to], local, mail);
        if self.places[to].parts(image) != (local, mail) {
            return Err(only_one("ignores a message (Protocol::ignores)", at, to));
        }
        let forms = forms_of(tables);
        let kind = forms.kind(at, slot).expect("it was found");
        forms.set_kind(to, image, kind);
        forms.set_image(at, slot, by, image);
        forms.set_image(to, image, group.inverse(by), slot);
        Ok(())
    }

    /// What a ledger becomes by all names: clients take each other's places.
    pub(crate) fn find_ledgers(&mut self, tables: &mut Tables, ledger: u32) -> Result<(), String> {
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
        learned.map_err(|_| "clients are not interchangeable".to_string())
    }

    /// Whether a node accepts an input as each other does by its name.
    pub(crate) fn accept_alike(
        &self,
        at: usize,
        local: u32,
        input: u32,
        accepts: bool,
    ) -> Result<(), String> {
        let Some(OtherNames { group, .. }) = &self.names else { return Ok(()) };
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

    /// Whether a node takes a letter, or defers it, as each other does by its name.
    pub(crate) fn take_alike(
        &mut self,
        at: usize,
        local: u32,
        letter: u32,
        takes: bool,
    ) -> Result<(), String> {
        let Some(names) = &mut self.names else { return Ok(()) };
        if names.taken[at].get(local, letter).is_some() {
            return Ok(());
        }
        names.taken[at].put(local, letter, u32::from(takes));
        let OtherNames { group, letters, .. } = self.names();
        for (to, local, by) in self.renamed(at, local) {
            let letter = letters.image(group, at, letter, by);
            let place = &self.places[to];
            if place.takes(self.scenario, place.local(local), letter) != takes {
                return Err(only_one("defers a message (Protocol::defers)", at, to));
            }
        }
        Ok(())
    }

    /// Whether what was forgotten as dead is claimed dead by all names, in every local state; and sees to it that the
    /// proof asks each node. See [`dead`](crate::explore::packed::dead).
    pub(crate) fn ignore_alike(&mut self) -> Result<(), String> {
        let Some(OtherNames { group, letters, .. }) = &self.names else { return Ok(()) };
        let ignores = |at: usize, local: u32, letter: u32| {
            let (place, protocol) = (&self.places[at], &self.scenario.protocol);
            let letter = place.letter(letter);
            let state = &place.local(local).state;
            protocol.ignores(NodeId::at(at), state, letter.from, &letter.message)
        };
        let mut forgotten = Vec::new();
        for (at, place) in self.places.iter().enumerate() {
            // What was dead as the search began has no other name: nobody else had such mail.
            for &letter in place.forgotten.iter().filter(|it| letters.knows(at, **it)) {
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
                forgotten.extend((1..group.len() as u16).map(|by| (group.node(by, at), image(by))));
            }
        }
        for (to, letter) in forgotten {
            self.places[to].forgotten.number_of(letter);
        }
        Ok(())
    }

    /// Asks the invariants and goals of a state by all names: what was seen must be seen by each.
    pub(crate) fn judge_alike(
        &self,
        ids: &[u32],
        node: usize,
        goals: &[usize],
        (broken, reached): &(Vec<Violation>, Vec<usize>),
    ) -> Result<(), String> {
        let Some(OtherNames { group, .. }) = &self.names else { return Ok(()) };
        for by in 1..group.len() as u16 {
            let there = self.situation_renamed(ids, by);
            let (others, also) = self.judge(&there, group.node(by, node), goals);
            let names = |found: &[Violation]| found.iter().map(|it| it.invariant.clone()).collect();
            let (one, other): (BTreeSet<String>, BTreeSet<String>) =
                (names(broken), names(&others));
            if let Some(invariant) = one.symmetric_difference(&other).next() {
                return Err(format!("`{invariant}` holds by some names, and not by all"));
            }
            if also != *reached {
                return Err("a goal is reached by some names, and not by all".to_string());
            }
        }
        Ok(())
    }

    /// A situation by other names; what monitors remember stays.
    fn situation_renamed(&self, ids: &[u32], by: u16) -> Situation {
        let world = self.world_renamed(&ids[..self.places.len()], by, self.judges_mail);
        Situation { world, ..self.situation(ids, false) }
    }

    /// The nodes in these slots by other names, and their mail if it is asked for.
    fn world_renamed(&self, slots: &[u32], by: u16, with_mail: bool) -> AnyWorld {
        let (OtherNames { group, locals, letters, .. }, links) =
            (self.names(), self.scenario.links);
        let from = |to: usize| group.node(group.inverse(by), to);
        let parts = |to: usize| self.places[from(to)].parts(slots[from(to)]);
        let node = |to: usize| {
            let local = locals.image(group, from(to), parts(to).0, by);
            self.places[to].local(local).clone()
        };
        let mail = |to: usize| {
            let mut renamed = Mailbox::default();
            for letter in self.places[from(to)].mail(parts(to).1).letters() {
                let letter = letters.image(group, from(to), letter.message, by);
                let Letter { from, message } = self.places[to].letter(letter);
                renamed.put(links, *from, message.clone());
            }
            Arc::new(renamed)
        };
        let all = 0..slots.len();
        let mail = if with_mail { all.clone().map(mail).collect() } else { Vec::new() };
        AnyWorld { nodes: all.map(node).collect(), mail }
    }

    /// What is so of a world, which must be so by all names: the function is told by which, and shown the world.
    ///
    /// # Errors
    /// It is not, and what looked at the world.
    pub(crate) fn same_by_all_names(
        &self,
        looks: &str,
        world: &AnyWorld,
        slots: &[u32],
        with_mail: bool,
        is_so: impl Fn(Option<&Renaming>, &AnyWorld) -> bool,
    ) -> Result<bool, String> {
        let here = is_so(None, world);
        let Some(OtherNames { group, .. }) = &self.names else { return Ok(here) };
        for by in 1..group.len() as u16 {
            let other = self.world_renamed(slots, by, with_mail);
            if is_so(Some(group.renaming(by)), &other) != here {
                return Err(format!("{looks} tells nodes apart by their names"));
            }
        }
        Ok(here)
    }

    /// The step that numbers stand for, by the names by which it happened.
    pub(crate) fn step_renamed(&self, step: StepNumbers) -> AnyStep {
        let whole = self.step(step);
        let Some(OtherNames { group, letters, .. }) = self.names.as_ref().filter(|_| step.by > 0)
        else {
            return whole;
        };
        let (at, to) = (step.node, group.node(step.by, step.node));
        let cause = match self.calls[at].actions[step.action as usize] {
            ActionKind::Letter(MailFate::Deliver, letter) => Cause::Letter(letter),
            ActionKind::Letter(fate, letter) => {
                let letter = self.places[to].letter(letters.image(group, at, letter, step.by));
                return AnyStep::new(NodeId::at(to), fate.of(letter.from, letter.message.clone()));
            }
            ActionKind::Call(cause) => self.calls[at].causes[cause].clone(),
        };
        let (local, _) = self.places[at].parts(step.slot);
        let renamed = self.cause_renamed(at, local, &cause, step.by);
        let number = self.calls[to].causes.find(&renamed).expect("it was called by all names");
        let mut there = self.seen_step(NodeId::at(to), number);
        if step.nth != UNCHOSEN {
            // The same answer may take other choices under another name.
            let answer = &self.known_answers(at, local, &cause)[step.nth as usize];
            let local = self.names().locals.image(group, at, local, step.by);
            let others = self.known_answers(to, local, &renamed);
            let mut others = [&others[step.nth as usize]].into_iter().chain(others);
            let image = others.find(|other| self.is_image(at, answer, step.by, other));
            there.choices = image.expect("the proof paired the answers").choices.to_vec();
        }
        there
    }

    /// The answers of a handler call that has been made.
    fn known_answers(&self, at: usize, local: u32, cause: &Cause) -> &[HandlerAnswer] {
        let calls = &self.calls[at];
        let known = calls.causes.find(cause).and_then(|cause| calls.known.get(local, cause));
        let (first, count) = calls.ranges[known.expect("it was called by all names") as usize];
        &calls.answers[first as usize..][..count as usize]
    }

    /// Returns whether `other` is what an answer of the node `at` becomes under a renaming.
    fn is_image(&self, at: usize, answer: &HandlerAnswer, by: u16, other: &HandlerAnswer) -> bool {
        let OtherNames { group, locals, letters, observations, .. } = self.names();
        let image = |&(to, letter): &(u32, u32)| {
            (group.node(by, to as usize) as u32, letters.image(group, to as usize, letter, by))
        };
        let mut sent: [Vec<_>; 2] = [answer.sent.iter().map(image).collect(), other.sent.to_vec()];
        sent.iter_mut().for_each(|sent| sent.sort_by_key(|(to, _)| *to));
        locals.image(group, at, answer.local, by) == other.local
            && observations.image(group, 0, answer.observed, by) == other.observed
            && (answer.note, answer.panicked()) == (other.note, other.panicked())
            && sent[0] == sent[1]
    }
}

fn forms_of(tables: &mut Tables) -> &mut LeastForms {
    tables.forms.as_mut().expect("nodes have other names")
}

/// The input of the client that takes the place of another.
pub(crate) fn input_renamed(scenario: &AnyScenario, renaming: &Renaming, input: u32) -> u32 {
    let first = |lane: usize| -> u32 {
        scenario.lanes[..lane].iter().map(|lane| lane.inputs.len() as u32).sum()
    };
    let lane = (0..scenario.lanes.len()).rev().find(|lane| first(*lane) <= input);
    let lane = lane.expect("an input of some lane");
    first(renaming.lanes[lane].into()) + input - first(lane)
}

/// Only one of two nodes does something; or one does it, but not if others exchange names.
fn only_one(does: &str, one: usize, other: usize) -> String {
    match one == other {
        true => format!("n{one} {does}, but no longer if others exchange names"),
        false => format!("of n{one} and n{other} only one {does}"),
    }
}
