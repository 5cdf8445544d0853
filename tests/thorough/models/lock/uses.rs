//! The store that a lock guards.

use splitbrain::invariants::Specification;
use splitbrain_models::lock::FencedOperation::{Read, Write};
use splitbrain_models::lock::FencedOutput::{Holds, Refused, Written};
use splitbrain_models::lock::{Fence, FencedRegister, Token};

#[test]
fn a_fenced_register_accepts_only_newer_requests() {
    let fence = |token, number| Fence { token: Token(token), number };
    let table = [
        ("the first write is taken", Write(fence(1, 1)), Written),
        ("a higher number of the same token is taken", Write(fence(1, 2)), Written),
        ("a lower number of the same token is refused", Write(fence(1, 1)), Refused),
        ("a higher token is taken whatever its number", Write(fence(2, 1)), Written),
        ("a lower token is refused whatever its number", Write(fence(1, 9)), Refused),
        ("a read finds the newest", Read, Holds(fence(2, 1))),
    ];
    let mut register = FencedRegister::default();
    for (description, operation, output) in table {
        assert_eq!(register.apply(&operation), output, "{description}");
    }
}
