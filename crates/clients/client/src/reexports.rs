//! What users of the client get from the crates below it. Each list names its items, so that the helpers which those
//! crates share do not become a released interface.

/// What signs for an account.
pub mod account {
    pub use iono_transactor::account::{Account, AccountSource, SentTransaction};
}

/// Allows a contract to take tokens of the key.
pub mod allowance {
    pub use iono_transactor::allowance::{approve, permit_or_approve};
}

/// Access to the chain.
pub mod chain {
    pub use iono_reader::chain::{
        CONCURRENT_READS, CallContext, Chain, GasCosts, GasUse, RpcCost, call_failure, load_book, redacted,
        revert_failure, topic,
    };
}

/// The speeds that providers have registered for their processors, in tasks a second and core.
pub mod cpu_speeds {
    pub use iono_reader::cpu_speeds::CpuSpeed;
}

/// Pays out the escrow's ledgers.
pub mod earnings {
    pub use iono_staking::earnings::{CashedOut, FeesCollected, Payee};
}

/// The contracts of rewards, the records of closed eras, and what a provider would earn next.
pub mod eras {
    pub use iono_staking::eras::{Eras, deployed, hundredths};
}

/// Tenants' marks against providers that have ended a lease for a false reason (SP-9), and how much they count.
pub mod false_ends {
    pub use iono_reader::false_ends::{FalseEnds, format_cents};
}

/// Proposals and votes of the network (SP-52).
pub mod governance {
    pub use iono_staking::governance::{
        COUNCIL_ROLES, Call, Choice, Governance, NetworkProposal, PRICE_DECIMALS, ProposalChanged, ROLES,
        State, Title, WEIGHT_NAMES, describe_split, era_rules, one_line, terms,
    };
}

/// Licenses of Slark nodes.
pub mod licenses {
    pub use iono_staking::licenses::{
        Bought, License, LicenseTier, Licenses, LicensesChanged, Offered, TIERS, format_ranges, name_licenses,
    };
}

/// Light nodes in their registry.
pub mod light_nodes {
    pub use iono_staking::light_nodes::{
        AnnouncedOffer, AnnouncedPrices, LightNode, LightNodeChanged, LightNodeDelegation, LightNodeStatus,
        LightNodes, Registered, Registration, format_share, offer,
    };
}

/// What Slark operators have measured.
pub mod measurements {
    pub use iono_reader::measurements::{GpuCheck, GpuSpeed, Measurements, ResponseTime};
}

/// Gas for keys without ether.
pub mod paymaster {
    pub use iono_transactor::paymaster::{Delegation, GasPayment, TokenTariff};
}

/// EIP-2612 permits.
pub mod permit {
    pub use iono_transactor::permit::SignedPermit;
}

/// Registered providers.
pub mod providers {
    pub use iono_reader::providers::{Provider, ProviderSummary, count, find, format_rating, rating};
}

/// Rewards of stakes and licenses.
pub mod rewards {
    pub use iono_staking::rewards::{
        AutoClaim, AutoClaimSet, Claimed, Class, Classes, ClosedEra, ClosedEras, CommissionChange,
        CommissionSet, Earned, LatestEra, LicenseEarnings, NextEra, ProviderChosen, RewardPool,
        RewardStatement, Rewards, TierMove, TierStanding, TrustTier,
    };
}

/// Stake that judges have seized, and its refunds after a vote gave it back (SP-51).
pub mod seizures {
    pub use iono_staking::seizures::{HeldStake, StakeRefunded, held};
}

/// Sizes for people.
pub mod size {
    pub use iono_primitives::size::format_bytes;
}

/// The contracts of the Slark nodes (SP-46, SP-48).
pub mod slark {
    pub use iono_reader::slark::{challenges, licenses, registry};
}

/// Amounts of SPON, the network's token.
pub mod spon {
    pub use iono_reader::spon::Spon;
}

/// Stakes and delegations of SPON (SP-3, SP-4, SP-15).
pub mod staking {
    pub use iono_staking::staking::{
        Delegated, Pool, Redelegated, Stake, StakeWithdrawn, Staked, Stakes, Staking, StakingPools,
        UnbondingRequest, Unstaked, parse_payment, send_withdrawals, with_margin,
    };
}

/// The terms of a provider's subnet of light nodes, and the votes that change them (SP-38).
pub mod subnets {
    pub use iono_staking::subnets::{
        Change, ProposalChanged, Proposed, Subnet, SubnetChanged, SubnetProposal, Subnets, Terms,
    };
}

/// Formats durations and times.
pub mod time {
    pub use iono_time::format::{format_span, format_timestamp};
}

/// Payment tokens, found by symbol, number or address, and conversion of amounts.
pub mod token {
    pub use iono_reader::token::{Token, Tokens, ether};
}

/// Sends the transactions of a command one after the other, waits for each receipt, and explains each refusal.
pub mod tx {
    pub use iono_transactor::tx::{Plan, PlannedStep, Sender, Step, StepReceipt, mined_with_nonce};
}

/// Transactions for an account that signs elsewhere, such as a hardware wallet or a Safe.
pub mod unsigned {
    pub use iono_transactor::unsigned::{AbsentKey, Batch};
}

/// One total in dollars for what is paid in a token and what is paid for gas.
pub mod whole_price {
    pub use iono_reader::whole_price::{Dollars, EtherPrice, EtherPriceSource, Gas, Valuation, WholePrice};
}
