//! Generates the items of `#[data(Named)]`.

use proc_macro2::TokenStream;
use quote::quote;
use syn::ext::IdentExt;
use syn::{Data, DeriveInput, Error, Fields, Variant};

use crate::is_condition;

pub(crate) fn items(input: &DeriveInput) -> syn::Result<TokenStream> {
    let ty = &input.ident;
    let is_fieldless = |variant: &Variant| matches!(variant.fields, Fields::Unit);
    let variants = match &input.data {
        Data::Enum(data) if data.variants.iter().all(is_fieldless) => &data.variants,
        _ => return Err(Error::new(ty.span(), "only a fieldless enum can be `Named`")),
    };

    let (mut units, mut all, mut names) = <(TokenStream, TokenStream, TokenStream)>::default();
    for Variant { attrs, ident, .. } in variants {
        let conditions = attrs.iter().filter(|attribute| is_condition(attribute));
        let conditions = quote!(#(#conditions)*);
        let name = kebab_case(&ident.unraw().to_string());
        units.extend(quote!(#conditions (),));
        all.extend(quote!(#conditions Self::#ident,));
        names.extend(quote!(#conditions Self::#ident => #name,));
    }
    Ok(quote! {
        impl #ty {
            /// All variants, in declaration order.
            pub const ALL: [Self; <[()]>::len(&[#units])] = [#all];

            /// Returns the name used on the command line and in files.
            pub const fn name(self) -> &'static str { match self { #names } }

            /// Returns the variant with the given name.
            pub fn named(name: &str) -> ::core::option::Option<Self> {
                Self::ALL.into_iter().find(|one| one.name() == name)
            }
        }
    })
}

/// Converts `ForgotVote` to `forgot-vote`. This must be serde's rule, which decides the name in files.
fn kebab_case(variant: &str) -> String {
    let mut name = String::new();
    for ch in variant.chars() {
        if ch.is_uppercase() && !name.is_empty() {
            name.push('-');
        }
        name.push(ch.to_ascii_lowercase());
    }
    name.replace('_', "-")
}
