//! A condition is checked before an `.await` and relied on after it, when it may have changed.
//!
//! A storage server shut down a timeline to offload it, although a user had unarchived it in the
//! meantime: <https://github.com/neondatabase/neon/pull/10305>.

use std::sync::Arc;

use splitbrain::{Goal, Invariant, NodeId, Observed, Scenario, To, data, violated};
use splitbrain_async::tokio::sync::Mutex;
use splitbrain_async::{Async, Net, Service, tokio};

use super::{assert_found, assert_holds};

const KEEPER: NodeId = NodeId(0);
const ARCHIVE: NodeId = NodeId(1);

#[data(Copy, Saved)]
struct Files {
    fixed: bool,
}

#[data(Copy, Saved)]
enum Message {
    Copy,
    Copied,
}

/// A user opens the file.
#[data(Copy, Saved)]
struct Open;

#[data(Copy)]
enum Event {
    Opened,
    Removed,
}

impl Service for Files {
    type Message = Message;
    type Input = Open;
    type Event = Event;
    type Memory = ();

    async fn run(self, net: Net<Files>, (): ()) {
        match net.me() {
            KEEPER => keeper(self, net).await,
            _ => archive(net).await,
        }
    }
}

async fn keeper(config: Files, net: Net<Files>) {
    let is_open = Arc::new(Mutex::new(false));
    tokio::spawn(offload(config, net.clone(), is_open.clone()));
    loop {
        let Open = net.input().await;
        *is_open.lock().await = true;
        net.emit(Event::Opened);
    }
}

async fn offload(config: Files, net: Net<Files>, is_open: Arc<Mutex<bool>>) {
    if !*is_open.lock().await {
        net.send(ARCHIVE, Message::Copy);
        net.recv().await;
        if !config.fixed || !*is_open.lock().await {
            net.emit(Event::Removed);
        }
    }
}

async fn archive(net: Net<Files>) {
    loop {
        let (keeper, _) = net.recv().await;
        net.send(keeper, Message::Copied);
    }
}

fn scenario(fixed: bool) -> Scenario<Async<Files>> {
    Async::scenario("files", Files { fixed }, 2)
        .names(&["keeper", "archive"])
        .client([(To::Node(KEEPER), Open)])
        .invariant(Invariant::history(
            "open-files-stay",
            "A file that is open is not removed.",
            false,
            |is_open: &mut bool, observed: &Observed<'_, Async<Files>>| match observed {
                Observed::Event { event: Event::Removed, .. } if *is_open => {
                    violated("it was opened before")
                }
                Observed::Event { event, .. } => {
                    *is_open = matches!(event, Event::Opened);
                    Ok(())
                }
                _ => Ok(()),
            },
        ))
        .goal(Goal::event("removed", "A file that nobody uses is removed.", |event| {
            matches!(event, Event::Removed)
        }))
}

#[test]
fn a_file_is_removed_that_was_opened_meanwhile() {
    assert_found(&scenario(false), "open-files-stay", 3);
    assert_holds(&scenario(true));
}
