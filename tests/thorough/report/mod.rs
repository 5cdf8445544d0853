//! What a report says about its limits.

mod limitations;
