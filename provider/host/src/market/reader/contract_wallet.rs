//! Verifies signatures of contract wallets (ERC-1271).

use alloy::contract::Error;
use alloy::primitives::{Address, B256, Bytes, FixedBytes};
use alloy::providers::DynProvider;
use alloy::rpc::types::BlockId;
use alloy::sol_types::SolCall as _;
use iono_bindings::revert_from_call;

use super::ReadError;

mod interface {
    //! The ERC-1271 interface.
    #![allow(missing_docs, unreachable_pub)]
    alloy::sol! {
        #[sol(rpc)]
        interface IERC1271 {
            function isValidSignature(bytes32 hash, bytes signature) external view returns (bytes4);
        }
    }
}
use interface::IERC1271;

pub(super) async fn is_valid_signature(
    provider: &DynProvider,
    block: BlockId,
    account: Address,
    hash: B256,
    signature: &[u8],
) -> Result<bool, ReadError> {
    let wallet = IERC1271::new(account, provider);
    read_answer(wallet.isValidSignature(hash, Bytes::copy_from_slice(signature)).block(block).call().await)
}

/// Interprets a contract wallet's answer about a signature. An account without code, or a wallet that reverts, did not
/// sign. Any other error comes from the RPC endpoint.
fn read_answer(answer: Result<FixedBytes<4>, Error>) -> Result<bool, ReadError> {
    match answer {
        Ok(answer) => Ok(answer == IERC1271::isValidSignatureCall::SELECTOR),
        Err(error) if matches!(error, Error::TransportError(_)) && revert_from_call(&error).is_none() => {
            Err(error.into())
        }
        Err(_) => Ok(false),
    }
}

#[cfg(test)]
mod tests {
    use alloy::transports::RpcError;
    use alloy_json_rpc::ErrorPayload;

    use super::*;

    fn refused(code: i64, message: &'static str) -> Result<bool, ReadError> {
        let payload = ErrorPayload { code, message: message.into(), data: None };
        read_answer(Err(Error::TransportError(RpcError::ErrorResp(payload))))
    }

    #[test]
    fn only_a_revert_means_no() {
        assert!(read_answer(Ok(FixedBytes([0x16, 0x26, 0xba, 0x7e]))).unwrap());
        assert!(!read_answer(Ok(FixedBytes([0xff; 4]))).unwrap());
        assert!(!refused(3, "execution reverted").unwrap());
        assert!(!refused(-32000, "execution reverted: not mine").unwrap());
        for (code, message) in
            [(-32005, "limit exceeded"), (-32000, "header not found"), (-32603, "internal error")]
        {
            assert!(refused(code, message).is_err(), "{message}");
        }
    }
}
