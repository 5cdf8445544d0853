//! The check that answers come from a single counter.

use splitbrain::ClientId;
use splitbrain_models::parts::counted::{Request, Seen, enter};
use splitbrain_models::parts::machine::{Replies, Serial, Total};

#[test]
fn answers_must_come_from_a_single_counter() {
    let request = |client| Request { client: ClientId(client), serial: Serial(0) };
    let (writes, reads) = (request(0), request(1));
    let requests = [Seen::Update(writes), Seen::Query(reads)];
    let table = [
        ("the query came first", [Seen::Queried(reads, 0), Seen::Updated(writes, 1)], true),
        ("the update came first", [Seen::Updated(writes, 1), Seen::Queried(reads, 1)], true),
        ("it counted twice", [Seen::Updated(writes, 2), Seen::Queried(reads, 2)], false),
        ("it was lost", [Seen::Updated(writes, 0), Seen::Queried(reads, 0)], false),
    ];
    for (description, responses, holds) in table {
        let mut replies = Replies::new(Total(0));
        let result =
            requests.into_iter().chain(responses).try_for_each(|event| enter(&mut replies, event));
        assert_eq!(result.is_ok(), holds, "{description}");
    }
}
