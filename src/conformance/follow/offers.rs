//! The stimuli that a node may receive next, logged or unlogged.

use serde_json::Value as Json;

use super::channel::{Channel, LinkFaults, Posted};
use super::cuts::SearchCut;
use super::explanation::Explanation;
use super::follower::{Follower, StepCause, cost, on_link};
use super::line::{LogLine, Verb};
use crate::conformance::fields::{Side, form_of, kind, shown};
use crate::lists::SharedSort;
use crate::protocol::step::Act;
use crate::protocol::{ClientId, NodeId, Protocol};
use crate::shape::clear;
use crate::system::untyped::{Value, ValueRole};

/// A message is overdue once this many were sent after it and none of them has arrived.
const OVERDUE: u32 = 8;

/// At least this many requests of each simulated client are inspected, so that the report can list
/// their kinds.
const LISTED_REQUESTS: usize = 64;

/// The number of parts of an input that are tried as text.
const TEXT_PARTS: usize = 32;

/// An input of one of the scenario's clients.
struct ClientInput {
    client: usize,
    input: Value,
    /// Whether this is a retry.
    again: bool,
}

impl Follower<'_> {
    /// Returns the stimuli that are available now and need no line.
    pub(super) fn unlogged_causes(&mut self, run: &Explanation, me: NodeId) -> Vec<StepCause> {
        let (node, has_lines, mut causes) = (&run.of(me).node, self.has_lines(me), Vec::new());
        let may = |kind| !self.lines.kinds.include(Verb::Life, kind) && self.scenario.can_crash(me);
        let lives = [("restart", Act::Restart), ("wipe", Act::Wiped)].into_iter();
        let lives =
            lives.filter(|(kind, act)| may(kind) && (*act == Act::Restart || self.has_wipes()));
        causes.extend(lives.map(|(_, act)| StepCause { cost: cost::DYING, ..StepCause::of(act) }));
        // If every step is logged, a line without a clock means that the step did not read it.
        let is_logged = self.lines.timed.contains(&me) && self.lines.kinds.include_causes();
        if node.clock.is_some()
            && !is_logged
            && self.next_line(run, me).is_none_or(|it| it.clock.is_none())
        {
            causes.push(StepCause::of(Act::Tick));
        }
        if !node.up {
            return causes;
        }
        for from in self.scenario.node_ids() {
            causes.extend(self.unlogged_arrivals(run, (from, me), 0));
        }
        let optional = self.scenario.protocol.optional_timers(&node.state);
        for timer in node.timers.iter().map(|(it, _)| it).chain(&optional) {
            if !(has_lines && self.is_logged_timer(timer)) {
                causes.push(StepCause::of(Act::Timeout(timer.clone())));
            }
        }
        if !(has_lines && self.lines.kinds.include_all(Verb::Input)) {
            for asked in self.client_inputs(run, me) {
                if !(has_lines && self.view(Verb::Input, &asked.input).logged) {
                    causes.extend(self.guessed_input(run, me, asked));
                }
            }
        }
        causes
    }

    /// Returns whether a timer has a line each time it fires. The model receives a Byzantine node's
    /// message as a timeout, which a log may write as that or as a `receive`.
    fn is_logged_timer(&mut self, timer: &Value) -> bool {
        let lie = self
            .scenario
            .lie_in(timer)
            .filter(|_| !self.lines.kinds.has_lines(Verb::Timeout, "lie"));
        match lie {
            Some((_, message)) => self.view(Verb::Receive, &message).parcel.logged,
            None => self.view(Verb::Timeout, timer).logged,
        }
    }

    /// Returns the messages of the Byzantine node `from` that fit a `receive` line.
    pub(super) fn logged_forgeries(
        &mut self,
        run: &Explanation,
        (from, me): (NodeId, NodeId),
        line: &LogLine,
    ) -> Vec<StepCause> {
        let (scenario, node, mut causes) = (self.scenario, &run.of(me).node, Vec::new());
        self.cuts.order_matters_if(line.peer.is_none());
        for (timer, _) in &node.timers {
            if let Some((_, message)) = scenario.lie_in(timer).filter(|(liar, _)| *liar == from)
                && node.takes(&scenario.protocol, me, from, &message)
                && self.view(Verb::Receive, &message).fits(&self.lines.reader.names, line)
            {
                causes.push(StepCause::of(Act::Timeout(timer.clone())));
            }
        }
        if causes.is_empty() {
            self.refuse(run, me, || {
                format!(
                    "{me} accepts no matching message that the scenario lets the Byzantine \
                 node {from} send"
                )
            });
        }
        causes
    }

    /// Returns whether the scenario wipes disks in exploration or simulation.
    pub(super) fn has_wipes(&self) -> bool {
        self.scenario.faults.wipes > 0 || self.scenario.storm_kinds().wipes
    }

    /// Returns the deliveries of messages after the given stamp that need no line.
    pub(super) fn unlogged_arrivals(
        &mut self,
        run: &Explanation,
        (from, me): (NodeId, NodeId),
        after_stamp: u32,
    ) -> Vec<StepCause> {
        let link = run.link(from, me);
        let waiting = link.lanes[0].iter().take_while(|posted| posted.stamp > after_stamp);
        let (has_lines, faults) = (self.has_lines(me), self.faults);
        let waiting = waiting.filter(|posted| may_arrive_unlogged(link, posted, has_lines, faults));
        let newest = self.cuts.within_window(waiting.map(|it| (0, it)));
        self.arrivals(run, (from, me), newest)
    }

    /// Returns the delivery of the newest overdue message, if it needs no line.
    pub(super) fn overdue_arrival(
        &mut self,
        run: &Explanation,
        (from, me): (NodeId, NodeId),
    ) -> Option<StepCause> {
        let link = run.link(from, me);
        let unheard = link.lanes[0].iter().take_while(|posted| posted.stamp > link.heard);
        let posted = { unheard }.nth(OVERDUE as usize)?;
        let may = may_arrive_unlogged(link, posted, self.has_lines(me), self.faults);
        may.then(|| self.arrivals(run, (from, me), vec![(0, posted)]).pop())?
    }

    /// Converts messages, given newest first, to distinct deliveries, likeliest first.
    fn arrivals(
        &mut self,
        run: &Explanation,
        (from, me): (NodeId, NodeId),
        posted: Vec<(usize, &Posted)>,
    ) -> Vec<StepCause> {
        let (mut causes, heard) = (Vec::<StepCause>::new(), run.link(from, me).heard);
        for (lane, Posted { parcel, stamp }) in posted.into_iter().rev() {
            let (node, message) = (&run.of(me).node, parcel.message.clone());
            if !node.takes(&self.scenario.protocol, me, from, &message) {
                self.refuse(run, me, || format!("{me} defers {} now", clear(&message)));
                continue;
            }
            let act = Act::Deliver { from, message };
            // On a lossless link, delivering the later of two equal messages unblocks those after
            // it. It may not have been sent yet.
            self.cuts.order_matters_if(!self.faults.loses && *stamp <= heard);
            if !self.faults.loses || causes.iter().all(|earlier| earlier.act != act) {
                let cost = if *stamp <= heard { cost::LATE } else { 0 };
                causes.push(StepCause { posted: (lane, *stamp), cost, ..StepCause::of(act) });
            }
        }
        causes.shared_sort_by_key(|cause| cause.cost);
        causes
    }

    /// Returns the deliveries of messages after the given stamp that match a line.
    pub(super) fn logged_arrivals(
        &mut self,
        run: &Explanation,
        (from, me): (NodeId, NodeId),
        (line, after_stamp): (&LogLine, u32),
    ) -> Vec<StepCause> {
        let is_indexed = self.lines.forms.contains_key(&(form_of(&line.value), line.printed));
        let form = if is_indexed { &line.value } else { &Json::Object(Default::default()) };
        let key = self.lines.reader.names.key(form, &line.value, Side::System).unwrap_or_default();
        let Some((place, _, alike)) = self.sent.get_full(&on_link(key, from, me)) else {
            return Vec::new();
        };
        let (link, mixed, earliest) = (run.link(from, me), alike.mixed, alike.earliest);
        let (mut found, mut vague, mut looked) = (Vec::new(), false, 0);
        'lanes: for (lane, chain) in link.lanes.iter().enumerate() {
            let since = chain.iter().take_while(|it| it.stamp >= earliest.max(after_stamp + 1));
            for posted in since.filter(|posted| posted.parcel.keys.contains(&key)) {
                if !link.is_ready(self.faults, posted.stamp) {
                    continue;
                }
                looked += 1;
                if !self.faults.in_order && self.cuts.stops_comparing(looked) {
                    break 'lanes;
                }
                let viewed = self.view(Verb::Receive, &posted.parcel.message);
                if viewed.fits(&self.lines.reader.names, line) {
                    found.push((lane, posted));
                    vague = !viewed.is_fully_given(line);
                    if !(self.faults.in_order || mixed && vague) {
                        break 'lanes;
                    }
                }
            }
        }
        self.sent[place].guessed |= vague;
        self.cuts.order_matters_if(vague && mixed || line.peer.is_none());
        let causes = self.arrivals(run, (from, me), found);
        if let [one, other, ..] = &causes[..] {
            self.guess_between([one, other]);
        }
        causes
    }

    /// Records the fields that would distinguish two messages that match one line.
    fn guess_between(&mut self, causes: [&StepCause; 2]) {
        let [Act::Deliver { message: one, .. }, Act::Deliver { message: other, .. }] =
            causes.map(|cause| &cause.act)
        else {
            return;
        };
        let [one, other] = [one, other].map(|message| self.view(Verb::Receive, message));
        for differs in self.lines.reader.names.differences(&one.json, &other.json, "") {
            self.guess(false, format!("the field {} of `receive`", differs.field));
        }
    }

    /// Returns the stimuli that match a line other than `receive`.
    pub(super) fn logged_causes(
        &mut self,
        run: &Explanation,
        me: NodeId,
        line: &LogLine,
    ) -> Vec<StepCause> {
        match (line.verb, line.kind.as_str()) {
            (Some(Verb::Life), "crash") => vec![StepCause::of(Act::Crash)],
            (Some(Verb::Life), "wipe") => vec![StepCause::of(Act::Wiped)],
            (Some(Verb::Life), _) => vec![StepCause::of(Act::Restart)],
            (Some(Verb::Timeout), _) => {
                let node = &run.of(me).node;
                let set: Vec<&Value> = node.timers.iter().map(|(it, _)| it).collect();
                let optional = self.scenario.protocol.optional_timers(&node.state);
                let mut fitting = set.clone();
                fitting.extend(optional.iter().filter(|_| node.up));
                fitting
                    .retain(|it| self.view(Verb::Timeout, it).fits(&self.lines.reader.names, line));
                if fitting.is_empty() {
                    self.refuse(run, me, || {
                        let set: Vec<String> = set.iter().map(clear).collect();
                        let set = if set.is_empty() { "none".to_string() } else { set.join(", ") };
                        format!("no such timer is set at {me}; set: {set}")
                    });
                }
                fitting.into_iter().map(|it| StepCause::of(Act::Timeout(it.clone()))).collect()
            }
            (Some(Verb::Input), _) => self.logged_inputs(run, me, line),
            (Some(Verb::Receive | Verb::Send | Verb::Event) | None, _) => Vec::new(),
        }
    }

    /// Parses the input of a line, or returns why it is incomplete. Where the model expects a text,
    /// the log may have any JSON value.
    pub(super) fn whole_input(&mut self, line: &LogLine) -> Result<Value, String> {
        let files = self.scenario.protocol.files();
        let read = |value: &Json| files.read(ValueRole::Input, &value.to_string());
        let input = read(&line.value).or_else(|error| {
            let as_written = line.as_written.iter().find_map(|it| read(it).ok());
            as_written
                .or_else(|| with_texts(&line.value).find_map(|it| read(&it).ok()))
                .ok_or(error)
        });
        let input = input.map_err(|error| crate::counterexample::what_is_wrong(&error))?;
        let fits = self.view(Verb::Input, &input).fits(&self.lines.reader.names, line);
        match fits || crate::conformance::fields::is_explicit(&line.value) {
            true => Ok(input),
            false => Err(format!("the model reads it as {}", clear(&input))),
        }
    }

    /// Returns the line's input if it is complete, or else the matching requests of the scenario's
    /// clients.
    fn logged_inputs(&mut self, run: &Explanation, me: NodeId, line: &LogLine) -> Vec<StepCause> {
        let mut known = self.client_inputs(run, me);
        let why = match self.whole_input(line) {
            Ok(input) => {
                let own =
                    known.iter().find(|it| it.input == input && !it.again).map(|it| it.client);
                let client = own.map(|it| ClientId(it as u8)).or_else(|| client_in(&line.value));
                let act = Act::Input { client: client.unwrap_or_default(), input };
                return vec![StepCause { asker: own, ..StepCause::of(act) }];
            }
            Err(why) => why,
        };
        let example = known.first().map(|it| self.view(Verb::Input, &it.input));
        known.retain(|it| self.view(Verb::Input, &it.input).fits(&self.lines.reader.names, line));
        // Which request is a client's next depends on the order of the nodes' lines.
        self.cuts.cut_if(!known.is_empty(), SearchCut::PartialInput);
        if known.is_empty() {
            self.refuse(run, me, || {
                let like = example.map(|it| format!("; an example is {}", shown(&it.json)));
                let like = like.unwrap_or_default();
                format!(
                    "it is not a complete input ({why}), and no client of the scenario sends \
                 it{like}"
                )
            });
        } else {
            self.guess(true, format!("all fields of `input {}`", kind(&line.value)));
        }
        // Acceptance is checked later, because a real node also receives requests that it rejects.
        known.into_iter().map(|asked| self.input_cause(asked)).collect()
    }

    /// Returns whether a client of the scenario makes several requests, of which some need no line.
    ///
    /// A simulated client never runs out of requests. But if its first `n` requests all need a
    /// line, and the log has fewer than `n` input lines, no run that explains the log reaches a
    /// later one.
    pub(super) fn has_unlogged_series(&mut self) -> bool {
        let scenario = self.scenario;
        let all_speak =
            scenario.node_ids().all(|node| self.has_lines(node) || scenario.is_liar(node));
        let reachable =
            if self.lines.kinds.include_all(Verb::Input) { 0 } else { self.lines.inputs + 1 };
        let requests = reachable.max(LISTED_REQUESTS) as u32;
        let lanes = scenario.lanes.iter().filter(|lane| lane.inputs.len() > 1);
        let clients = (0..scenario.storm.clients).map(ClientId);
        let simulated = clients.flat_map(|client| {
            (0..requests).flat_map(move |number| scenario.protocol.requests(client, number))
        });
        let mut inputs = lanes.flat_map(|lane| lane.inputs.clone()).chain(simulated);
        inputs.any(|(_, input)| !(all_speak && self.view(Verb::Input, &input).logged))
    }

    fn guessed_input(
        &mut self,
        run: &Explanation,
        me: NodeId,
        asked: ClientInput,
    ) -> Option<StepCause> {
        let taken = run.of(me).node.accepts(&self.scenario.protocol, me, &asked.input);
        taken.then(|| self.input_cause(asked))
    }

    fn input_cause(&mut self, ClientInput { client, input, again }: ClientInput) -> StepCause {
        // A workload with operations can have more sessions than the scenario has clients.
        self.cuts.cut_if(self.scenario.storm.operations.is_some(), SearchCut::MoreClients);
        let act = Act::Input { client: ClientId(client as u8), input };
        let cost = if again { cost::UNUSUAL } else { 0 };
        StepCause { asker: (!again).then_some(client), cost, ..StepCause::of(act) }
    }

    /// Returns the requests that the scenario's clients may send to the node next.
    fn client_inputs(&self, run: &Explanation, me: NodeId) -> Vec<ClientInput> {
        let (scenario, mut inputs) = (self.scenario, Vec::new());
        for (client, &asked) in run.asked.iter().enumerate() {
            let lane = scenario.lanes.get(client).map_or(&[][..], |lane| &lane.inputs);
            let last = asked.checked_sub(1).filter(|_| scenario.storm.answered.is_some());
            for number in [Some(asked), last].into_iter().flatten() {
                let place = match scenario.repeats() && !lane.is_empty() {
                    true => number as usize % lane.len(),
                    false => number as usize,
                };
                let mut requests = scenario.protocol.requests(ClientId(client as u8), number);
                requests.extend(lane.get(place).cloned());
                let here = requests.into_iter().filter(|(to, _)| to.admits(me));
                inputs.extend(here.map(|(_, input)| ClientInput {
                    client,
                    input,
                    again: number < asked,
                }));
            }
        }
        inputs
    }
}

