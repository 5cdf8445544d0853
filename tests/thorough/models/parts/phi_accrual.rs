//! The φ accrual detector's window and suspicion level.

mod curve;

use splitbrain_models::parts::phi_accrual::{History, Phi, PhiAccrual, Settings};
use test_support::random::Rng;

const SETTINGS: Settings = Settings {
    threshold: Phi::whole(8),
    window: 3,
    first_estimate: Some(1_000),
    least_deviation: 100,
    acceptable_pause: 0,
    longest_sample: Some(4_000),
};

fn history_of(settings: &Settings, times: &[u64]) -> History {
    let mut history = History::default();
    times.iter().for_each(|&at| history.heartbeat(settings, at));
    history
}

#[test]
fn a_window_has_the_latest_samples() {
    let table: [(&str, &[u64], &[u64]); 7] = [
        ("nothing was heard", &[], &[]),
        ("the first brings an estimate", &[7], &[750, 1_250]),
        ("each brings its interval", &[7, 907], &[750, 1_250, 900]),
        ("the oldest goes", &[7, 907, 1_907], &[1_250, 900, 1_000]),
        ("an outage is not a sample", &[7, 9_007, 10_007], &[750, 1_250, 1_000]),
        ("the longest sample is one", &[0, 4_000], &[750, 1_250, 4_000]),
        ("a clock that went back measures nothing", &[100, 50, 1_050], &[750, 1_250, 1_000]),
    ];
    for (description, times, intervals) in table {
        let history = history_of(&SETTINGS, times);
        assert_eq!(history.intervals, intervals, "{description}");
        assert_eq!(history.last, times.last().copied(), "{description}");
    }
}

#[test]
fn nothing_is_suspected_without_samples() {
    let later = u64::from(u32::MAX);
    assert_eq!(history_of(&SETTINGS, &[]).phi(&SETTINGS, later), Phi::NONE, "never heard");
    let no_estimate = Settings { first_estimate: None, ..SETTINGS };
    assert_eq!(history_of(&no_estimate, &[5]).phi(&no_estimate, later), Phi::NONE, "heard once");
    assert!(
        history_of(&no_estimate, &[5, 1_005]).phi(&no_estimate, later) > Phi::whole(8),
        "heard twice"
    );
    let back = history_of(&SETTINGS, &[5_000]);
    assert_eq!(back.phi(&SETTINGS, 3_000), back.phi(&SETTINGS, 5_000), "the clock went back");
}

#[test]
fn an_exact_period_gives_an_infinite_level_only_without_a_minimum_deviation() {
    let exact = Settings { least_deviation: 0, first_estimate: None, ..SETTINGS };
    let punctual = history_of(&exact, &[0, 1_000, 2_000]);
    assert!(punctual.is_uniform());
    assert_eq!(punctual.phi(&exact, 3_000), Phi(301_030), "on time");
    assert_eq!(punctual.phi(&exact, 3_001), Phi::INFINITE, "late by a millisecond");
    assert!(punctual.phi(&SETTINGS, 3_001) < Phi::whole(1));
}

#[test]
fn the_longest_silence_has_a_level() {
    assert!(history_of(&SETTINGS, &[0]).phi(&SETTINGS, u64::MAX) < Phi::INFINITE);
}

#[test]
fn pauses_are_accepted() {
    let tolerant = Settings { acceptable_pause: 3_000, ..SETTINGS };
    let [history, with_pause] = [SETTINGS, tolerant].map(|settings| history_of(&settings, &[0]));
    let late = |history: &History, at| history.phi(&SETTINGS, at);
    assert_eq!(with_pause.phi(&tolerant, 4_200), late(&history, 1_200));
}

/// Covers all histories of three samples, and all silences.
#[test]
fn detection_and_grace_hold_for_every_history() {
    let small = Settings {
        threshold: Phi::whole(1),
        first_estimate: Some(2),
        least_deviation: 2,
        longest_sample: Some(4),
        ..SETTINGS
    };
    for pause in [0, 3] {
        let settings = Settings { acceptable_pause: pause, ..small };
        let (grace, detection) = (settings.grace(), settings.detection());
        assert_eq!((grace, detection), (3 + pause, 7 + pause));
        for history in 0..125 {
            let intervals = vec![history % 5, history / 5 % 5, history / 25];
            let history = History { last: Some(0), intervals };
            let suspected = |at| history.phi(&settings, at) >= settings.threshold;
            assert!((0..grace).all(|at| !suspected(at)), "{history:?} within {grace}");
            let long = detection..detection + 50;
            assert!(long.into_iter().all(suspected), "{history:?} after {detection}");
        }
    }
}

/// With normally distributed intervals, the threshold determines how many heartbeats are late
/// enough to be suspected. The sampler sums uniform integers, which approximates the normal tail
/// over the range measured here. A window of 400 adds a few suspicions, since mean and deviation
/// are estimates.
#[test]
fn the_rate_of_false_suspicions_matches_the_threshold() {
    let beats = 400_000;
    let mut rng = Rng::mmix(1);
    let mut uniform = || rng.below_u64(10_001);
    let settings = Settings { window: 400, least_deviation: 1, longest_sample: None, ..SETTINGS };
    let mut history = History::default();
    let mut at = 0_u64;
    let mut false_alarms = [0_u64; 3];
    history.heartbeat(&settings, at);
    for _ in 0..beats {
        // 48 uniform numbers up to 10,000 have a deviation of 20,000; the mean is 240,000.
        let interval: u64 = (0..48).map(|_| uniform()).sum();
        at += interval;
        let level = history.phi(&settings, at);
        for (count, threshold) in false_alarms.iter_mut().zip(1..) {
            *count += u64::from(level >= Phi::whole(threshold));
        }
        history.heartbeat(&settings, at);
    }
    // φ is 3 at 3.05 deviations, not at 3.09: 1.13 in a thousand lie beyond.
    for (count, expected) in false_alarms.into_iter().zip([40_000, 4_000, 453]) {
        let error = count.abs_diff(expected);
        assert!(error <= expected / 10, "{count} wrong suspicions, about {expected} expected");
    }
}

#[test]
fn an_invalid_detector_is_refused() {
    for settings in [
        Settings { window: 0, ..SETTINGS },
        Settings { least_deviation: 0, ..SETTINGS },
        Settings { first_estimate: None, ..SETTINGS },
        Settings { longest_sample: Some(1_249), ..SETTINGS },
    ] {
        let refused = std::panic::catch_unwind(|| PhiAccrual::new(settings));
        assert!(refused.is_err(), "{settings:?}");
    }
    PhiAccrual::new(Settings { longest_sample: Some(1_250), ..SETTINGS });
}

#[test]
fn levels_are_written_with_two_digits() {
    let table = [(Phi::whole(8), "8.00"), (Phi(1_789_999), "1.78"), (Phi::INFINITE, "∞")];
    for (level, text) in table {
        assert_eq!(level.to_string(), text);
    }
}
