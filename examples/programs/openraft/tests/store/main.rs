//! Three servers and two clients, checked for linearizability.

mod planted;

use openraft_store::{Bug, Peer, Reply, Request, SERVERS};
use splitbrain::{Scenario, Units, data};
use splitbrain_process::workload::{KeyValue, Outcome, Service, Workload};
use splitbrain_process::{Host, Process};

#[data(Saved)]
struct Store(Option<Bug>);

impl Service for Store {
    type Operation = KeyValue;

    fn serve(self, host: Host<Workload<Self>>) {
        openraft_store::serve(host.id().index() as u64 + 1, self.0).unwrap();
    }

    #[tokio::main(flavor = "current_thread")]
    async fn perform(&self, server: &str, operation: KeyValue) -> Outcome {
        let request = match operation {
            KeyValue::Get(key) => Request::Get(key),
            KeyValue::Put(key, value) => Request::Put(key, value),
        };
        match Peer::new(server).call(request).await {
            Ok(Reply::Found(value)) => Outcome::Ok(value),
            Ok(Reply::Written) => Outcome::Ok(None),
            Ok(Reply::NotLeader) => Outcome::Failed,
            _ => Outcome::Unknown,
        }
    }

    fn describe(_: u16, payload: &[u8]) -> Option<String> {
        openraft_store::describe(payload)
    }
}

fn scenario(bug: Option<Bug>) -> Scenario<Process<Workload<Store>>> {
    let mut scenario = Workload::new(Store(bug)).scenario("store", &SERVERS);
    scenario.protocol.network_latency(20.ms());
    scenario
}

#[test]
fn the_store_is_linearizable() {
    campaign::simulate(&scenario(None), 10).assert_holds();
}
