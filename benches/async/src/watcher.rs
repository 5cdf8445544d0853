//! Counts messages and detects a double sale, for the runs on turmoil and madsim.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use tokio::sync::Notify;

use crate::RunResult;

#[derive(Clone, Default)]
pub struct Watcher(Arc<Observations>);

#[derive(Default)]
struct Observations {
    delivered: AtomicU64,
    sold: Mutex<BTreeSet<u16>>,
    sold_twice: AtomicBool,
    alarm: Notify,
}

impl Watcher {
    pub fn receives(&self) {
        self.0.delivered.fetch_add(1, Ordering::Relaxed);
    }

    pub fn sells(&self, ticket: u16) {
        if !self.0.sold.lock().expect("nobody panics with it").insert(ticket) {
            self.0.sold_twice.store(true, Ordering::Relaxed);
            self.0.alarm.notify_one();
        }
    }

    pub fn sold_twice(&self) -> bool {
        self.0.sold_twice.load(Ordering::Relaxed)
    }

    /// Returns when a ticket is sold twice.
    pub async fn alarm(&self) {
        self.0.alarm.notified().await;
    }

    pub fn result(&self) -> RunResult {
        RunResult {
            delivered: self.0.delivered.load(Ordering::Relaxed),
            sold_twice: self.sold_twice(),
        }
    }
}
