//! Registers the speed against which this provider's challenges, the Slark nodes' tests of its hardware, are judged.
//! That is the owner's `runtime.challenge_speed`, else the speed measured in past challenges, and at first the lowest
//! allowed.

use std::sync::Arc;
use std::time::Duration;

use alloy::providers::DynProvider;
use alloy::sol_types::SolCall as _;
use anyhow::Result;
use iono_bindings::{IChallengeRules, ISlarkRegistry};
use iono_chain::Sender;
use iono_host::node::HostNode;
use iono_puzzle::MIN_SPEED;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// Time until the market's first operator, or a changed setting, is noticed.
const CHECK_INTERVAL: Duration = Duration::from_secs(600);

pub(crate) struct Registration {
    pub(crate) node: Arc<HostNode>,
    pub(crate) chain: DynProvider,
    pub(crate) sender: Sender,
}

impl Registration {
    /// Keeps the provider's registered speed current until the token is cancelled.
    pub(crate) async fn run(self, mut measured: watch::Receiver<Option<u32>>, token: CancellationToken) {
        let work = async {
            loop {
                let speed = *measured.borrow_and_update();
                if let Err(error) = self.register(speed).await {
                    tracing::warn!(error = format!("{error:#}"), "cannot register the speed; trying again");
                }
                // Wait for a new measurement or for the interval. If no measurement can come any more, wait for the
                // cancellation.
                if let Ok(Err(_)) = tokio::time::timeout(CHECK_INTERVAL, measured.changed()).await {
                    std::future::pending::<()>().await;
                }
            }
        };
        token.run_until_cancelled(work).await;
    }

    async fn register(&self, measured: Option<u32>) -> Result<()> {
        let book = self.node.reader.address_book();
        let Some((rules, operators)) = book.challenge_rules.zip(book.slark_registry) else { return Ok(()) };
        if ISlarkRegistry::new(operators, &self.chain).operatorCount().call().await?.is_zero() {
            return Ok(());
        }
        let provider = self.node.host_id.provider.into();
        let present = IChallengeRules::new(rules, &self.chain).speedOf(provider).call().await?;
        let speed = self.node.config().runtime.challenge_speed.or(measured).unwrap_or(present.max(MIN_SPEED));
        metrics::gauge!("iono_provider_speed").set(present);
        if speed != present {
            let call = IChallengeRules::registerSpeedCall { provider, speed };
            self.sender.submit_again(&format!("speed:{speed}"), rules, call.abi_encode().into()).await?;
            metrics::gauge!("iono_provider_speed").set(speed);
            tracing::info!(speed, "registered the speed");
        }
        Ok(())
    }
}
