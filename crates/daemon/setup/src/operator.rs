//! The steps that operators of the matching quorum and Slark nodes share: registering a BLS key, announcing an
//! endpoint, and entering the set.

use anyhow::{Result, ensure};
use iono_bls::SecretKey;
use iono_operators::registration::{self, Endpoint, Registration};
use iono_operators::seats;
use iono_operators::sets::{OperatorKind, OperatorSets};

use crate::setup::Setup;

/// An operator as far as it is set up.
pub struct Operator {
    kind: OperatorKind,
    secret: SecretKey,
    registration: Option<Registration>,
    /// The endpoint that the operator announces or has announced.
    endpoint: Endpoint,
}

impl Operator {
    /// Looks the key up in the registry. `port` is the one on which the daemon listens for other operators.
    pub async fn find(setup: &Setup, kind: OperatorKind, secret: SecretKey, port: u16) -> Result<Self> {
        let sets = OperatorSets::of(setup.transactor(), kind)?;
        let registration = registration::find(&sets, &secret.public_key()).await?;
        if let Some(Registration { operator, owner, is_ejected, .. }) = &registration {
            ensure!(
                !is_ejected,
                "operator {operator} was slashed and ejected; move its BLS key away to get a new one"
            );
            ensure!(
                setup.owner().is_none_or(|named| named == *owner),
                "the BLS key is that of operator {operator}, which {owner} owns; name that account's key with --owner-key"
            );
        }
        let announced =
            registration.as_ref().map(|found| found.endpoint.clone()).filter(|url| !url.is_empty());
        let endpoint = match announced {
            // The owner may have announced a proxy by hand.
            Some(announced) => {
                if setup.named_host().is_some_and(|host| !announced.contains(&host.to_string())) {
                    let command = kind.command();
                    setup.warn(&format!("the endpoint stays {announced}; `{command} announce` changes it"));
                }
                announced
            }
            None => format!("http://{}:{port}", setup.host()?),
        };
        Ok(Self { kind, secret, registration, endpoint: Endpoint::new(endpoint)? })
    }

    /// The operator's number, once it is registered.
    #[must_use]
    pub fn number(&self) -> Option<u32> {
        self.registration.as_ref().map(|found| found.operator)
    }

    /// The number of transactions that [`Self::register`] and [`Self::enter`] will send.
    #[must_use]
    pub fn missing_transactions(&self) -> u64 {
        u64::from(self.registration.is_none()) + u64::from(!self.is_announced()) + u64::from(!self.has_seat())
    }

    fn is_announced(&self) -> bool {
        self.registration.as_ref().is_some_and(|found| !found.endpoint.is_empty())
    }

    fn has_seat(&self) -> bool {
        self.registration.as_ref().is_some_and(|found| found.has_seat)
    }

    /// Registers the key and announces the endpoint, as far as that is missing. Returns the operator's number.
    pub async fn register(&self, setup: &mut Setup) -> Result<u32> {
        let transactor = setup.transactor().clone();
        let sets = OperatorSets::of(&transactor, self.kind)?;
        let number = match self.number() {
            Some(number) => number,
            None => {
                let number = registration::register(&sets, &self.secret).await?.operator;
                setup.done(&format!("registered as operator {number}"));
                number
            }
        };
        if !self.is_announced() {
            let announced = registration::announce(&sets, number, &self.endpoint).await;
            if setup.owner.sent(announced)?.is_some() {
                setup.done(&format!("announced {}", self.endpoint.as_str()));
            }
        }
        setup.report.add_fact("operator", number);
        setup.report.add_fact("endpoint", self.endpoint.as_str());
        Ok(number)
    }

    /// Takes a free seat in the set of the next era, unless the operator has one.
    pub async fn enter(&self, setup: &mut Setup, number: u32) -> Result<()> {
        if self.has_seat() {
            return Ok(());
        }
        let sets = OperatorSets::of(setup.transactor(), self.kind)?;
        let entered = seats::enter(&sets, number, None).await?;
        setup.done(&format!("entered the set of operators, from era {} on", entered.from_era));
        Ok(())
    }
}
