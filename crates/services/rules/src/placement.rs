//! Chooses the providers that may bid for a new replica, so that one outage does not take several replicas, and a
//! replacement avoids the provider that has just failed.
//!
//! A strict ban would leave a service in a small market without any replica. So the providers are sorted into classes,
//! called fits, and the best class that has a provider may bid. Each void order, which is one that got no bid, admits
//! one more class.
//!
//! An order on the chain can either allow or deny at most eight providers, so the choice has to fit into one such list.

use iono_primitives::ProviderId;

/// Largest number of providers that an order can allow or deny.
const MAX_LISTED: usize = 8;

/// A provider of the market.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Provider {
    /// The provider's number in the registry.
    pub id: ProviderId,
    /// The address of its owner.
    pub owner: [u8; 20],
    /// Its region, as the registry has it.
    pub region: u16,
    /// Whether the provider could take the order.
    pub eligibility: Eligibility,
}

/// Whether a provider could take an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Eligibility {
    /// As far as the controller knows, it would bid.
    CanBid,
    /// It does not meet the order's conditions, has no room, drains, or does not answer.
    CannotBid,
    /// The service's owner has denied it.
    Denied,
}

/// The list of an order, with at most eight providers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Bidders {
    /// Only these providers may bid.
    Only(Vec<ProviderId>),
    /// All providers but these may bid. The list may be empty.
    AllBut(Vec<ProviderId>),
}

/// What speaks against providers for one order. [`bidders`](Self::bidders) turns it into the order's list.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Placement {
    /// The providers of the replicas that stay.
    pub(crate) occupied: Vec<ProviderId>,
    /// The providers that have lost one replica lately.
    pub(crate) doubted: Vec<ProviderId>,
    /// The providers that have lost several replicas, have not served a lease, or have announced maintenance.
    pub(crate) shunned: Vec<ProviderId>,
    /// The providers at which the order's version has not started.
    pub(crate) tried: Vec<ProviderId>,
    /// Number of orders in a row that got no bid. Each of them widens the choice.
    pub(crate) void_orders: u32,
    /// Whether the order is only worth placing at a provider that has no replica.
    pub(crate) needs_own_provider: bool,
}

/// How well a provider suits a new replica, the best first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    NewOwnerAndRegion,
    NewOwner,
    NewProvider,
    /// The provider has lost one replica lately. One hung container says little about its provider, while a shared
    /// provider is a lasting risk.
    Doubted,
    Shared,
    Shunned,
    /// The version has not started at this provider. A second failure here would not tell whether the version or the
    /// provider is at fault.
    Tried,
}

impl Placement {
    /// The list for the order, or `None` if no provider could take it.
    ///
    /// `providers` should have the market or a sample of it, and those of the replicas. If both lists would be too
    /// long, the first suitable ones are allowed, so their order should differ from call to call.
    #[must_use]
    pub fn bidders(&self, providers: &[Provider]) -> Option<Bidders> {
        let occupied: Vec<&Provider> =
            providers.iter().filter(|provider| self.occupied.contains(&provider.id)).collect();
        let candidates: Vec<(ProviderId, Fit)> = providers
            .iter()
            .filter(|provider| provider.eligibility == Eligibility::CanBid)
            .map(|provider| (provider.id, self.fit(provider, &occupied)))
            .collect();
        let worst_fit = self.worst_fit(&candidates)?;

        let mut allowed = Vec::new();
        let mut denied = Vec::new();
        for (id, fit) in candidates {
            if fit <= worst_fit {
                allowed.push(id);
            } else {
                denied.push(id);
            }
        }
        // These are denied even if they cannot bid or are not listed, since they may have room by the time of the bids.
        let known = [&self.occupied, &self.doubted, &self.shunned, &self.tried].into_iter().flatten();
        denied.extend(known.filter(|id| self.fit_by_history(**id) > Some(worst_fit)));
        let unwanted = providers.iter().filter(|provider| provider.eligibility == Eligibility::Denied);
        denied.extend(unwanted.map(|provider| provider.id));
        denied.sort_unstable();
        denied.dedup();

        // A short allow list is exact, and so keeps the owner's own allow list, which has at most eight providers.
        if allowed.len() > MAX_LISTED && denied.len() <= MAX_LISTED {
            return Some(Bidders::AllBut(denied));
        }
        allowed.truncate(MAX_LISTED);
        Some(Bidders::Only(allowed))
    }

    /// Whether the last auction got no bid.
    #[must_use]
    pub fn follows_void_order(&self) -> bool {
        self.void_orders > 0
    }

    /// The worst fit that may bid: the best one that the market has, and one more for each void order.
    fn worst_fit(&self, candidates: &[(ProviderId, Fit)]) -> Option<Fit> {
        let mut fits: Vec<Fit> = candidates.iter().map(|(_, fit)| *fit).collect();
        fits.retain(|fit| !self.needs_own_provider || *fit < Fit::Shared);
        fits.sort_unstable();
        fits.dedup();
        fits.get(self.void_orders as usize).or(fits.last()).copied()
    }

    fn fit(&self, provider: &Provider, occupied: &[&Provider]) -> Fit {
        if let Some(fit) = self.fit_by_history(provider.id) {
            fit
        } else if occupied.iter().any(|other| other.owner == provider.owner) {
            Fit::NewProvider
        } else if occupied.iter().any(|other| other.region == provider.region) {
            Fit::NewOwner
        } else {
            Fit::NewOwnerAndRegion
        }
    }

    /// The fit of a provider that has a replica of the service, or has failed it.
    fn fit_by_history(&self, provider: ProviderId) -> Option<Fit> {
        let lists = [
            (&self.tried, Fit::Tried),
            (&self.shunned, Fit::Shunned),
            (&self.occupied, Fit::Shared),
            (&self.doubted, Fit::Doubted),
        ];
        lists.into_iter().find(|(list, _)| list.contains(&provider)).map(|(_, fit)| fit)
    }
}
