//! The file whose writes become events. It looks like a terminal, so that most libraries flush each
//! line. The kernel also reports whether a program may still be holding lines back.

use libc::{O_ACCMODE, O_RDONLY};

use crate::kernel::Kernel;
use crate::kernel::descriptors::{Description, Object};
use crate::wire::Effect;

/// The major and minor number of a pseudo-terminal.
pub(super) const TERMINAL: [u32; 2] = [136, 0];
/// A write of this many bytes is taken for a full buffer, unless it is exactly one line.
const MIN_BUFFER: usize = 2048;

/// What a program has written to the file.
#[derive(Clone, Copy, Default)]
pub(in crate::kernel) struct Writes {
    /// Whether an event or a greeting came before a buffer was full. Any other line may be a header,
    /// after which the program no longer flushes.
    are_prompt: bool,
    /// Whether the last ended within a line.
    is_cut_off: bool,
}

impl Kernel {
    pub(super) fn is_event_file(&self, inode: u32) -> bool {
        self.event_file().is_some_and(|path| self.fs.image.find(path) == Some(inode))
    }

    fn writes_events(&self, description: &Description) -> bool {
        matches!(&description.object, Object::File(file)
            if description.flags & O_ACCMODE != O_RDONLY && self.is_event_file(file.inode))
    }

    pub fn is_terminal(&self, fd: i32) -> bool {
        self.model.has_event_terminal()
            && self.table.id(fd).is_ok_and(|id| self.writes_events(self.table.get(id)))
    }

    pub(super) fn write_events(&mut self, bytes: &[u8]) {
        self.output_bytes += bytes.len();
        if self.process().is_healthcheck {
            return self.write_probe_events(bytes);
        }
        let Some((last, rest)) = bytes.split_last() else { return };
        let greeting = self.guest().converters.file.as_ref().and_then(|file| file.greeting);
        let is_evidence = self.decode_events(bytes)
            || greeting.is_some_and(|text| String::from_utf8_lossy(bytes).contains(text));
        let writes = self.event_writes.get_or_insert_default();
        writes.is_cut_off = !b"}\n".contains(last);
        writes.are_prompt |= is_evidence
            && (bytes.len() < MIN_BUFFER || !writes.is_cut_off && !rest.contains(&b'\n'));
    }

    /// Emits the events that `bytes` complete, and returns whether there are any.
    pub(in crate::kernel) fn decode_events(&mut self, bytes: &[u8]) -> bool {
        let events = self.guest().converters.file.as_mut().map(|file| (file.decode)(bytes));
        let has_events = events.as_ref().is_some_and(|events| !events.is_empty());
        events.into_iter().flatten().for_each(|event| self.report(Effect::Event(event)));
        has_events
    }

    /// Returns whether all that the program has meant to write has arrived, as far as can be seen.
    /// Returns `None` if it does not use the file.
    pub(in crate::kernel) fn flushes_events(&self, has_exited: bool) -> Option<bool> {
        self.fs.image.find(self.event_file()?)?;
        let is_open = || self.table.descriptions.iter().flatten().any(|it| self.writes_events(it));
        match self.event_writes {
            Some(it) => Some(!it.is_cut_off && (it.are_prompt || has_exited || !is_open())),
            None => is_open().then_some(false),
        }
    }
}
