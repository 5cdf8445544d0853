//! The `#[data]` attribute, re-exported as `splitbrain::data`. It uses no Rust parser, so it
//! compiles quickly.

mod clone;
mod compact;
mod hash_tables;

use proc_macro::{TokenStream, TokenTree};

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
pub fn data(args: TokenStream, item: TokenStream) -> TokenStream {
    let mut derived = String::from(
        "::core::cmp::PartialEq, ::core::cmp::Eq, ::core::cmp::PartialOrd, ::core::cmp::Ord, \
         ::core::hash::Hash, ::core::fmt::Debug",
    );
    let clone = clone::by_field(item.clone());
    if clone.is_none() {
        derived.insert_str(0, "::core::clone::Clone, ");
    }
    let mut serde_attr = "";
    let mut names = String::new();
    for word in args {
        match word {
            TokenTree::Ident(name) if name.to_string() == "Named" => match named(item.clone()) {
                Some(code) => names = code,
                None => {
                    return compile_error(
                        "only a fieldless enum without discriminants can be `Named`",
                        item,
                    );
                }
            },
            TokenTree::Ident(name) if name.to_string() == "Saved" => {
                derived += ", ::splitbrain::serde::Serialize, ::splitbrain::serde::Deserialize";
                serde_attr = "#[serde(crate = \"::splitbrain::serde\")]";
            }
            TokenTree::Ident(name) if name.to_string() == "Compact" => {
                derived += ", ::splitbrain::internal::compact::Compact";
            }
            TokenTree::Ident(name) => derived += &format!(", {name}"),
            TokenTree::Punct(comma) if comma.as_char() == ',' => {}
            other => {
                let message =
                    format!("`{other}` is not a trait; write #[data(Copy, Default, Saved)]");
                return compile_error(&message, item);
            }
        }
    }
    let rename = if serde_attr.is_empty() || names.is_empty() {
        ""
    } else {
        "#[serde(rename_all = \"kebab-case\")]"
    };
    let mut output: TokenStream =
        format!("#[derive({derived})] {serde_attr} {rename}").parse().expect("attributes");
    output.extend(item.clone());
    output.extend(hash_tables::advice(item));
    output.extend(clone.map(|code| code.parse::<TokenStream>().expect("an impl")));
    output.extend(names.parse::<TokenStream>().expect("an impl"));
    output
}

/// What `#[data(Compact)]` derives.
#[doc(hidden)]
#[proc_macro_derive(Compact)]
pub fn derive_compact(item: TokenStream) -> TokenStream {
    let message = "only a struct or an enum without a `where` clause can be `Compact`";
    match compact::derive(item) {
        Some(code) => code.parse().expect("an impl"),
        None => compile_error(message, TokenStream::new()),
    }
}

fn compile_error(message: &str, item: TokenStream) -> TokenStream {
    let mut error: TokenStream =
        format!("::core::compile_error!({message:?});").parse().expect("Rust");
    error.extend(item);
    error
}

/// Generates the `Named` items, or returns `None` if the item is not a fieldless enum.
fn named(item: TokenStream) -> Option<String> {
    let mut item = item.into_iter().skip_while(|token| token.to_string() != "enum").skip(1);
    let ty = item.next()?;
    let body = item.next()?;
    let TokenTree::Group(body) = body else { return None };
    let mut all = String::new();
    let mut names = String::new();
    let mut count = 0;
    // The `#[cfg]` attributes of the next variant, and an item for each variant that has any.
    let (mut conditions, mut conditional) = (String::new(), String::new());
    let mut tokens = body.stream().into_iter();
    while let Some(token) = tokens.next() {
        match token {
            // An attribute, such as a comment.
            TokenTree::Punct(punct) if punct.as_char() == '#' => {
                let TokenTree::Group(attribute) = tokens.next()? else { return None };
                if attribute.stream().into_iter().next()?.to_string() == "cfg" {
                    conditions += &format!("#{attribute} ");
                }
            }
            TokenTree::Ident(variant) => {
                let variant = variant.to_string();
                let name = kebab_case(&variant);
                let cfg = std::mem::take(&mut conditions);
                all += &format!("{cfg}{ty}::{variant}, ");
                names += &format!("{cfg}{ty}::{variant} => {name:?}, ");
                if cfg.is_empty() {
                    count += 1;
                } else {
                    conditional += &format!("{cfg}(), ");
                }
                let is_bare = tokens.next().is_none_or(|next| next.to_string() == ",");
                is_bare.then_some(())?;
            }
            _ => return None,
        }
    }
    let count = match conditional.is_empty() {
        true => count.to_string(),
        false => format!("{count} + <[()]>::len(&[{conditional}])"),
    };
    Some(format!(
        "impl {ty} {{
            /// All variants, in declaration order.
            pub const ALL: [{ty}; {count}] = [{all}];

            /// Returns the name used on the command line and in files.
            pub const fn name(self) -> &'static str {{ match self {{ {names} }} }}

            /// Returns the variant with the given name.
            pub fn named(name: &str) -> ::core::option::Option<{ty}> {{
                {ty}::ALL.into_iter().find(|one| one.name() == name)
            }}
        }}"
    ))
}

/// `ForgotVote` as `forgot-vote`.
fn kebab_case(variant: &str) -> String {
    let mut name = String::new();
    for ch in variant.chars() {
        if ch.is_uppercase() && !name.is_empty() {
            name.push('-');
        }
        name.extend(ch.to_lowercase());
    }
    name
}
