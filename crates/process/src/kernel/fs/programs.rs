//! The files that `execve` loads.

use std::rc::Rc;

use libc::*;

use crate::contents::Contents;
use crate::kernel::{Kernel, Result, errno, unsupported};
use crate::real::RealFile;

pub(crate) enum ProgramFile {
    Real(Rc<RealFile>),
    Simulated(Contents),
}

impl ProgramFile {
    pub fn read_at(&self, buffer: &mut [u8], offset: usize) -> usize {
        match self {
            ProgramFile::Real(file) => file.read_at(buffer, offset).unwrap_or(0),
            ProgramFile::Simulated(contents) => contents.read(offset, buffer),
        }
    }
}

impl Kernel {
    /// Opens an executable file, and returns its path without links.
    pub fn open_program(&mut self, path: &str) -> Result<(String, ProgramFile)> {
        let status = self.status((AT_FDCWD, path), 0)?;
        if status.mode() & (S_IFMT | S_IXUSR) != S_IFREG | S_IXUSR {
            return errno(EACCES);
        }
        let location = self.locate((AT_FDCWD, path), true)?;
        let file = if let (None, Some(entry)) = (location.upper, location.lower) {
            ProgramFile::Real(
                self.open_entry(entry)?.real.expect("no generated file is executable"),
            )
        } else if let Some(memory) = self.volatile_memory(status.inode) {
            if status.size > super::MAX_SPARSE_SIZE {
                return unsupported("a program of more than 8 GiB");
            }
            let mut bytes = vec![0; status.size];
            memory.read(0, &mut bytes);
            ProgramFile::Simulated(Contents::new(&bytes))
        } else {
            ProgramFile::Simulated(self.fs.image.contents(status.inode).expect("a file").clone())
        };
        Ok((location.path, file))
    }
}
