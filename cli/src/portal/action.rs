//! The commands that the page may run, and what it may choose.

use alloy::primitives::Address;
use iono_primitives::Region;
use serde::Deserialize;

use super::manifest_input::{ManifestInput, WrittenManifest};
use crate::args::fizz::{Fizz, LightNodeOffer, Register, Side, Subnet};
use crate::args::gov::{Choice, Gov};
use crate::args::market::Price;
use crate::args::provider::Stake;
use crate::args::rewards::{AutoClaim, Rewards};
use crate::args::slark::{Licenses, Slark};
use crate::args::{Command, lease, money, setup};
use crate::error::{Context as _, Kind, Result};
use crate::home::Home;

/// How long a deployment may take, with the time that the owner needs to sign.
const DEPLOY_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(1_800);

/// A command with its choices. Amounts are whole tokens.
#[derive(Debug, Deserialize)]
#[serde(tag = "action", rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum Action {
    Deploy {
        manifest: ManifestInput,
        token: Option<String>,
        max_rate: Option<String>,
        duration: Option<u32>,
        region: Option<Region>,
        #[serde(default)]
        verified: bool,
    },
    /// Continues deployments that were interrupted.
    Resume {},
    Update {
        lease: u64,
        manifest: ManifestInput,
        max_rate: Option<String>,
    },
    Extend {
        lease: u64,
        duration: u32,
    },
    Close {
        lease: u64,
    },
    Cancel {
        order: u64,
    },
    Restart {
        lease: u64,
    },
    Rate {
        lease: u64,
        stars: u8,
    },
    /// Has the wallet authorise this machine to reach a lease.
    Connect {
        lease: u64,
    },
    Faucet {
        token: Option<String>,
    },
    Deposit {
        amount: String,
        token: Option<String>,
    },
    Withdraw {
        amount: String,
        token: Option<String>,
        wallet: Option<u64>,
    },
    /// Lets another account, such as the key of `iono`, reach a wallet's leases.
    Delegate {
        account: Address,
        wallet: u64,
        duration: u32,
    },
    DelegateStake {
        provider: u32,
        amount: String,
    },
    UndelegateStake {
        provider: u32,
        amount: String,
    },
    /// Takes out all stake that has unbonded.
    WithdrawStake {},
    ClaimRewards {},
    SetAutoClaim {
        provider: u32,
        mode: AutoClaim,
    },
    /// Chooses the provider for the earnings of licenses.
    DelegateEarnings {
        provider: u32,
    },
    /// Votes on a proposal of the network.
    CastVote {
        proposal: usize,
        choice: Choice,
    },
    QueueChange {
        proposal: usize,
    },
    ExecuteChange {
        proposal: usize,
    },
    /// Votes on a proposal of a subnet.
    Vote {
        proposal: u64,
        support: bool,
    },
    ExecuteProposal {
        proposal: u64,
    },
    RegisterLightNode {
        provider: u32,
        pin: String,
        offer: LightNodeOffer,
    },
    AnnouncePrices {
        fizz: u32,
        offer: LightNodeOffer,
    },
    /// Pays out what a light node has earned.
    WithdrawEarnings {
        fizz: u32,
        token: String,
    },
    BuyLicense {
        tier: u8,
        max_price: String,
    },
    OfferLicense {
        license: u32,
        operator: u32,
    },
    ReleaseLicense {
        license: u32,
    },
    /// Agrees to promotions of a license up to a tier.
    Consent {
        license: u32,
        tier: u8,
    },
}

