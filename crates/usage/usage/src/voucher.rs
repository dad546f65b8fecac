//! Signs and checks vouchers, with the same results as `UsageBook.sol`. No I/O.

use alloy::primitives::aliases::U96;
use alloy::primitives::{Address, B256, Signature, U256, keccak256};
use alloy::signers::SignerSync as _;
use alloy::signers::local::PrivateKeySigner;
use alloy::sol_types::{Eip712Domain, SolStruct as _, SolValue as _, eip712_domain};
use iono_bindings::{Channel, ChannelKey, SignedVoucher};
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};

const BP: u64 = 10_000;
/// The foundation's part, in bp.
const FEE: u64 = 50;

alloy::sol! {
    struct Voucher {
        bytes32 channel;
        uint256 total;
        uint256 traffic;
    }
}

/// A channel's id in events and vouchers.
#[must_use]
pub fn channel_id(key: &ChannelKey) -> B256 {
    keccak256(key.abi_encode())
}

/// What is left of all that a channel has paid after the foundation's fee.
#[must_use]
pub fn net_of(paid: U256) -> U256 {
    part(paid, U256::ZERO, U256::from(BP - FEE))
}

/// What a voucher adds to the ledgers, in the token's smallest unit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Payment {
    /// For the payee.
    pub net: U256,
    /// For the foundation.
    pub fee: U256,
    /// For the traffic pool, from which the payee can win it back.
    pub pooled: U256,
}

/// The one contract on one chain for which vouchers are valid.
#[derive(Debug, Clone)]
pub struct VoucherDomain(Eip712Domain);

impl VoucherDomain {
    /// That of the `UsageBook` at this address.
    #[must_use]
    pub fn new(chain_id: u64, book: Address) -> Self {
        Self(
            eip712_domain! { name: "Ionosphere UsageBook", version: "1", chain_id: chain_id, verifying_contract: book, },
        )
    }

    /// A voucher for all that the channel owes since it was opened, of which `traffic` is for traffic.
    pub fn sign(
        &self,
        signer: &PrivateKeySigner,
        key: ChannelKey,
        total: U96,
        traffic: U96,
    ) -> Result<SignedVoucher> {
        let signature = signer.sign_hash_sync(&self.hash(&key, total, traffic));
        let signature = signature.or_fail(ErrorKind::Setup, "cannot sign a voucher")?.as_bytes().into();
        Ok(SignedVoucher { key, total, traffic, signature })
    }

    /// What the voucher would pay from a channel of `owner`'s fund. A payee checks each one before it relies on it:
    /// nothing above the channel's limit is paid.
    pub fn check(&self, voucher: &SignedVoucher, channel: &Channel, owner: Address) -> Result<Payment> {
        let signer = self.signer_of(voucher).filter(|_| voucher.key == channel.key);
        if signer != Some(channel.signer) && signer != Some(owner) {
            let id = channel_id(&channel.key);
            let message = format!("the voucher is not signed for channel {id} by its signer or owner");
            return Err(Error::new(ErrorKind::Refused, message));
        }
        let total = U256::from(voucher.total).min(channel.limit);
        if channel.closed || total <= channel.paid {
            return Ok(Payment::default());
        }
        let increase = total - channel.paid;
        let traffic =
            U256::from(voucher.traffic).clamp(channel.traffic, channel.traffic.saturating_add(increase));
        let kept = part(total, channel.paid, U256::from(BP - FEE));
        let pooled = part(traffic, channel.traffic, channel.poolShare).min(kept);
        Ok(Payment { net: kept - pooled, fee: increase - kept, pooled })
    }

    /// The contract takes only the one form of a signature that has a low `s` and a `v` of 27 or 28.
    fn signer_of(&self, voucher: &SignedVoucher) -> Option<Address> {
        let signature = Signature::from_raw(&voucher.signature).ok()?;
        let hash = self.hash(&voucher.key, voucher.total, voucher.traffic);
        let is_canonical = signature.normalized_s().as_bytes() == voucher.signature[..];
        signature.recover_address_from_prehash(&hash).ok().filter(|_| is_canonical)
    }

    fn hash(&self, key: &ChannelKey, total: U96, traffic: U96) -> B256 {
        Voucher { channel: channel_id(key), total: U256::from(total), traffic: U256::from(traffic) }
            .eip712_signing_hash(&self.0)
    }
}

/// As `Bill.part`: a difference of two amounts that were rounded down.
fn part(from: U256, to: U256, bp: U256) -> U256 {
    from.saturating_mul(bp) / U256::from(BP) - to.saturating_mul(bp) / U256::from(BP)
}
