# The accepted breaks of programs that follow the docs of the latest release. `.ci/promise` and
# `.ci/slow released` apply these edits to that release's code and commands, with `sed -Ez`.
#
# Each paragraph is one break. Its `Upgrade:` line must be in docs/upgrading.md, in the first
# section there. Its edits do what that line tells a user to do.

# No rule reads `ReplicatedLog::elected` or `ChainReplication::is_reconfiguration`.
# Upgrade: Delete `elected` from an `impl ReplicatedLog`, and `is_reconfiguration` from an `impl ChainReplication`.
/impl ReplicatedLog/s/\n    fn elected\([^\n]*\n[^\n]*\n    \}//
s/\n    fn is_reconfiguration\([^\n]*\n[^\n]*\n    \}//
s/Chain::is_reconfiguration/|event| *event == Event::Reconfigured/

# `Recheck` was a second way to give `CheckOptions`.
# Upgrade: Replace `Recheck::default()` with `CheckOptions::new()`, and `Recheck::QUICK` with `CheckOptions::new().states(20_000)`.
s/(Recheck::(default\(\)|QUICK)(\.(accept_sample|states)\([0-9_]*\))*)\.runs\([0-9_]+\)/\1/g
s/Recheck::default\(\)/splitbrain::testing::CheckOptions::new()/g
s/Recheck::QUICK/splitbrain::testing::CheckOptions::new().states(20_000)/g
s/\bRecheck, //g
