//! The states of a service, with the words that `iono service status` shows for them.

use serde::{Deserialize, Serialize};

/// A state of a service. Several can apply at once; an earlier variant is more important than a later one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// `iono service down` has ended the service.
    Ended,
    /// Another controller has claimed the service.
    Superseded,
    /// The spending key has another signer, or none.
    KeyRevoked,
    /// The spending key has expired.
    KeyExpired,
    /// The chain does not answer.
    ChainAway,
    /// The controller cannot pay the gas of a transaction that the service needs.
    OutOfEther,
    /// The controller is partitioned: no replica and no provider answers.
    Blind,
    /// The wanted version is rejected, and there is none to go back to.
    VersionFailed,
    /// The daily limit does not cover an order or an extension.
    LimitReached,
    /// The escrow account does not cover an order or an extension.
    NoFunds,
    /// No provider takes an order.
    NoCapacity,
    /// Orders cannot be sent.
    OrdersFail,
    /// New replicas keep failing because the data of the one that serves does not reach them.
    HandoverFails,
    /// New replicas keep failing, and the controller tries again after pauses.
    StartsFail,
    /// The wanted version is rejected, and the one before it runs.
    RolledBack,
    /// A replica has failed.
    Replacing,
    /// A replica cannot stay at its provider.
    Moving,
    /// Requests wait for the first replica of an idle service.
    Waking,
    /// No replica serves yet.
    Starting,
    /// Replicas of another version are being replaced.
    Updating,
    /// The number of replicas is changing.
    Scaling,
    /// The service has no replica, and needs none.
    Idle,
    /// As many replicas serve as should.
    Ready,
    /// The controller's money for gas will end soon.
    LowEther,
    /// The spending key will expire soon.
    KeyExpiring,
    /// Two replicas are at the same provider.
    SharedProvider,
}

impl State {
    /// All states, the most important one first.
    pub const ALL: [Self; 26] = [
        Self::Ended,
        Self::Superseded,
        Self::KeyRevoked,
        Self::KeyExpired,
        Self::ChainAway,
        Self::OutOfEther,
        Self::Blind,
        Self::VersionFailed,
        Self::LimitReached,
        Self::NoFunds,
        Self::NoCapacity,
        Self::OrdersFail,
        Self::HandoverFails,
        Self::StartsFail,
        Self::RolledBack,
        Self::Replacing,
        Self::Moving,
        Self::Waking,
        Self::Starting,
        Self::Updating,
        Self::Scaling,
        Self::Idle,
        Self::Ready,
        Self::LowEther,
        Self::KeyExpiring,
        Self::SharedProvider,
    ];

