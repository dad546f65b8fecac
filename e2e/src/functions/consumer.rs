//! The example contract `PriceConsumer`, and the events of its function.

use std::time::Duration;

use alloy::network::TransactionBuilder as _;
use alloy::primitives::{B256, Bytes, I256};
use alloy::providers::{DynProvider, Provider as _};
use alloy::rpc::types::{Filter, TransactionRequest};
use alloy::sol_types::{SolEvent, SolValue as _};
use anyhow::{Context as _, Result, ensure};
use iono_bindings::IFunctionBook::{CallEnded, Requested};
use iono_testkit::eventually;
use tokio::process::Command;

use super::FunctionNetwork;
use crate::market::TEST_TIMEOUT;

alloy::sol! {
    #[sol(rpc)]
    #[allow(missing_docs)]
    interface IPriceConsumer {
        function ask(string symbol) external returns (bytes32 call);
        function prices(bytes32 call) external view returns (int256);
    }
}

/// A deployed consumer.
pub struct Consumer(IPriceConsumer::IPriceConsumerInstance<DynProvider>);

impl Consumer {
    /// Requests a price, and returns the event with its block.
    ///
    /// # Errors
    /// When the request is refused.
    pub async fn ask(&self, symbol: &str) -> Result<(Requested, u64)> {
        let receipt = self.0.ask(symbol.to_owned()).gas(200_000).send().await?.get_receipt().await?;
        let requested = receipt.decoded_log::<Requested>().context("the request was refused")?;
        Ok((requested.data, receipt.block_number.unwrap_or_default()))
    }

    /// What its callback has stored.
    ///
    /// # Errors
    /// When the chain does not answer.
    pub async fn price(&self, call: B256) -> Result<I256> {
        Ok(self.0.prices(call).call().await?)
    }
}

impl FunctionNetwork {
    /// Compiles and deploys a consumer of the owner, with a budget of 100 dollars.
    ///
    /// # Errors
    /// When a step fails.
    pub async fn consumer(&self, function: B256) -> Result<Consumer> {
        let (mut forge, out) = (Command::new("forge"), self.network.dir().join("consumer"));
        forge.args(["inspect", "contracts/src/functions/client/PriceConsumer.sol:PriceConsumer", "bytecode"]);
        forge.env("FOUNDRY_OUT", out.join("out")).env("FOUNDRY_CACHE_PATH", out.join("cache"));
        let output =
            forge.current_dir(iono_testkit::repo_root()?).output().await.context("cannot run forge")?;
        ensure!(output.status.success(), "forge: {}", String::from_utf8_lossy(&output.stderr));
        let code: Bytes = String::from_utf8(output.stdout)?.trim().parse()?;
        let arguments = (self.network.book.function_book.context("no FunctionBook")?, function).abi_encode();
        let (chain, request) = (self.network.anvil.signing(&self.key), TransactionRequest::default());
        let sent = chain.send_transaction(request.with_deploy_code([&code[..], &arguments].concat())).await?;
        let address = sent.get_receipt().await?.contract_address.context("the consumer was not deployed")?;
        self.run(&[
            "fn",
            "budget",
            &function.to_string(),
            "100",
            "--chain",
            "--caller",
            &address.to_string(),
        ])
        .await?;
        Ok(Consumer(IPriceConsumer::new(address, self.network.anvil.signing(&self.key))))
    }

    /// All events `E` of the contracts, with their blocks.
    ///
    /// # Errors
    /// When the chain does not answer.
    pub async fn events<E: SolEvent>(&self) -> Result<Vec<(E, u64)>> {
        let filter = Filter::new().from_block(0).event_signature(E::SIGNATURE_HASH);
        let logs = self.network.anvil.provider().get_logs(&filter).await?;
        logs.iter()
            .map(|log| Ok((E::decode_log(&log.inner)?.data, log.block_number.unwrap_or_default())))
            .collect()
    }

    /// Waits for the first event `E` that is wanted.
    ///
    /// # Errors
    /// With the providers' logs.
    pub async fn until<E: SolEvent>(&self, limit: Duration, wanted: impl Fn(&E) -> bool) -> Result<(E, u64)> {
        let found = || async { self.events::<E>().await.ok()?.into_iter().find(|(event, _)| wanted(event)) };
        eventually(E::SIGNATURE, limit, found).await.with_context(|| self.logs())
    }

    /// Waits for the end of a call.
    ///
    /// # Errors
    /// With the providers' logs.
    pub async fn ended(&self, call: B256) -> Result<(CallEnded, u64)> {
        self.until(TEST_TIMEOUT * 2, |ended: &CallEnded| ended.call == call).await
    }
}
