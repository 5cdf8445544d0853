//! Parameters that name nodes, one digit each.

use splitbrain::NodeId;
use splitbrain::catalog::ScenarioRequest;

/// Returns the nodes that a parameter names, one digit each: 121 is the first of `range`, the
/// second, then the first. 0 names none. `hint` is the error's advice on how to get more nodes,
/// such as "set `nodes` higher".
///
/// # Errors
/// Fails if a digit is out of range.
pub fn nodes_named(
    request: &ScenarioRequest<'_>,
    parameter: &str,
    range: std::ops::Range<u8>,
    hint: &str,
) -> Result<Vec<NodeId>, String> {
    let first = range.start;
    let count = range.end - first;
    let nodes = (1..).zip(request.list(parameter)).map(|(position, digit)| match digit {
        1.. if digit <= count => Ok(NodeId(first + digit - 1)),
        _ => Err(format!(
            "item {position} of `{parameter}` is not among the nodes that it may name ({count} in \
             this cluster): use another, or {hint}"
        )),
    });
    nodes.collect()
}
