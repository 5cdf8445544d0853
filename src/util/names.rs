//! Suggestions for mistyped names.

/// Returns advice for the unknown name `unknown`: "perhaps you mean `storm`; choose one of: election,
/// storm". The suggestion is omitted if no name is similar.
pub fn choose_among(names: &[&str], unknown: &str) -> String {
    if names.is_empty() {
        return "there are none".to_string();
    }
    format!("{}choose one of: {}", suggestion(names, unknown), names.join(", "))
}

/// Returns "perhaps you mean `storm`; ", or an empty string if no name is similar to `unknown`.
pub(crate) fn suggestion(names: &[&str], unknown: &str) -> String {
    let similarity = |name: &&str| (strsim::jaro_winkler(name, unknown) * 1_000.0) as u32;
    let nearest =
        names.iter().copied().max_by_key(similarity).filter(|name| similarity(name) > 800);
    nearest.map_or(String::new(), |name| format!("perhaps you mean `{name}`; "))
}
