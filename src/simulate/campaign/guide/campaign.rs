//! A guided campaign. Each generation is chosen from the corpus so far, executed in parallel and
//! merged in order, so the result does not depend on the number of threads.

use rand::rand_core::Rng;
use splitbrain_invariants::interrupt::Interrupt;

use crate::observer::{GRACE, Observer};
use crate::random::{Purpose, chance, stream};
use crate::scenario::invariant::Violation;
use crate::simulate::campaign::choosing::Choosing;
use crate::simulate::campaign::guide::corpus::{Corpus, Entry};
use crate::simulate::campaign::guide::signal::Signal;
use crate::simulate::campaign::guide::{Guidance, Guided};
use crate::simulate::campaign::kinds::Kinds;
use crate::simulate::campaign::totals::CampaignTotals;
use crate::simulate::campaign::{Campaign, Failure, Planned, Simulation, Source, record_failure};
use crate::simulate::plan::Plan;
use crate::simulate::plan::strategy::Storms;
use crate::simulate::run::PreparedScenario;
use crate::simulate::run::outcome::Outcome;
use crate::system::untyped::numbered_cluster::Listener;

/// The probability in parts per million that a derived run keeps its parent's faults.
const SAME_FAULTS: u32 = 500_000;

/// Executes a guided campaign.
pub(in crate::simulate) fn simulate(
    ready: &PreparedScenario<'_>,
    storms: &Storms,
    campaign: &Campaign,
    guidance: &Guidance,
    observer: &mut dyn Observer,
) -> Simulation {
    // A resumed campaign starts after the last run in its corpus.
    let own = guidance.corpus.iter().filter(|entry| entry.seed == campaign.seed);
    let after = own.map(|entry| entry.run.saturating_add(1)).max().unwrap_or(0);
    let scenario = ready.scenario;
    let mut by_rarity = ByRarity {
        ready,
        storms,
        campaign,
        guidance,
        known: guidance.corpus.iter(),
        next: campaign.first.max(after).min(u64::MAX - campaign.runs),
        corpus: Corpus::default(),
        guided: Guided::default(),
        failures: Vec::new(),
        interrupt: observer.interrupt(GRACE),
    };
    let mut totals = CampaignTotals::none(scenario, campaign);
    let mut kinds = Kinds::none(scenario, campaign.keeps);
    let stopped = totals.make(ready, campaign, &mut by_rarity, &mut kinds, observer);
    let ByRarity { corpus, mut guided, failures, .. } = by_rarity;
    guided.features = corpus.features();
    if guided.grew.last().is_none_or(|(runs, _)| *runs < totals.results.runs) {
        guided.grew.push((totals.results.runs, guided.features));
    }
    guided.corpus = corpus.entries();
    let simulation = totals.close(scenario, campaign, failures, &kinds, stopped);
    Simulation { guided: Some(guided), ..simulation }
}

/// The guided strategy: it prefers the plans of runs with rare features.
struct ByRarity<'a> {
    ready: &'a PreparedScenario<'a>,
    storms: &'a Storms,
    campaign: &'a Campaign,
    guidance: &'a Guidance,
    /// The entries of an earlier corpus that have not been repeated yet.
    known: std::slice::Iter<'a, Entry>,
    /// The number of the next new run.
    next: u64,
    corpus: Corpus,
    guided: Guided,
    /// The first failure of each kind, recorded while its plan is still available.
    failures: Vec<Failure>,
    /// Interrupts the recording of a failure.
    interrupt: Interrupt,
}

impl Choosing for ByRarity<'_> {
    type Source = Generation;
    type Observed = Signal;
    const IS_RESUMABLE: bool = false;

    fn next(&mut self, _: u64, many: u64) -> Result<(Generation, u64, u64), String> {
        let mut runs: Vec<Made> =
            self.known.by_ref().take(many as usize).cloned().map(Made::known).collect();
        if runs.is_empty() {
            let numbers = self.next..self.next.saturating_add(many);
            if numbers.is_empty() {
                return Err("the run numbers are exhausted".to_string());
            }
            self.next = numbers.end;
            runs =
                choose(self.storms, self.campaign.seed, self.guidance, &mut self.corpus, numbers);
        }
        let many = runs.len() as u64;
        Ok((Generation(runs), 0, many))
    }

    fn begins(nodes: usize) -> Signal {
        Signal::new(nodes)
    }

    fn listener(heard: &mut Signal) -> Option<&mut dyn Listener> {
        Some(heard)
    }

    fn note(&mut self, from: &Generation, run: u64, outcome: &Outcome, signal: Signal) {
        let made = &from.0[run as usize];
        match made.from {
            PlanOrigin::Known => self.guided.known += 1,
            PlanOrigin::Blind => self.guided.blind += 1,
            PlanOrigin::Kept => self.guided.mutated += 1,
        }
        self.corpus.note(|| made.entry(), &signal.features(outcome));
        let runs = self.guided.known + self.guided.blind + self.guided.mutated;
        if runs.is_power_of_two() {
            self.guided.grew.push((runs, self.corpus.features()));
        }
    }

    fn failed(&mut self, from: &Generation, run: u64, violation: &Violation) {
        let failure =
            record_failure(self.ready, from, self.campaign, (run, violation), &self.interrupt);
        self.failures.push(failure);
    }

    fn shown(&self) -> Option<u64> {
        Some(self.corpus.features())
    }
}

/// A run of a guided campaign.
struct Made {
    planned: Planned,
    from: PlanOrigin,
}

/// Where the plan of a run comes from.
#[derive(Clone, Copy)]
enum PlanOrigin {
    /// The corpus of an earlier campaign.
    Known,
    /// Sampled as in an unguided campaign.
    Blind,
    /// Derived from a corpus entry.
    Kept,
}

impl Made {
    fn known(Entry { seed, run, plan }: Entry) -> Made {
        Made { planned: Planned { seed, run, plan }, from: PlanOrigin::Known }
    }

    fn entry(&self) -> Entry {
        let Planned { seed, run, plan } = self.planned.clone();
        Entry { seed, run, plan }
    }
}

/// A batch of runs, addressed by index.
struct Generation(Vec<Made>);

impl Source for Generation {
    fn planned(&self, _: &Campaign, place: u64) -> Planned {
        self.0[place as usize].planned.clone()
    }
}

/// Chooses the runs of a generation, each with a fresh plan or one derived from the corpus.
fn choose(
    storms: &Storms,
    seed: u64,
    guidance: &Guidance,
    corpus: &mut Corpus,
    numbers: std::ops::Range<u64>,
) -> Vec<Made> {
    let weights = corpus.weights();
    let one = |run: u64| {
        let draws = &mut stream(seed, run, Purpose::Guide);
        let blind = chance(draws, guidance.blind);
        let kept = if blind { None } else { corpus.pick(draws, &weights) };
        let (plan, from) = match kept {
            None => (storms.sample(&mut stream(seed, run, Purpose::Plan)), PlanOrigin::Blind),
            Some(entry) => (again(draws, storms, &entry.plan), PlanOrigin::Kept),
        };
        Made { planned: Planned { seed, run, plan }, from }
    };
    numbers.map(one).collect()
}

/// Returns a copy of `plan`, with its own faults or freshly sampled ones.
fn again(draws: &mut impl Rng, storms: &Storms, plan: &Plan) -> Plan {
    let mut plan = plan.clone();
    if !chance(draws, SAME_FAULTS) {
        plan.faults = storms.sample(draws).faults;
        // Its fault phase may end before some of the new faults begin.
        plan.faults.retain(|timed| timed.at < plan.stormy);
        plan = storms.keeping(plan);
    }
    plan
}
