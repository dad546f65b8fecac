//! Enables the features of third-party crates that only tests or optional parts ask for. Cargo unites the features of
//! all members in a build with `--workspace`, so the programs and the tests share one build of each crate, and so do
//! the stages of the demo. Nothing depends on this crate. `tools/features` names a feature that is missing here.
