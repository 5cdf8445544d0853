# The accepted breaks of programs that follow the docs of the latest release. `.ci/promise` and
# `.ci/programs released` apply these edits to that release's code and commands, with `sed -Ez`.
#
# Each paragraph is one break. Its `Upgrade:` line must be in docs/upgrading.md, in the first
# section there. Its edits do what that line tells a user to do.

# Upgrade: For the module `conformance`, `Scenario::check_log` and `Scenario::generate_tests`, add `features = ["conformance"]` to the dependency.
# No edit is needed, because the released code is built in packages that have the engine's features.

# Upgrade: For `play::save_simulation`, add the feature `live`.

# Upgrade: For the module `catalog`, add the feature `catalog`.

# Upgrade: For `explain::Timeline`, `Row`, `RowKind` and `Counterexample::timeline`, add the feature `programs`.

# Upgrade: The field `Scenario::storm` is private. Read it with `simulation_config()`, and set it with `simulation(config)`.
s/(\w+)\.storm = ([^;]*);/\1 = \1.clone().simulation(\2);/g
s/\.storm\.(answered|fault_kinds|lasts|progress)\b/.simulation_config().clone().\1/g

# Upgrade: The field `SimulationConfig::kinds` is an `Option`. Read the kinds with `Scenario::simulated_faults`, and set them with `fault_kinds`.
s/(\w+)\.storm\.kinds\.(\w+) = (\w+);/let kinds = FaultKinds { \2: \3, ..\1.simulated_faults() }; \1 = \1.clone().simulation(\1.simulation_config().clone().fault_kinds(kinds));/g

# Upgrade: Replace `explore_within(time)` with `explore_using(&ExploreOptions::new().reduce(false).time(time))`.
s/\.explore_within\(([^;]*)\);/.explore_using(\&splitbrain::explore::ExploreOptions::new().reduce(false).time(\1));/g

# Upgrade: Replace `simulate_within(runs, seed, time)` with `simulate_using(&SimulationOptions::new(runs, seed).time(time))`.
s/\.simulate_within\(([^;]*), ([^,;]*)\);/.simulate_using(\&splitbrain::testing::SimulationOptions::new(\1).time(\2));/g

# Upgrade: Replace `explain::Kind` with `explain::StepKind`.
s/(splitbrain::explain::\{)Kind,/\1StepKind as Kind,/g

# Upgrade: `catalog::tables`, which only the bundled models need, is now `internal::tables`.
s/(use splitbrain::catalog::\{[^}]*), tables,\n\};/\1,\n};\nuse splitbrain::internal::tables;/g

# Upgrade: A client with `awaited_answers` gives up a request that may be lost, also without a progress goal. To check that it always waits, allow no faults.
s/scenario\.invariant\(sequential\)/scenario.faults(Faults::NONE).invariant(sequential)/g

# Upgrade: A search with waypoints considers every path to them, so it can hold, and is vacuous only if no run passes them all.
s/(explore\(store\(true\)\)\.verdict, Verdict::)Inconclusive/\1Holds/g
