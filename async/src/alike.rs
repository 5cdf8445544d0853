//! Histories that count as one, since a node answers alike behind them.
//!
//! A search cannot look into async code. But it can ask it: what would the node do if this came
//! next? Nodes that look alike and gave the same answers so far count as one. Each answer of one of
//! them is then held to those of the others. Where they differ, that is one question more to be
//! asked of all, and the search begins anew.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash, Hasher};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};

use splitbrain::engine::Choices;

use crate::live::{Did, Happens};
use crate::process::{Looks, Process};
use crate::service::Service;
use crate::tasks::locked;

/// Something that may come next, and what the node chooses then.
pub(crate) type Next<S> = (Happens<S>, Vec<u32>);
/// What a node did next, and how it looked then; nothing where that could not come.
type Answer<S> = Option<(Did<S>, Looks<S>)>;

/// What a node did, and what tells it apart from then on.
type Told<S> = (Did<S>, Arc<Answers<S>>);

/// What came next to one node, to be tried with another that counts as the same.
type Try<S> = (Process<S>, Next<S>, Told<S>);

/// What tells nodes apart: how they look, and what they answer.
#[derive(Debug)]
pub(crate) struct Answers<S: Service> {
    looks: Looks<S>,
    answers: Vec<Vec<Answer<S>>>,
    hash: u64,
}

impl<S: Service> Answers<S> {
    fn new(looks: Looks<S>, answers: Vec<Vec<Answer<S>>>) -> Answers<S> {
        let hasher = BuildHasherDefault::<DefaultHasher>::default();
        let hash = hasher.hash_one((&looks, &answers));
        Answers { looks, answers, hash }
    }
}

impl<S: Service> PartialEq for Answers<S> {
    fn eq(&self, other: &Self) -> bool {
        self.hash == other.hash && (&self.looks, &self.answers) == (&other.looks, &other.answers)
    }
}

impl<S: Service> Eq for Answers<S> {}

impl<S: Service> PartialOrd for Answers<S> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<S: Service> Ord for Answers<S> {
    fn cmp(&self, other: &Self) -> Ordering {
        (&self.looks, &self.answers).cmp(&(&other.looks, &other.answers))
    }
}

impl<S: Service> Hash for Answers<S> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.hash);
    }
}

/// What is known of nodes that count as one.
struct Class<S: Service> {
    /// Some of them, with different histories.
    members: Vec<Process<S>>,
    /// What came next to one of them, and what it did.
    next: BTreeMap<Next<S>, Told<S>>,
}

/// Beside the histories that a search meets, others are held to them: so many that count as one.
const MEMBERS: usize = 8;

/// What was asked and answered.
struct Table<S: Service> {
    /// What is asked of nodes that look so.
    questions: BTreeMap<Looks<S>, Vec<Vec<Next<S>>>>,
    /// What is to be asked, too, in the next search.
    learned: BTreeSet<(Looks<S>, Vec<Next<S>>)>,
    classes: BTreeMap<Arc<Answers<S>>, Class<S>>,
}

/// Which histories count as one: none, unless it was asked for
/// ([`Async::merge`](crate::Async::merge)).
pub struct Alike<S: Service>(Option<Arc<Mutex<Table<S>>>>);

impl<S: Service> Alike<S> {
    pub(crate) fn asking() -> Alike<S> {
        let (questions, learned, classes) = (BTreeMap::new(), BTreeSet::new(), BTreeMap::new());
        Alike(Some(Arc::new(Mutex::new(Table { questions, learned, classes }))))
    }

    /// How many questions are asked, if any are.
    pub(crate) fn questions(&self) -> Option<usize> {
        let table = locked(self.0.as_ref()?);
        Some(table.questions.values().map(Vec::len).sum())
    }

    /// Takes up what was learned since, and says whether that was anything, if histories are merged.
    pub(crate) fn learns(&self) -> Option<bool> {
        let table = &mut *locked(self.0.as_ref()?);
        let learned = std::mem::take(&mut table.learned);
        let mut learns = false;
        for (looks, question) in learned {
            let questions = table.questions.entry(looks).or_default();
            if !questions.contains(&question) {
                questions.push(question);
                learns = true;
            }
        }
        if learns {
            table.classes.clear();
        }
        Some(learns)
    }

    /// What tells that process apart, if histories are merged.
    pub(crate) fn answers_of(&self, process: &Process<S>) -> Option<Arc<Answers<S>>> {
        let looks = process.looks();
        let questions = locked(self.0.as_ref()?).questions.get(&looks).cloned().unwrap_or_default();
        let answers = questions.iter().map(|question| answers(process, question)).collect();
        Some(Arc::new(Answers::new(looks, answers)))
    }

