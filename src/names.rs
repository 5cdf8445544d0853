//! Suggestions for mistyped names.

/// Returns advice for the unknown name `unknown`: "perhaps you mean `storm`; choose one of: election,
/// storm". The suggestion is omitted if no name is similar.
pub fn choose_among(names: &[&str], unknown: &str) -> String {
    let similarity = |name: &&str| (strsim::jaro_winkler(name, unknown) * 1_000.0) as u32;
    let nearest =
        names.iter().copied().max_by_key(similarity).filter(|name| similarity(name) > 800);
    let suggestion = nearest.map_or(String::new(), |name| format!("perhaps you mean `{name}`; "));
    format!("{suggestion}choose one of: {}", names.join(", "))
}
