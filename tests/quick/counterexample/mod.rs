//! Confirming, saving and replaying failures.

#[cfg(unix)]
mod files;
mod replays;
