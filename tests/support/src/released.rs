/// Names items, so that the build fails if one is removed. Nothing runs.
///
/// `mod` lists the items of a module. The lines below it list members of those items: `enum` its
/// variants, `struct` its fields, and `impl` its functions and constants. Generic parameters go in
/// brackets. A generic function needs its type arguments, `f::<T>`, and one with an `impl Trait`
/// parameter needs that parameter's type, `f(_, T)`.
#[macro_export]
macro_rules! released {
    ($(
        $(#[$condition:meta])?
        mod $($module:ident)::+: $($item:ident)*;
        $(enum $enum:ident: $($variant:ident)*;)*
        $(struct $([$($struct_generics:tt)*])? $struct:path: $($field:ident)*;)*
        $(impl[$($generics:tt)*] $type:ty:
            $($member:ident $(::<$($argument:ty),*>)? $(($($parameter:ty),*))?)*;)*
    )*) => {$(
        $(#[$condition])?
        #[allow(dead_code, deprecated, unused_imports, clippy::extra_unused_lifetimes)]
        const _: () = {
            use $($module)::+::{$($item),*};
            $(use $enum::{$($variant as _),*};)*
            $({
                fn fields<$($($struct_generics)*)?>(value: &$struct) {
                    $(let _ = &value.$field;)*
                }
            })*
            $({
                fn members<$($generics)*>() {
                    $(let _ $(: fn($($parameter),*) -> _)? =
                        <$type>::$member $(::<$($argument),*>)?;)*
                }
            })*
        };
    )*};
}
