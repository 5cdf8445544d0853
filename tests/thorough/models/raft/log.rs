//! The log of a server.

use splitbrain::ClientId;
use splitbrain_models::parts::machine::{Request, Serial};
use splitbrain_models::raft::{Base, Entry, Index, Log, Payload, Term};

#[test]
fn indices_in_a_log() {
    let mut log = Log::new();
    assert_eq!((log.last(), log.last_term()), (Index(0), Term(0)), "an empty log ends at 0");
    assert_eq!(log.term_at(Index(1)), None, "beyond the end there is no term");
    for (term, serial) in [(1, 0), (1, 1), (3, 2)] {
        let request = Request { client: ClientId(0), serial: Serial(serial), command: () };
        log.append(Entry { term: Term(term), payload: Payload::Command(request) });
    }
    assert_eq!(log.term_at(Index(0)), Some(Term(0)), "all logs agree before the first entry");
    assert_eq!(log.term_at(Index(3)), Some(Term(3)), "places count from 1");
    assert_eq!(
        (log.up_to(Index(9)).count(), log.after(Index(9)).count()),
        (3, 0),
        "cut at the end"
    );
    log.truncate(Index(1));
    assert_eq!((log.last(), log.last_term()), (Index(1), Term(1)), "the last place remains");
}

#[test]
fn indices_after_a_base() {
    let mut log = Log::<()>::new();
    for term in [1, 1, 2] {
        log.append(Entry { term: Term(term), payload: Payload::Noop });
    }
    let mut other = log.clone();
    log.rebase(log.base_at(Index(2)));
    assert_eq!((log.last(), log.last_term()), (Index(3), Term(2)), "places stay what they are");
    let terms = [0, 1, 2, 3, 4].map(|index| log.term_at(Index(index)));
    let expected = [None, None, Some(Term(1)), Some(Term(2)), None];
    assert_eq!(terms, expected, "the base has a term, what is before it has none");
    assert_eq!((log.up_to(Index(2)).count(), log.after(Index(2)).count()), (0, 1));
    log.rebase(log.base_at(Index(3)));
    assert_eq!((log.last(), log.last_term()), (Index(3), Term(2)), "nothing is kept");
    other.rebase(Base { index: Index(2), term: Term(2), members: None });
    assert_eq!(other.last(), Index(2), "what does not match the base's last entry goes");
}
