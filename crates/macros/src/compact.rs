//! Derives `splitbrain::Compact`. It needs only the names of variants and fields: the compiler
//! infers their types.

use proc_macro2::{Literal, TokenStream};
use quote::{format_ident, quote};
use syn::{Data, DeriveInput, Error, Fields, parse_quote};

/// A variant of an enum, or a whole struct: its path and its fields.
type Variant<'a> = (TokenStream, &'a Fields);

/// Returns the `impl` for a struct or an enum.
pub(crate) fn derive(input: DeriveInput) -> syn::Result<TokenStream> {
    let DeriveInput { ident: name, mut generics, data, .. } = input;
    let variants: Vec<Variant<'_>> = match &data {
        Data::Struct(data) => vec![(quote!(Self), &data.fields)],
        Data::Enum(data) => Vec::from_iter(data.variants.iter().map(|variant| {
            let name = &variant.ident;
            (quote!(Self::#name), &variant.fields)
        })),
        Data::Union(_) => {
            return Err(Error::new(name.span(), "only a struct or an enum can be `Compact`"));
        }
    };

    let module = quote!(::splitbrain::internal::compact);
    for parameter in Vec::from_iter(generics.type_params().map(|it| it.ident.clone())) {
        generics.make_where_clause().predicates.push(parse_quote!(#parameter: #module::Compact));
    }
    let (parameters, arguments, bounds) = generics.split_for_impl();
    let methods = methods(&variants, &module);
    Ok(quote! {
        #[automatically_derived]
        impl #parameters #module::Compact for #name #arguments #bounds { #methods }
    })
}

fn methods(variants: &[Variant<'_>], module: &TokenStream) -> TokenStream {
    let compact = quote!(#module::Compact);
    let width = Literal::u32_unsuffixed(variants.len().next_power_of_two().ilog2());
    let [mut tags, mut write, mut read, mut read_over, mut reset] = <[TokenStream; 5]>::default();
    for (tag, (path, fields)) in variants.iter().enumerate() {
        let tag = Literal::usize_unsuffixed(tag);
        let members = Vec::from_iter(fields.members());
        let [own, other] = ["__own", "__other"].map(|prefix| {
            Vec::from_iter((0..members.len()).map(|index| format_ident!("{prefix}{index}")))
        });
        let own_pattern = quote!(#path { #(#members: #own),* });

        // Apart from the fields, this match needs no branch.
        tags.extend(quote!(#path { .. } => #tag,));
        write.extend(quote!(#own_pattern => { #(__bits = #compact::write_bits(#own, __bits);)* }));
        read.extend(quote!(#tag => #path { #(#members: #compact::read_bits(__bits)),* },));
        read_over.extend(quote! {
            (#tag, #own_pattern) => { __bits.take(#width); #(#compact::read_over(#own, __bits);)* }
        });
        reset.extend(quote! {
            (#own_pattern, #path { #(#members: #other),* }) => {
                #(#compact::reset_to(#own, #other);)*
            }
        });
    }
    quote! {
        #[inline]
        fn write_bits<'__a>(
            &self,
            mut __bits: #module::BitWriter<'__a>,
        ) -> #module::BitWriter<'__a> {
            __bits = __bits.put(match self { #tags _ => 0 }, #width);
            match self { #write _ => {} }
            __bits
        }
        #[inline]
        fn read_bits(__bits: &mut #module::BitReader<'_>) -> Self {
            match __bits.take(#width) {
                #read
                _ => ::core::unreachable!("no variant has this tag")
            }
        }
        #[inline]
        fn read_over(&mut self, __bits: &mut #module::BitReader<'_>) {
            if !::core::mem::needs_drop::<Self>() {
                return *self = #compact::read_bits(__bits);
            }
            match (__bits.peek(#width), self) {
                #read_over
                (_, __own) => *__own = #compact::read_bits(__bits)
            }
        }
        #[inline]
        fn reset_to(&mut self, __other: &Self) {
            if !::core::mem::needs_drop::<Self>() {
                return *self = ::core::clone::Clone::clone(__other);
            }
            match (self, __other) {
                #reset
                (__own, _) => *__own = ::core::clone::Clone::clone(__other)
            }
        }
    }
}
