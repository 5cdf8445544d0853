//! Table tests of the building blocks that protocols share.

mod ballot;
mod clocks;
mod counted;
mod crdt;
mod detector;
mod dots;
mod in_order;
mod layout;
mod machine;
mod membership;
mod named;
mod phi_accrual;
mod quorum;
mod segments;
mod table;
mod version_vector;
mod view;
