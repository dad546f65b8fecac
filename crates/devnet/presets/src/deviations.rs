//! Where the devnet, the demo and the tests differ from what users get, and why.
//!
//! They start from the shipped configuration files and from a chain on which gas costs money, since a fault that
//! another setting hides reaches users first. Besides this list they set only what every owner has to set (paths, ports,
//! keys, offer and tokens), and what a single test is about.

use crate::program::{Program, Setup};

/// Seconds between two blocks.
pub const BLOCK_SECONDS: u64 = 1;
/// Blocks in which providers can bid for an order, on the devnet and in tests.
pub const BID_BLOCKS: u8 = 5;
/// Blocks in which providers can bid for an order, if one of them runs on the test cluster.
pub const CLUSTER_BID_BLOCKS: u8 = 15;
/// How far the chain's clock may be from that of a provider which a test sets up by its page.
pub const GUIDE_CLOCK_SKEW: &str = "60d";
/// Dollars that a holder asks for a terabyte and 30 days.
pub const STORAGE_PRICE: &str = "40000";
/// Dollars that a holder asks for a terabyte and 30 days, in tests that follow a vault's accounts. A megabyte then
/// stands for a terabyte at four dollars.
pub const SCALED_STORAGE_PRICE: &str = "4000000";
/// Seconds between the devnet's audits, and between its rounds of rent.
pub const DEVNET_STORAGE_SECONDS: u64 = 60;
/// How long a gateway waits for a light node before it pauses its leases, in the tests of `fizz`.
pub const LIGHT_NODE_PAUSE_AFTER: &str = "3s";
/// The setting, in TOML and for `--set`, of a provider whose bids are exactly its prices.
pub const PRICES_WITHOUT_GAS: &str = "bidding.charge_gas=false";
/// Dollars that nodes take a native token to be worth where gas has to be free.
pub const FUNCTIONS_NATIVE_PRICE: u64 = 0;
/// Dollars that an exit asks for a gigabyte.
pub const VPN_PRICE: &str = "100.0";

/// One difference from what users get.
#[derive(Debug, Clone)]
pub struct Deviation {
    /// What differs.
    pub subject: Subject,
    /// The value that is used here; for a setting, in TOML.
    pub value: String,
    /// Why it differs.
    pub reason: &'static str,
}

