//! Faults around the runtime on a real cluster: of the connection, the cluster, its nodes, this machine's disk and
//! the process itself.

mod disk;
mod fake_node;
mod kills;
mod nodes;
mod outage;
mod proxy;
mod support;
mod wiped_store;
