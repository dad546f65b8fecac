//! Gives powers to committees, limits them, and overrules what they decide.
//!
//! A committee is a group of owners of SPON who vote on *motions*. A *power* is a contract that acts on a committee's
//! decisions, such as those on complaints about providers or on flags of functions. Some powers have a *pool* of SPON,
//! from which their committee can pay.

use alloy::primitives::{Address, B256, U256};
use iono_bindings::{ICases, ICommittees, IComplaints, IFunctionFlags, IFunctionJudge, IPool, ISwapReserve};
use iono_client::chain::CallContext as _;
use iono_client::tx::Step;
use iono_client::{Client, Error, ErrorKind, Result};
use iono_economy::committees::Power;
use iono_economy::{Economy, part};

use crate::described::{Changes, send_described};

/// Governance of a market's committees.
#[derive(Debug)]
pub struct Committees<'a> {
    client: &'a Client,
    contract: Address,
}

impl<'a> Committees<'a> {
    /// Fails if the market was deployed without committees.
    pub fn of(client: &'a Client) -> Result<Self> {
        Ok(Self { client, contract: part(client.chain().book.committees, "committees")? })
    }

    /// Gives a power to a committee, whose motions take effect after a delay.
    pub async fn give_power(&self, power: Power, committee: u32, delay_seconds: u32) -> Result<Changes> {
        let call =
            ICommittees::setPowerCall { power: self.contract_of(power)?, committee, delay: delay_seconds };
        self.send(Step::new("set_power", "give the power", self.contract, &call)).await
    }

    /// Limits what a committee can pay from a power's pool, in whole SPON.
    pub async fn set_limit(&self, power: Power, spon: &str) -> Result<Changes> {
        let call = IPool::setLimitCall { tokens: Economy::spon(spon)? };
        self.send(Step::new("set_limit", "set the limit", self.pool_of(power)?, &call)).await
    }

    /// Pays whole SPON out of a power's pool.
    pub async fn pay(&self, power: Power, spon: &str, to: Address) -> Result<Changes> {
        let call = IPool::withdrawCall { to, tokens: U256::from(Economy::spon(spon)?) };
        self.send(Step::new("pay_from_pool", "pay out of the pool", self.pool_of(power)?, &call)).await
    }

    /// Sets the deposit for filing a case, in whole SPON.
    pub async fn set_deposit(&self, power: Power, spon: &str) -> Result<Changes> {
        let call = ICases::setDepositCall { tokens: Economy::spon(spon)? };
        if power == Power::AppMining {
            return Err(Error::new(ErrorKind::Usage, format!("{} has no deposit", power.name())));
        }
        self.send(Step::new("set_deposit", "set the deposit", self.contract_of(power)?, &call)).await
    }

    /// Ends a motion before it takes effect.
    pub async fn cancel(&self, motion: u64) -> Result<Changes> {
        let call = ICommittees::cancelCall { motion: U256::from(motion) };
        self.send(Step::new("cancel_motion", "cancel the motion", self.contract, &call)).await
    }

    /// Lifts the flag of a function.
    pub async fn unflag(&self, function: B256) -> Result<Changes> {
        let call = IFunctionFlags::liftCall { id: function };
        self.send(Step::new("unflag", "lift the flag", self.contract_of(Power::Flags)?, &call)).await
    }

    /// Erases the marks that complaints have left on a provider.
    pub async fn unmark(&self, provider: u32) -> Result<Changes> {
        let at = self.contract_of(Power::Complaints)?;
        let complaints = IComplaints::new(at, &self.client.chain().rpc);
        match complaints.markLife().call().await.or_call("cannot read the complaints") {
            Err(error) if error.kind == ErrorKind::Refused => {
                return Err(Error::new(ErrorKind::Setup, "the contracts of this market cannot erase marks")
                    .hint("`iono admin committee power complaints 0` prevents further ones"));
            }
            result => result?,
        };
        let call = IComplaints::eraseMarksCall { provider: U256::from(provider) };
        self.send(Step::new("unmark", "erase the marks", at, &call)).await
    }

    /// Tells the judge of functions and the swap reserve which funds they pay into, as far as the market has them.
    pub async fn connect_funds(&self) -> Result<Changes> {
        let book = &self.client.chain().book;
        let insurance = self.contract_of(Power::Insurance)?;
        let support = self.contract_of(Power::Support)?;
        let mut steps = Vec::new();
        if let Some(judge) = book.function_judge {
            let call = IFunctionJudge::setInsuranceCall { insurance };
            steps.push(Step::new("set_insurance", "name insurance", judge, &call));
        }
        if let Some(reserve) = book.swap_reserve {
            let call = ISwapReserve::setSupportCall { support };
            steps.push(Step::new("set_support", "name network support", reserve, &call));
        }
        send_described(self.client, steps).await
    }

    fn contract_of(&self, power: Power) -> Result<Address> {
        power.contract(&self.client.chain().book)
    }

    fn pool_of(&self, power: Power) -> Result<Address> {
        if !power.has_pool() {
            return Err(Error::new(ErrorKind::Usage, format!("{} has no pool", power.name())));
        }
        self.contract_of(power)
    }

    async fn send(&self, step: Step) -> Result<Changes> {
        send_described(self.client, vec![step]).await
    }
}
