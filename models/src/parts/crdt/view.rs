//! What diagrams show of a replicated value.

use std::fmt::Debug;

use splitbrain::play::StateView;

use super::AnyCrdt;
use super::kernel::DotKernel;
use crate::formatting::Text;
use crate::parts::dots::ReplicaId;
use crate::parts::table::Table;

impl AnyCrdt {
    /// Returns the value that a client would read.
    pub(crate) fn shown_value(&self) -> Text {
        match self {
            AnyCrdt::LwwRegister(register) => {
                register.value().map_or(Text("None".into()), |it| text(it))
            }
            _ => Text(self.value().to_string()),
        }
    }

    /// Explains the notation of its timestamps, if it has any.
    pub(crate) fn explain(&self, view: &mut StateView) {
        if matches!(self, AnyCrdt::LwwRegister(_) | AnyCrdt::LwwMap(_) | AnyCrdt::Sequence(_)) {
            view.legend("1@n0 is timestamp 1 of replica n0, whose id breaks a tie");
        }
    }

    /// Returns the named parts of the state that a merge reads.
    pub(crate) fn metadata(&self) -> Vec<(&'static str, Text)> {
        match self {
            AnyCrdt::GCounter(counter) => vec![("counts", text(&counter.counts))],
            AnyCrdt::PnCounter(counter) => {
                vec![("up", text(&counter.up.counts)), ("down", text(&counter.down.counts))]
            }
            AnyCrdt::LwwRegister(register) => {
                vec![("stamp", text(&register.written.map(|(stamp, _)| stamp)))]
            }
            AnyCrdt::MvRegister(register) => tags(&register.kernel, &register.kernel.entries),
            AnyCrdt::OrSet(set) => tags(&set.kernel, &set.kernel.entries),
            AnyCrdt::Flag(flag) => tags(&flag.kernel, &flag.kernel.entries.keys()),
            AnyCrdt::LwwMap(map) => {
                let stamps = |is_live: bool| {
                    let own =
                        map.written.iter().filter(|(_, (_, value))| value.is_some() == is_live);
                    text(&Table::from_iter(own.map(|(key, (stamp, _))| (*key, *stamp))))
                };
                vec![("stamps", stamps(true)), ("tombstones", stamps(false))]
            }
            AnyCrdt::Sequence(sequence) => {
                let elements = sequence.inserted.iter().map(|it| {
                    let place = it.after.map_or("first".into(), |stamp| format!("after {stamp:?}"));
                    (it.stamp, Text(format!("{:?} {place}", it.element)))
                });
                vec![
                    ("elements", text(&Table::from_iter(elements))),
                    ("tombstones", text(&sequence.removed)),
                ]
            }
        }
    }

    /// Returns the id under which this copy makes its updates.
    pub(crate) fn replica(&self) -> ReplicaId {
        match self {
            AnyCrdt::GCounter(counter) => counter.me,
            AnyCrdt::PnCounter(counter) => counter.up.me,
            AnyCrdt::LwwRegister(register) => register.me,
            AnyCrdt::MvRegister(register) => register.kernel.me,
            AnyCrdt::Flag(flag) => flag.kernel.me,
            AnyCrdt::OrSet(set) => set.kernel.me,
            AnyCrdt::LwwMap(map) => map.me,
            AnyCrdt::Sequence(sequence) => sequence.me,
        }
    }
}

/// The causal context is the `live` tags together with the removed ones.
fn tags<V: Clone>(kernel: &DotKernel<V>, live: &dyn Debug) -> Vec<(&'static str, Text)> {
    vec![("tags", text(live)), ("removed", text(&kernel.removed()))]
}

fn text(value: &dyn Debug) -> Text {
    Text(format!("{value:?}"))
}
