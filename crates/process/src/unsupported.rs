//! Replaces `sys` on targets where nodes cannot run.

use std::io::{self, PipeReader, PipeWriter};
use std::marker::PhantomData;

use crate::ambient::Ambient;
use crate::executable::Executable;
use crate::executable::streams::Converters;
use crate::supervision::Task;
use crate::wire::{Effect, Entry, Stack};

pub(crate) enum Control {}

impl Control {
    pub fn fork(&mut self, _: &mut PipeWriter) -> io::Result<(PipeWriter, PipeReader, Control)> {
        match *self {}
    }

    pub fn save_checkpoint(&mut self, _: &mut PipeWriter) -> bool {
        match *self {}
    }

    pub fn rewind(&mut self, _: &mut PipeWriter) -> bool {
        match *self {}
    }

    pub fn await_reply(&mut self, _: &PipeReader) {
        match *self {}
    }

    pub fn allow_debugger(&mut self, _: &mut PipeWriter) -> io::Result<u32> {
        match *self {}
    }
}

pub(crate) fn spawn(_: Entry) -> io::Result<(PipeWriter, PipeReader, Control)> {
    let error = "splitbrain-process needs Linux on x86-64, dynamically linked with glibc; \
               splitbrain-async runs on every target";
    Err(io::Error::new(io::ErrorKind::Unsupported, error))
}

pub(crate) struct LentThread<T>(PhantomData<fn() -> T>);

impl<T> LentThread<T> {
    pub fn spawn() -> io::Result<LentThread<T>> {
        let error = "it needs Linux on x86-64, dynamically linked with glibc; \
                     splitbrain::adapters::Replayed runs on every target";
        Err(io::Error::new(io::ErrorKind::Unsupported, error))
    }

    pub fn run(&mut self, _: &mut Ambient, _: &mut (dyn FnMut(&mut Option<T>) + Send)) {
        unreachable!("no sealed machine runs on this target")
    }
}

pub(crate) fn callers(_: &Stack) -> Vec<String> {
    Vec::new()
}

pub(crate) fn report(_: Effect) {
    unreachable!("no node runs on this target")
}

pub(crate) fn next_input() -> Vec<u8> {
    unreachable!("no node runs on this target")
}

pub(crate) fn mark_internal_thread() {}

pub(crate) fn set_arguments(_: Vec<String>) {}

pub(crate) fn restarts() -> u32 {
    unreachable!("no node runs on this target")
}

pub(crate) fn task() -> Task {
    unreachable!("no node runs on this target")
}

pub(crate) fn exec(_: &Executable, _: Converters) -> ! {
    unreachable!("no node runs on this target")
}

pub(crate) fn processor_name() -> String {
    std::env::consts::ARCH.to_string()
}
