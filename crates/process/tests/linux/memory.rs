//! Mappings, shared memory and futexes.
