//! The faults of a node's clocks.

use splitbrain::engine::Choices;
use splitbrain::{Span, data};

use crate::random::Random;
use crate::settings::Settings;

pub(crate) const MILLION: u32 = 1_000_000;
const SIGNS: [i64; 3] = [0, 1, -1];

/// How the clocks of a node differ from the time of the run. All times are in microseconds.
#[data(Copy, Default)]
pub(crate) struct Clock {
    /// How much faster all its clocks and timers are, in parts per million.
    drift: i64,
    /// How far its wall clock is ahead.
    pub offset: i64,
    jumps: u8,
    /// How long the node has run before the time 0, during setup.
    pub epoch: u64,
}

impl Clock {
    pub fn new(settings: &Settings, choices: &mut Choices) -> Clock {
        let offset =
            choose_deviation(settings.clock_offset.as_micros(), choices, |micros, sign| {
                format!("a clock offset of {sign}{}", Span::micros(micros))
            });
        let drift = choose_deviation(settings.clock_drift.into(), choices, |ppm, sign| {
            format!("a clock drift of {sign}{ppm} ppm")
        });
        Clock { drift, offset, jumps: 0, epoch: 0 }
    }

    /// Like `new`, with choices that no trace records.
    pub fn random(settings: &Settings, random: &mut Random) -> Clock {
        let mut sign = || random.below(SIGNS.len()) as u32;
        Clock::new(settings, &mut Choices::again(vec![sign(), sign()]))
    }

    /// Lists the faults that the clocks have, for traces.
    pub fn faults(self) -> impl Iterator<Item = String> {
        let direction = if self.offset > 0 { "ahead" } else { "behind" };
        let offset = format!("clock {} {direction}", Span::micros(self.offset.unsigned_abs()));
        let drift = format!("drift of {:+} ppm", self.drift);
        (self.offset != 0).then_some(offset).into_iter().chain((self.drift != 0).then_some(drift))
    }

    pub fn may_jump(self, settings: &Settings) -> bool {
        self.jumps < settings.clock_jumps
    }

    /// Lets the wall clock jump in either direction, or stay.
    pub fn jump(&mut self, settings: &Settings, choices: &mut Choices) {
        let distance =
            choose_deviation(settings.clock_jump.as_micros(), choices, |micros, sign| {
                format!("a clock jump of {sign}{}", Span::micros(micros))
            });
        self.offset += distance;
        self.jumps += u8::from(distance != 0);
    }

    /// Converts a time of the run to the node's time.
    pub fn to_local(self, time: u64) -> u64 {
        ((u128::from(time) + u128::from(self.epoch)) * self.rate() / u128::from(MILLION)) as u64
    }

    /// Returns the first time of the run at which the node's time has reached `local`.
    pub fn to_global(self, local: u64) -> u64 {
        let time = (u128::from(local) * u128::from(MILLION)).div_ceil(self.rate()) as u64;
        time.saturating_sub(self.epoch)
    }

    fn rate(self) -> u128 {
        (i64::from(MILLION) + self.drift) as u128
    }
}

/// Chooses 0, `size` or its negative.
fn choose_deviation(size: u64, choices: &mut Choices, describe: fn(u64, char) -> String) -> i64 {
    if size == 0 {
        return 0;
    }
    let sign = SIGNS[choices.choose(SIGNS.len() as u32) as usize];
    choices.describe(|| match sign {
        0 => String::new(),
        1 => describe(size, '+'),
        _ => describe(size, '-'),
    });
    sign * size as i64
}
