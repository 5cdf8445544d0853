//! Random tables and their scenarios.

use std::collections::BTreeSet;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::SimulationConfig;
use splitbrain::{Faults, Links, NodeId, Scenario, To, Units, data};

use super::table::{Action, Rule, Table};

const PHASES: u8 = 3;

pub struct Random(ChaCha8Rng);

impl Random {
    pub fn new(seed: u64) -> Random {
        Random(ChaCha8Rng::seed_from_u64(seed))
    }

    pub fn below(&mut self, bound: usize) -> usize {
        self.0.random_range(0..bound)
    }

    fn byte(&mut self, bound: u8) -> u8 {
        self.below(bound.into()) as u8
    }

    pub fn percent(&mut self, chance: usize) -> bool {
        self.below(100) < chance
    }

    fn pick<T: Copy>(&mut self, values: &[T]) -> T {
        values[self.below(values.len())]
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Comparison {
    States,
    Liveness,
    Cuts,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Transport {
    Unordered,
    Fifo,
    Connections,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Property {
    Recovers,
    Stabilizes,
    Responds,
}

/// What may still happen before faults stop. `UNLIMITED` is never decremented.
#[data(Default)]
pub struct Budget {
    pub crashes: u8,
    pub restarts: u8,
    pub wipes: u8,
    pub resets: u8,
    pub timeouts: u8,
    /// The receiver of each input, and the node that has to answer it.
    pub inputs: Vec<(u8, u8)>,
}

pub const UNLIMITED: u8 = u8::MAX;

pub fn spend(left: &mut u8) {
    *left -= u8::from(*left != UNLIMITED);
}

/// A protocol and its scenario.
#[derive(Clone, Debug)]
pub struct Case {
    pub table: Table,
    pub transport: Transport,
    pub budget: Budget,
    pub property: Property,
    pub cuts: u8,
    /// Whether the property uses `when_cut` or `excused_when_cut`.
    pub adapts_to_cuts: bool,
}

impl Case {
    pub fn random(random: &mut Random, comparison: Comparison) -> Case {
        use Transport::{Connections, Fifo, Unordered};
        let (nodes, transport, cuts) = match comparison {
            Comparison::Cuts => (
                random.pick(&[3, 3, 4]),
                random.pick(&[Unordered, Fifo, Connections, Connections]),
                random.pick(&[1, 1, 2]),
            ),
            _ => (random.pick(&[2, 2, 3]), Connections, 0),
        };
        let logs = comparison == Comparison::States;
        let periodic = !logs && random.percent(35);
        let timer_node = random.byte(nodes);
        let mut rules = Vec::new();
        for me in 0..nodes {
            // With one timer, no verdict depends on the fairness among timers.
            let has_timer = logs || me == timer_node;
            let mut rule = |column| {
                let sets_timer = match column {
                    0 | 1 | 3 if periodic => 85,
                    _ => 10,
                };
                let count = match column {
                    0 if nodes > 2 => random.pick(&[0, 0, 1]),
                    _ => random.pick(&[0, 1, 1, 1, 2, 2, 3]),
                };
                let mut actions: Vec<Action> =
                    (0..count).map(|_| random_action(random, me, nodes, transport)).collect();
                if has_timer && random.percent(sets_timer) {
                    actions.insert(0, Action::SetTimer);
                }
                Rule {
                    phase: random.byte(PHASES),
                    phase_if_open: random.percent(50).then(|| random.byte(PHASES)),
                    actions,
                    answers: random.percent(70),
                }
            };
            let row = |_| (0..4 + 3 * nodes).map(&mut rule).collect();
            rules.push((0..PHASES).map(row).collect());
        }
        let deferrals = if !periodic && random.percent(25) { 3 } else { 0 };
        let deferred = (0..deferrals)
            .map(|_| (random.byte(nodes), random.byte(PHASES), random.byte(nodes)))
            .collect();
        let table = Table {
            nodes,
            rules,
            fuel: 1 + random.byte(6 - nodes),
            periodic,
            logs,
            sends_handles: random.percent(30),
            deferred,
            accepted: BTreeSet::new(),
        };
        let property = random.pick(&[Property::Recovers, Property::Stabilizes, Property::Responds]);
        let inputs = random.pick(&[0, 1, 1, 2]).max(u8::from(property == Property::Responds));
        let crashes = random.pick(if cuts == 0 { &[0, 1, 1, 2] } else { &[0, 0, 1, 1] });
        let restarts = random.byte(crashes + 1);
        let budget = Budget {
            crashes,
            restarts,
            wipes: u8::from((restarts > 0 || logs && crashes > 0) && random.percent(30)),
            resets: if transport == Connections { random.pick(&[0, 0, 1, 1, 2]) } else { 0 },
            timeouts: if periodic { 1 } else { UNLIMITED },
            inputs: (0..inputs).map(|_| (random.byte(nodes), random.byte(nodes))).collect(),
        };
        let adapts_to_cuts = cuts > 0 && random.percent(70);
        Case { table, transport, budget, property, cuts, adapts_to_cuts }
    }

    /// Returns the scenario without properties or connections.
    pub fn scenario(&self) -> Scenario<Table> {
        let Budget { crashes, restarts, wipes, timeouts, .. } = self.budget;
        let [crashes, restarts, wipes] = [crashes, restarts, wipes].map(u16::from);
        let mut scenario = Scenario::new("table", self.table.clone(), self.table.nodes.into())
            .faults(Faults { crashes, restarts, wipes, ..Faults::NONE })
            .simulation(SimulationConfig::default().repeats(false).lasts(4.s(), 4.s()));
        if self.transport == Transport::Fifo {
            scenario = scenario.links(Links::Fifo);
        }
        if timeouts != UNLIMITED {
            scenario = scenario.timer("timeouts", |()| true, TimerBound::Times(timeouts.into()));
        }
        for &(to, asked) in &self.budget.inputs {
            scenario = scenario.client([(To::Node(NodeId(to)), asked)]);
        }
        scenario
    }
}

fn random_action(random: &mut Random, me: u8, nodes: u8, transport: Transport) -> Action {
    let peer = (me + 1 + random.byte(nodes - 1)) % nodes;
    let target = random.percent(60).then_some(peer);
    match random.byte(if transport == Transport::Connections { 20 } else { 10 }) {
        0 => Action::Send(Some(me)),
        1..10 => Action::Send(target),
        10..14 => Action::Keep(target),
        14..17 => Action::SendOnKept,
        _ => Action::Close(target),
    }
}
