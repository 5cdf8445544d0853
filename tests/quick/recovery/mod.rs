//! Recovery after faults stop.

mod random;
