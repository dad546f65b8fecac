//! Committees, and the SPON that is delegated to them (SS-13).
//!
//! A committee decides cases that need judgement, such as a complaint about a provider. Its members vote with the SPON
//! that they have delegated to it. Anybody can found one, but only governance gives it a *power*: the right to decide
//! one kind of case, which a contract of its own then carries out.

use std::collections::BTreeSet;

use alloy::primitives::{Address, U256};
use iono_bindings::{AddressBook, ICases, ICommittees, IFunctionFlags, IPool};
use iono_client::chain::CallContext as _;
use iono_client::spon::Spon;
use iono_client::tx::Step;
use iono_client::{AmountOrAll, Error, ErrorKind, Result};
use schemars::JsonSchema;
use serde::Serialize;

use crate::{Economy, Sent, part, word};

const UNREAD: &str = "cannot read the committees";
/// Anybody can found a committee, so only so many are listed besides those with a power.
const MAX_LISTED: u64 = 200;

/// What a committee can decide.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Power {
    /// Pays for development and bounties, and fills the other pools.
    Support,
    /// Bans activities, flags functions and attests source.
    Flags,
    /// Pays for damage and reports.
    Insurance,
    /// Decides complaints about providers.
    Complaints,
    /// Shares a pool among functions.
    AppMining,
}

impl Power {
    /// Each power with its name, in the order of the variants.
    pub const ALL: [(&str, Self); 5] = [
        ("support", Self::Support),
        ("flags", Self::Flags),
        ("insurance", Self::Insurance),
        ("complaints", Self::Complaints),
        ("app-mining", Self::AppMining),
    ];

    /// The power's name in commands.
    #[must_use]
    pub fn name(self) -> &'static str {
        let (name, _) = Self::ALL[self as usize];
        name
    }

    /// The address of the power's contract.
    pub fn contract(self, book: &AddressBook) -> Result<Address> {
        let address = match self {
            Self::Support => book.support_fund,
            Self::Flags => book.function_flags,
            Self::Insurance => book.insurance_fund,
            Self::Complaints => book.complaints,
            Self::AppMining => book.app_mining,
        };
        part(address, "committees")
    }

    /// Whether the power has SPON to pay out.
    #[must_use]
    pub fn has_pool(self) -> bool {
        matches!(self, Self::Support | Self::Insurance | Self::AppMining)
    }
}

/// All committees, with their powers.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Committees {
    /// The committees in the order of their numbers.
    pub committees: Vec<Committee>,
    /// The five powers.
    pub powers: Vec<PowerSummary>,
    /// Activities for which a function can be flagged.
    pub banned: Vec<String>,
}

/// One committee.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Committee {
    /// The committee's number.
    pub committee: u64,
    /// What the committee's founder has called it.
    pub name: String,
    /// All that is delegated to the committee.
    pub tokens: Spon,
    /// Whether more than 1% of the supply is delegated to the committee.
    pub is_active: bool,
    /// What the account has delegated.
    pub own: Spon,
    /// Unix seconds until which its votes lock that.
    pub locked_until: Option<u64>,
}

/// One power.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct PowerSummary {
    /// The power that is described.
    pub power: Power,
    /// The committee that has the power.
    pub committee: Option<u64>,
    /// Seconds for which a decision waits.
    pub delay: u32,
    /// What filing a case takes.
    pub deposit: Option<Spon>,
    /// What the power's pool has.
    pub pool: Option<Spon>,
    /// What the power's committee can pay out of the pool now.
    pub available: Option<Spon>,
}

impl Economy {
    /// Reads all committees, with their powers.
    pub async fn committees(&self) -> Result<Committees> {
        let chain = self.chain();
        let contract = ICommittees::new(self.committees_at()?, &chain.rpc);
        let mut powers = Vec::new();
        for (_, power) in Power::ALL {
            powers.push(self.read_power(power).await?);
        }

        let count: u64 = contract.committeeCount().call().await.or_call(UNREAD)?.saturating_to();
        let mut numbers: BTreeSet<u64> = (1..=count.min(MAX_LISTED)).collect();
        numbers.extend(powers.iter().filter_map(|power| power.committee));

        let flags = IFunctionFlags::new(Power::Flags.contract(&chain.book)?, &chain.rpc);
        let banned = flags.bannedActivities().call().await.or_call(UNREAD)?;
        Ok(Committees {
            committees: self.read_committees(Vec::from_iter(numbers)).await?,
            powers,
            banned: banned.into_iter().map(word::to_name).collect(),
        })
    }

    /// Founds a committee, which has no powers yet.
    pub async fn found(&self, name: &str) -> Result<Sent<Committee>> {
        let call = ICommittees::foundCall { name: word::from_name(name)? };
        let step = Step::new("found_committee", "found the committee", self.committees_at()?, &call);
        let sent = self.client.send(step).await?;
        let founded: ICommittees::CommitteeFounded = sent.event().unwrap_or_default();
        Sent::of(self.read_committee(founded.committee.saturating_to()).await, vec![sent])
    }

