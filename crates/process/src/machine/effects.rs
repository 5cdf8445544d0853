//! Applies the effects of a step, so that a crash can cut them at any [crash point](crash_points).

use std::sync::Arc;

use splitbrain::engine::Choices;
use splitbrain::internal::Activity;
use splitbrain::{Span, data};

use super::{Action, Context, Crash, Machine, disk_delay};
use crate::disk::WriteBack;
use crate::files::Change;
use crate::packet::{Body, Segment};
use crate::settings::Settings;
use crate::timer::Timer;
use crate::wire::Effect;
use crate::{crash_points, describe};

/// A simulation stalls one in this many steps of a new process. Each stall adds as many again, so
/// that a busy process is hardly slowed.
const STALL_ODDS: u32 = 4;

/// The rest of a step that has stalled at a crash point.
#[data]
pub(super) struct Stall {
    effects: Vec<Effect>,
    pub exits: bool,
}

impl Machine {
    pub(super) fn apply_or_stall(
        &mut self,
        mut effects: Vec<Effect>,
        exits: bool,
        context: &mut Context<'_>,
    ) {
        let chosen = self.choose_stall(&effects, exits, context);
        let reply = self.take_reply_stall(&effects, context);
        let stall = reply.or(chosen);
        if stall.is_some() {
            context.choices.describe_schedule(|| "to stall between two system calls".to_string());
        }
        self.record_effects(&effects, stall, context);
        if let Some(index) = stall {
            let effects = crash_points::withhold(&mut effects, index);
            self.stall = Some(Arc::new(Stall { effects, exits }));
            context.actions.push(Action::Set(Timer::Boot, disk_delay(context.settings)));
        }
        self.apply(effects, exits && !self.is_stalled(), context);
        // A kill that is aimed at the reply must not undo the commit.
        if reply.is_some() {
            self.confirm_changes();
        }
    }

    /// Returns the index of the effect before which the step stalls, if it does.
    fn choose_stall(
        &mut self,
        effects: &[Effect],
        exits: bool,
        context: &mut Context<'_>,
    ) -> Option<usize> {
        let Context { choices, settings, .. } = context;
        let points = crash_points::stall_points(effects, exits);
        let searched @ 1.. = points.len().min(settings.crash_points.into()) else { return None };
        choices.describe(String::new);
        let index = if !self.is_timed {
            let choice = choices.choose(searched as u32 + 1).checked_sub(1)?;
            choice as usize * points.len() / searched
        } else if choices.sample(STALL_ODDS * (self.stalls + 1)) == 1 {
            self.stalls += 1;
            choices.sample(points.len() as u32) as usize
        } else {
            return None;
        };
        Some(points[index])
    }

    /// Finishes the stalled step, if there is one. Any stimulus does this first.
    pub(crate) fn resume(&mut self, context: &mut Context<'_>) {
        if let Some(Stall { effects, exits }) = self.stall.take().map(Arc::unwrap_or_clone) {
            context.actions.push(Action::Cancel(Timer::Boot));
            context.choices.record(|| Activity::Resume);
            self.apply(effects, exits, context);
        }
    }

    fn apply(&mut self, effects: Vec<Effect>, exits: bool, context: &mut Context<'_>) {
        let Context { actions, settings, .. } = context;
        self.confirm_changes();
        let may_undo = !exits && settings.crash_points > 0;
        let last_output = effects.iter().rposition(Effect::is_output);
        for (index, effect) in effects.into_iter().enumerate() {
            let is_tentative = may_undo && Some(index) > last_output;
            match effect {
                Effect::Segment(to, connection, segment) => {
                    self.transport.send(to, connection, segment)
                }
                Effect::Datagram(to, datagram) => {
                    actions.push(Action::Send(to, Body::Udp(datagram)))
                }
                Effect::Unreachable(to, error) => {
                    actions.push(Action::Send(to, Body::Unreachable(error)))
                }
                Effect::Event(json) => actions.push(Action::Emit(json)),
                Effect::Log(line) => actions.push(Action::Log(line)),
                Effect::Changes(group) | Effect::Stores(group) => {
                    self.change_files(group, is_tentative, settings)
                }
                Effect::Sync(inode, scope) => {
                    if !self.files.is_syncing() {
                        actions.push(Action::Set(Timer::Fsync, disk_delay(settings)));
                    }
                    Arc::make_mut(&mut self.files).start_sync(inode, scope);
                }
                Effect::CopyUp(changes) => {
                    let files = Arc::make_mut(&mut self.files);
                    changes.iter().for_each(|change| files.change_durably(change));
                }
                Effect::Appended(..) => {}
            }
        }
        if exits {
            context.choices.record(|| Activity::Detail("the process exits".to_string()));
            self.exit(context);
        }
    }

    fn change_files(&mut self, group: Vec<Change>, is_tentative: bool, settings: &Settings) {
        let is_compared = self.is_timed || !settings.file_system.is_posix();
        let write_back = WriteBack::new(self.now, is_compared);
        let files = Arc::make_mut(&mut self.files);
        if is_tentative {
            files.change_tentatively(group, &write_back);
        } else {
            group.into_iter().for_each(|change| files.change(change, &write_back));
        }
    }

    /// Discards the effects of the last step that the crash has come before.
    pub(super) fn cut_step(&mut self, crash: Crash, context: &mut Context<'_>) {
        for effect in self.stall.take().iter().flat_map(|stall| &stall.effects) {
            if let Effect::Segment(_, connection, Segment::Abort) = effect {
                self.resets.push(*connection);
            }
        }
        self.stalls = 0;
        // A power failure can lose the same changes at the restart.
        if crash == Crash::Kill {
            self.undo_changes(context.choices);
        }
        self.confirm_changes();
    }

    /// Marks what Linux has written back before a crash. The node may have been idle for long, so
    /// this reads the time, which a trace records only if it is past the first write-back.
    pub(super) fn write_back(&mut self, context: &mut Context<'_>) {
        let Some(first) = self.files.next_write_back() else { return };
        if self.is_timed && context.settings.model.ages_writes() {
            let time = context.choices.time(Span::micros(first)).as_micros();
            if time > first {
                self.now = self.now.max(time);
            }
        }
        Arc::make_mut(&mut self.files).write_back(self.now);
    }

    /// Lets a kill come before any of the file changes that no output has followed.
    fn undo_changes(&mut self, choices: &mut Choices) {
        let tentative @ 1.. = self.files.tentative_changes() else { return };
        let files = Arc::make_mut(&mut self.files);
        if let Some(first) = files.undo(choices.choose(tentative as u32 + 1) as usize) {
            choices.describe(|| {
                let change = describe::change(&first);
                match first.file() {
                    Some(inode) => format!("to stop before {} gets {change}", files.name_of(inode)),
                    None => format!("to stop before {change}"),
                }
            });
        }
    }

    pub(super) fn confirm_changes(&mut self) {
        if self.files.tentative_changes() > 0 {
            Arc::make_mut(&mut self.files).undo(0);
        }
    }
}
