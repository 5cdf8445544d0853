//! The addresses of `localhost` in a Rust service.

use std::net::ToSocketAddrs;

use splitbrain::{Nothing, data};
use splitbrain_process::{Host, Program};

/// The addresses that a lookup must give.
#[data(Saved)]
struct Lookup(String);

impl Program for Lookup {
    type Input = Nothing;
    type Event = Result<String, String>;

    fn run(self, host: Host<Self>) {
        let found = format!("{:?}", Vec::from_iter("localhost:1".to_socket_addrs().unwrap()));
        host.emit(if found == self.0 { Ok(found) } else { Err(found) });
    }
}

#[test]
fn a_lookup_gives_both_addresses_from_the_sixth_model_on() {
    let scenario = |addresses: &str| crate::scenario(Lookup(addresses.into()), &["server"]);
    crate::with_model(scenario("[127.0.0.1:1]"), "v5").explore().assert_holds();
    scenario("[[::1]:1, 127.0.0.1:1]").explore().assert_holds();
}
