//! Requests, sessions and answers of a replicated machine.

use splitbrain::ClientId;
use splitbrain_models::parts::machine::{Add, Applied, Replies, Request, Seen, Serial, Total};

#[test]
fn sessions() {
    let request = |client, serial, add| Request {
        client: ClientId(client),
        serial: Serial(serial),
        command: Add { add },
    };
    let mut applied = Applied::new(Total(0));
    assert_eq!(applied.apply(&request(0, 0, 1)), 1);
    assert_eq!(applied.apply(&request(1, 4, 10)), 11);
    assert_eq!(applied.apply(&request(0, 1, 5)), 16);
    let table = [
        ("a client's next command is new", 0, 2, Seen::New),
        ("an unknown client's command is new", 7, 0, Seen::New),
        ("a retry has its first answer", 1, 4, Seen::Again(11)),
        ("only the last answer is kept", 0, 0, Seen::Old),
    ];
    for (description, client, serial, expected) in table {
        assert_eq!(applied.seen(ClientId(client), Serial(serial)), expected, "{description}");
    }
}

#[test]
fn a_retry_is_no_operation_of_its_own() {
    let (one, other) = (ClientId(0), ClientId(1));
    let mut replies = Replies::new(Total(0));
    replies.ask(one, Serial(0), Add { add: 1 });
    replies.ask(one, Serial(0), Add { add: 1 });
    replies.ask(other, Serial(0), Add { add: 10 });
    let mut twice = replies.clone();
    assert!(replies.answer(other, Serial(0), 11).is_ok(), "the first command was applied once");
    assert!(replies.answer(one, Serial(7), 99).is_ok(), "no such request is pending");
    assert!(replies.answer(one, Serial(0), 1).is_ok(), "the first answer");
    assert!(replies.answer(one, Serial(0), 12).is_ok(), "no longer pending");
    assert!(twice.answer(other, Serial(0), 12).is_err(), "the first was applied twice");
}
