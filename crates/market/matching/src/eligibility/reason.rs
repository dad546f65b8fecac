//! Reasons why a provider may not bid, as types and as text for people.

use std::fmt;

use iono_primitives::attributes::Compliance;
use iono_primitives::{LightNodeId, Region};

/// Kind of machine that a bid offers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MachineKind {
    /// A machine of the provider.
    Own,
    /// A light node of the provider's subnet (SP-34). Whether that node is active is not checked here.
    LightNode,
}

impl From<LightNodeId> for MachineKind {
    fn from(light_node: LightNodeId) -> Self {
        if light_node == LightNodeId(0) { Self::Own } else { Self::LightNode }
    }
}

/// Why a provider may not bid for any order at present.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BlockingStatus {
    /// Not approved, or withdrawn.
    Inactive,
    /// The stake is below the minimum of its trust tier.
    Understaked,
    /// Missed a confirmation, and has not topped up its stake since.
    Barred,
    /// Suspended by a judge.
    Suspended,
    /// Accepts no new leases.
    Draining,
    /// Its registry record offers no machines of its own.
    NoMachines,
    /// Its registry record has no gateway for light nodes.
    NoGateway,
}

/// Why a bid would be refused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Ineligible {
    /// The provider may not bid for any order.
    Standing(BlockingStatus),
    /// The order does not accept this kind of machine.
    Mode(MachineKind),
    /// The provider does not accept this payment token.
    Token(u16),
    /// The order must run elsewhere.
    Region {
        /// Region of the order.
        wanted: Region,
        /// Region of the provider.
        here: Region,
    },
    /// An attribute's tier is too low.
    Attribute {
        /// Description of the lowest tier that the order accepts.
        wanted: String,
        /// Description of the provider's tier.
        has: String,
    },
    /// Compliance standards that the order requires and the provider does not have.
    Compliance(Vec<Compliance>),
    /// The trust tier is too low; 1 is the best.
    TrustTier {
        /// Lowest tier that the order accepts.
        lowest: u8,
        /// Trust tier of the provider.
        has: u8,
    },
    /// The order accepts only providers that have passed a challenge.
    Unverified,
    /// Too few of the provider's registered units are free.
    Units {
        /// Units that the order needs.
        asked: u32,
        /// Free units.
        free: u32,
    },
    /// Too few of the provider's registered GPUs are free.
    Gpus {
        /// GPUs that the order needs.
        asked: u32,
        /// Free GPUs.
        free: u32,
    },
    /// The provider is not on the tenant's allow list.
    AllowList,
    /// The provider is on the tenant's deny list.
    DenyList,
}

impl Ineligible {
    /// The failed condition as an identifier for programs.
    #[must_use]
    pub fn dimension(&self) -> &'static str {
        match self {
            Self::Standing(_) => "standing",
            Self::Mode(_) => "mode",
            Self::Token(_) => "token",
            Self::Region { .. } => "region",
            Self::Attribute { .. } => "attributes",
            Self::Compliance(_) => "compliance",
            Self::TrustTier { .. } => "trust_tier",
            Self::Unverified => "verified",
            Self::Units { .. } => "capacity",
            Self::Gpus { .. } => "gpu",
            Self::AllowList => "allow_list",
            Self::DenyList => "deny_list",
        }
    }
}

impl fmt::Display for BlockingStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Inactive => "not approved",
            Self::Understaked => "the stake is below its tier's",
            Self::Barred => "barred after a missed confirmation or a slash, until the stake is topped up",
            Self::Suspended => "suspended for faults that were proven",
            Self::Draining => "draining: no new leases are taken",
            Self::NoMachines => "the record offers no machines of its own",
            Self::NoGateway => "the record offers no gateway of light nodes",
        })
    }
}

impl fmt::Display for Ineligible {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Standing(status) => status.fmt(f),
            Self::Mode(MachineKind::Own) => f.write_str("the order is for light nodes alone"),
            Self::Mode(MachineKind::LightNode) => f.write_str("the order is not for light nodes"),
            Self::Token(token) => write!(f, "payment token {token} is not accepted"),
            Self::Region { wanted, here } => {
                write!(f, "the order must run in {wanted}; this provider is in {here}")
            }
            Self::Attribute { wanted, has } => write!(f, "{wanted} is asked for, this provider has {has}"),
            Self::Compliance(missing) => {
                let missing: Vec<String> = missing.iter().map(ToString::to_string).collect();
                write!(f, "{} is asked for and not attested here", missing.join(", "))
            }
            Self::TrustTier { lowest, has } => {
                write!(f, "trust tier {lowest} or better is asked for, this provider has {has}")
            }
            Self::Unverified => {
                f.write_str("only verified providers are accepted; this one has not passed a challenge yet")
            }
            Self::Units { asked, free } => {
                write!(f, "registered capacity: {free} units free of the {asked} that the order takes")
            }
            Self::Gpus { asked, free } => {
                write!(f, "registered capacity: {free} GPUs free of the {asked} that the order takes")
            }
            Self::AllowList => f.write_str("the tenant chose other providers"),
            Self::DenyList => f.write_str("the tenant excluded this provider"),
        }
    }
}
