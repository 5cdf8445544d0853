//! What a report says about its limits.

mod field_names;
mod limitations;