    /// Notes what a process did next, and holds it to what others did that count as the same.
    pub(crate) fn note(
        &self,
        before: &Process<S>,
        next: &Next<S>,
        did: &Did<S>,
        after: &Process<S>,
    ) {
        let (Some(table), Some(was), Some(is)) = (&self.0, &before.alike, &after.alike) else {
            return;
        };
        let told = (did.clone(), is.clone());
        let mut tries = VecDeque::new();
        let known = {
            let table = &mut *locked(table);
            let class = table.class(was);
            let known = class.next.get(next).cloned();
            if known.is_none() {
                class.next.insert(next.clone(), told.clone());
                let others = class.members.iter().map(Process::past);
                tries.extend(others.map(|other| (other, next.clone(), told.clone())));
            }
            known
        };
        known.inspect(|known| self.compare(was, next, known, &told));
        self.take_in(after, usize::MAX, &mut tries);
        while let Some((process, next, told)) = tries.pop_front() {
            let mut after = process.past();
            let Some(answer) = answer(&mut after, &next) else { continue };
            let Some((did, _)) = answer else {
                // A task panics, and did not where they count as one.
                locked(table).learned.insert((process.looks(), vec![next]));
                continue;
            };
            after.alike = self.answers_of(&after);
            if let (Some(was), Some(is)) = (&process.alike, &after.alike) {
                self.compare(was, &next, &told, &(did, is.clone()));
            }
            self.take_in(&after, MEMBERS, &mut tries);
        }
    }

    /// Takes a process in among those that count as the same, if these are not so many yet. What
    /// came next to them is to be tried with it.
    fn take_in(&self, process: &Process<S>, most: usize, tries: &mut VecDeque<Try<S>>) {
        let (Some(table), Some(is)) = (&self.0, &process.alike) else { return };
        let class = &mut *locked(table);
        let class = class.class(is);
        let is_known = |one: &Process<S>| one.way() == process.way();
        if class.members.len() < most && !class.members.iter().any(is_known) {
            class.members.push(process.past());
            let next = class.next.iter();
            tries.extend(next.map(|(next, told)| (process.past(), next.clone(), told.clone())));
        }
    }

    /// Learns what to ask where two answers differ, or will.
    fn compare(&self, was: &Answers<S>, next: &Next<S>, one: &Told<S>, other: &Told<S>) {
        if one == other {
            return;
        }
        let Some(table) = &self.0 else { return };
        let table = &mut *locked(table);
        let mut question = vec![next.clone()];
        if one.0 == other.0 && one.1.looks == other.1.looks {
            let differs =
                one.1.answers.iter().zip(&other.1.answers).position(|(one, other)| one != other);
            let further = table.questions.get(&one.1.looks).zip(differs);
            question.extend(further.map_or(Vec::new(), |(questions, at)| questions[at].clone()));
        }
        table.learned.insert((was.looks.clone(), question));
    }
}

impl<S: Service> Table<S> {
    fn class(&mut self, of: &Arc<Answers<S>>) -> &mut Class<S> {
        let new = || Class { members: Vec::new(), next: BTreeMap::new() };
        self.classes.entry(of.clone()).or_insert_with(new)
    }
}

/// What a process does if these come next, one after the other, as far as they can.
fn answers<S: Service>(process: &Process<S>, question: &[Next<S>]) -> Vec<Answer<S>> {
    let mut process = process.past();
    question.iter().map_while(|next| answer(&mut process, next)).collect()
}

/// What a process does if that comes next. Nothing if it cannot come; nothing to tell if a task
/// panics.
fn answer<S: Service>(process: &mut Process<S>, next: &Next<S>) -> Option<Answer<S>> {
    let (what, taken) = next;
    if !process.takes(what) {
        return None;
    }
    let mut choices = Choices::again(taken.clone());
    let event = catch_unwind(AssertUnwindSafe(|| process.step(what.clone(), &mut choices)));
    Some(event.ok().map(|event| (event.2.clone(), process.looks())))
}

impl<S: Service> Clone for Alike<S> {
    fn clone(&self) -> Self {
        Alike(self.0.clone())
    }
}

impl<S: Service> Default for Alike<S> {
    fn default() -> Self {
        Alike(None)
    }
}

impl<S: Service> fmt::Debug for Alike<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_some() { "merged" } else { "apart" })
    }
}

impl<S: Service> PartialEq for Alike<S> {
    fn eq(&self, other: &Self) -> bool {
        self.0.is_some() == other.0.is_some()
    }
}

impl<S: Service> Eq for Alike<S> {}

impl<S: Service> PartialOrd for Alike<S> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<S: Service> Ord for Alike<S> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.is_some().cmp(&other.0.is_some())
    }
}

impl<S: Service> Hash for Alike<S> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.0.is_some().hash(hasher);
    }
}
