//! Leases, and the clients' view of them.

use splitbrain::NodeId;
use splitbrain_models::lock::{Client, Fence, Lease, Stance, Token};

#[test]
fn a_lease_excludes_its_end() {
    let lease = Lease { holder: NodeId(1), token: Token(1), until: 3 };
    for (now, lasts) in [(0, true), (2, true), (3, false), (4, false)] {
        assert_eq!(lease.lasts(now), lasts, "at tick {now}");
    }
}

#[test]
fn a_client_trusts_a_lease_only_while_it_holds_it_and_until_it_ends() {
    let holding = Stance::Holding { ends: 3, asked: 0, open: None, value: None };
    let table = [
        ("a holder before the end believes", holding, 2, true),
        ("a holder at the end does not", holding, 3, false),
        ("a client that waits does not", Stance::Waiting, 0, false),
        ("a client that has nothing does not", Stance::Idle, 0, false),
    ];
    for (description, stance, now, believes) in table {
        let client = Client { token: Token(1), stance };
        assert_eq!(client.believes(now), believes, "{description}");
    }
}

#[test]
fn requests_are_ordered_by_token_and_then_by_number() {
    let fence = |token, number| Fence { token: Token(token), number };
    let rising = [fence(0, 0), fence(1, 1), fence(1, 2), fence(2, 1), fence(10, 0)];
    assert!(rising.is_sorted_by(|one, next| one < next));
    assert_eq!(Token(1).next(), Token(2));
}