/// Returns whether a message can arrive next without a line, given whether its receiver
/// `has_lines`.
fn may_arrive_unlogged(
    link: &Channel,
    posted: &Posted,
    has_lines: bool,
    faults: LinkFaults,
) -> bool {
    !(has_lines && posted.parcel.logged) && link.is_ready(faults, posted.stamp)
}

/// Returns copies of `value`, each with one of its parts replaced by that part's JSON text,
/// outermost first.
fn with_texts(value: &Json) -> impl Iterator<Item = Json> {
    let mut waiting = std::collections::VecDeque::from([String::new()]);
    let copies = std::iter::from_fn(move || {
        let (pointer, mut copy) = (waiting.pop_front()?, value.clone());
        let part = copy.pointer_mut(&pointer)?;
        let keys = part.as_object().into_iter().flatten();
        let keys = keys.map(|(key, _)| key.replace('~', "~0").replace('/', "~1"));
        let indexes = (0..part.as_array().map_or(0, Vec::len)).map(|at| at.to_string());
        waiting.extend(keys.chain(indexes).take(TEXT_PARTS).map(|key| format!("{pointer}/{key}")));
        if !part.is_string() {
            *part = Json::from(part.to_string());
        }
        Some(copy)
    });
    copies.take(TEXT_PARTS)
}

/// The first client that a value names.
pub(super) fn client_in(value: &Json) -> Option<ClientId> {
    match value {
        Json::String(text) => text.parse().ok(),
        Json::Object(fields) => fields.values().find_map(client_in),
        Json::Array(items) => items.iter().find_map(client_in),
        Json::Null | Json::Bool(_) | Json::Number(_) => None,
    }
}
