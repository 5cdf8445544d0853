//! The entropy and the clock that a sealed machine sees during one call.

use std::time::Duration;

use crate::random::Random;

/// What all clocks read when a run starts: 2025-01-01T00:00:00Z.
const EPOCH: Duration = Duration::from_secs(1_735_689_600);

/// Saved traces depend on its output, so it must never change.
#[derive(Default)]
pub(crate) struct Ambient {
    seed: [u64; 2],
    elapsed: Duration,
    /// One stream for each size of request. A library may seed a global variable in whichever
    /// machine calls it first, and that must not shift the other requests of this machine.
    streams: Vec<(usize, Random)>,
    pub has_read_clock: bool,
}

impl Ambient {
    /// `call` is the number of earlier calls that have changed the machine.
    pub fn new(seed: u64, call: u64, elapsed: Duration) -> Ambient {
        Ambient { seed: [seed, call], elapsed, ..Ambient::default() }
    }

    pub fn fill(&mut self, bytes: &mut [u8]) {
        let ([seed, call], size) = (self.seed, bytes.len());
        let index =
            self.streams.iter().position(|(other, _)| *other == size).unwrap_or_else(|| {
                self.streams.push((size, Random::from_seeds([seed, call, size as u64])));
                self.streams.len() - 1
            });
        for chunk in bytes.chunks_mut(size_of::<u64>()) {
            chunk.copy_from_slice(&self.streams[index].1.next().to_le_bytes()[..chunk.len()]);
        }
    }

    pub fn read_clock(&mut self) -> Duration {
        self.has_read_clock = true;
        EPOCH + self.elapsed
    }
}
