//! The two ways in which a token ring fails: with no token, and with two.
//! `cargo run --example token_ring`

mod common;

use common::build;
use splitbrain_models::token_ring::TokenRingModel;

const NO_TOKEN: &str = "\
NO TOKEN

With the bug `dies-with-holder`, a node crashes while it holds the token. After its restart it
waits for the token like all the others:
";

const TWO_TOKENS: &str = "\
TWO TOKENS

With the bug `makes-new-token`, a node that times out creates a new token. But the old one was
only delayed:
";

const ONE_TOKEN: &str = "\
ONE TOKEN

A node that has passed the token resends it with the same number until the token returns. If the
original was lost, the copy replaces it. Otherwise the copy is recognized as a duplicate:
";

fn main() -> Result<(), String> {
    println!("{NO_TOKEN}\n{}", diagram("crash", "dies-with-holder")?);
    println!("{TWO_TOKENS}\n{}", diagram("ring", "makes-new-token")?);
    let scenario = build(&TokenRingModel, "crash", None, &[])?;
    println!("{ONE_TOKEN}\n  {}", scenario.explore().verdict);
    Ok(())
}

/// Returns the diagram of a shortest counterexample for a bug.
fn diagram(scenario: &str, bug: &str) -> Result<String, String> {
    let scenario = build(&TokenRingModel, scenario, Some(bug), &[])?;
    let checked = scenario.explore();
    Ok(checked.render().ok_or("the bug was not found")?.to_text())
}
