//! Names who nominates for the council, gives it power, and overrules it.

use alloy::primitives::{Address, U256, keccak256};
use iono_bindings::{ICouncil, ITimelock};
use iono_client::chain::CallContext as _;
use iono_client::governance::COUNCIL_ROLES;
use iono_client::tx::Step;
use iono_client::{Client, Error, ErrorKind, Result};
use iono_economy::part;

use crate::described::{Changes, send_described};

/// Governance of a market's council.
#[derive(Debug)]
pub struct Council<'a> {
    client: &'a Client,
    contract: Address,
    timelock: Address,
}

impl<'a> Council<'a> {
    /// Fails if the market was deployed without a council.
    pub fn of(client: &'a Client) -> Result<Self> {
        let book = &client.chain().book;
        Ok(Self {
            client,
            contract: part(book.council, "council")?,
            timelock: part(book.timelock, "council")?,
        })
    }

    /// Sets how many candidates an account may name.
    pub async fn set_nominator(&self, nominator: Address, names: u8) -> Result<Changes> {
        let call = ICouncil::setNominatorCall { nominator, names };
        let step = Step::new("set_nominator", "set the nominator", self.contract, &call);
        send_described(self.client, vec![step]).await
    }

    /// Ends a motion of the council.
    pub async fn cancel(&self, motion: u64) -> Result<Changes> {
        let call = ICouncil::cancelCall { motion: U256::from(motion) };
        let step = Step::new("cancel_motion", "cancel the motion", self.contract, &call);
        send_described(self.client, vec![step]).await
    }

    /// Empties the seats, ends all motions, and lets an election begin at once.
    pub async fn dissolve(&self) -> Result<Changes> {
        // A council has either both `seatMinimum` and `dissolve`, or neither.
        let council = ICouncil::new(self.contract, &self.client.chain().rpc);
        match council.seatMinimum(U256::ZERO).call().await.or_call("cannot read the council") {
            Err(error) if error.kind == ErrorKind::Refused => {
                return Err(Error::new(
                    ErrorKind::Setup,
                    "the contracts of this market cannot dissolve a council",
                )
                .hint("a vote on `admin council empower --revoke` takes its power"));
            }
            result => result?,
        };
        let step =
            Step::new("dissolve_council", "dissolve the council", self.contract, &ICouncil::dissolveCall {});
        send_described(self.client, vec![step]).await
    }

    /// Lets the council schedule and execute any call of the timelock, and so govern without a vote of the network.
    pub async fn empower(&self) -> Result<Changes> {
        let steps = COUNCIL_ROLES.map(|(name, _)| {
            let call = ITimelock::grantRoleCall { role: keccak256(name), account: self.contract };
            Step::new("grant_role", "give the role", self.timelock, &call)
        });
        send_described(self.client, steps.into()).await
    }

    /// Takes the timelock away from the council.
    pub async fn disempower(&self) -> Result<Changes> {
        let steps = COUNCIL_ROLES.map(|(name, _)| {
            let call = ITimelock::revokeRoleCall { role: keccak256(name), account: self.contract };
            Step::new("revoke_role", "take the role away", self.timelock, &call)
        });
        send_described(self.client, steps.into()).await
    }
}
