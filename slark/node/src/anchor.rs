//! Puzzles and nonces follow from an operator's secrets, which it must not be able to choose during a slot. So it
//! commits to them in advance, and this task renews that commitment.
//!
//! The secrets form a hash chain, whose last hash is its *tip*. The tip in the registry is the *anchor*, and an
//! operator without one gets no seats. The task sets the tip of the next chain before the present one ends. Only the
//! operator's owner may do so. If the hot key is another one, the health check says what the owner has to do.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::{B256, U256};
use alloy::sol_types::SolCall as _;
use anyhow::Result;
use iono_bindings::ISlarkRegistry;
use iono_challenge::SLOTS_PER_ERA;
use iono_tasks::Periodic;
use iono_telemetry::{Check, fail_point};
use tokio_util::sync::CancellationToken;

use crate::calendar::now;
use crate::node::Node;

const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// Eras before the end of a chain in which the next one is set.
const ERAS_LEFT: u64 = 14;

/// The task that renews the commitment.
pub(crate) struct AnchorKeeper {
    pub(crate) node: Arc<Node>,
    /// Fails while there are no secrets for the next era.
    pub(crate) check: Check,
    pub(crate) data_dir: PathBuf,
}

/// Says what to do when the store lacks the secrets to which the operator has committed.
pub(crate) fn missing_secrets(data_dir: &Path) -> String {
    format!(
        "the registry has a commitment to secrets that are not in this database: mount or restore {}, or correct \
         `store`. If they are lost for good, `slark setup` commits to new ones from the next era on. Then restart the node",
        data_dir.display()
    )
}

/// What the registry has for the next era.
enum Commitment {
    /// The operator has committed to enough secrets.
    Lasting,
    /// The secrets end soon.
    Ending,
    Missing,
    /// The operator has committed to secrets that are not in the store.
    Unknown,
}

impl AnchorKeeper {
    /// Runs until the token is cancelled.
    pub(crate) async fn run(self, token: CancellationToken) {
        let interval = CHECK_INTERVAL.min(self.node.calendar().slot_length());
        let mut rounds = Periodic::starting_now(interval).until(&token);
        while rounds.next().await {
            let Some(renewed) = token.run_until_cancelled(self.renew()).await else { return };
            if let Err(error) = renewed {
                tracing::debug!(error = format!("{error:#}"), "cannot commit to secrets now; trying again");
            }
        }
    }

    async fn renew(&self) -> Result<()> {
        let Some(operator) = self.node.current_number().await else { return Ok(()) };
        let next_era = self.node.calendar().era_at(now()) + 1;
        let first_slot = self.node.deployment.slots.first_of_era(next_era);
        let anchor = self.node.state.borrow().network.anchor(operator, next_era);
        let end = anchor.map(|anchor| self.node.secrets.end_of(anchor));
        let commitment = match end {
            None => Commitment::Missing,
            Some(None) => Commitment::Unknown,
            Some(Some(end)) if end >= first_slot + ERAS_LEFT * SLOTS_PER_ERA => Commitment::Lasting,
            Some(Some(_)) => Commitment::Ending,
        };
        match commitment {
            Commitment::Lasting => {
                self.check.ok();
                return Ok(());
            }
            Commitment::Ending => self.check.ok(),
            Commitment::Missing => self.check.fail("this operator has not committed to secrets yet"),
            // The disk may only be missing, and a new commitment would make the secrets on it worthless.
            Commitment::Unknown => {
                self.check.fail(missing_secrets(&self.data_dir));
                return Ok(());
            }
        }
        let tip = self.node.secrets.next_tip(anchor, first_slot).await?;
        self.set(operator, tip).await
    }

    async fn set(&self, operator: u32, tip: B256) -> Result<()> {
        let call = ISlarkRegistry::setAnchorCall { operator: U256::from(operator), tip }.abi_encode();
        fail_point("slark.before_anchor");
        let key = format!("anchor:{tip}");
        let sent = self.node.sender.submit_again(&key, self.node.deployment.registry, call.into()).await;
        fail_point("slark.after_anchor");
        match sent {
            Ok(mined) => {
                self.check.ok();
                tracing::info!(%tip, block = mined.block, "committed to new secrets");
            }
            Err(error) if error.revert_code() == Some("OperatorRegistry_NotOwner") => {
                let command = format!("iono slark anchor {operator} {tip}");
                self.check.fail(format!("the operator's owner has to commit to its next secrets: {command}"));
            }
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }
}
