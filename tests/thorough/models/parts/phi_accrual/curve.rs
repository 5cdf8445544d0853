//! Compares the suspicion level with its exact value.

use splitbrain_models::parts::phi_accrual::{Phi, phi_of};

/// The expected levels are −log₁₀ of the normal tail, from tables, in thousandths.
#[test]
fn the_level_is_that_of_the_normal_tail() {
    let table = [
        // Tenths of a deviation, the exact level, and the tolerance.
        (-20, 10, 1),
        (-10, 75, 1),
        (0, 301, 1),
        (5, 511, 1),
        (10, 800, 1),
        (13, 1_014, 1),
        (15, 1_175, 2),
        (18, 1_445, 2),
        (20, 1_643, 2),
        (21, 1_748, 2),
        (22, 1_857, 3),
        (23, 1_970, 5),
        (30, 2_870, 40),
        (40, 4_499, 240),
        (50, 6_543, 760),
    ];
    for (tenths, exact, tolerance) in table {
        let Phi(level) = phi_of(tenths, 10);
        let found = (level / 1_000) as i64;
        assert!((found - exact).abs() <= tolerance, "{tenths}: {found} for {exact}");
        assert!(exact > 1_800 || tolerance <= 2, "up to 1.8 it is within 0.002");
        assert!(exact > 2_000 || tolerance <= 5, "up to 2 it is within 0.005");
        assert!(tenths < 30 || found > exact, "far out it is on the side of suspicion");
    }
}

#[test]
fn the_level_never_falls_and_is_never_infinite() {
    let mut before = Phi::NONE;
    for late in -60_000..200_000 {
        let level = phi_of(late, 1_000);
        assert!(level >= before, "{late} thousandths: {level:?} after {before:?}");
        before = level;
    }
    let table = [(i128::from(u32::MAX), 1), (-i128::from(u32::MAX), 1), (0, 1)];
    for (late, deviation) in table {
        assert!(phi_of(late, deviation) < Phi::INFINITE, "{late} by {deviation}");
    }
    assert_eq!(phi_of(-6, 1), Phi::NONE, "far too early");
}
