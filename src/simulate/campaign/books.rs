//! The books of a campaign: everything that its end is made of, as plain data, so that a campaign
//! can be put away and gone on with.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_invariants::interrupt::Interrupt;

use crate::protocol::time::Span;
use crate::scenario::invariant::DETERMINISTIC;
use crate::simulate::campaign::kinds::{Kept, Kinds};
use crate::simulate::campaign::{Campaign, Simulation, one};
use crate::simulate::plan::strategy::Storms;
use crate::simulate::run::PreparedScenario;
use crate::simulate::run::measures::Measures;
use crate::simulate::run::outcome::Tally;
use crate::system::untested::Unmoved;
use crate::system::untyped::AnyScenario;
use crate::verdict::Evidence;
use crate::words::many;

/// What a campaign has come to so far. Its runs are those from its first on, without a gap, so that
/// their number says which is next.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Books {
    /// Runs made.
    pub runs: u64,
    /// Runs that failed.
    pub failures: u64,
    /// Runs that were cut short.
    pub cut_short: u64,
    /// Runs after which a `recovers` invariant was neither confirmed nor refuted.
    #[serde(default, skip_serializing_if = "is_none")]
    pub recovery_undecided: u64,
    /// Runs that ended at the boundary.
    #[serde(default, skip_serializing_if = "is_none")]
    pub at_boundary: u64,
    /// How often nothing was on its way to a live node.
    pub quiet: u64,
    /// Whether that was ever so after a message had arrived. Older books do not say, and are believed.
    #[serde(default = "yes", skip_serializing_if = "Clone::clone")]
    pub came_to_rest: bool,
    /// The monitors that noted nothing in any run, by their places among the history invariants.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unmoved: Vec<usize>,
    /// In how many runs clients were hardly ever answered.
    #[serde(default, skip_serializing_if = "is_none")]
    pub unserved: u64,
    /// One of these runs, by how many came before it. Older books do not say.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub one_unserved: Option<u64>,
    /// How often it was asked whether the protocol settles.
    pub asked_to_settle: u64,
    /// How often each kind of thing happened.
    pub tally: Tally,
    /// Each goal with the number of runs that reached it.
    pub goals: Vec<(String, u64)>,
    /// Each marked line: in how many runs it ran, and how often in all.
    pub marks: BTreeMap<String, (u64, u64)>,
    /// Virtual time, in microseconds.
    pub virtual_micros: u64,
    /// The fingerprint so far, in hexadecimal.
    pub digest: String,
    /// That of the first run alone: where it comes out otherwise, the model has changed since.
    pub first_digest: String,
    /// What clients saw.
    pub measures: Measures,
    /// The first failing run of each kind.
    pub kept: Vec<Kept>,
    /// Whether its scenario named no kinds of fault, and its runs drew those that it allows. Older
    /// books do not say: such runs drew every plain kind.
    #[serde(default, skip_serializing_if = "is_false")]
    pub as_allowed: bool,
}

fn is_false(it: &bool) -> bool {
    !it
}

fn is_none(runs: &u64) -> bool {
    *runs == 0
}

fn yes() -> bool {
    true
}

/// The fingerprint of a campaign after one more run.
pub(super) fn chained(so_far: u64, run: u64) -> u64 {
    (so_far ^ run).wrapping_mul(0x0100_0000_01b3)
}

impl Books {
    /// Virtual time, over all runs.
    pub(in crate::simulate) fn lasted(&self) -> Span {
        Span::micros(self.virtual_micros)
    }
}

/// What a campaign has come to so far, its fingerprints as numbers. Those in its books are not kept up, nor are the
/// failures there.
pub(in crate::simulate) struct SoFar {
    pub(in crate::simulate) books: Books,
    pub(in crate::simulate) digest: u64,
    pub(in crate::simulate) first_digest: u64,
}

impl SoFar {
    /// No run yet.
    pub(in crate::simulate) fn none(scenario: &AnyScenario) -> SoFar {
        let counts = vec![0; scenario.storm.counts.len()];
        let books = Books {
            unmoved: Unmoved::first(scenario).left,
            goals: scenario.goals.iter().map(|goal| (goal.name.to_string(), 0)).collect(),
            measures: Measures { counts, ..Measures::default() },
            as_allowed: !scenario.names_kinds(),
            ..Books::default()
        };
        SoFar { books, digest: 0, first_digest: 0 }
    }

    /// Everything that was added up so far.
    pub(in crate::simulate) fn books(&self, kinds: &Kinds<'_>) -> Books {
        Books {
            digest: format!("{:016x}", self.digest),
            first_digest: format!("{:016x}", self.first_digest),
            kept: kinds.kept.clone(),
            ..self.books.clone()
        }
    }

