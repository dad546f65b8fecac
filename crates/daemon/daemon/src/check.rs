//! Findings of a daemon's `check` command, and the checks that all daemons need.

mod follower;

use std::fmt::{self, Display};

use alloy::consensus::constants::GWEI_TO_WEI;
use alloy::primitives::{Address, U256};
use alloy::providers::Provider as _;
use alloy::signers::local::PrivateKeySigner;
use anyhow::{Result, ensure};
use iono_bindings::AddressBook;
use iono_chain::Rpc;
use iono_files::FolderState;
use iono_telemetry::Health;
use serde::Serialize;

pub use self::follower::follower_problem;
use crate::data_folder::DataFolder;
use crate::settings::Settings;

/// Result of one check.
#[derive(Debug, Serialize)]
struct Finding {
    /// What was checked.
    name: &'static str,
    /// Whether the check passed.
    ok: bool,
    /// What was found, or the problem and what to do.
    detail: String,
}

/// The results of all checks.
#[derive(Debug, Default, Serialize)]
#[serde(transparent)]
pub struct Findings(Vec<Finding>);

/// The key, address book and RPC connection that the checks after `connect` need.
pub struct Connected {
    /// The hot key, if it can be opened.
    pub key: Option<PrivateKeySigner>,
    /// Addresses of the contracts.
    pub book: AddressBook,
    /// The pool of RPC endpoints, of which at least one answers.
    pub rpc: Rpc,
}

impl Findings {
    /// Adds the result of a check; returns its value if it passed.
    pub fn record<T>(
        &mut self,
        name: &'static str,
        result: Result<T>,
        describe: impl FnOnce(&T) -> String,
    ) -> Option<T> {
        let (ok, detail) = match &result {
            Ok(value) => (true, describe(value)),
            Err(error) => (false, format!("{error:#}")),
        };
        self.0.push(Finding { name, ok, detail });
        result.ok()
    }

    /// Whether all checks passed.
    #[must_use]
    pub fn passed(&self) -> bool {
        self.0.iter().all(|finding| finding.ok)
    }

    /// Checks a daemon's folder and its database. If this returns `None`, the caller must run no further checks:
    /// opening the store would create files in a folder whose disk may be missing.
    pub async fn check_folder(
        &mut self,
        folder: &DataFolder,
        settings: &impl Settings,
    ) -> Option<FolderState> {
        self.record("data_dir", folder.verify(settings).await, |_| folder.path.display().to_string())
    }

    /// Checks store, hot key, address book, endpoints and a running daemon's follower; `None` when the chain cannot be read.
    pub async fn connect(&mut self, settings: &impl Settings) -> Option<Connected> {
        let store = verify_store(settings).await;
        self.record("store", store, |_| without_password(&settings.store_url()));
        let key = self.record("key", settings.keys().open().await, |key| key.address().to_string());
        let chain = settings.chain();
        let book = chain.address_book().map_err(Into::into);
        let mut book = self.record("address book", book, |book| format!("chain {}", book.chain_id))?;
        let rpc = Rpc::for_command(chain, book.chain_id, Health::default().check("rpc")).map_err(Into::into);
        let rpc = self.record("endpoints", rpc, |_| chain.rpc.len().to_string())?;
        let head = rpc.provider().get_block_number().await.map_err(Into::into);
        self.record("rpc", head, |head| format!("block {head}"))?;
        if let Err(error) = book.add_installed_stages(rpc.provider()).await {
            self.0.push(Finding { name: "stages", ok: false, detail: error.to_string() });
        }
        if let Some(problem) = follower_problem(settings.telemetry()).await {
            self.0.push(Finding { name: "follower", ok: false, detail: problem });
        }
        Some(Connected { key, book, rpc })
    }

    /// Checks that there is code at a contract's address.
    pub async fn check_contract(&mut self, rpc: &Rpc, name: &'static str, address: Address) {
        let code = rpc.provider().get_code_at(address).await.map_err(Into::into).and_then(|code| {
            ensure!(!code.is_empty(), "there is no contract at {address}: is this the right address book?");
            Ok(code)
        });
        self.record(name, code, |_| address.to_string());
    }

    /// Checks that an account can pay for gas.
    pub async fn check_gas_money(&mut self, rpc: &Rpc, account: Address, low_gwei: u64) {
        let balance = rpc.provider().get_balance(account).await.map_err(Into::into).and_then(|balance| {
            let low = U256::from(low_gwei) * U256::from(GWEI_TO_WEI);
            ensure!(balance >= low, "{balance} wei are too few: send gas money to {account}");
            Ok(balance)
        });
        self.record("gas money", balance, |balance| iono_primitives::money::format_decimal(*balance, 18));
    }
}

impl Display for Findings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, finding) in self.0.iter().enumerate() {
            if index > 0 {
                writeln!(f)?;
            }
            let state = if finding.ok { "ok" } else { "FAIL" };
            write!(f, "{state:4} {:13} {}", finding.name, finding.detail)?;
        }
        Ok(())
    }
}

async fn verify_store(settings: &impl Settings) -> Result<()> {
    if let Some(path) = iono_database::sqlite_path(&settings.store_url()) {
        iono_database::sqlite::verify(path.as_ref()).await?;
    }
    settings.open_store().await?;
    Ok(())
}

/// A database's URL as it may be shown.
fn without_password(url: &str) -> String {
    match url::Url::parse(url) {
        Ok(mut parsed) if parsed.password().is_some() => {
            // Only fails for URLs without a host, which have no password.
            let _ = parsed.set_password(None);
            parsed.into()
        }
        _ => url.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use anyhow::anyhow;

    use super::*;

    #[test]
    fn passwords_are_not_shown() {
        let shown = without_password("postgres://ann:hunter2@db:5432/matchmaker?sslmode=verify-full");
        assert_eq!(shown, "postgres://ann@db:5432/matchmaker?sslmode=verify-full");
        assert_eq!(
            without_password("sqlite:/var/lib/x y/matchmaker.db"),
            "sqlite:/var/lib/x y/matchmaker.db"
        );
    }

    #[test]
    fn failures_are_shown_with_their_causes() {
        let mut findings = Findings::default();
        assert_eq!(findings.record("rpc", Ok(7), |head| format!("block {head}")), Some(7));
        assert!(findings.passed());
        let error: Result<()> = Err(anyhow!("connection refused").context("no endpoint answers"));
        assert_eq!(findings.record("store", error, |()| String::new()), None);
        assert!(!findings.passed());
        let lines = "ok   rpc           block 7\nFAIL store         no endpoint answers: connection refused";
        assert_eq!(findings.to_string(), lines);
        assert!(serde_json::to_string(&findings).unwrap().starts_with(r#"[{"name":"rpc","ok":true"#));
    }
}
