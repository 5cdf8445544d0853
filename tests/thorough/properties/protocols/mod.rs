//! Whole protocols with the default check. The bugs have no event at which a rule could be evaluated.

mod chain;
mod collected_set;
mod lock;
mod log;
mod replaced_set;

use splitbrain::NodeId;

const N0: NodeId = NodeId(0);
const N1: NodeId = NodeId(1);
const N2: NodeId = NodeId(2);
const N3: NodeId = NodeId(3);
