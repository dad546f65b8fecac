//! Drops packets to private networks in the mangle table too, which the engine does not change. Whenever the engine
//! creates a network, it deletes its jump to `DOCKER-USER` and inserts it again. A connection that began in between
//! would pass the rules of the filter table, and stay open.

use iono_net::PRIVATE_NETWORKS;
use iono_runtime::RuntimeError;

use super::iptables::{has_rule, restore};

const CHAIN: &str = "IONO-PRIVATE";
/// The rule that sends packets which leave the leases' bridges into the chain.
const JUMP: &str = "-i iono+ ! -o iono+ -j IONO-PRIVATE";

async fn has(chain: &str, rule: &str) -> Result<bool, RuntimeError> {
    let rule: Vec<&str> = ["-t", "mangle"].into_iter().chain(rule.split(' ')).collect();
    has_rule(chain, &rule).await
}

/// Whether the chain has its rules, and is called. The rules are written together, so one of them stands for all.
async fn are_dropped() -> Result<bool, RuntimeError> {
    Ok(has(CHAIN, "-d 10.0.0.0/8 -j DROP").await? && has("FORWARD", JUMP).await?)
}

/// What is missing, as lines for `iptables-restore`. `exceptions` are rules that let packets pass.
pub(super) async fn missing(exceptions: &[String]) -> Result<String, RuntimeError> {
    let is_new = !are_dropped().await?;
    let mut rules = String::new();
    if is_new {
        rules += &format!(":{CHAIN} - [0:0]\n-I FORWARD 1 {JUMP}\n");
        rules += &format!("-A {CHAIN} -m conntrack --ctstate RELATED,ESTABLISHED -j RETURN\n");
        for network in PRIVATE_NETWORKS {
            rules += &format!("-A {CHAIN} -d {network} -j DROP\n");
        }
    }
    for rule in exceptions {
        if is_new || !has(CHAIN, rule).await? {
            rules += &format!("-I {CHAIN} 1 {rule}\n");
        }
    }
    Ok(rules)
}

/// Writes what is missing in one transaction.
pub(super) async fn install(exceptions: &[String]) -> Result<(), RuntimeError> {
    let rules = missing(exceptions).await?;
    if rules.is_empty() { Ok(()) } else { write(&rules).await }
}

/// Removes the chain; it need not exist.
pub(super) async fn uninstall() -> Result<(), RuntimeError> {
    write(&format!(":{CHAIN} - [0:0]\n")).await?;
    while has("FORWARD", JUMP).await? {
        write(&format!("-D FORWARD {JUMP}\n")).await?;
    }
    write(&format!("-X {CHAIN}\n")).await
}

async fn write(rules: &str) -> Result<(), RuntimeError> {
    restore(&format!("*mangle\n{rules}COMMIT\n")).await
}
