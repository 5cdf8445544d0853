//! The deliberate bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A deliberate bug of the honest nodes.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// 2f + 1 echoes are a quorum, however many nodes there are.
    SmallEchoQuorum,
    /// A node delivers when f + 1 nodes are ready.
    SmallReadyQuorum,
    /// Only echoes make a node ready.
    NoAmplification,
    /// The protocol claims to tolerate n / 3 Byzantine nodes.
    TooManyLiars,
    /// A node counts messages instead of distinct senders.
    CountsMessages,
}

/// The bugs as the catalog lists them.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::SmallEchoQuorum.name(),
        about: "A node is ready with 2f + 1 echoes, however many nodes there are. Among five, two such \
                quorums may share only the Byzantine node.",
        source: "celo-org/celo-blockchain#253; iotaledger/wasp-legacy#946, whose review found a quorum of \
                 ⌈(n + f) / 2⌉ echoes: also three of five",
        invariant: "agreement",
        explored: ("split", &[]),
        simulated: ("storm", &[("nodes", 5)]),
    },
    BugInfo {
        name: Bug::SmallReadyQuorum.name(),
        about: "A node delivers as soon as f + 1 nodes are ready. The Byzantine ones send to no \
                other node, so the others never become ready.",
        source: "Cachin, Guerraoui & Rodrigues 2011, algorithm 3.18, by delivering with more than f \
                 readies in place of more than 2f",
        invariant: "totality",
        explored: ("withholding", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::NoAmplification.name(),
        about: "A node becomes ready only through echoes. One that the Byzantine node skips sees \
                that two others are ready, and never joins them.",
        source: "Cachin, Guerraoui & Rodrigues 2011, algorithm 3.18, by leaving out the rule for more than \
                 f readies",
        invariant: "totality",
        explored: ("withholding", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::TooManyLiars.name(),
        about: "The protocol claims to tolerate n / 3 Byzantine nodes instead of (n − 1) / 3: one \
                of three. Every quorum then needs that node, which only has to stay silent.",
        source: "exonum/exonum#680, which corrects a bound of n / 3 faulty nodes",
        invariant: "validity",
        explored: ("lying-other", &[("nodes", 3)]),
        simulated: ("storm", &[("nodes", 3), ("sender-lies", 0)]),
    },
    BugInfo {
        name: Bug::CountsMessages.name(),
        about: "A node counts votes by message, not by sender. A Byzantine node that repeats \
                itself forms a quorum.",
        source: "getamis/alice, msg_main_echo.go at b06b167, which counts echoes by message and \
                 leaves it to the caller to drop duplicates",
        invariant: "integrity",
        explored: ("lying-other", &[]),
        simulated: ("storm", &[("sender-lies", 0)]),
    },
];
