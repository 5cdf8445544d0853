//! The deliberate bugs.

splitbrain::internal::tables::bugs! {
    /// A deliberate bug of the honest nodes.
    pub enum Bug;

    table BUGS:
    /// A node is ready with 2f + 1 echoes, however many nodes there are. Among five, two such
    /// quorums may share only the Byzantine node.
    SmallEchoQuorum violates "agreement", explore "split", simulate "storm" { nodes: 5 },
        source "celo-org/celo-blockchain#253; iotaledger/wasp-legacy#946, whose review found a \
                quorum of ⌈(n + f) / 2⌉ echoes: also three of five";
    /// A node delivers as soon as f + 1 nodes are ready. The Byzantine ones send to no other node,
    /// so the others never become ready.
    SmallReadyQuorum violates "totality", explore "withholding", simulate "storm",
        source "Cachin, Guerraoui & Rodrigues 2011, algorithm 3.18, by delivering with more than f \
                readies in place of more than 2f";
    /// A node becomes ready only through echoes. One that the Byzantine node skips sees that two
    /// others are ready, and never joins them.
    NoAmplification violates "totality", explore "withholding", simulate "storm",
        source "Cachin, Guerraoui & Rodrigues 2011, algorithm 3.18, by leaving out the rule for \
                more than f readies";
    /// The protocol claims to tolerate n / 3 Byzantine nodes instead of (n − 1) / 3: one of three.
    /// Every quorum then needs that node, which only has to stay silent.
    TooManyLiars violates "validity",
        explore "lying-other" { nodes: 3 }, simulate "storm" { nodes: 3, sender-lies: 0 },
        source "exonum/exonum#680, which corrects a bound of n / 3 faulty nodes";
    /// A node counts votes by message, not by sender. A Byzantine node that repeats itself forms a
    /// quorum.
    CountsMessages violates "integrity", explore "lying-other", simulate "storm" { sender-lies: 0 },
        source "getamis/alice, msg_main_echo.go at b06b167, which counts echoes by message and \
                leaves it to the caller to drop duplicates";
}
