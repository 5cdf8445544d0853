//! The known bugs.

splitbrain::internal::tables::bugs! {
    /// A known bug in the token ring.
    pub enum Bug;

    table BUGS:
    /// A node regenerates the token after a timeout, although the old token is only delayed.
    MakesNewToken violates "mutual-exclusion", explore "ring", simulate "storm",
        source "AxonIQ/AxonFramework#4825, where a claim that appears to have expired is taken \
                over";
    /// A crash erases a node's last token number, so it accepts an old duplicate as the token.
    ForgetsNumber violates "mutual-exclusion", explore "crash", simulate "storm",
        source "Amir et al. 1995, by losing the sequence numbers that identify duplicates in a \
                crash";
    /// A node passes the token on once. If the message is lost, so is the token.
    PassesOnce violates "everybody-gets-in", explore "ring", simulate "storm",
        source "Rahix/profirust#8";
    /// A node crashes while it holds the token, restarts, and waits for it like all the others.
    DiesWithHolder violates "everybody-gets-in", explore "crash", simulate "storm",
        source "MIT 6.826 (1997), lecture 17: the ring must be watched for a token that is lost";
}
