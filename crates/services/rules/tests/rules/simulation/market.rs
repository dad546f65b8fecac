//! The providers, and how the versions of a service behave on them.

use iono_primitives::ProviderId;
use iono_service_rules::{Health, Problem};
use iono_time::MINUTE;

/// Seconds for which a crashing workload is up, and then down.
const CRASH_PERIOD_SECS: u64 = 20;
/// A provider closes a lease that has no manifest or no image after this long.
pub(super) const PROVIDER_GRACE_PERIOD_SECS: u64 = 30 * MINUTE;
/// A provider closes a lease whose workload has never stayed up after this long.
pub(super) const CRASH_LIMIT_SECS: u64 = 10 * MINUTE;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Conduct {
    Honest,
    /// It does not bid, and neither it nor its containers answer.
    Dead,
    /// It bids, but does not confirm, and neither it nor its containers answer.
    Hanging,
    /// It bids, confirms and reports running workloads, but no visitor reaches them.
    AnswersOnlyItself,
    /// It takes no orders and no extensions, and closes its leases when this conduct ends.
    Draining,
}

#[derive(Debug)]
pub(super) struct Seller {
    pub(super) id: ProviderId,
    pub(super) owner: u8,
    pub(super) region: u16,
    pub(super) hourly_price: u128,
    pub(super) conduct: Conduct,
    /// When it is honest again.
    pub(super) honest_at: u64,
}

impl Seller {
    pub(super) fn answers(&self) -> bool {
        !matches!(self.conduct, Conduct::Dead | Conduct::Hanging)
    }

    pub(super) fn bids(&self) -> bool {
        !matches!(self.conduct, Conduct::Dead | Conduct::Draining)
    }
}

/// What the image of a version does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Image {
    Good { start_secs: u64 },
    NeverStarts(Problem),
    CrashesAfterAnswering,
}

impl Image {
    pub(super) fn is_good(self) -> bool {
        matches!(self, Self::Good { .. })
    }
}

/// What has befallen one container, for good.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Damage {
    Hangs,
    ComesAndGoes,
    /// Its registry was away when it was to start.
    NoImage,
}

/// The containers of one lease.
#[derive(Debug)]
pub(super) struct Workload {
    pub(super) image: Image,
    /// When its manifest arrived.
    pub(super) started_at: Option<u64>,
    pub(super) damage: Option<Damage>,
}

impl Workload {
    /// Its health for somebody whose link works.
    pub(super) fn health(&self, seller: &Seller, now: u64) -> Health {
        if !seller.answers() {
            return Health::Unreachable;
        }
        let silent = Health::NotServing(Problem::NoAnswer);
        let Some(started_at) = self.started_at else { return silent };
        let age_secs = now - started_at;
        let is_between_crashes = (age_secs / CRASH_PERIOD_SECS).is_multiple_of(2);
        match (self.image, self.damage) {
            _ if seller.conduct == Conduct::AnswersOnlyItself => silent,
            (_, Some(Damage::NoImage)) => Health::NotServing(Problem::ImageUnavailable),
            (Image::NeverStarts(problem), _) => Health::NotServing(problem),
            (_, Some(Damage::Hangs)) => silent,
            (Image::Good { start_secs }, _) if age_secs < start_secs => silent,
            (Image::Good { .. }, None) => Health::Serving,
            _ if is_between_crashes => Health::Serving,
            _ => Health::NotServing(Problem::Crashes),
        }
    }

    pub(super) fn comes_and_goes(&self) -> bool {
        self.image == Image::CrashesAfterAnswering || self.damage == Some(Damage::ComesAndGoes)
    }
}
