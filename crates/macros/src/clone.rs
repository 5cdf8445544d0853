//! Implements `Clone` with a `clone_from` that reuses the memory of each field. The derived one
//! allocates, and the search of a transition system calls it for every successor.

use proc_macro2::TokenStream;
use quote::quote;
use syn::{Attribute, Data, DataStruct, DeriveInput, Fields};

use crate::mentions;

/// The collections whose `clone_from` keeps their memory.
const REUSABLE: [&str; 4] = ["Vec", "VecDeque", "SmallSet", "String"];

/// The attributes that cannot change which fields exist, or how they may be used.
const HARMLESS: [&str; 5] = ["doc", "derive", "serde", "allow", "non_exhaustive"];

/// Returns the `impl` for a plain struct with a named field of such a collection. Any other type
/// derives `Clone`.
pub(crate) fn by_field(input: &DeriveInput) -> Option<TokenStream> {
    let Data::Struct(DataStruct { fields: fields @ Fields::Named(_), .. }) = &input.data else {
        return None;
    };
    let is_plain = input.generics.params.is_empty()
        && input.generics.where_clause.is_none()
        && are_harmless(&input.attrs)
        && fields.iter().all(|field| are_harmless(&field.attrs));
    if !is_plain || !fields.iter().any(|field| mentions(&field.ty, &REUSABLE)) {
        return None;
    }

    let name = &input.ident;
    let fields = Vec::from_iter(fields.members());
    Some(quote! {
        #[automatically_derived]
        impl ::core::clone::Clone for #name {
            #[inline]
            fn clone(&self) -> Self {
                Self { #(#fields: ::core::clone::Clone::clone(&self.#fields)),* }
            }
            #[inline]
            fn clone_from(&mut self, __other: &Self) {
                #(::core::clone::Clone::clone_from(&mut self.#fields, &__other.#fields);)*
            }
        }
    })
}

fn are_harmless(attributes: &[Attribute]) -> bool {
    attributes.iter().all(|attribute| HARMLESS.iter().any(|name| attribute.path().is_ident(name)))
}
