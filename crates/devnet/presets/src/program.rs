//! The daemons of local networks, and their shipped configuration files.

/// A daemon that is shipped with a configuration file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Program {
    /// `provider`.
    Provider,
    /// `fizz`, the light node.
    Fizz,
    /// `matchmaker`.
    Matchmaker,
    /// `slark`.
    Slark,
    /// `storage-node`.
    Holder,
    /// `indexer`.
    Indexer,
    /// `vpn-node`.
    Exit,
}

/// What a daemon is started for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Setup {
    /// `iono devnet`.
    Devnet,
    /// A whole network in the demo or in an end-to-end test.
    Network,
    /// A test of this daemon, which plays the other parties itself.
    SingleDaemon,
}

impl Program {
    /// The name of the program's binary.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Provider => "provider",
            Self::Fizz => "fizz",
            Self::Matchmaker => "matchmaker",
            Self::Slark => "slark",
            Self::Holder => "storage-node",
            Self::Indexer => "indexer",
            Self::Exit => "vpn-node",
        }
    }

    pub(crate) fn shipped_file(self) -> &'static str {
        match self {
            Self::Provider => include_str!("../../../../provider/host/src/config/template.toml"),
            Self::Fizz => include_str!("../../../../provider/fizz/src/commands/template.toml"),
            Self::Matchmaker => include_str!("../../../../deploy/matchmaker.toml"),
            Self::Slark => include_str!("../../../../deploy/slark.toml"),
            Self::Holder => include_str!("../../../../deploy/storage-node.toml"),
            Self::Indexer => include_str!("../../../../deploy/indexer.toml"),
            Self::Exit => include_str!("../../../../deploy/vpn-node.toml"),
        }
    }
}
