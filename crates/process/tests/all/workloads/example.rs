use splitbrain::data;
use splitbrain_process::Host;
use splitbrain_process::workload::{KeyValue, Outcome, Service, Workload};

use super::store::{self, Request};

#[data(Saved)]
struct Store;

impl Service for Store {
    type Operation = KeyValue;

    fn serve(self, _: Host<Workload<Self>>) {
        store::serve();
    }

    #[tokio::main(flavor = "current_thread")]
    async fn perform(&self, server: &str, operation: KeyValue) -> Outcome {
        let Ok(stream) = tokio::net::TcpStream::connect((server, 7000)).await else {
            return Outcome::Failed;
        };
        let request = match operation {
            KeyValue::Get(key) => Request::List(key),
            KeyValue::Put(key, value) => Request::Push(key, value),
        };
        match store::call(stream, request).await {
            Ok(versions) => Outcome::Ok(versions.last().copied()),
            Err(_) => Outcome::Unknown,
        }
    }
}

#[test]
fn the_store_is_linearizable() {
    Workload::new(Store).scenario("store", &["s1"]).simulate(5, 1).assert_holds();
}
