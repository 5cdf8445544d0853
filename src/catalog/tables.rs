//! The macros with which the bundled models declare their catalog entries. They are not stable API.
//!
//! A row's doc comment is its description in the catalog. A value is a number, a constant, or a
//! list such as `[1, 2, 1]`. Lists of nodes count from 1, as in saved files.

use crate::catalog::{Parameter, ScenarioInfo, ScenarioRequest};

pub use crate::catalog::building::applicable;
pub use crate::{
    __bugs as bugs, __model as model, __parameters as parameters, __scenarios as scenarios,
};

/// Declares a model from fields of `ModelInfo`, and from the `PARAMETERS`, `SCENARIOS`, `BUGS` and
/// `build` in scope. The calling crate compiles the model's `Adapter`. `with` names its list
/// parameters, and `play` the scenario for playing.
#[doc(hidden)]
#[macro_export]
macro_rules! __model {
    (
        $(#[$meta:meta])* pub struct $model:ident for $protocol:ty $(, with $lists:ident)?;
        $([play $played:literal $({ $($settings:tt)+ })?])?
        $($field:ident: $value:expr,)+
    ) => {
        $(#[$meta])*
        #[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
        pub struct $model;

        impl $crate::catalog::Listed for $model {
            type Protocol = $protocol;

            const INFO: $crate::catalog::ModelInfo<$protocol> = $crate::catalog::ModelInfo {
                $($field: $value,)+
                parameters: PARAMETERS,
                scenarios: SCENARIOS,
                bugs: BUGS,
                ..$crate::catalog::ModelInfo::new(build)
            };

            const REDUCED_SCENARIOS: &'static [&'static str] = REDUCED_SCENARIOS;
            $(const LIST_PARAMETERS: &'static [$crate::internal::ListParameter] = $lists;)?
            $(const PLAYED: Option<(&'static str, &'static [(&'static str, u64)])> =
                Some(($played, $crate::__cell!(settings $($($settings)+)?)));)?

            #[inline(never)]
            fn adapter() -> $crate::catalog::Adapter<$protocol> {
                $crate::catalog::Adapter::new()
            }
        }
    };
}

/// Declares `PARAMETERS`. A row is `name = default in min..=max`, or `name from TABLE` for a
/// parameter of another table.
#[doc(hidden)]
#[macro_export]
macro_rules! __parameters {
    ($(
        $(#[doc = $doc:literal])*
        $($name:ident)-+ $(from $table:ident)? $(= $default:tt in $min:tt..=$max:tt)?,
    )+) => {
        pub(crate) const PARAMETERS: &[$crate::catalog::Parameter] = &[$({
            let name = $crate::__cell!(name $($name)+);
            let _about = $crate::__cell!(text $($doc)*);
            $($crate::internal::tables::parameter($table, name))?
            $($crate::catalog::Parameter {
                name,
                about: _about,
                default: $crate::__cell!(value $default),
                range: $crate::__cell!(value $min)..=$crate::__cell!(value $max),
            })?
        }),+];
    };
}

/// Declares `SCENARIOS` and `is_simulation(request)`. A row is `explore`, `deep` or `simulate`, the
/// scenario's name, and the parameters that differ from their defaults. `wide` and `deep_wide` are
/// like the first two, with a reduced search.
///
/// If scenarios differ in more than parameters, the table starts with a struct whose fields have
/// defaults. A row overrides them after `=>`, and `Setup::new(request)` returns the row's value.
///
/// ```text
/// struct Setup {
///     recovery: bool = false,
/// }
/// /// Two elections.
/// explore "takeover" { turns: [1, 2] } => { recovery: true },
/// ```
#[doc(hidden)]
#[macro_export]
macro_rules! __scenarios {
    (
        struct $setup:ident { $($(#[$meta:meta])* $field:ident: $type:ty = $default:expr,)+ }
        $(
            $(#[doc = $doc:literal])+
            $engine:ident $name:literal $({ $($settings:tt)+ })?
            $(=> { $($key:ident: $value:expr),+ $(,)? })?,
        )+
    ) => {
        $crate::__scenarios! { $($(#[doc = $doc])+ $engine $name $({ $($settings)+ })?,)+ }

        #[derive(Clone, Copy)]
        struct $setup { $($(#[$meta])* $field: $type,)+ }

        impl $setup {
            #[allow(clippy::needless_update, reason = "a row may set every field")]
            fn new(request: &$crate::catalog::ScenarioRequest<'_>) -> $setup {
                const DEFAULT: $setup = $setup { $($field: $default,)+ };
                const ROWS: &[$setup] = &[$($setup { $($($key: $value,)+)? ..DEFAULT }),+];
                ROWS[$crate::internal::tables::row(SCENARIOS, request)]
            }
        }
    };
    ($($(#[doc = $doc:literal])+ $engine:ident $name:literal $({ $($settings:tt)+ })?,)+) => {
        const SCENARIOS: &[$crate::catalog::ScenarioInfo] = &[$($crate::catalog::ScenarioInfo {
            name: $name,
            about: $crate::__cell!(text $($doc)+),
            engine: $crate::__cell!(engine $engine),
            settings: $crate::__cell!(settings $($($settings)+)?),
        }),+];

        const REDUCED_SCENARIOS: &[&str] = $crate::__cell!(reduced [] $($engine $name)+);

        #[allow(dead_code, reason = "some models build the same scenario for every engine")]
        fn is_simulation(request: &$crate::catalog::ScenarioRequest<'_>) -> bool {
            let row = $crate::internal::tables::row(SCENARIOS, request);
            SCENARIOS[row].engine == $crate::catalog::Engine::Simulate
        }
    };
}

/// Declares an enum of bugs, and a table of `BugInfo` for each model that uses the enum. A row has
/// the variant, the invariant that it violates, the scenarios that expose it, and its source.
#[doc(hidden)]
#[macro_export]
macro_rules! __bugs {
    (
        $(#[$meta:meta])* pub enum $enum:ident;
        $(table $table:ident: $(
            $(#[doc = $doc:literal])+
            $bug:ident violates $invariant:literal,
            explore $explored:literal $({ $($explore_settings:tt)+ })?,
            simulate $simulated:literal $({ $($simulate_settings:tt)+ })?,
            source $source:literal;
        )+)+
    ) => {
        $(#[$meta])*
        #[$crate::data(Copy, Saved, Named)]
        pub enum $enum { $($($(#[doc = $doc])+ $bug,)+)+ }

        $(pub(crate) const $table: &[$crate::catalog::BugInfo] = &[$($crate::catalog::BugInfo {
            name: $enum::$bug.name(),
            about: $crate::__cell!(text $($doc)+),
            source: $source,
            invariant: $invariant,
            explored: ($explored, $crate::__cell!(settings $($($explore_settings)+)?)),
            simulated: ($simulated, $crate::__cell!(settings $($($simulate_settings)+)?)),
        }),+];)+
    };
}

/// Converts one cell of a table to an expression.
#[doc(hidden)]
#[macro_export]
macro_rules! __cell {
    (text $($line:literal)*) => { concat!($($line),*).trim_ascii_start() };
    (name $first:ident $($word:ident)*) => { concat!(stringify!($first) $(, "-", stringify!($word))*) };
    (value [$($items:tt)*]) => { $crate::internal::digits::encode(&[$($items)*]) };
    (value $number:expr) => { $number };
    (engine explore) => { $crate::catalog::Engine::Explore };
    (engine deep) => { $crate::catalog::Engine::ExploreDeep };
    (engine wide) => { $crate::catalog::Engine::Explore };
    (engine deep_wide) => { $crate::catalog::Engine::ExploreDeep };
    (engine simulate) => { $crate::catalog::Engine::Simulate };
    (reduced [$($found:tt)*]) => { &[$($found),*] };
    (reduced [$($found:tt)*] $(wide)? $(deep_wide)? $name:literal $($rows:tt)*) => {
        $crate::__cell!(reduced [$($found)* $name] $($rows)*)
    };
    (reduced $found:tt $engine:ident $name:literal $($rows:tt)*) => {
        $crate::__cell!(reduced $found $($rows)*)
    };
    (settings $($($name:ident)-+: $value:tt),* $(,)?) => {
        &[$(($crate::__cell!(name $($name)+), $crate::__cell!(value $value))),*]
    };
}

/// Returns the index of the requested scenario.
///
/// # Panics
/// If it is not listed. The catalog rejects such a request before it calls the model.
pub fn row(scenarios: &[ScenarioInfo], request: &ScenarioRequest<'_>) -> usize {
    let index = scenarios.iter().position(|info| info.name == request.scenario);
    index.unwrap_or_else(|| panic!("the model declares no scenario `{}`", request.scenario))
}

/// Returns a copy of the parameter called `name`.
///
/// # Panics
/// If there is none. In a table, that is a compile error.
pub const fn parameter(table: &[Parameter], name: &str) -> Parameter {
    match table {
        [] => panic!("the table has no such parameter"),
        // `==` on strings is not `const`.
        [first, ..] if first.name.eq_ignore_ascii_case(name) => {
            Parameter { range: *first.range.start()..=*first.range.end(), ..*first }
        }
        [_, rest @ ..] => parameter(rest, name),
    }
}
