//! The `#[data]` attribute, re-exported as `splitbrain::data`.

mod clone;
mod compact;
mod hash_tables;
mod named;

use proc_macro2::{TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::parse::Parser;
use syn::punctuated::Punctuated;
use syn::{DeriveInput, Error, Path, Token};

/// Derives what every type of a protocol needs: `Clone`, `PartialEq`, `Eq`, `PartialOrd`, `Ord`,
/// `Hash` and `Debug`.
///
/// - `#[data(Saved)]` also derives serde's traits. A protocol's configuration, messages, timers and
///   inputs need them, because they are saved in files.
/// - `#[data(Copy, Saved, Named)]` gives a fieldless `Copy` enum, such as a model's bugs, the constant
///   `ALL` and the functions `name()` and `named(name)`. Names are kebab-case, in files too:
///   `ForgotVote` is `forgot-vote`.
/// - `#[data(Compact)]` lets a search store the states of a transition system as a few bits each:
///   see `splitbrain::StateStorage`.
/// - Any other trait is derived by name: `#[data(Copy, Default, Saved)]`.
///
/// The generated code names the crate `splitbrain`. If you have renamed the dependency to `sb`, write
/// `extern crate sb as splitbrain;` at the root of your crate.
///
/// ```ignore
/// #[splitbrain::data(Copy, Saved)]
/// enum Message {
///     Ask { term: u64 },
///     Granted,
/// }
/// ```
#[proc_macro_attribute]
pub fn data(
    args: proc_macro::TokenStream,
    item: proc_macro::TokenStream,
) -> proc_macro::TokenStream {
    let item = TokenStream::from(item);
    // The item stays after an error, so that its uses cause no further ones.
    let with_item = |error: Error| TokenStream::from_iter([error.to_compile_error(), item.clone()]);
    expand(args.into(), &item).unwrap_or_else(with_item).into()
}

fn expand(args: TokenStream, item: &TokenStream) -> syn::Result<TokenStream> {
    let input: DeriveInput = syn::parse2(item.clone())?;
    let traits = Punctuated::<Path, Token![,]>::parse_terminated.parse2(args).map_err(|error| {
        Error::new(error.span(), "expected a list of traits, such as #[data(Copy, Default, Saved)]")
    })?;
    let has = |name: &str| traits.iter().any(|path| path.is_ident(name));

    let clone = clone::by_field(&input);
    let derived_clone = clone.is_none().then(|| quote!(::core::clone::Clone,));
    let derived = traits.iter().filter(|path| !path.is_ident("Named")).map(|path| {
        if path.is_ident("Saved") {
            quote!(::splitbrain::serde::Serialize, ::splitbrain::serde::Deserialize)
        } else if path.is_ident("Compact") {
            quote!(::splitbrain::internal::compact::Compact)
        } else {
            path.to_token_stream()
        }
    });

    let names = has("Named").then(|| named::items(&input)).transpose()?;
    let rename = has("Named").then(|| quote!(rename_all = "kebab-case"));
    let serde = has("Saved").then(|| quote!(#[serde(crate = "::splitbrain::serde", #rename)]));
    let advice = hash_tables::advice(&input);
    Ok(quote! {
        #[derive(
            #derived_clone ::core::cmp::PartialEq, ::core::cmp::Eq, ::core::cmp::PartialOrd,
            ::core::cmp::Ord, ::core::hash::Hash, ::core::fmt::Debug, #(#derived),*
        )]
        #serde
        #item
        #advice
        #clone
        #names
    })
}

/// What `#[data(Compact)]` derives.
#[doc(hidden)]
#[proc_macro_derive(Compact)]
pub fn derive_compact(item: proc_macro::TokenStream) -> proc_macro::TokenStream {
    syn::parse(item).and_then(compact::derive).unwrap_or_else(Error::into_compile_error).into()
}

/// Returns whether one of the `names` occurs anywhere in `code`.
fn mentions(code: &impl ToTokens, names: &[&str]) -> bool {
    code.to_token_stream().into_iter().any(|token| match token {
        TokenTree::Group(group) => mentions(&group.stream(), names),
        TokenTree::Ident(word) => names.iter().any(|name| word == name),
        TokenTree::Punct(_) | TokenTree::Literal(_) => false,
    })
}

/// Returns whether an attribute is a `#[cfg]`. An attribute macro also sees what that disables.
fn is_condition(attribute: &syn::Attribute) -> bool {
    attribute.path().is_ident("cfg")
}
