//! The lock as a state machine.

use splitbrain::ClientId;
use splitbrain::invariants::Specification;
use splitbrain_models::lock::Token;
use splitbrain_models::replicated_lock::Answer::{Busy, Done, Gone, Granted};
use splitbrain_models::replicated_lock::Command::{Acquire, Expire, Release, Renew};
use splitbrain_models::replicated_lock::{LockMachine, Stretch};

#[test]
fn the_lock_is_held_until_it_is_released_or_its_last_lease_ends() {
    let (alice, bob) = (ClientId(0), ClientId(1));
    let table = [
        ("a free lock is granted", Acquire(alice), Granted(Token(1))),
        ("a lock is held once", Acquire(bob), Busy),
        ("a holder may not know that it holds", Acquire(alice), Busy),
        ("no other lease is renewed", Renew(Token(2)), Gone),
        ("a lease is renewed", Renew(Token(1)), Done),
        ("an expiry of the stretch before comes too late", Expire(Stretch(1)), Gone),
        ("the last stretch can be over", Expire(Stretch(2)), Done),
        ("it is over once", Expire(Stretch(2)), Gone),
        ("a lease that is over is not renewed", Renew(Token(1)), Gone),
        ("tokens rise", Acquire(bob), Granted(Token(2))),
        ("an old lease's release is a late one", Release(Token(1)), Gone),
        ("a holder gives it back", Release(Token(2)), Done),
    ];
    let mut lock = LockMachine::default();
    for (description, command, answer) in table {
        assert_eq!(lock.apply(&command), answer, "{description}");
    }
    assert_eq!(lock, LockMachine { issued: Token(2), begun: Stretch(3), lease: None });
}