    /// The state's name, as in JSON.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Ended => "ended",
            Self::Superseded => "superseded",
            Self::KeyRevoked => "key_revoked",
            Self::KeyExpired => "key_expired",
            Self::ChainAway => "chain_away",
            Self::OutOfEther => "out_of_ether",
            Self::Blind => "blind",
            Self::VersionFailed => "version_failed",
            Self::LimitReached => "limit_reached",
            Self::NoFunds => "no_funds",
            Self::NoCapacity => "no_capacity",
            Self::OrdersFail => "orders_fail",
            Self::HandoverFails => "handover_fails",
            Self::StartsFail => "starts_fail",
            Self::RolledBack => "rolled_back",
            Self::Replacing => "replacing",
            Self::Moving => "moving",
            Self::Waking => "waking",
            Self::Starting => "starting",
            Self::Updating => "updating",
            Self::Scaling => "scaling",
            Self::Idle => "idle",
            Self::Ready => "ready",
            Self::LowEther => "low_ether",
            Self::KeyExpiring => "key_expiring",
            Self::SharedProvider => "shared_provider",
        }
    }

    /// What is the case, and what the controller does about it.
    #[must_use]
    pub fn sentence(self) -> &'static str {
        match self {
            Self::Ended => "The service has ended.",
            Self::Superseded => {
                "Another controller orders for the service, so this one only passes requests on."
            }
            Self::KeyRevoked => {
                "The spending key was revoked, so no replica can be reached, extended or closed."
            }
            Self::KeyExpired => {
                "The spending key has expired, so no replica can be ordered, extended or closed."
            }
            Self::ChainAway => "The chain does not answer, so the replicas stay as they are until it does.",
            Self::OutOfEther => "The controller has too little money for the gas of its transactions.",
            Self::Blind => {
                "No replica and no provider answers. The controller's link may be cut, so the replicas stay."
            }
            Self::VersionFailed => "This version does not start, so it is not ordered any more.",
            Self::LimitReached => {
                "The daily limit does not cover an order or an extension that the service needs."
            }
            Self::NoFunds => {
                "The escrow account does not cover an order or an extension that the service needs."
            }
            Self::NoCapacity => "No provider takes the order for a replica. The controller keeps trying.",
            Self::OrdersFail => "The order for a replica cannot be placed. The controller keeps trying.",
            Self::HandoverFails => {
                "The data cannot be moved to a new replica, so the old one goes on. Each attempt is billed, so the \
                 controller waits from an hour up to a day before the next."
            }
            Self::StartsFail => {
                "New replicas keep failing. The controller tries again after longer and longer pauses."
            }
            Self::RolledBack => "The new version has failed, so the service runs the one before it.",
            Self::Replacing => "A replica does not answer, and is replaced unless it returns.",
            Self::Moving => "A replica cannot stay at its provider, and is being moved.",
            Self::Waking => "Requests wait while the first replica starts.",
            Self::Starting => "The first replica is starting.",
            Self::Updating => "Replicas of another version are being replaced.",
            Self::Scaling => "The number of replicas is changing.",
            Self::Idle => "The service has no replica. The next request starts one.",
            Self::Ready => "All replicas serve.",
            Self::LowEther => "The controller's money for gas will end soon.",
            Self::KeyExpiring => "The spending key expires within three days, and the replicas end with it.",
            Self::SharedProvider => "Two replicas are at the same provider, since no other one could be had.",
        }
    }

    /// What the owner of the service with this name can do, if anything.
    #[must_use]
    pub fn advice(self, service: &str) -> Option<String> {
        let up = format!("`iono service up {service}");
        let logs = format!("`iono service logs {service}");
        let down = format!("`iono service down {service}`");
        let advice = match self {
            Self::Superseded => {
                format!("if you did not start that one, the key may be stolen: {down} revokes it")
            }
            Self::KeyRevoked | Self::KeyExpired => {
                format!("its leases are billed until they end; as the owner, run {up}` to go on, or {down}")
            }
            Self::KeyExpiring => "as the owner, run `iono spending-key set KEY --expires-in TIME`".to_owned(),
            Self::ChainAway => "if this lasts, check the controller's RPC endpoint".to_owned(),
            Self::OutOfEther | Self::LowEther => format!(
                "{up} --gas ETHER` sends the controller more ether, and {up} --gas-tokens AMOUNT` more of a paymaster's token"
            ),
            Self::Blind => "check the network of the controller's machine".to_owned(),
            Self::VersionFailed => format!("{logs} --controller` tells why; mend it, and run {up}` again"),
            Self::RolledBack => format!("{logs} --controller` tells why; mend it, and run {up} FILE` again"),
            Self::LimitReached => format!(
                "{up} --daily-limit AMOUNT` raises it, and a lower --max-rate or --duration needs less of it"
            ),
            Self::NoFunds => format!("{up} --deposit AMOUNT` adds money"),
            Self::NoCapacity => {
                format!(
                    "wait for room, or ask for a smaller machine; if providers ask more, {up} --max-rate PER_HOUR` offers it"
                )
            }
            Self::HandoverFails => format!("mend the cause, and run {up}`, which tries again at once"),
            Self::OrdersFail | Self::StartsFail => format!("{logs} --controller` tells why"),
            Self::Ended
            | Self::Replacing
            | Self::Moving
            | Self::Waking
            | Self::Starting
            | Self::Updating
            | Self::Scaling
            | Self::Idle
            | Self::Ready
            | Self::SharedProvider => return None,
        };
        Some(advice)
    }

    /// Whether the owner should hear of it, since the controller cannot keep the service as it is described for long.
    #[must_use]
    pub fn needs_attention(self) -> bool {
        let may_pass = matches!(
            self,
            Self::Blind | Self::ChainAway | Self::NoCapacity | Self::OrdersFail | Self::StartsFail
        );
        may_pass || self.needs_owner()
    }

    /// Whether the replicas cannot be extended in it, and so end with their paid time.
    #[must_use]
    pub fn lets_replicas_run_out(self) -> bool {
        matches!(
            self,
            Self::KeyRevoked | Self::KeyExpired | Self::OutOfEther | Self::LimitReached | Self::NoFunds
        )
    }

    /// Whether the owner has to act, since waiting will not help, or only after hours.
    #[must_use]
    pub fn needs_owner(self) -> bool {
        matches!(
            self,
            Self::KeyRevoked
                | Self::KeyExpired
                | Self::OutOfEther
                | Self::VersionFailed
                | Self::LimitReached
                | Self::NoFunds
                | Self::HandoverFails
                | Self::RolledBack
                | Self::LowEther
                | Self::KeyExpiring
        )
    }
}
