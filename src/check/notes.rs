//! Joins the notes of the engines. One that says what was never exercised is kept only as far as
//! the other engines agree.

use crate::check::climb::Climb;
use crate::check::sampling::Sampling;
use crate::check::search::Search;
use crate::check::state::CheckState;
use crate::scenario::facts::Note;
use crate::system::untyped::AnyScenario;

/// The notes of a simulation or a finished search, with its copy of the scenario.
pub(super) struct EngineNotes<'a> {
    pub(super) scenario: &'a AnyScenario,
    pub(super) notes: Vec<Note>,
}

impl CheckState {
    /// Adds the notes of the other engines to those of the main search.
    pub(super) fn join_notes(&self, notes: &mut Vec<Note>) {
        let narrower = self.climb.iter().flat_map(Climb::chosen).map(|probe| &probe.search);
        let mut engines = Vec::from_iter(self.sampling.iter().flat_map(Sampling::engine_notes));
        engines.extend(self.reducible.iter().chain(narrower).filter_map(Search::engine_notes));
        let is_exhaustive = self.main.engine_notes().is_some();

        for note in engines.iter().flat_map(|engine| &engine.notes).cloned() {
            // A main search that has ended has said what its proof has not exercised.
            let holds_for_all = !note.is_about_unexercised()
                || !is_exhaustive && engines.iter().all(|engine| engine.agrees(&note));
            if holds_for_all && !notes.contains(&note) {
                notes.push(note);
            }
        }
    }

    /// Explains why a proof covers drops that its search has not taken.
    pub(super) fn drops_note(&self) -> Option<Note> {
        let note = "the search of safety leaves out drops, and still covers them: on unordered links, \
                    a lost message is like one that stays in flight";
        let has_skipped = |search: &Search| search.skips_drops && search.result.is_some();
        self.searches().any(has_skipped).then(|| Note::Detail(note.to_string()))
    }
}

impl Search {
    /// Returns `None` unless the search has visited every state.
    fn engine_notes(&self) -> Option<EngineNotes<'_>> {
        let result = self.result.as_ref()?;
        let notes = result.facts.notes.clone();
        (result.completed.is_none() && !result.levels.is_empty())
            .then_some(EngineNotes { scenario: &self.scenario, notes })
    }
}

impl Note {
    /// Returns whether another engine may have exercised what this note names.
    pub(crate) fn is_about_unexercised(&self) -> bool {
        matches!(self, Note::NoInvariant | Note::NoGoal | Note::NeverQuiescent(_))
    }
}

impl EngineNotes<'_> {
    /// Returns whether this engine has not exercised what `note` names either.
    fn agrees(&self, note: &Note) -> bool {
        match note {
            Note::NeverQuiescent(name) if self.scenario.find_invariant(name).is_none() => true,
            note => self.notes.contains(note),
        }
    }
}
