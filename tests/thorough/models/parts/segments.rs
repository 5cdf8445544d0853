//! Compares a segmented list with a plain one.

use std::hash::{Hash, Hasher};

use splitbrain_models::parts::segments::Segments;

/// Returns a segmented and a plain list of a log that was truncated at both ends.
fn pair(from: usize, to: usize, more: usize) -> (Segments<usize>, Vec<usize>) {
    let mut segments: Segments<usize> = (0..200).collect::<Segments<_>>().skip(from);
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
                let case = format!("{from}..{to} and {more}");
                assert_eq!(segments.len(), plain.len(), "{case}");
                assert!(segments.iter().eq(&plain), "{case}: {segments:?}");
                assert!(segments.iter().rev().eq(plain.iter().rev()), "{case}");
                assert_eq!((segments.last(), &segments), (plain.last(), &rebuilt), "{case}");
                for index in [0, 1, 31, 32, 33, 63, 64, 100, 269, 270] {
                    assert_eq!(segments.get(index), plain.get(index), "{case} at {index}");
                    let index = index.min(plain.len());
                    let end = plain.len();
                    assert!(segments.range(index, end).eq(&plain[index..]), "{case}");
                    assert!(segments.range(0, index).eq(&plain[..index]), "{case}");
                    assert!(segments.skip(index).iter().eq(&plain[index..]), "{case}");
                }
            }
        }
    }
}

#[test]
fn lists_agree_up_to_where_they_first_differ() {
    let numbers: Segments<usize> = (0..150).collect();
    for index in [0, 1, 31, 32, 33, 90] {
        for differs in [0, 1, 31, 32, 40, 59, 500] {
            let others = (index..140).map(|n| if n == index + differs { 999 } else { n });
            let others = others.collect::<Segments<_>>();
            let agreeing = numbers.agreeing(index, &others, |one, other| one == other);
            assert_eq!(agreeing, differs.min(140 - index), "{index} {differs}");
            assert_eq!(others.agreeing(0, &numbers.skip(index), PartialEq::eq), agreeing);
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
    let cut = list.skip(40);
    assert!(std::ptr::eq(list.get(40).unwrap(), cut.get(0).unwrap()));
}
