//! Runs Raft on three nodes that write logs for trace validation.
//!
//! Run `cargo run -p splitbrain-drive --example logged -- FOLDER COMMANDS`, then `splitbrain
//! check-log raft FOLDER/*.jsonl --always-logged all`.

use std::error::Error;
use std::net::TcpListener;
use std::path::Path;
use std::sync::mpsc::channel;
use std::time::Duration;

use splitbrain::{ClientId, NodeId};
use splitbrain_drive::Driver;
use splitbrain_models::parts::machine::{Add, Request, Serial, Total};
use splitbrain_models::raft::{Event, Input, Raft};

fn main() -> Result<(), Box<dyn Error>> {
    let [_, dir, commands] = &std::env::args().collect::<Vec<_>>()[..] else {
        return Err("name a new folder and a number of commands".into());
    };
    std::fs::create_dir(dir)?;
    let ports: Vec<_> =
        (0..3).map(|_| TcpListener::bind("127.0.0.1:0")).collect::<Result<_, _>>()?;
    let addresses: Vec<_> = ports.iter().map(TcpListener::local_addr).collect::<Result<_, _>>()?;
    let ((sender, replies), mut servers) = (channel(), Vec::new());
    for (port, me) in ports.into_iter().zip((0..).map(NodeId)) {
        let sender = sender.clone();
        let log = Path::new(dir).join(format!("{me}.jsonl"));
        let driver = Driver::new(Raft::new(Total(0)), me, port, &addresses)?.log(log)?;
        servers.push(driver.start(move |event| {
            if let Event::Replied { serial, .. } = event {
                // The client may already have finished.
                let _ = sender.send(serial);
            }
        })?);
    }
    for serial in (0..commands.parse()?).map(Serial) {
        let request = Request { client: ClientId(0), serial, command: Add { add: 1 } };
        // Only the leader accepts the request, so retry on all servers.
        loop {
            for server in &servers {
                server.input(Input::Command(request.clone()));
            }
            let mut replies =
                std::iter::from_fn(|| replies.recv_timeout(Duration::from_secs(1)).ok());
            if replies.any(|replied| replied == serial) {
                break;
            }
        }
    }
    Ok(servers.into_iter().try_for_each(|server| server.stop())?)
}
