//! Puts cases before committees (SS-11, SS-14, SS-15).
//!
//! A *case* is a request with evidence and a deposit of SPON. Filing it opens a *motion*, on which the committee votes.
//! *App mining* shares a pool among functions by their votes, and has rounds without a deposit in place of cases.

use alloy::primitives::{Address, B256, Bytes, U256};
use alloy::sol_types::SolCall;
use iono_bindings::{IAppMining, ICases, ICommittees, IComplaints, IFunctionFlags, IFund};
use iono_client::Result;
use iono_client::chain::CallContext as _;
use iono_client::tx::{Step, StepReceipt};

use crate::committees::Power;
use crate::motions::Motion;
use crate::{Economy, Sent, word};

/// What a committee is asked to do.
#[derive(Debug, Clone)]
pub enum Request<'a> {
    /// To leave a mark on a provider.
    Complaint {
        /// The provider.
        provider: u32,
        /// The version with its wrong result, and that version's published definition.
        version: Option<(B256, Bytes)>,
        /// The part of its stake that is to be slashed too, in basis points.
        bp: u16,
    },
    /// To flag a function for a banned activity, or without one to lift its flag.
    Flag(B256, Option<&'a str>),
    /// To attest that the evidence leads to a version's source.
    Source(B256),
    /// To ban an activity, or to allow it.
    Ban(&'a str, bool),
    /// To pay from a fund.
    Payment {
        /// Insurance or support.
        fund: Power,
        /// The account that gets the payment.
        payee: Address,
        /// The payment in whole SPON.
        amount: &'a str,
        /// A name such as `bounty`.
        purpose: &'a str,
    },
}

impl Economy {
    /// Files a case, and pays its deposit.
    pub async fn file(&self, request: Request<'_>, evidence: &str) -> Result<Sent<Motion>> {
        let evidence = evidence.trim().to_owned();
        match request {
            Request::Complaint { provider, version, bp } => {
                let (version, definition) = version.unwrap_or_default();
                // The contract needs the definition only to slash.
                let definition = if bp == 0 { Bytes::new() } else { definition };
                let provider = U256::from(provider);
                let call = IComplaints::complainCall { provider, version, definition, bp, evidence };
                self.send_case(Power::Complaints, &call).await
            }
            Request::Flag(id, activity) => {
                let activity = activity.map_or(Ok(B256::ZERO), word::from_name)?;
                self.send_case(Power::Flags, &IFunctionFlags::reportCall { id, activity, evidence }).await
            }
            Request::Source(version) => {
                self.send_case(Power::Flags, &IFunctionFlags::claimSourceCall { version, evidence }).await
            }
            Request::Ban(activity, banned) => {
                let activity = word::from_name(activity)?;
                self.send_case(Power::Flags, &IFunctionFlags::proposeBanCall { activity, banned, evidence })
                    .await
            }
            Request::Payment { fund, payee, amount, purpose } => {
                let tokens = Self::spon(amount)?;
                let purpose = word::from_name(purpose)?;
                self.send_case(fund, &IFund::claimCall { payee, tokens, purpose, evidence }).await
            }
        }
    }

    /// Opens a round of app mining.
    pub async fn open_mining(&self) -> Result<Sent<Motion>> {
        let at = Power::AppMining.contract(&self.chain().book)?;
        let step = Step::new("open_mining", "open a round of app mining", at, &IAppMining::openCall {});
        self.opened(vec![self.client.send(step).await?]).await
    }

    async fn send_case(&self, power: Power, call: &impl SolCall) -> Result<Sent<Motion>> {
        let chain = self.chain();
        let at = power.contract(&chain.book)?;
        let deposit =
            ICases::new(at, &chain.rpc).deposit().call().await.or_call("cannot read the deposit")?;
        let step = Step::new("file_case", "file the case", at, call);
        let transactions = self.pay(chain.book.spon, U256::from(deposit), step).await?;
        self.opened(transactions).await
    }

    /// Reads the motion that these transactions have opened.
    async fn opened(&self, transactions: Vec<StepReceipt>) -> Result<Sent<Motion>> {
        let opened = transactions.iter().find_map(StepReceipt::event::<ICommittees::MotionOpened>);
        let number = opened.unwrap_or_default().motion.saturating_to();
        Sent::of(self.motion(number).await, transactions)
    }
}
