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
    let nodes = request.list(parameter).into_iter().map(|digit| match digit {
        1.. if digit <= count => Ok(NodeId(first + digit - 1)),
        _ => Err(format!(
            "`{parameter}` names nodes by digits from 1 to {count} (1 is n{first}), but {digit} is \
             out of range: use others, or {hint}"
        )),
    });
    nodes.collect()
}
