//! What a step does.

mod world;
