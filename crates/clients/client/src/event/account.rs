//! Passes the progress of the account on as events of the client.

use iono_transactor::AccountEvent;

use super::Event;

impl From<AccountEvent> for Event {
    fn from(event: AccountEvent) -> Self {
        match event {
            AccountEvent::CostAnnounced { price, scope } => Self::CostAnnounced { price, scope },
            AccountEvent::Mined { step, hash, block, gas } => Self::Mined { step, hash, block, gas },
            AccountEvent::Delegating { account } => Self::Delegating { account },
            AccountEvent::GasRunsLow { account, held } => Self::GasRunsLow { account, held },
            AccountEvent::RewardsRemain { provider } => Self::RewardsRemain { provider },
            AccountEvent::EarningsWithoutProvider => Self::EarningsWithoutProvider,
            AccountEvent::ProposedChange { change } => Self::ProposedChange { change },
            AccountEvent::Voted { votes } => Self::Voted { votes },
            AccountEvent::AnnouncementUnreadable { reason } => Self::AnnouncementUnreadable { reason },
            AccountEvent::WaitingForTurn => Self::WaitingForTurn,
            AccountEvent::LongHistory => Self::LongHistory,
            AccountEvent::ReadingHistory { done, total } => Self::ReadingHistory { done, total },
            AccountEvent::Claimable { spon } => Self::Claimable { spon },
        }
    }
}
