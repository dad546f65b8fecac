//! Runs the conformance suite of all runtimes on a real cluster.

use crate::common;

iono_runtime::conformance_tests!(common::Cluster::new());
