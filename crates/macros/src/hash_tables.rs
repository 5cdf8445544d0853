//! Adds a compile error with advice to those that a field with a `HashMap` or a `HashSet` gets.
//!
//! The name alone is no error: it may be an ordered type of another crate, or inside a wrapper. So
//! the field's type is checked against a trait whose error has the advice.

use proc_macro2::TokenStream;
use quote::quote;
use syn::{Attribute, Data, DeriveInput};

use crate::{is_condition, mentions};

/// Returns the checks for the fields of a struct or an enum. A generic one gets none.
pub(crate) fn advice(input: &DeriveInput) -> Option<TokenStream> {
    let is_always_compiled = |attributes: &[Attribute]| !attributes.iter().any(is_condition);
    let mut fields = Vec::new();
    match &input.data {
        Data::Struct(data) => fields.extend(&data.fields),
        Data::Enum(data) => {
            for variant in data.variants.iter().filter(|it| is_always_compiled(&it.attrs)) {
                fields.extend(&variant.fields);
            }
        }
        Data::Union(_) => {}
    }
    fields.retain(|field| {
        is_always_compiled(&field.attrs)
            && mentions(&field.ty, &["HashMap", "HashSet"])
            && !mentions(&field.ty, &["Self"])
    });
    if fields.is_empty() || !input.generics.params.is_empty() {
        return None;
    }

    let types = fields.iter().map(|field| &field.ty);
    Some(quote! {
        const _: () = {
            #[diagnostic::on_unimplemented(
                message = "a protocol cannot hold `{Self}`: write `BTreeMap` for `HashMap`, and `BTreeSet` for `HashSet`",
                label = "this type has no order",
                note = "states are compared and hashed, and iterating over a hash table is not deterministic"
            )]
            trait __Ordered {}
            #[diagnostic::do_not_recommend]
            impl<T: ::core::cmp::Ord + ?::core::marker::Sized> __Ordered for T {}
            const fn __check<T: __Ordered + ?::core::marker::Sized>() {}
            #(__check::<#types>();)*
        };
    })
}
