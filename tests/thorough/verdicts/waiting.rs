//! A client with `awaited_answers` waits in a search too.

use super::*;

#[test]
fn a_waiting_client_waits_in_a_search() {
    assert_not_accused(check(&worker(100, 2)))
}
