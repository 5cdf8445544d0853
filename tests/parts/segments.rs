//! Compares a segmented list with a plain one.

use std::hash::{Hash, Hasher};

use splitbrain_models::parts::segments::Segments;

/// Returns a segmented and a plain list of a log that was truncated at both ends.
fn pair(from: usize, to: usize, more: usize) -> (Segments<usize>, Vec<usize>) {
    let mut segments: Segments<usize> = (0..200).collect::<Segments<_>>().behind(from);
    segments.truncate(to.saturating_sub(from));
    (500..500 + more).for_each(|value| segments.push(value));
    (segments, (from..to.max(from)).chain(500..500 + more).collect())
}

#[test]
fn a_list_has_the_same_values_wherever_it_was_truncated() {
    for from in [0, 1, 31, 32, 33, 64, 100, 191, 192, 193, 200] {
        for to in [0, 1, 32, 40, 64, 65, 96, 190, 192, 199, 200] {
            for more in [0, 1, 31, 32, 70] {
                let (segments, plain) = pair(from, to, more);
                let rebuilt: Segments<usize> = plain.iter().copied().collect();
                let what = format!("{from}..{to} and {more}");
                assert_eq!(segments.len(), plain.len(), "{what}");
                assert!(segments.iter().eq(&plain), "{what}: {segments:?}");
                assert!(segments.iter().rev().eq(plain.iter().rev()), "{what}");
                assert_eq!((segments.last(), &segments), (plain.last(), &rebuilt), "{what}");
                for place in [0, 1, 31, 32, 33, 63, 64, 100, 269, 270] {
                    assert_eq!(segments.get(place), plain.get(place), "{what} at {place}");
                    let (place, end) = (place.min(plain.len()), plain.len());
                    assert!(segments.range(place, end).eq(&plain[place..]), "{what}");
                    assert!(segments.range(0, place).eq(&plain[..place]), "{what}");
                    assert!(segments.behind(place).iter().eq(&plain[place..]), "{what}");
                }
            }
        }
    }
}

#[test]
fn lists_agree_up_to_where_they_first_differ() {
    let numbers: Segments<usize> = (0..150).collect();
    for place in [0, 1, 31, 32, 33, 90] {
        for differs in [0, 1, 31, 32, 40, 59, 500] {
            let others = (place..140).map(|n| if n == place + differs { 999 } else { n });
            let others = others.collect::<Segments<_>>();
            let agreeing = numbers.agreeing(place, &others, |one, other| one == other);
            assert_eq!(agreeing, differs.min(140 - place), "{place} {differs}");
            assert_eq!(others.agreeing(0, &numbers.behind(place), PartialEq::eq), agreeing);
        }
    }
    assert_eq!(numbers.agreeing(150, &numbers, |_, _| true), 0, "nothing comes after its end");
    assert_eq!(numbers.agreeing(3, &numbers, |_, _| true), 147);
}

#[test]
fn it_is_compared_hashed_shown_and_written_like_a_list() {
    let hash = |value: &dyn Fn(&mut std::hash::DefaultHasher)| {
        let mut hasher = std::hash::DefaultHasher::new();
        value(&mut hasher);
        hasher.finish()
    };
    let (cut, plain) = pair(33, 120, 3);
    assert_eq!(hash(&|to| cut.hash(to)), hash(&|to| plain.hash(to)));
    assert_eq!(format!("{cut:?}"), format!("{plain:?}"));
    let text = serde_json::to_string(&cut).unwrap();
    assert_eq!(text, serde_json::to_string(&plain).unwrap());
    assert_eq!(serde_json::from_str::<Segments<usize>>(&text).unwrap(), cut);
    let (longer, longer_plain) = pair(33, 121, 0);
    assert_eq!(cut.cmp(&longer), plain.cmp(&longer_plain));
    assert_ne!(cut, longer);
}

#[test]
fn full_segments_are_shared() {
    let list: Segments<usize> = (0..100).collect();
    let cut = list.behind(40);
    assert!(std::ptr::eq(list.get(40).unwrap(), cut.get(0).unwrap()));
}
