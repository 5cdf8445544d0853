//! The tests that all models share.

use test_support::catalog::Suite;
use test_support::catalog_tests;

catalog_tests!(bugs, Suite::main(crate::catalog));
catalog_tests!(counterexamples, Suite::main(crate::catalog));
catalog_tests!(models, Suite::main(crate::catalog));
