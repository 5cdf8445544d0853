//! Derives `splitbrain::Compact`. It needs only the names of variants and fields: the compiler
//! infers their types.

use proc_macro::{Delimiter, TokenStream, TokenTree};

const TRAIT: &str = "::splitbrain::internal::compact::Compact";
const WRITER: &str = "::splitbrain::internal::compact::BitWriter";
const READER: &str = "::splitbrain::internal::compact::BitReader";

/// A variant of an enum, or a whole struct.
pub(crate) struct Variant {
    path: String,
    /// The fields of a tuple are called `0`, `1`, …
    fields: Vec<String>,
}

impl Variant {
    pub(crate) fn new(path: String, body: Option<&TokenTree>) -> Variant {
        let Some(TokenTree::Group(body)) = body else { return Variant { path, fields: vec![] } };
        let name = |(index, field): (usize, Vec<TokenTree>)| match body.delimiter() {
            // The name may be a keyword in this crate's edition, like `gen`.
            Delimiter::Brace => {
                let name = before(':', &field).last()?.to_string();
                Some(format!("r#{}", name.trim_start_matches("r#")))
            }
            _ => Some(index.to_string()),
        };
        let fields = split_types(body.stream()).into_iter().enumerate().filter_map(name).collect();
        Variant { path, fields }
    }

    /// Repeats the code for each field. `$` stands for the field's name, and `#` for its number.
    pub(crate) fn expand_fields(&self, code: &str) -> String {
        let fields = self.fields.iter().enumerate();
        fields
            .map(|(index, name)| code.replace('#', &index.to_string()).replace('$', name))
            .collect()
    }

    /// The variant with this pattern or expression in each field.
    pub(crate) fn with_fields(&self, value: &str) -> String {
        format!("{} {{ {} }}", self.path, self.expand_fields(&format!("$: {value},")))
    }
}

/// The `impl` for a struct or an enum that has no `where` clause.
pub(crate) fn derive(item: TokenStream) -> Option<String> {
    let item: Vec<TokenTree> = item.into_iter().filter(|token| !is_punct(';', token)).collect();
    let find = |word: &str| item.iter().position(|token| token.to_string() == word);
    let keyword = find("struct").or(find("enum")).filter(|_| find("where").is_none())?;
    let (name, rest) = item[keyword + 1..].split_first()?;
    let variants = match (find("enum"), rest.last()) {
        (Some(_), Some(TokenTree::Group(body))) => variants(body.stream()),
        (_, body) => vec![Variant::new("Self".to_string(), body)],
    };

    let mut parameters = String::new();
    let mut arguments = String::new();
    let mut bounds = String::new();
    let generics = match rest {
        [open, generics @ ..] if is_punct('<', open) => generics,
        _ => &[],
    };
    for parameter in split_types(generics.to_vec()) {
        let parameter = before('=', &parameter);
        let argument = before(':', parameter).last()?;
        parameters += &format!("{},", TokenStream::from_iter(parameter.to_vec()));
        arguments += &format!("{argument},");
        if parameter[0].to_string() != "const" {
            bounds += &format!("{argument}: {TRAIT},");
        }
    }
    let methods = methods(&variants);
    Some(format!(
        "#[automatically_derived]
        impl<{parameters}> {TRAIT} for {name}<{arguments}> where {bounds} {{ {methods} }}"
    ))
}

fn methods(variants: &[Variant]) -> String {
    let width = variants.len().next_power_of_two().ilog2();
    let (mut write, mut read, mut read_over, mut reset) =
        <(String, String, String, String)>::default();
    let mut tags = String::new();
    for (tag, variant) in variants.iter().enumerate() {
        let own = variant.with_fields("__own#");
        let other = variant.with_fields("__other#");
        let fields =
            variant.expand_fields(&format!("__bits = {TRAIT}::write_bits(__own#, __bits);"));
        write += &format!("{own} => {{ {fields} }}");
        // Apart from the fields, this match needs no branch.
        tags += &format!("{} {{ .. }} => {tag},", variant.path);
        let new = variant.with_fields(&format!("{TRAIT}::read_bits(__bits)"));
        read += &format!("{tag} => {new},");
        let fields = variant.expand_fields(&format!("{TRAIT}::read_over(__own#, __bits);"));
        read_over += &format!("({tag}, {own}) => {{ __bits.take({width}); {fields} }}");
        let fields = variant.expand_fields(&format!("{TRAIT}::reset_to(__own#, __other#);"));
        reset += &format!("({own}, {other}) => {{ {fields} }}");
    }
    format!(
        "#[inline]
        fn write_bits<'a>(&self, mut __bits: {WRITER}<'a>) -> {WRITER}<'a> {{
            __bits = __bits.put(match self {{ {tags} _ => 0 }}, {width});
            match self {{ {write} _ => {{}} }}
            __bits
        }}
        #[inline]
        fn read_bits(__bits: &mut {READER}<'_>) -> Self {{
            match __bits.take({width}) {{
                {read}
                _ => ::core::unreachable!(\"no variant has this tag\")
            }}
        }}
        #[inline]
        fn read_over(&mut self, __bits: &mut {READER}<'_>) {{
            if !::core::mem::needs_drop::<Self>() {{
                return *self = {TRAIT}::read_bits(__bits);
            }}
            match (__bits.peek({width}), self) {{
                {read_over}
                (_, __own) => *__own = {TRAIT}::read_bits(__bits)
            }}
        }}
        #[inline]
        fn reset_to(&mut self, __other: &Self) {{
            if !::core::mem::needs_drop::<Self>() {{
                return *self = ::core::clone::Clone::clone(__other);
            }}
            match (self, __other) {{
                {reset}
                (__own, _) => *__own = ::core::clone::Clone::clone(__other)
            }}
        }}"
    )
}

fn variants(body: TokenStream) -> Vec<Variant> {
    let body: Vec<TokenTree> = body.into_iter().collect();
    let variant = |tokens: &[TokenTree]| {
        let name = tokens.iter().position(|token| matches!(token, TokenTree::Ident(_)))?;
        Some(Variant::new(format!("Self::{}", tokens[name]), tokens.get(name + 1)))
    };
    body.split(|token| is_punct(',', token)).filter_map(variant).collect()
}

/// Splits a list at the commas that stand outside `<…>`. A `>` that closes nothing ends it.
pub(crate) fn split_types(tokens: impl IntoIterator<Item = TokenTree>) -> Vec<Vec<TokenTree>> {
    let mut parts = Vec::new();
    let mut part = Vec::new();
    let mut depth = 0;
    for token in tokens {
        depth += i32::from(is_punct('<', &token)) - i32::from(is_punct('>', &token));
        match depth {
            ..0 => break,
            0 if is_punct(',', &token) => parts.push(std::mem::take(&mut part)),
            _ => part.push(token),
        }
    }
    parts.extend((!part.is_empty()).then_some(part));
    parts
}

fn before(ch: char, tokens: &[TokenTree]) -> &[TokenTree] {
    tokens.split(|token| is_punct(ch, token)).next().unwrap_or(tokens)
}

pub(crate) fn is_punct(ch: char, token: &TokenTree) -> bool {
    matches!(token, TokenTree::Punct(punct) if punct.as_char() == ch)
}
