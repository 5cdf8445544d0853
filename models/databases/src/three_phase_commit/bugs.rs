//! The deliberate bugs.

splitbrain::internal::tables::bugs! {
    /// A deliberate bug of a site.
    pub enum Bug;

    table BUGS:
    /// A coordinator assumes that silent sites have crashed, and ends the transaction without them.
    /// The side of a partition that has a pre-commit commits, and the other aborts.
    NoQuorum violates "agreement", explore "partition", simulate "storm",
        source "Skeen 1981, whose rule of termination assumes that the network never fails";
    /// A coordinator that has waited too long pre-commits if nobody has said no. A majority
    /// acknowledges that, though one participant has not voted.
    SilenceIsConsent violates "all-said-yes", explore "partition", simulate "storm",
        source "Bernstein, Hadzilacos & Goodman 1987, condition AC3, by leaving out votes that are \
                missing";
    /// A site comes back in doubt, and asks nobody. The others have decided while it was down, and
    /// say nothing more.
    WaitsToBeTold violates "outcome-known", explore "crash", simulate "storm",
        source "Bernstein, Hadzilacos & Goodman 1987, condition AC5, by leaving out that a site in \
                doubt asks when it recovers";
}
