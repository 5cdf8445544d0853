//! Former names, which released code may still use.

pub mod root {
    #[cfg(feature = "dev-tools")]
    pub use crate::benchmarks as workshop;
    pub use crate::run_with_args as answer;
}
pub mod exit {
    pub use crate::session::exit::{ERROR as MISTAKEN, most_severe as graver};
}
