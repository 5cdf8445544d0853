//! Answers to the lessons and the labs, and tests of the grader with them. The handout leaves this
//! folder out.
//!
//! `cargo test -p exercises --features answers --test answers` runs the quick tests, and
//! `.ci/slow lessons labs` the others.

#![cfg(feature = "answers")]

mod bug;
mod command;
mod labs;
#[cfg(feature = "lesson-answers")]
mod lessons;
mod paxos;
mod program;
mod quorums;
mod raft;
mod receipts;
mod rules;
mod sessions;