/// What a [`Deviation`] changes.
#[derive(Debug, Clone, Copy)]
pub enum Subject {
    /// A key of configuration files. [`crate::Settings::new`] applies it.
    Setting {
        /// The key with its tables, such as `chain.poll_ms`.
        key: &'static str,
        /// The programs whose files it changes.
        programs: &'static [Program],
        /// The setups in which the key is changed.
        setups: &'static [Setup],
    },
    /// A property of the chain, an option of a command, or a setting of a few tests.
    Other(&'static str),
}

/// Every deviation.
#[must_use]
#[expect(clippy::too_many_lines, reason = "the list is meant to stand in one place")]
pub fn all() -> Vec<Deviation> {
    use Program::{Exit, Fizz, Holder, Indexer, Matchmaker, Provider, Slark};
    const HOSTS: &[Program] = &[Provider, Fizz];
    const EVERYWHERE: &[Setup] = &[Setup::Devnet, Setup::Network, Setup::SingleDaemon];
    const WITH_DEVNET: &[Setup] = &[Setup::Devnet, Setup::Network];
    const ON_DEVNET: &[Setup] = &[Setup::Devnet];
    const IN_TESTS: &[Setup] = &[Setup::Network, Setup::SingleDaemon];
    const IN_NETWORKS: &[Setup] = &[Setup::Network];
    const ALONE: &[Setup] = &[Setup::SingleDaemon];

    const SHORTER_TIME: &str = "the shipped time is longer than a test or a demonstration can wait";
    const SHARED_MACHINE: &str = "many providers share one small machine";
    const LOOPBACK: &str = "all daemons listen on this machine's loopback address";
    const ANY_DISK: &str = "a bill must not depend on the class of this machine's disk";

    let setting = |programs, setups, key, value: &str, reason| Deviation {
        subject: Subject::Setting { key, programs, setups },
        value: value.to_owned(),
        reason,
    };
    let other = |what, value: &dyn ToString, reason| Deviation {
        subject: Subject::Other(what),
        value: value.to_string(),
        reason,
    };
    let storage_seconds = DEVNET_STORAGE_SECONDS.to_string();
    vec![
        other("seconds between blocks", &BLOCK_SECONDS, SHORTER_TIME),
        other(
            "seconds between blocks of a devnet that nobody uses",
            &"5 to 15",
            "Anvil keeps every block in memory, and each save writes them all",
        ),
        other(
            "base fee in tests and the demo",
            &"1 gwei",
            "a hundred times the devnet's, so that gas which nobody repays shows in the sums",
        ),
        other(
            "base fee of a chain that mines a block for each transaction",
            &"falls from 1 gwei",
            "Anvil lowers it with each block, faster than it can be set again; such a chain serves tests of single rules",
        ),
        other(
            "blocks for bids on the devnet and in tests",
            &BID_BLOCKS,
            "on a busy machine a provider can miss two blocks of a second",
        ),
        other(
            "`block_milliseconds` of a devnet, by which `LeaseBook` tells an outage of the chain",
            &0,
            "its blocks come at any pace and its time leaps, which would excuse every missed confirmation",
        ),
        other(
            "blocks for bids on Kubernetes",
            &CLUSTER_BID_BLOCKS,
            "the cluster's daemons keep the machine busy",
        ),
        setting(
            &[Matchmaker, Slark],
            ALONE,
            "chain.poll_ms",
            "200",
            "these tests mine each block when they need it",
        ),
        setting(&[Matchmaker], ALONE, "chain.finality_depth", "6", SHORTER_TIME),
        setting(HOSTS, WITH_DEVNET, "bidding.max_clock_skew", "'30d'", "the chain's clock is moved by days"),
        setting(&[Provider], ALONE, "leases.reconcile_every", "'1s'", SHORTER_TIME),
        setting(&[Fizz], EVERYWHERE, "leases.reconcile_every", "'1s'", SHORTER_TIME),
        setting(HOSTS, WITH_DEVNET, "reserve.cpu", "'0.05'", SHARED_MACHINE),
        setting(HOSTS, ALONE, "reserve.cpu", "'0'", SHARED_MACHINE),
        setting(HOSTS, EVERYWHERE, "reserve.memory", "'256Mi'", SHARED_MACHINE),
        setting(HOSTS, EVERYWHERE, "reserve.storage", "'1Gi'", SHARED_MACHINE),
        setting(HOSTS, IN_TESTS, "prices.storage", "{ hdd = 0.0001, ssd = 0.0001, nvme = 0.0001 }", ANY_DISK),
        setting(
            &[Provider],
            WITH_DEVNET,
            "public.compute",
            "'basic'",
            "measuring it takes seconds of a core at each start",
        ),
        setting(&[Slark], IN_NETWORKS, "challenges.transfer_mib", "16", SHARED_MACHINE),
        other(
            "a provider in tests of exact prices, and of leases that last a minute",
            &PRICES_WITHOUT_GAS,
            "the price of gas differs from block to block, and is far more than the rent of a minute",
        ),
        other(
            "`functions.native_price` in the scenario of the economy, and in the test of bad code",
            &FUNCTIONS_NATIVE_PRICE,
            "they compare exact sums, or need budgets and settlements of less than a cent",
        ),
        setting(&[Indexer], IN_NETWORKS, "indexer.heartbeat_seconds", "1", SHORTER_TIME),
        setting(&[Indexer], IN_NETWORKS, "indexer.audit_seconds", "3", SHORTER_TIME),
        setting(&[Indexer], WITH_DEVNET, "indexer.private_addresses", "true", LOOPBACK),
        setting(&[Holder], IN_NETWORKS, "storage.round_seconds", "3", SHORTER_TIME),
        setting(&[Holder], WITH_DEVNET, "storage.private_addresses", "true", LOOPBACK),
        setting(
            &[Holder],
            IN_NETWORKS,
            "storage.price",
            STORAGE_PRICE,
            "at the shipped price, a megabyte's rent for a week is less than the token's smallest unit",
        ),
        other(
            "`storage.price` in tests that follow a vault's accounts",
            &SCALED_STORAGE_PRICE,
            "no test can store terabytes, so megabytes have to reach the shipped daily limit and a holder's credit",
        ),
        other(
            "the providers of holders, in tests that rent no lease",
            &"a server that only names the holder",
            "a provider's daemon for each holder would double the processes of such a test",
        ),
        other(
            "`iono storage init --max-price` in tests and the demo",
            &"the holders' price",
            "the default ceiling is the nominal price, which is below the raised prices",
        ),
        other(
            "`indexer.silence_seconds` where a test or the demo loses a holder",
            &"a few seconds",
            SHORTER_TIME,
        ),
        setting(&[Indexer], ON_DEVNET, "indexer.audit_seconds", &storage_seconds, SHORTER_TIME),
        setting(&[Holder], ON_DEVNET, "storage.round_seconds", &storage_seconds, SHORTER_TIME),
        setting(
            &[Exit],
            ON_DEVNET,
            "exit.tunnels",
            "false",
            "WireGuard and OpenVPN need root and a second machine",
        ),
        other(
            "`bidding.max_clock_skew` in the tests of operators' pages",
            &GUIDE_CLOCK_SKEW,
            "the chain's clock is moved past a testnet's delays",
        ),
        other("`operator.private_addresses` where several operators run", &true, LOOPBACK),
        other("`subnet.pause_after` in the tests of light nodes", &LIGHT_NODE_PAUSE_AFTER, SHORTER_TIME),
        other(
            "slots and eras where Slark nodes run",
            &"a minute, or a clock that the test moves",
            SHORTER_TIME,
        ),
        other(
            "the bundler's check of ERC-7562's rules for validation",
            &"off",
            "Alto cannot read Anvil's traces; a test of the sponsor's code looks for the forbidden opcodes instead",
        ),
        other(
            "an exit's price in tests and the demo",
            &VPN_PRICE,
            "megabytes have to cost what gigabytes do",
        ),
    ]
}

impl std::fmt::Display for Deviation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { subject, value, reason } = self;
        match subject {
            Subject::Setting { key, programs, .. } => {
                let names: Vec<&str> = programs.iter().map(|program| program.name()).collect();
                write!(f, "{}: {key} = {value} ({reason})", names.join(", "))
            }
            Subject::Other(what) => write!(f, "{what}: {value} ({reason})"),
        }
    }
}
