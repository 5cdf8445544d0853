//! The two ways in which a token ring fails: with no token, and with two.
//! `cargo run --example token_ring`

use std::collections::BTreeMap;

use splitbrain::catalog::build;
use splitbrain_models::token_ring::TokenRingModel;

const NONE: &str = "\
NO TOKEN

With the bug `dies-with-holder` a node crashes while it has the token, restarts, and waits for
it like all others:
";

const TWO: &str = "\
TWO TOKENS

With the bug `makes-new-token` a node that has timed out makes one. But the token was not
lost, only slow:
";

const ONE: &str = "\
ONE TOKEN

Who has passed the token on says so again, with the same number, until it comes round. If it was
lost, the copy takes its place. If not, the copy is known to be old:
";

fn main() -> Result<(), String> {
    println!("{NONE}\n{}", story("crash", "dies-with-holder")?);
    println!("{TWO}\n{}", story("ring", "makes-new-token")?);
    let scenario = build(&TokenRingModel, "crash", None, &BTreeMap::new());
    println!("{ONE}\n  {}", scenario.map_err(|misfit| misfit.to_string())?.explore().verdict);
    Ok(())
}

/// A shortest run to where the bug shows.
fn story(scenario: &str, bug: &str) -> Result<String, String> {
    let scenario = build(&TokenRingModel, scenario, Some(bug), &BTreeMap::new());
    let found = scenario.map_err(|misfit| misfit.to_string())?.explore();
    Ok(found.story().ok_or("it does not show")?.to_text())
}
