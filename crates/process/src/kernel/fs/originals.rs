//! The simulated files that private mappings are copies of.

use std::rc::Rc;

use crate::contents::Contents;
use crate::kernel::Kernel;

pub(crate) enum Original {
    /// The pin keeps the bytes of a volatile file that has lost its names and descriptors.
    File { inode: u32, _pin: Option<Rc<()>> },
    /// A program, as `execve` found it.
    Program(Contents),
}

impl Kernel {
    /// Returns the file of a descriptor, unless it is real or generated.
    pub fn original(&mut self, fd: i32) -> Option<Original> {
        if self.lower_file(fd).is_some() {
            return None;
        }
        let inode = self.file(fd).ok()?.inode;
        let _pin = self.fs.volatile.get(&inode).map(|file| file.pin.clone());
        Some(Original::File { inode, _pin })
    }

    /// Fills `buffer` up to the end of the file, and returns the number of bytes.
    pub fn read_original(&self, original: &Original, offset: usize, buffer: &mut [u8]) -> usize {
        match original {
            Original::Program(contents) => contents.read(offset, buffer),
            Original::File { inode, .. } => match self.volatile_memory(*inode) {
                Some(memory) => memory.read(offset, buffer),
                None => self.fs.image.contents(*inode).expect("a file").read(offset, buffer),
            },
        }
    }
}
