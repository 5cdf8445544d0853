//! The exercises and labs of the course in `docs/lessons/`, and their grader.
//!
//! A student edits only the files `lesson_N.rs` and `lab_N.rs`.
//!
//! - `checks`: the protocols and checks of the lessons; `exercise` and `grade` explore them.
//! - [`lab`]: the interface of the labs, and their checks.
//! - `grader`: the command that grades a [`Course`], stage by stage.

// The students' files start without using all their arguments and imports.
#![allow(unused_variables, unused_imports)]

mod checks;
mod exercise;
mod grade;
mod grader;
pub mod lab;
pub mod lab_1;
pub mod lab_2;
pub mod lab_3;
pub mod lesson_1;
pub mod lesson_2;
pub mod lesson_3;
pub mod lesson_4;
pub mod lesson_5;
pub mod lesson_6;
pub mod lesson_7;
pub mod lesson_8;
pub mod lesson_9;

use splitbrain::catalog::Catalog;
use splitbrain::invariants::Counter;

pub use exercise::Exercise;
pub(crate) use exercise::bug;
pub use grade::{Grade, grade, table};
pub use grader::{Course, Options, USAGE};

/// Returns the exercises of the lessons, with your answers.
pub fn all() -> Catalog {
    Catalog::new()
        .with(checks::lesson_1::exercise::<lesson_1::Yours>())
        .with(checks::lesson_2::exercise::<lesson_2::Yours>())
        .with(checks::lesson_3::exercise::<lesson_3::Yours>())
        .with(checks::lesson_4::exercise::<lesson_4::Yours>())
        .with(checks::lesson_5::exercise::<lesson_5::Yours>())
        .with(checks::lesson_6::exercise::<lesson_6::Yours>())
        .with(checks::lesson_7::exercise::<lesson_7::Yours>())
        .with(checks::lesson_8::exercise::<lesson_8::Yours>())
        .with(checks::lesson_9::exercise::<lesson_9::Yours>())
}

/// Returns the exercises and the labs, with your answers.
pub fn course() -> Course {
    Course::new(all())
        .lab::<Counter, lab_1::Yours>()
        .lab::<lab::Register, lab_2::Yours>()
        .lab::<lab::Log, lab_3::Yours>()
}
