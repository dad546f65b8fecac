//! The suite that every runtime has to pass, on the machine's own Docker.

use crate::common;

iono_runtime::conformance_tests!(common::Docker::new());
