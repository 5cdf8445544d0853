//! A client's view of its lease, and the messages that it no longer needs.

use splitbrain::NodeId;
use splitbrain_models::lock;
use splitbrain_models::lock::{Fence, Token};
use splitbrain_models::parts::machine::Serial;
use splitbrain_models::replicated_lock::{Client, Holding};

#[test]
fn a_client_trusts_a_lease_only_while_it_holds_it_and_until_it_ends() {
    let holding = Some(Holding { ends: 3, requests: 0, open: None, value: None });
    let idle = Client {
        serial: Serial(1),
        server: NodeId(0),
        token: Token(1),
        asked: None,
        holding: None,
    };
    let table = [
        ("a holder before the end believes", holding, 2, true),
        ("a holder at the end does not", holding, 3, false),
        ("a client that has nothing does not", None, 0, false),
    ];
    for (description, holding, now, believes) in table {
        assert_eq!(Client { holding, ..idle }.believes(now), believes, "{description}");
    }
}

#[test]
fn a_client_ignores_what_it_no_longer_waits_for() {
    let open = Some(lock::Request::Write);
    let table = [
        ("an earlier lease's", Some((1, open)), (1, 1), true),
        ("an earlier request's", Some((2, open)), (2, 1), true),
        ("the last one's, not answered yet", Some((1, open)), (2, 1), false),
        ("the last one's, answered", Some((1, None)), (2, 1), true),
        ("one's of a lease that it gave up", None, (2, 1), true),
        ("one's that it may send yet", Some((1, None)), (2, 2), false),
    ];
    for (description, holding, (token, number), past) in table {
        let holding =
            holding.map(|(requests, open)| Holding { ends: 3, requests, open, value: None });
        let serial = Serial(1);
        let server = NodeId(0);
        let client = Client { serial, server, token: Token(2), asked: None, holding };
        let fence = Fence { token: Token(token), number };
        assert_eq!(client.is_past(fence), past, "{description}");
    }
}
