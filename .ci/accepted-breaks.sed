# The accepted breaks of programs that follow the docs of the latest release. `.ci/promise` and
# `.ci/slow released` apply these edits to that release's code and commands, with `sed -Ez`.
#
# Each paragraph is one break. Its `Upgrade:` line must be in docs/upgrading.md, in the first
# section there. Its edits do what that line tells a user to do.

# Nothing happens in the example of `properties::convergence` that `remembers` could observe.
# Upgrade: Make it occur, or remove it from that scenario.
s/\n[^\n]*\.invariant\(convergence::remembers\(\|replica: &Replica\| replica\.1\.clone\(\)\)\);/;/
