//! Converts between the structs of `UsageBook.sol` and the plain values of `iono-records`, on which rules work.

use alloy::primitives::U256;
use iono_bindings as abi;
use iono_records::{Channel, ChannelKey, Fund, FundSettings, SignedVoucher};
use iono_time::Timestamp;

/// A plain value that is made from the contract's struct `Abi`.
pub trait FromAbi<Abi> {
    /// Converts what the contract has answered.
    fn from_abi(value: Abi) -> Self;
}

/// A plain value that the contract takes.
pub trait ToAbi {
    /// The contract's struct.
    type Abi;

    /// Converts the value for a call or a signature.
    fn to_abi(&self) -> Self::Abi;
}

impl FromAbi<abi::Fund> for Fund {
    fn from_abi(fund: abi::Fund) -> Self {
        let abi::FundSettings { manager, standby, dailyLimit: daily_limit } = fund.settings;
        Self {
            owner: fund.owner,
            salt: fund.salt,
            settings: FundSettings { manager, standby, daily_limit: U256::from(daily_limit) },
            free: fund.free,
            reserved: fund.reserved,
            reserved_today: fund.reservedToday,
            take_over_at: timestamp(fund.takeOverAt),
        }
    }
}

impl ToAbi for FundSettings {
    type Abi = abi::FundSettings;

    fn to_abi(&self) -> Self::Abi {
        let Self { manager, standby, daily_limit } = *self;
        abi::FundSettings { manager, standby, dailyLimit: daily_limit.saturating_to() }
    }
}

impl FromAbi<abi::ChannelKey> for ChannelKey {
    fn from_abi(abi::ChannelKey { fund, payee, salt }: abi::ChannelKey) -> Self {
        Self { fund, payee, salt }
    }
}

impl ToAbi for ChannelKey {
    type Abi = abi::ChannelKey;

    fn to_abi(&self) -> Self::Abi {
        let Self { fund, payee, salt } = *self;
        abi::ChannelKey { fund, payee, salt }
    }
}

impl FromAbi<abi::Channel> for Channel {
    fn from_abi(channel: abi::Channel) -> Self {
        let has_notice = !channel.closesAt.is_zero();
        Self {
            key: ChannelKey::from_abi(channel.key),
            signer: channel.signer,
            limit: channel.limit,
            paid: channel.paid,
            traffic: channel.traffic,
            pool_share_bp: channel.poolShare.saturating_to(),
            closes_at: has_notice.then(|| timestamp(channel.closesAt)),
            closed: channel.closed,
        }
    }
}

impl ToAbi for Channel {
    type Abi = abi::Channel;

    fn to_abi(&self) -> Self::Abi {
        abi::Channel {
            key: self.key.to_abi(),
            signer: self.signer,
            limit: self.limit,
            paid: self.paid,
            traffic: self.traffic,
            poolShare: U256::from(self.pool_share_bp),
            closesAt: U256::from(self.closes_at.map_or(0, Timestamp::as_secs)),
            closed: self.closed,
        }
    }
}

impl FromAbi<abi::SignedVoucher> for SignedVoucher {
    fn from_abi(abi::SignedVoucher { key, total, traffic, signature }: abi::SignedVoucher) -> Self {
        Self { key: ChannelKey::from_abi(key), total, traffic, signature }
    }
}

impl ToAbi for SignedVoucher {
    type Abi = abi::SignedVoucher;

    fn to_abi(&self) -> Self::Abi {
        let Self { key, total, traffic, signature } = self.clone();
        abi::SignedVoucher { key: key.to_abi(), total, traffic, signature }
    }
}

fn timestamp(unix_seconds: U256) -> Timestamp {
    Timestamp::from_secs(unix_seconds.saturating_to())
}

#[cfg(test)]
mod tests {
    use alloy::primitives::aliases::{U96, U160};
    use alloy::primitives::{Address, B256};
    use iono_records::encode;

    use super::*;

    fn key() -> abi::ChannelKey {
        abi::ChannelKey { fund: B256::repeat_byte(1), payee: U160::from(2), salt: U96::from(3) }
    }

    #[test]
    fn a_voucher_is_stored_and_sent_like_the_contracts_struct() {
        let signature = vec![6; 65].into();
        let voucher =
            abi::SignedVoucher { key: key(), total: U96::from(5), traffic: U96::from(4), signature };
        let plain = SignedVoucher::from_abi(voucher.clone());
        assert_eq!(encode(&plain), encode(&voucher));
        assert_eq!(plain.to_abi(), voucher);
    }

    #[test]
    fn a_channel_keeps_all_its_fields() {
        for closes_at in [0, 9] {
            let channel = abi::Channel {
                key: key(),
                signer: Address::repeat_byte(4),
                limit: U256::from(8),
                paid: U256::from(7),
                traffic: U256::from(6),
                poolShare: U256::from(5),
                closesAt: U256::from(closes_at),
                closed: false,
            };
            let plain = Channel::from_abi(channel.clone());
            assert_eq!(plain.is_lasting(), closes_at == 0);
            assert_eq!(plain.to_abi(), channel);
        }
    }
}
