//! Four embedded stores, as published, under kills and power failures.

mod fjall;
mod ledger;
mod lmdb;
mod sled;
mod sqlite;