impl Action {
    /// The command, and the manifest that has to be kept until it has ended.
    pub(crate) fn command(self, home: &Home) -> Result<(Command, Option<WrittenManifest>)> {
        let command = match self {
            Self::Deploy { manifest, token, max_rate, duration, region, verified } => {
                let written = manifest.write(home)?;
                let price = Price { token, max_rate, duration };
                let command = deploy(Some(&written), price, region, verified);
                return Ok((command, Some(written)));
            }
            Self::Resume {} => {
                deploy(None, Price { token: None, max_rate: None, duration: None }, None, false)
            }
            Self::Update { lease, manifest, max_rate } => {
                let written = manifest.write(home)?;
                let file = written.path.clone();
                let command = Command::Update(lease::Update { lease, file, max_rate, strict: false });
                return Ok((command, Some(written)));
            }
            Self::Extend { lease, duration } => Command::Extend(lease::Extend { lease, duration }),
            Self::Close { lease } => Command::Close(lease::Close { lease }),
            Self::Cancel { order } => Command::Cancel(lease::Cancel { order }),
            Self::Restart { lease } => Command::Restart(lease::Restart { lease, service: None }),
            Self::Rate { lease, stars } => Command::Rate(lease::Rate { lease, stars: stars.min(5) }),
            Self::Connect { lease } => Command::Status(lease::Status { lease }),
            Self::Faucet { token } => Command::Faucet(setup::Faucet { amount: "100".to_owned(), token }),
            Self::Deposit { amount, token } => {
                Command::Deposit(money::Deposit { amount, token, wallet: None, new_wallet: false })
            }
            Self::Withdraw { amount, token, wallet } => {
                Command::Withdraw(money::Withdraw { amount, to: None, token, wallet })
            }
            Self::Delegate { account, wallet, duration } => Command::Delegate(lease::Delegate::Add {
                account,
                length: duration,
                write: true,
                wallet: Some(wallet),
            }),
            Self::DelegateStake { provider, amount } => Command::Stake(Stake::Delegate { provider, amount }),
            Self::UndelegateStake { provider, amount } => {
                Command::Stake(Stake::Undelegate { provider, amount })
            }
            Self::WithdrawStake {} => Command::Stake(Stake::Withdraw { request: None }),
            Self::ClaimRewards {} => Command::Rewards(Rewards::Claim { account: None }),
            Self::SetAutoClaim { provider, mode } => Command::Rewards(Rewards::Auto { provider, mode }),
            Self::DelegateEarnings { provider } => Command::Rewards(Rewards::DelegateTo { provider }),
            Self::CastVote { proposal, choice } => Command::Gov(Gov::Vote { proposal, choice }),
            Self::QueueChange { proposal } => Command::Gov(Gov::Queue { proposal }),
            Self::ExecuteChange { proposal } => Command::Gov(Gov::Execute { proposal }),
            Self::Vote { proposal, support } => {
                let side = if support { Side::Yes } else { Side::No };
                Command::Subnet(Subnet::Vote { proposal, side })
            }
            Self::ExecuteProposal { proposal } => Command::Subnet(Subnet::Execute { proposal }),
            Self::RegisterLightNode { provider, pin, offer } => {
                let pin = pin.parse().or_fail(Kind::Usage, "the pin cannot be used")?;
                Command::Fizz(Fizz::Register(Register { provider, pin, payout: None, min_share: 0, offer }))
            }
            Self::AnnouncePrices { fizz, offer } => Command::Fizz(Fizz::Price { fizz, offer }),
            Self::WithdrawEarnings { fizz, token } => {
                Command::Fizz(Fizz::Withdraw { fizz, token: Some(token) })
            }
            Self::BuyLicense { tier, max_price } => {
                Command::Slark(Slark::Buy { tier, count: 1, max_price: Some(max_price) })
            }
            Self::OfferLicense { license, operator } => {
                Command::Slark(Slark::Offer { licenses: Licenses::one(license), to: operator })
            }
            Self::ReleaseLicense { license } => Command::Slark(Slark::Release(Licenses::one(license))),
            Self::Consent { license, tier } => {
                Command::Slark(Slark::Consent { licenses: Licenses::one(license), tier })
            }
        };
        Ok((command, None))
    }
}

fn deploy(
    manifest: Option<&WrittenManifest>,
    price: Price,
    region: Option<Region>,
    verified: bool,
) -> Command {
    Command::Deploy(lease::Deploy {
        file: manifest.map(|manifest| manifest.path.clone()),
        price,
        wallet: None,
        allow: Vec::new(),
        deny: Vec::new(),
        region,
        verified,
        strict: false,
        resume: manifest.is_none(),
        timeout: DEPLOY_TIMEOUT,
    })
}
