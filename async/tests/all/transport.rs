//! A service that does not depend on splitbrain, and has a trait for its network.

use splitbrain::{Goal, NodeId, Nothing, data};
use splitbrain_async::{Async, Net, Service};

trait Transport: Send + Sync + 'static {
    fn send(&self, to: u8, greeting: String);
    fn next(&self) -> impl Future<Output = String> + Send;
}

/// Greets the other node, and answers two greetings.
async fn greet(me: u8, transport: impl Transport) {
    transport.send(1 - me, format!("I am {me}"));
    for _ in 0..2 {
        let greeting = transport.next().await;
        transport.send(1 - me, format!("{greeting}!"));
    }
}

#[data(Copy, Saved)]
struct Greeters;

impl Transport for Net<Greeters> {
    fn send(&self, to: u8, greeting: String) {
        Net::send(self, NodeId(to), greeting);
    }
    async fn next(&self) -> String {
        self.recv().await.1
    }
}

impl Service for Greeters {
    type Message = String;
    type Input = Nothing;
    type Event = Nothing;
    type Memory = ();

    async fn run(self, net: Net<Greeters>, (): ()) {
        greet(net.me().0, net).await;
    }
}

#[test]
fn a_service_with_a_transport_of_its_own_is_checked() {
    let both_end = |_: &_, nodes: &splitbrain::Nodes<Async<Greeters>>| {
        nodes.iter().all(|node| node.state.has_ended())
    };
    let greeters = Async::scenario("greeters", Greeters, 2);
    greeters
        .goal(Goal::nodes("end", "Both have been greeted twice.", both_end))
        .explore()
        .assert_holds();
}
