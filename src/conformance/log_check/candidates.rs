//! The stimuli that a node may receive next, logged or unlogged.

use serde_json::Value as Json;

use super::channel::{Channel, LinkFaults, QueueEntry};
use super::checker::{LogChecker, StepCause, cost, link_key};
use super::cuts::SearchCut;
use super::explanation::Explanation;
use super::line::{LogLine, Verb};
use crate::conformance::fields::{Side, abbreviate, is_explicit, kind, shape_hash};
use crate::counterexample::error::what_is_wrong;
use crate::protocol::{Act, ClientId, NodeId, Protocol};
use crate::system::untyped::{Value, ValueRole};
use crate::util::lists::SharedSort;
use crate::util::shape::simplified_debug;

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
    is_retry: bool,
}

impl LogChecker<'_> {
    /// Returns the stimuli that are available now and need no line.
    pub(super) fn unlogged_causes(&mut self, run: &Explanation, me: NodeId) -> Vec<StepCause> {
        let node = &run.cursor(me).node;
        let has_lines = self.has_lines(me);
        let mut causes = Vec::new();
        let allowed =
            |kind| !self.lines.kinds.include(Verb::Lifecycle, kind) && self.scenario.can_crash(me);
        let lifecycle = [("restart", Act::Restart), ("wipe", Act::Wiped)].into_iter();
        let lifecycle = lifecycle
            .filter(|(kind, act)| allowed(kind) && (*act == Act::Restart || self.has_wipes()));
        causes.extend(
            lifecycle.map(|(_, act)| StepCause { cost: cost::CRASH, ..StepCause::new(act) }),
        );
        // If every step is logged, a line without a clock means that the step did not read it.
        let is_logged = self.lines.timed.contains(&me) && self.lines.kinds.include_causes();
        if node.clock.is_some()
            && !is_logged
            && self.next_line(run, me).is_none_or(|line| line.clock.is_none())
        {
            causes.push(StepCause::new(Act::Tick));
        }
        if !node.up {
            return causes;
        }
        for from in self.scenario.node_ids() {
            causes.extend(self.unlogged_arrivals(run, (from, me), 0));
        }
        let optional = self.scenario.protocol.runtime().optional_timers(&node.state);
        for timer in node.timers.iter().map(|(timer, _)| timer).chain(&optional) {
            if !(has_lines && self.is_logged_timer(timer)) {
                causes.push(StepCause::new(Act::Timeout(timer.clone())));
            }
        }
        if !(has_lines && self.lines.kinds.include_all(Verb::Input)) {
            self.cuts.cut_if(self.scenario.has_random_inputs(), SearchCut::RandomInput);
            for request in self.client_inputs(run, me) {
                if !(has_lines && self.view(Verb::Input, &request.input).logged) {
                    causes.extend(self.guessed_input(run, me, request));
                }
            }
        }
        causes
    }

    /// Returns whether a timer has a line each time it fires. The model receives a Byzantine node's
    /// message as a timeout, which a log may write as that or as a `receive`.
    fn is_logged_timer(&mut self, timer: &Value) -> bool {
        let forgery = self
            .scenario
            .forgery_in(timer)
            .filter(|_| !self.lines.kinds.has_lines(Verb::Timeout, "lie"));
        match forgery {
            Some((_, message)) => self.view(Verb::Receive, &message).payload.delivery_logged,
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
        let scenario = self.scenario;
        let node = &run.cursor(me).node;
        let mut causes = Vec::new();
        self.cuts.order_matters_if(line.peer.is_none());
        for (timer, _) in &node.timers {
            if let Some((_, message)) =
                scenario.forgery_in(timer).filter(|(sender, _)| *sender == from)
                && node.can_receive(&scenario.protocol, me, from, &message)
                && self.view(Verb::Receive, &message).matches(&self.lines.reader.names, line)
            {
                causes.push(StepCause::new(Act::Timeout(timer.clone())));
            }
        }
        if causes.is_empty() {
            self.record_rejection(run, me, || {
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
        self.scenario.faults.wipes > 0 || self.scenario.simulated_faults().wipes
    }

    /// Returns the deliveries of messages after the given stamp that need no line.
    pub(super) fn unlogged_arrivals(
        &mut self,
        run: &Explanation,
        (from, me): (NodeId, NodeId),
        after_seq: u32,
    ) -> Vec<StepCause> {
        let link = run.link(from, me);
        let waiting = link.queues[0].iter().take_while(|entry| entry.seq > after_seq);
        let has_lines = self.has_lines(me);
        let faults = self.faults;
        let waiting = waiting.filter(|entry| may_arrive_unlogged(link, entry, has_lines, faults));
        let newest = self.cuts.within_window(waiting.map(|entry| (0, entry)));
        self.arrivals(run, (from, me), newest)
    }

    /// Returns the delivery of the newest overdue message, if it needs no line.
    pub(super) fn overdue_arrival(
        &mut self,
        run: &Explanation,
        (from, me): (NodeId, NodeId),
    ) -> Option<StepCause> {
        let link = run.link(from, me);
        let undelivered = link.queues[0].iter().take_while(|entry| entry.seq > link.last_delivered);
        let entry = { undelivered }.nth(OVERDUE as usize)?;
        let allowed = may_arrive_unlogged(link, entry, self.has_lines(me), self.faults);
        allowed.then(|| self.arrivals(run, (from, me), vec![(0, entry)]).pop())?
    }

    /// Converts messages, given newest first, to distinct deliveries, likeliest first.
    fn arrivals(
        &mut self,
        run: &Explanation,
        (from, me): (NodeId, NodeId),
        entries: Vec<(usize, &QueueEntry)>,
    ) -> Vec<StepCause> {
        let mut causes = Vec::<StepCause>::new();
        let last_delivered = run.link(from, me).last_delivered;
        for (queue, QueueEntry { payload, seq }) in entries.into_iter().rev() {
            let node = &run.cursor(me).node;
            let message = payload.message.clone();
            if !node.can_receive(&self.scenario.protocol, me, from, &message) {
                self.record_rejection(run, me, || {
                    format!("{me} defers {} now", simplified_debug(&message))
                });
                continue;
            }
            let act = Act::Deliver { from, message };
            // On a lossless link, delivering the later of two equal messages unblocks those after
            // it. It may not have been sent yet.
            self.cuts.order_matters_if(!self.faults.loses && *seq <= last_delivered);
            if !self.faults.loses || causes.iter().all(|earlier| earlier.act != act) {
                let cost = if *seq <= last_delivered { cost::LATE } else { 0 };
                causes.push(StepCause { slot: (queue, *seq), cost, ..StepCause::new(act) });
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
        line: &LogLine,
        after_seq: u32,
    ) -> Vec<StepCause> {
        let is_indexed = self.lines.shapes.contains_key(&(shape_hash(&line.value), line.is_debug));
        let shape = if is_indexed { &line.value } else { &Json::Object(Default::default()) };
        let key = self.lines.reader.names.key(shape, &line.value, Side::System).unwrap_or_default();
        let Some((index, _, group)) = self.sent.get_full(&link_key(key, from, me)) else {
            return Vec::new();
        };
        let link = run.link(from, me);
        let mixed = group.mixed;
        let earliest = group.earliest;
        let mut found = Vec::new();
        let mut is_partial = false;
        let mut compared = 0;
        'queues: for (queue, chain) in link.queues.iter().enumerate() {
            let recent = chain.iter().take_while(|entry| entry.seq >= earliest.max(after_seq + 1));
            for entry in recent.filter(|entry| entry.payload.keys.contains(&key)) {
                if !link.is_ready(self.faults, entry.seq) {
                    continue;
                }
                compared += 1;
                if !self.faults.in_order && self.cuts.stops_comparing(compared) {
                    break 'queues;
                }
                let view = self.view(Verb::Receive, &entry.payload.message);
                if view.matches(&self.lines.reader.names, line) {
                    found.push((queue, entry));
                    is_partial = !view.matches_exactly(line);
                    if !(self.faults.in_order || mixed && is_partial) {
                        break 'queues;
                    }
                }
            }
        }
        self.sent[index].guessed |= is_partial;
        self.cuts.order_matters_if(is_partial && mixed || line.peer.is_none());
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
        for difference in self.lines.reader.names.differences(&one.json, &other.json, "") {
            self.record_guess(false, format!("the field {} of `receive`", difference.field));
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
            (Some(Verb::Lifecycle), "crash") => vec![StepCause::new(Act::Crash)],
            (Some(Verb::Lifecycle), "wipe") => vec![StepCause::new(Act::Wiped)],
            (Some(Verb::Lifecycle), _) => vec![StepCause::new(Act::Restart)],
            (Some(Verb::Timeout), _) => {
                let node = &run.cursor(me).node;
                let set: Vec<&Value> = node.timers.iter().map(|(timer, _)| timer).collect();
                let optional = self.scenario.protocol.runtime().optional_timers(&node.state);
                let mut matching = set.clone();
                matching.extend(optional.iter().filter(|_| node.up));
                matching.retain(|timer| {
                    self.view(Verb::Timeout, timer).matches(&self.lines.reader.names, line)
                });
                if matching.is_empty() {
                    self.record_rejection(run, me, || {
                        let set: Vec<String> = set.iter().map(simplified_debug).collect();
                        let set = if set.is_empty() { "none".to_string() } else { set.join(", ") };
                        format!("no such timer is set at {me}; set: {set}")
                    });
                }
                matching
                    .into_iter()
                    .map(|timer| StepCause::new(Act::Timeout(timer.clone())))
                    .collect()
            }
            (Some(Verb::Input), _) => self.logged_inputs(run, me, line),
            (Some(Verb::Receive | Verb::Send | Verb::Event) | None, _) => Vec::new(),
        }
    }

    /// Parses the input of a line, or returns why it is incomplete. Where the model expects a text,
    /// the log may have any JSON value.
    pub(super) fn parse_input(&mut self, line: &LogLine) -> Result<Value, String> {
        let codec = self.scenario.protocol.codec();
        let exact = |value: &Json| codec.read(ValueRole::Input, &value.to_string());
        if is_explicit(&line.value) {
            let raw = |error| line.raw_value.as_ref().map_or(Err(error), exact);
            return exact(&line.value).or_else(raw).map_err(|error| what_is_wrong(&error));
        }

        let lenient = |value: &Json| codec.read_logged_input(value);
        let whole = [&line.value].into_iter().chain(&line.raw_value);
        let as_text = stringified_variants(&line.value).flat_map(|it| [exact(&it), lenient(&it)]);
        for input in whole.clone().map(exact).chain(whole.map(lenient)).chain(as_text).flatten() {
            if self.view(Verb::Input, &input).matches(&self.lines.reader.names, line) {
                return Ok(input);
            }
        }
        Err(match exact(&line.value).or_else(|_| lenient(&line.value)) {
            Ok(input) => format!("the model reads it as {}", simplified_debug(&input)),
            Err(error) => what_is_wrong(&error),
        })
    }

    /// Returns the line's input if it is complete, or else the matching requests of the scenario's
    /// clients.
    fn logged_inputs(&mut self, run: &Explanation, me: NodeId, line: &LogLine) -> Vec<StepCause> {
        let mut requests = self.client_inputs(run, me);
        let reason = match self.parse_input(line) {
            Ok(input) => {
                let owner = requests
                    .iter()
                    .find(|request| request.input == input && !request.is_retry)
                    .map(|request| request.client);
                let client =
                    owner.map(|index| ClientId(index as u8)).or_else(|| client_in(&line.value));
                let act = Act::Input { client: client.unwrap_or_default(), input };
                return vec![StepCause { client_index: owner, ..StepCause::new(act) }];
            }
            Err(reason) => reason,
        };
        let example = requests.first().map(|request| self.view(Verb::Input, &request.input));
        requests.retain(|request| {
            self.view(Verb::Input, &request.input).matches(&self.lines.reader.names, line)
        });
        // Which request is a client's next depends on the order of the nodes' lines.
        self.cuts.cut_if(!requests.is_empty(), SearchCut::PartialInput);
        self.cuts.cut_if(self.scenario.has_random_inputs(), SearchCut::RandomInput);
        if requests.is_empty() {
            self.record_rejection(run, me, || {
                let hint =
                    example.map(|view| format!("; an example is {}", abbreviate(&view.json)));
                let hint = hint.unwrap_or_default();
                format!(
                    "it is not a complete input ({reason}), and no client of the scenario sends \
                 it{hint}"
                )
            });
        } else {
            self.record_guess(true, format!("all fields of `input {}`", kind(&line.value)));
        }
        // Acceptance is checked later, because a real node also receives requests that it rejects.
        requests.into_iter().map(|request| self.input_cause(request)).collect()
    }

    /// Returns whether a client of the scenario makes several requests, of which some need no line.
    ///
    /// A simulated client never runs out of requests. But if its first `n` requests all need a
    /// line, and the log has fewer than `n` input lines, no run that explains the log reaches a
    /// later one.
    pub(super) fn has_unlogged_series(&mut self) -> bool {
        let scenario = self.scenario;
        let all_log = scenario
            .node_ids()
            .all(|node| self.has_lines(node) || scenario.is_byzantine_node(node));
        let reachable =
            if self.lines.kinds.include_all(Verb::Input) { 0 } else { self.lines.inputs + 1 };
        let requests = reachable.max(LISTED_REQUESTS) as u32;
        let scripts = scenario.scripts.iter().filter(|script| script.inputs.len() > 1);
        let clients = (0..scenario.simulation.clients).map(ClientId);
        let simulated = clients.flat_map(|client| {
            (0..requests).flat_map(move |number| scenario.requests(client, number))
        });
        let mut inputs = scripts.flat_map(|script| script.inputs.clone()).chain(simulated);
        inputs.any(|(_, input)| !(all_log && self.view(Verb::Input, &input).logged))
    }

    fn guessed_input(
        &mut self,
        run: &Explanation,
        me: NodeId,
        request: ClientInput,
    ) -> Option<StepCause> {
        let accepted = run.cursor(me).node.accepts(&self.scenario.protocol, me, &request.input);
        accepted.then(|| self.input_cause(request))
    }

    fn input_cause(&mut self, ClientInput { client, input, is_retry }: ClientInput) -> StepCause {
        // A workload with operations can have more sessions than the scenario has clients.
        self.cuts.cut_if(self.scenario.simulation.operations.is_some(), SearchCut::MoreClients);
        let act = Act::Input { client: ClientId(client as u8), input };
        let cost = if is_retry { cost::UNUSUAL } else { 0 };
        StepCause { client_index: (!is_retry).then_some(client), cost, ..StepCause::new(act) }
    }

    /// Returns the requests that the scenario's clients may send to the node next.
    fn client_inputs(&self, run: &Explanation, me: NodeId) -> Vec<ClientInput> {
        let scenario = self.scenario;
        // The log says what real clients have sent, unless the scenario rules it out.
        let may_repeat = scenario.simulation.repeats.unwrap_or(!scenario.waits_without_retries())
            && !scenario.generates_all_requests();
        let mut inputs = Vec::new();
        for (client, &count) in run.request_counts.iter().enumerate() {
            let script = scenario.scripts.get(client).map_or(&[][..], |script| &script.inputs);
            let last = count.checked_sub(1).filter(|_| scenario.retries());
            for number in [Some(count), last].into_iter().flatten() {
                let index = if may_repeat && !script.is_empty() {
                    number as usize % script.len()
                } else {
                    number as usize
                };
                let mut requests = scenario.requests(ClientId(client as u8), number);
                requests.extend(script.get(index).cloned());
                let admitted = requests.into_iter().filter(|(to, _)| to.admits(me));
                inputs.extend(admitted.map(|(_, input)| ClientInput {
                    client,
                    input,
                    is_retry: number < count,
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
    entry: &QueueEntry,
    has_lines: bool,
    faults: LinkFaults,
) -> bool {
    !(has_lines && entry.payload.delivery_logged) && link.is_ready(faults, entry.seq)
}

/// Returns copies of `value`, each with one of its parts replaced by that part's JSON text,
/// outermost first.
fn stringified_variants(value: &Json) -> impl Iterator<Item = Json> {
    let mut waiting = std::collections::VecDeque::from([String::new()]);
    let copies = std::iter::from_fn(move || {
        let pointer = waiting.pop_front()?;
        let mut copy = value.clone();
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