    /// The same as a result that says this, without its failures.
    pub(in crate::simulate) fn simulation(
        self,
        scenario: &AnyScenario,
        evidence: Evidence,
        untested: Vec<String>,
    ) -> Simulation {
        let SoFar { books, digest, .. } = self;
        let goals = scenario.goals.iter().zip(&books.goals);
        Simulation {
            verdict: evidence.verdict(),
            evidence,
            failure: None,
            others: Vec::new(),
            runs: books.runs,
            failures: books.failures,
            cut_short: books.cut_short,
            at_boundary: books.at_boundary,
            quiet: books.quiet,
            came_to_rest: books.came_to_rest,
            goals: goals.map(|(goal, (_, runs))| (goal.name, *runs)).collect(),
            lasted: books.lasted(),
            unmoved: books.unmoved,
            untested,
            asked_to_settle: books.asked_to_settle,
            unserved: books.unserved,
            one_unserved: books.one_unserved,
            tally: books.tally,
            marks: books.marks,
            measures: books.measures,
            digest,
            guided: None,
        }
    }

    /// Goes on from where these books end. The first run and those that failed are made again, to
    /// see whether they are what they were. Returns the reason if that was interrupted: no run may be
    /// added then.
    ///
    /// # Errors
    /// A sentence when they are not of such a campaign.
    pub(in crate::simulate) fn go_on(
        &mut self,
        books: &Books,
        (ready, storms): (&PreparedScenario<'_>, &Storms),
        campaign: &Campaign,
        kinds: &mut Kinds<'_>,
        interrupt: &Interrupt,
    ) -> Result<Option<String>, String> {
        self.take(books, campaign)?;
        let scenario = ready.scenario;
        let names = |goals: Vec<&str>| goals.join(", ");
        let known = names(books.goals.iter().map(|(name, _)| name.as_str()).collect());
        let own = names(scenario.goals.iter().map(|goal| goal.name).collect());
        if known != own {
            return Err(format!("its goals are `{known}`, and the scenario's are `{own}`"));
        }
        let counts = (books.measures.counts.len(), scenario.storm.counts.len());
        if counts.0 != counts.1 {
            return Err(format!(
                "it has {}, and the scenario {}",
                many(counts.0, "count"),
                counts.1
            ));
        }
        let again = |run| one(ready, storms, campaign, run, None).1;
        let changed = |run| {
            format!(
                "its run {run} went otherwise when it was made again: the model or the program has \
                 changed since; name another file"
            )
        };
        let compared = interrupt.run(|| {
            if books.runs > 0 && again(campaign.first).digest != self.first_digest {
                return Err(changed(campaign.first));
            }
            for kept in books.kept.iter().filter(|kept| kept.invariant != DETERMINISTIC) {
                if again(kept.run).violation != Some(kept.violation()) {
                    return Err(changed(kept.run));
                }
            }
            Ok(())
        });
        self.books.goals.clone_from(&books.goals);
        kinds.go_on(&books.kept);
        match compared {
            Ok(unchanged) => unchanged.map(|()| None),
            Err(why) => Ok(Some(why)),
        }
    }

    /// Takes over what the books say but their goals, whose names are the scenario's.
    ///
    /// # Errors
    /// A sentence when they contradict themselves, or are of other runs.
    pub(super) fn take(&mut self, books: &Books, campaign: &Campaign) -> Result<(), String> {
        let end =
            campaign.first.checked_add(books.runs).ok_or("it has more runs than there are")?;
        let ours = |kept: &Kept| (campaign.first..end).contains(&kept.run);
        if let Some(other) = books.kept.iter().find(|kept| !ours(kept)) {
            let (first, run) = (campaign.first, other.run);
            return Err(format!("its run {run} failed, which is not among {first} to {end}"));
        }
        if books.failures < books.kept.len() as u64
            || books.kept.is_empty() != (books.failures == 0)
        {
            let kept = books.kept.len();
            return Err(format!(
                "it says {} failed, and keeps {kept}",
                many(books.failures, "run")
            ));
        }
        let hexadecimal = |digest: &str| {
            u64::from_str_radix(digest, 16)
                .map_err(|_| format!("its digest `{digest}` is no hexadecimal number"))
        };
        self.digest = hexadecimal(&books.digest)?;
        self.first_digest = hexadecimal(&books.first_digest)?;
        let Books { goals, as_allowed, .. } = std::mem::take(&mut self.books);
        self.books = Books { goals, as_allowed, ..books.clone() };
        Ok(())
    }
}

/// What a campaign had come to by its books alone, where it cannot go on, and `why` that is: no run is made. The
/// invariants were those of that time, so that nothing is said of today's model.
pub(crate) fn as_it_stood(
    scenario: &AnyScenario,
    campaign: &Campaign,
    (books, why): (&Books, &str),
) -> Result<Simulation, String> {
    let mut so_far = SoFar::none(scenario);
    so_far.take(books, campaign)?;
    let broken = books.kept.first().map(Kept::violation);
    let evidence = so_far.judge(scenario, campaign, broken.as_ref(), Some(why.to_string()));
    let untested = broken.map(|_| why.to_string()).into_iter().collect();
    Ok(so_far.simulation(scenario, evidence, untested))
}
