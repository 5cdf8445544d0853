//! Files and descriptors.