    /// Delegates SPON to a committee. `committee` is a number, or the name of a power for the committee that has it.
    pub async fn delegate(&self, committee: &str, amount: &str) -> Result<Sent<Committee>> {
        let number = self.find_committee(committee).await?;
        let tokens = U256::from(Self::spon(amount)?);
        let call = ICommittees::delegateCall { committee: U256::from(number), tokens };
        let doing = format!("delegate {} SPON to committee {number}", Spon::from(tokens));
        let step = Step::new("delegate_to_committee", doing, self.committees_at()?, &call);
        let transactions = self.pay(self.chain().book.spon, tokens, step).await?;
        Sent::of(self.read_committee(number).await, transactions)
    }

    /// Takes delegated SPON back from a committee. `amount` may be `all`.
    pub async fn withdraw(&self, committee: &str, amount: &str) -> Result<Sent<Committee>> {
        self.withdraw_amount(committee, amount.into()).await
    }

    /// Takes back a part or all of the SPON that the account has delegated to a committee.
    pub async fn withdraw_amount(&self, committee: &str, amount: AmountOrAll<'_>) -> Result<Sent<Committee>> {
        let number = self.find_committee(committee).await?;
        let tokens = match amount {
            AmountOrAll::All => U256::from(self.read_committee(number).await?.own.0),
            AmountOrAll::Exact(amount) => U256::from(Self::spon(amount)?),
        };
        let call = ICommittees::withdrawCall { committee: U256::from(number), tokens };
        let doing = format!("withdraw {} SPON from committee {number}", Spon::from(tokens));
        let step = Step::new("withdraw_from_committee", doing, self.committees_at()?, &call);
        let sent = self.client.send(step).await?;
        Sent::of(self.read_committee(number).await, vec![sent])
    }

    pub(crate) fn committees_at(&self) -> Result<Address> {
        part(self.chain().book.committees, "committees")
    }

    async fn find_committee(&self, text: &str) -> Result<u64> {
        if let Ok(number) = text.trim().parse() {
            return Ok(number);
        }
        let powers = self.committees().await?.powers;
        let found = powers.iter().find(|one| one.power.name().eq_ignore_ascii_case(text.trim()));
        found.and_then(|one| one.committee).ok_or_else(|| {
            Error::new(ErrorKind::NotFound, format!("no committee has the power `{text}`"))
                .hint("`iono gov committee list` has their numbers")
        })
    }

    async fn read_power(&self, power: Power) -> Result<PowerSummary> {
        let chain = self.chain();
        let at = power.contract(&chain.book)?;
        let committees = ICommittees::new(self.committees_at()?, &chain.rpc);
        let granted = committees.powerOf(at).call().await.or_call(UNREAD)?;
        let mut summary = PowerSummary {
            power,
            committee: (granted.committee != 0).then_some(granted.committee.into()),
            delay: granted.delay,
            deposit: None,
            pool: None,
            available: None,
        };
        // App mining has rounds in place of cases, and so no deposit.
        if power != Power::AppMining {
            let deposit = ICases::new(at, &chain.rpc).deposit().call().await.or_call(UNREAD)?;
            summary.deposit = Some(Spon(deposit.to()));
        }
        if power.has_pool() {
            let pool = IPool::new(at, &chain.rpc);
            summary.pool = Some(pool.free().call().await.or_call(UNREAD)?.into());
            summary.available = Some(pool.available().call().await.or_call(UNREAD)?.into());
        }
        Ok(summary)
    }

    async fn read_committee(&self, number: u64) -> Result<Committee> {
        Ok(self.read_committees(vec![number]).await?.remove(0))
    }

    async fn read_committees(&self, numbers: Vec<u64>) -> Result<Vec<Committee>> {
        let chain = self.chain();
        let at = self.committees_at()?;
        let account = self.reader().await;
        let ids = || numbers.iter().map(|number| U256::from(*number));
        let calls = ids().map(|committee| ICommittees::committeeOfCall { committee }).collect();
        let states = chain.view_all(at, calls).await?;
        let calls = ids().map(|committee| ICommittees::delegationOfCall { committee, account }).collect();
        let delegations = chain.view_all(at, calls).await?;
        let now = self.block_time().await?;

        let mut committees = Vec::new();
        for ((number, state), delegation) in numbers.iter().zip(states).zip(delegations) {
            let locked_until: u64 = delegation.lockedUntil.saturating_to();
            committees.push(Committee {
                committee: *number,
                name: word::to_name(state.name),
                tokens: state.tokens.into(),
                is_active: state.isActive,
                own: delegation.tokens.into(),
                locked_until: (locked_until > now).then_some(locked_until),
            });
        }
        Ok(committees)
    }
}
