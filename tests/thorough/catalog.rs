//! The tests that all models share.

use test_support::catalog::Suite;
use test_support::catalog_tests;

catalog_tests!(expected, Suite::main(crate::catalog));
