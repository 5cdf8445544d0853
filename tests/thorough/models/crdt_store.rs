//! A gossiping store of CRDTs.

mod state;
