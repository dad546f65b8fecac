//! The bundler of local networks: Pimlico's Alto, which runs under Node.js.

use std::path::PathBuf;

use alloy::primitives::keccak256;
use alloy::signers::local::PrivateKeySigner;
use iono_bindings::account_abstraction::ENTRY_POINT;

use crate::npm::{Installed, Project};

/// The bundler, and the compiled EntryPoint.
pub const PACKAGES: Project = Project {
    name: "bundler",
    files: &[
        ("package.json", include_str!("../bundler/package.json")),
        ("package-lock.json", include_str!("../bundler/package-lock.json")),
        (SCRIPT, include_str!("../bundler/run.mjs")),
    ],
};
const SCRIPT: &str = "run.mjs";

/// The settings that are the same on every local chain.
const FIXED_SETTINGS: [(&str, &str); 13] = [
    // This is in the list of deviations.
    ("ALTO_SAFE_MODE", "false"),
    // Like Pimlico's service, this version refuses fees and gas limits that are too low.
    ("ALTO_DEFAULT_API_VERSION", "v2"),
    // An operation waits for at most these milliseconds until it is sent.
    ("ALTO_MIN_BUNDLE_INTERVAL", "100"),
    ("ALTO_MAX_BUNDLE_INTERVAL", "100"),
    // It asks for receipts at this interval, and only while a bundle waits. Otherwise it would wait for a further block,
    // and a chain that mines one for each transaction has none.
    ("ALTO_FLASHBLOCKS_PRECONFIRMATION_TIME", "100"),
    // Tests mine many blocks at once.
    ("ALTO_BLOCK_NUMBER_CACHE_TTL", "0"),
    // Otherwise it passes its margin on as a tip. All senders copy the last tip, so each operation would raise their fees.
    ("ALTO_BUNDLER_INITIAL_COMMISSION", "100"),
    // Its key gets enough ether at the start, so it need not watch that balance.
    ("ALTO_UTILITY_WALLET_MONITOR", "false"),
    ("ALTO_REFILLING_WALLETS", "false"),
    // These would log each failed request to the chain with all its data, which can be a contract's whole code.
    ("ALTO_PUBLIC_CLIENT_LOG_LEVEL", "fatal"),
    ("ALTO_WALLET_CLIENT_LOG_LEVEL", "fatal"),
    // Its other format of logs has colours.
    ("ALTO_JSON", "true"),
    // It would report its errors to the address that a user has set for a program of their own.
    ("SENTRY_DSN", ""),
];

/// How to run a bundler on a port of the loopback address.
#[derive(Debug, Clone)]
pub struct BundlerSetup {
    /// The script that `node` has to run.
    pub script: PathBuf,
    /// The key that sends the bundles. It needs ether before the start.
    pub key: PrivateKeySigner,
    port: u16,
}

impl BundlerSetup {
    /// Sets up a bundler on this port. The key follows from the port, so a restart finds the contracts that the bundler
    /// has deployed for its simulations. It is as public as Anvil's own keys.
    #[must_use]
    pub fn new(packages: &Installed, port: u16) -> Self {
        let secret = keccak256(format!("the local bundler on port {port}"));
        let key = PrivateKeySigner::from_bytes(&secret).expect("a hash is a valid key");
        Self { script: packages.file(SCRIPT), key, port }
    }

    /// The script's environment, for the chain at this URL.
    #[must_use]
    pub fn environment(&self, rpc_url: &str) -> Vec<(&'static str, String)> {
        let key = self.key.to_bytes().to_string();
        let mut variables = vec![
            ("ALTO_RPC_URL", rpc_url.to_owned()),
            ("ALTO_PORT", self.port.to_string()),
            ("ALTO_ENTRYPOINTS", ENTRY_POINT.to_string()),
            ("ALTO_EXECUTOR_PRIVATE_KEYS", key.clone()),
            ("ALTO_UTILITY_PRIVATE_KEY", key),
        ];
        variables.extend(FIXED_SETTINGS.map(|(name, value)| (name, value.to_owned())));
        variables
    }

    /// The URL at which the bundler takes user operations.
    #[must_use]
    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    /// The URL that answers once the bundler has started.
    #[must_use]
    pub fn ready_url(&self) -> String {
        format!("{}/health", self.url())
    }
}
