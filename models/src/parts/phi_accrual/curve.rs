//! Maps a heartbeat's lateness, in standard deviations, to a suspicion level.

use super::{ONE, Phi};

/// The cap on lateness, in millionths of a deviation.
const MAX_LATENESS: i128 = 10_000 * ONE as i128;
/// log₁₀ e, in billionths.
const LOG_E: i128 = 434_294_482;
/// The spacing of the table's entries.
const STEP: i128 = ONE as i128 / 4;

/// log₁₀(1 + e^−x) in millionths, for x = 0, ¼, ½, …, 16.
const TABLE: [u64; 65] = [
    301_030, 250_127, 205_889, 168_016, 136_048, 109_411, 87_473, 69_584, 55_124, 43_519, 34_261,
    26_912, 21_101, 16_521, 12_920, 10_095, 7_882, 6_151, 4_798, 3_741, 2_916, 2_273, 1_771, 1_380,
    1_075, 838, 652, 508, 396, 308, 240, 187, 146, 113, 88, 69, 54, 42, 33, 25, 20, 15, 12, 9, 7,
    6, 4, 3, 3, 2, 2, 1, 1, 1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,
];

/// Returns the level for a lateness and a deviation. With a deviation of 0, any delay gives an
/// infinite level, as the formula does.
pub fn phi_of(lateness: i128, deviation: i128) -> Phi {
    match deviation {
        0 if lateness > 0 => Phi::INFINITE,
        0 => curve(0),
        _ => {
            let one = i128::from(ONE);
            let y = (lateness * one).div_euclid(deviation).clamp(-MAX_LATENESS, MAX_LATENESS);
            let z = (y * 1_597_600 * one * one + 70_566 * y * y * y).div_euclid(one * one * one);
            curve(z)
        }
    }
}

/// Returns log₁₀(1 + e^z), with z and the result in millionths. It interpolates linearly between
/// knots, so it never decreases.
fn curve(z: i128) -> Phi {
    let last = TABLE.len() as i128 - 1;
    let knot = |index: i128| {
        let linear = index.max(0);
        let correction = i128::from(TABLE[index.unsigned_abs() as usize]);
        linear * STEP * LOG_E / 1_000_000_000 + correction
    };
    let (index, offset) = (z.div_euclid(STEP), z.rem_euclid(STEP));
    let level = if index < -last {
        0
    } else if index < last {
        let (current, next) = (knot(index), knot(index + 1));
        current + (next - current) * offset / STEP
    } else {
        knot(last) + (z - last * STEP) * LOG_E / 1_000_000_000
    };
    Phi(level as u64)
}
