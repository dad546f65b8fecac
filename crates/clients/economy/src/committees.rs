//! Committees, and the SPON that is delegated to them (SS-13).

use alloy::primitives::{Address, U256};
use iono_bindings::{AddressBook, ICases, ICommittees, IFunctionFlags, IPool};
use iono_client::chain::CallContext as _;
use iono_client::spon::Spon;
use iono_client::tx::Step;
use iono_client::{Error, ErrorKind, Result};
use serde::Serialize;
use ts_rs::TS;

use crate::{Economy, Sent, part, word};

const UNREAD: &str = "cannot read the committees";
/// Anybody can found one, so only so many are listed besides those with a power.
const LISTED: u64 = 200;

/// What a committee can decide.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, TS)]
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
    /// Each with its name.
    pub const ALL: [(&str, Self); 5] = [
        ("support", Self::Support),
        ("flags", Self::Flags),
        ("insurance", Self::Insurance),
        ("complaints", Self::Complaints),
        ("app-mining", Self::AppMining),
    ];

    /// As in commands.
    #[must_use]
    pub fn name(self) -> &'static str {
        Self::ALL[self as usize].0
    }

    /// Its contract.
    pub fn contract(self, book: &AddressBook) -> Result<Address> {
        let all =
            [book.support_fund, book.function_flags, book.insurance_fund, book.complaints, book.app_mining];
        part(all[self as usize], "committees")
    }

    /// Whether it has SPON to pay out.
    #[must_use]
    pub fn has_pool(self) -> bool {
        matches!(self, Self::Support | Self::Insurance | Self::AppMining)
    }
}

/// All committees, with their powers.
#[derive(Debug, Clone, Serialize, TS)]
pub struct Committees {
    /// In the order of their numbers.
    pub committees: Vec<Committee>,
    /// The five powers.
    pub powers: Vec<PowerSummary>,
    /// Activities for which a function can be flagged.
    pub banned: Vec<String>,
}

/// One committee.
#[derive(Debug, Clone, Serialize, TS)]
pub struct Committee {
    /// Its number.
    pub committee: u64,
    /// What its founder has called it.
    pub name: String,
    /// All that is delegated to it.
    pub tokens: Spon,
    /// Whether that is more than 1% of the supply.
    pub is_active: bool,
    /// What the account has delegated.
    pub own: Spon,
    /// Unix seconds until which its votes lock that.
    pub locked_until: Option<u64>,
}

/// One power.
#[derive(Debug, Clone, Serialize, TS)]
pub struct PowerSummary {
    /// Which.
    pub power: Power,
    /// The committee that has it.
    pub committee: Option<u64>,
    /// Seconds for which a decision waits.
    pub delay: u32,
    /// What filing a case takes.
    pub deposit: Option<Spon>,
    /// What its pool has.
    pub pool: Option<Spon>,
    /// What it can pay of that now.
    pub available: Option<Spon>,
}

impl Economy {
    /// All committees, with their powers.
    pub async fn committees(&self) -> Result<Committees> {
        let (chain, mut powers) = (self.chain(), Vec::new());
        let contract = ICommittees::new(self.committees_at()?, &chain.rpc);
        for (_, power) in Power::ALL {
            let at = power.contract(&chain.book)?;
            let granted = contract.powerOf(at).call().await.or_call(UNREAD)?;
            let committee = Some(granted.committee.into()).filter(|number| *number != 0);
            let mut summary = PowerSummary {
                power,
                committee,
                delay: granted.delay,
                deposit: None,
                pool: None,
                available: None,
            };
            if power != Power::AppMining {
                summary.deposit =
                    Some(Spon(ICases::new(at, &chain.rpc).deposit().call().await.or_call(UNREAD)?.to()));
            }
            if power.has_pool() {
                let pool = IPool::new(at, &chain.rpc);
                summary.pool = Some(pool.free().call().await.or_call(UNREAD)?.into());
                summary.available = Some(pool.available().call().await.or_call(UNREAD)?.into());
            }
            powers.push(summary);
        }
        let count = contract.committeeCount().call().await.or_call(UNREAD)?.saturating_to::<u64>();
        let later = powers.iter().filter_map(|power| power.committee);
        let numbers: std::collections::BTreeSet<u64> = (1..=count.min(LISTED)).chain(later).collect();
        let flags = IFunctionFlags::new(Power::Flags.contract(&chain.book)?, &chain.rpc);
        let banned =
            flags.bannedActivities().call().await.or_call(UNREAD)?.into_iter().map(word::to_name).collect();
        Ok(Committees { committees: self.read_committees(Vec::from_iter(numbers)).await?, powers, banned })
    }

    /// Founds one, without powers.
    pub async fn found(&self, name: &str) -> Result<Sent<Committee>> {
        let call = ICommittees::foundCall { name: word::from_name(name)? };
        let sent = self
            .client
            .send(Step::new("found_committee", "found the committee", self.committees_at()?, &call))
            .await?;
        let number =
            sent.event::<ICommittees::CommitteeFounded>().unwrap_or_default().committee.saturating_to();
        Ok(Sent { result: self.read_committees(vec![number]).await?.remove(0), transactions: vec![sent] })
    }

    /// `committee` is a number, or the name of a power for the committee that has it.
    pub async fn delegate(&self, committee: &str, amount: &str) -> Result<Sent<Committee>> {
        let (number, tokens) = (self.find_committee(committee).await?, U256::from(Self::spon(amount)?));
        let call = ICommittees::delegateCall { committee: U256::from(number), tokens };
        let doing = format!("delegate {} SPON to committee {number}", Spon::from(tokens));
        let step = Step::new("delegate_to_committee", doing, self.committees_at()?, &call);
        let transactions = self.pay(self.chain().book.spon, tokens, step).await?;
        Ok(Sent { result: self.read_committees(vec![number]).await?.remove(0), transactions })
    }

    /// `amount` may be `all`.
    pub async fn withdraw(&self, committee: &str, amount: &str) -> Result<Sent<Committee>> {
        let number = self.find_committee(committee).await?;
        let tokens = match amount {
            "all" => U256::from(self.read_committees(vec![number]).await?[0].own.0),
            amount => U256::from(Self::spon(amount)?),
        };
        let call = ICommittees::withdrawCall { committee: U256::from(number), tokens };
        let doing = format!("withdraw {} SPON from committee {number}", Spon::from(tokens));
        let sent = self
            .client
            .send(Step::new("withdraw_from_committee", doing, self.committees_at()?, &call))
            .await?;
        Ok(Sent { result: self.read_committees(vec![number]).await?.remove(0), transactions: vec![sent] })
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

    async fn read_committees(&self, numbers: Vec<u64>) -> Result<Vec<Committee>> {
        let (chain, at, account) = (self.chain(), self.committees_at()?, self.reader().await);
        let ids = || numbers.iter().map(|number| U256::from(*number));
        let all = chain
            .view_all(at, ids().map(|committee| ICommittees::committeeOfCall { committee }).collect())
            .await?;
        let own = ids().map(|committee| ICommittees::delegationOfCall { committee, account });
        let (own, (_, now)) = (chain.view_all(at, own.collect()).await?, chain.head().await?);
        let committees = numbers.iter().zip(all).zip(own).map(|((number, one), own)| Committee {
            committee: *number,
            name: word::to_name(one.name),
            tokens: one.tokens.into(),
            is_active: one.isActive,
            own: own.tokens.into(),
            locked_until: Some(own.lockedUntil.saturating_to()).filter(|time| *time > now),
        });
        Ok(committees.collect())
    }
}
