//! The code that the manual shows.

mod caspaxos;
mod conformance;
mod modelling;
mod requests;
mod specifications;
