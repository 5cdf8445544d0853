//! The tests that all models share.

use test_support::catalog::Suite;
use test_support::catalog_tests;

catalog_tests!(bugs, Suite::databases(crate::catalog));
catalog_tests!(counterexamples, Suite::databases(crate::catalog));
catalog_tests!(expected, Suite::databases(crate::catalog));
catalog_tests!(models, Suite::databases(crate::catalog));
