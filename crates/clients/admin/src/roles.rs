//! Who holds the roles of a market, and their hand-over to the votes of the network (SP-52).

use alloy::primitives::Address;
use iono_bindings::IAccessManager;
use iono_client::chain::{CallContext as _, Chain};
use iono_client::eras::deployed;
use iono_client::governance::ROLES;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Client, Error, ErrorKind, Result};
use serde::Serialize;

use crate::described::{Changes, send_described};
use crate::minting;

/// One of the [`ROLES`], by its number in the access manager.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Role(u64);

impl Role {
    pub(crate) const ADMINISTRATOR: Self = Self(0);
    pub(crate) const MINTER: Self = Self(2);

    /// The role with this name, in any case of letters.
    pub fn named(name: &str) -> Option<Self> {
        let number = ROLES.iter().position(|known| known.eq_ignore_ascii_case(name))?;
        Some(Self(number as u64))
    }
}

/// How to hand a market over.
#[derive(Debug, Clone, Copy)]
pub struct HandOver {
    /// Whether the account also gives up its own roles.
    pub renounce: bool,
    /// Whether proposals that have not ended may be executed with the new rights.
    pub keep_proposals: bool,
}

/// A market that votes govern now.
#[derive(Debug, Clone, Serialize)]
pub struct HandedOver {
    /// The contract that holds the roles for the votes.
    pub timelock: Address,
    /// Whether the account has given up its own roles.
    pub renounced: bool,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// Gives a role to an account.
pub async fn grant(client: &Client, role: Role, account: Address) -> Result<Changes> {
    let step = grant_step(client.chain(), role, account, "give the role".to_owned());
    send_described(client, vec![step]).await
}

/// Takes a role away from an account.
pub async fn revoke(client: &Client, role: Role, account: Address) -> Result<Changes> {
    let step = revoke_step(client.chain(), role, account, "take the role away".to_owned());
    send_described(client, vec![step]).await
}

/// Gives all roles to the timelock, after setting a first mint limit. It can be repeated after an interruption.
pub async fn hand_over(client: &Client, options: HandOver) -> Result<HandedOver> {
    let chain = client.chain();
    let timelock = deployed(chain.book.timelock)?;
    let sender = client.sender().await?;
    let account = sender.address();

    let mut grants = Vec::new();
    let mut renunciations = Vec::new();
    for (number, name) in (0..).zip(ROLES) {
        let role = Role(number);
        if !has(chain, role, timelock).await? {
            grants.push(grant_step(chain, role, timelock, format!("hand over the role of the {name}")));
        }
        if options.renounce && has(chain, role, account).await? {
            renunciations.push(revoke_step(chain, role, account, format!("give up the role of the {name}")));
        }
    }
    if !grants.is_empty() && !options.keep_proposals {
        refuse_open_proposals(client).await?;
    }

    let mut steps = Vec::new();
    steps.extend(minting::first_limit_step(chain).await?);
    steps.extend(grants);
    // The administrator's role goes last, since all other steps need it.
    steps.extend(renunciations.into_iter().rev());
    let transactions = sender.send_each(steps).await?;
    sender.finish()?;
    Ok(HandedOver { timelock, renounced: options.renounce, transactions })
}

pub(crate) async fn has(chain: &Chain, role: Role, account: Address) -> Result<bool> {
    has_in(chain, chain.book.access_manager, role, account).await
}

/// Whether an account has a role in the market of this access manager.
pub(crate) async fn has_in(chain: &Chain, manager: Address, role: Role, account: Address) -> Result<bool> {
    let manager = IAccessManager::new(manager, &chain.rpc);
    let membership = manager.hasRole(role.0, account).call().await.or_call("cannot read the roles")?;
    Ok(membership.isMember)
}

/// Fails if a proposal can still be executed. While votes decided nothing, one may have passed without anybody
/// noticing, and the hand-over would give it effect.
async fn refuse_open_proposals(client: &Client) -> Result<()> {
    let proposals = client.governance().await?.proposals().await?;
    let Some(open) = proposals.iter().find(|proposal| !proposal.state.has_ended()) else { return Ok(()) };
    let number = open.proposal;
    let why = format!("proposal {number} has not ended, and could be executed after the hand-over");
    let hint =
        format!("read it with `iono gov list`; then run `iono gov cancel {number}`, or add --keep-proposals");
    Err(Error::new(ErrorKind::Refused, why).hint(hint))
}

pub(crate) fn grant_step(chain: &Chain, role: Role, account: Address, doing: String) -> Step {
    let call = IAccessManager::grantRoleCall { role: role.0, account, delay: 0 };
    Step::new("grant_role", doing, chain.book.access_manager, &call)
}

fn revoke_step(chain: &Chain, role: Role, account: Address, doing: String) -> Step {
    let call = IAccessManager::revokeRoleCall { role: role.0, account };
    Step::new("revoke_role", doing, chain.book.access_manager, &call)
}
