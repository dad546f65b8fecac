//! Requests to the devnet's Anvil.

use alloy::eips::BlockId;
use alloy::primitives::utils::Unit;
use alloy::primitives::{Address, U64, U128, U256};
use alloy::providers::ext::AnvilApi as _;
use alloy::providers::{DynProvider, Provider as _, ProviderBuilder};
use alloy::rpc::types::{Header, TransactionRequest};
use alloy::sol_types::SolCall;
use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use iono_presets::deployment::DEPLOYER;
use iono_presets::paymaster::Call;
use serde_json::{Value, json};

use crate::base_fee::BaseFee;
use crate::daemon::local_client;

/// The most gas that a transaction may have (EIP-7825).
const MAX_GAS: u64 = 1 << 24;
/// The tip of the deployer's transactions. Senders offer the tip that the latest blocks have paid, and providers add it
/// to their bids. So Anvil's default of 1 gwei would make gas a hundred times dearer on a new devnet.
const DEPLOYER_TIP_WEI: u128 = 1;
/// The ether that each of the devnet's accounts gets for gas.
const FUNDED_ETHER: u64 = 100;

pub(crate) fn rpc_url(chain_port: u16) -> String {
    format!("http://127.0.0.1:{chain_port}")
}

pub(crate) fn websocket_url(chain_port: u16) -> String {
    format!("ws://127.0.0.1:{chain_port}")
}

/// Gives the result of a request to Anvil an error that names it.
pub(super) fn answered<T>(result: alloy::transports::TransportResult<T>) -> Result<T> {
    result.or_fail(ErrorKind::Rpc, "a request to the devnet's Anvil has failed")
}

#[derive(Clone)]
pub(crate) struct Rpc {
    pub(super) anvil: DynProvider,
}

impl Rpc {
    pub(crate) fn new(chain_port: u16) -> Result<Self> {
        let url = rpc_url(chain_port).parse().or_fail(ErrorKind::Failed, "the chain has no URL")?;
        let anvil =
            ProviderBuilder::new().disable_recommended_fillers().connect_reqwest(local_client()?, url);
        Ok(Self { anvil: anvil.erased() })
    }

    pub(crate) fn provider(&self) -> &DynProvider {
        &self.anvil
    }

    /// The timestamp of the latest block.
    pub(crate) async fn now(&self) -> Result<u64> {
        Ok(self.latest_header().await?.timestamp)
    }

    pub(crate) async fn latest_header(&self) -> Result<Header> {
        let block = answered(self.anvil.get_block(BlockId::latest()).await)?;
        let block = block.ok_or_else(|| Error::new(ErrorKind::Rpc, "the devnet's Anvil has no block"))?;
        Ok(block.header)
    }

    /// Calls a function that changes nothing.
    pub(crate) async fn read<C: SolCall>(&self, contract: Address, call: C) -> Result<C::Return> {
        let request = TransactionRequest::default().to(contract).input(call.abi_encode().into());
        let returned = answered(self.anvil.call(request).await)?;
        let decoded = C::abi_decode_returns(&returned);
        decoded.or_fail(ErrorKind::Rpc, format_args!("cannot read {}", C::SIGNATURE))
    }

    /// Has Anvil sign a call with the deployer's key, and waits until it is mined.
    pub(crate) async fn send_as_deployer(&self, contract: Address, data: Vec<u8>) -> Result<()> {
        self.send_call_as_deployer(Call { to: contract, input: data, wei: U256::ZERO }).await
    }

    /// As [`Rpc::send_as_deployer`], for a call that may carry ether.
    pub(crate) async fn send_call_as_deployer(&self, call: Call) -> Result<()> {
        let contract = call.to;
        let request = [json!({
            "from": DEPLOYER,
            "to": contract,
            "data": alloy::hex::encode_prefixed(call.input),
            "value": call.wei,
            "gas": U64::from(MAX_GAS),
            "maxFeePerGas": U128::from(2 * BaseFee::MAX.wei()),
            "maxPriorityFeePerGas": U128::from(DEPLOYER_TIP_WEI),
        })];
        let receipt: Value =
            answered(self.anvil.raw_request("eth_sendTransactionSync".into(), request).await)?;
        if receipt["status"] != "0x1" {
            return Err(Error::new(
                ErrorKind::Refused,
                format!("the deployer's call of {contract} has reverted"),
            ));
        }
        Ok(())
    }

    pub(crate) async fn take_ether(&self, account: Address) -> Result<()> {
        answered(self.anvil.anvil_set_balance(account, U256::ZERO).await)
    }

    /// Tops up an account's ether.
    pub(crate) async fn fund(&self, account: Address) -> Result<()> {
        let wanted_wei = U256::from(FUNDED_ETHER) * Unit::ETHER.wei();
        let present_wei = answered(self.anvil.get_balance(account).await)?;
        // A balance that is set anew at every start would hide what the account has spent on gas.
        if present_wei < wanted_wei / U256::from(2) {
            answered(self.anvil.anvil_set_balance(account, wanted_wei).await)?;
        }
        Ok(())
    }
}
