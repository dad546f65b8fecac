//! Leaves providers out of an order for what others have found: missing attestations (SP-5), wrong GPUs (SP-41),
//! marks of false ends, and ends for abuse (SP-9). The order book looks at none of these, so the tenant lists who may bid.
//!
//! A *mark of a false end* is a tenant's public statement that the provider lied about why a lease ended. An *end for
//! abuse* is a lease that the provider has closed with that reason. Neither is proof, so the marks of other tenants and
//! the ends for abuse only give a chance, by which each order draws anew whether it avoids the provider.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use alloy::primitives::U256;
use iono_bindings::IRewardRules::attestedCall;
use iono_bindings::Stage;
use iono_error::{Error, ErrorKind, Result};
use iono_manifest::{Deployment, Mode};
use iono_primitives::Attributes;
use iono_primitives::attributes::ORDINAL;
use iono_reader::chain::Chain;
use iono_reader::false_ends::FalseEnds;
use iono_reader::measurements::Measurements;
use iono_reader::providers;

use crate::abuse_ends::AbuseEnds;
use crate::client::Client;
use crate::draft::ProviderFilter;
use crate::event::Event;
use crate::image_fit::{LeftOut, Misfit};
use crate::manifest::Manifest;

/// What speaks against a provider.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Objection {
    NotAttested,
    WrongGpu,
    OwnMark,
    /// Other tenants have marked the provider, and the draw for this order went against it.
    OthersMarks,
    /// The provider has ended leases for abuse, and the draw for this order went against it.
    AbuseEnds,
}

impl Objection {
    /// Whether the provider may not bid even if nobody else would. `is_named` says that the order's list of allowed
    /// providers has it. That overrules an objection, unless the tenant has asked for the check behind it: for
    /// attestations, or for verified hardware.
    fn bars(self, is_named: bool, wants_verified: bool) -> bool {
        match self {
            Self::NotAttested => true,
            Self::WrongGpu => wants_verified || !is_named,
            Self::OwnMark => !is_named,
            Self::OthersMarks | Self::AbuseEnds => false,
        }
    }

    fn misfit(self) -> Misfit {
        let misfit = |dimension, reason: &str| Misfit { dimension, reason: reason.to_owned() };
        match self {
            Self::NotAttested => misfit("attested", "governance has not attested what the order asks for"),
            Self::WrongGpu => misfit("gpu_check", "Slark operators have found its GPUs wrong"),
            Self::OwnMark => {
                misfit("false_ends", "you have marked a false end of it; --allow names it anyway")
            }
            Self::OthersMarks => misfit("false_ends", "other tenants have marked false ends of it"),
            Self::AbuseEnds => misfit("abuse_ends", "it has ended other leases for abuse"),
        }
    }
}

/// The providers that one order should not go to, among those that its filter lets bid.
#[derive(Debug, Default)]
pub(crate) struct Screening {
    /// The providers that may not bid.
    pub(crate) barred: LeftOut,
    /// The providers that may bid only if nobody else is likely to.
    pub(crate) doubted: LeftOut,
    /// Whether the order needs attestations. It then has to list the allowed providers, since a list of denied ones
    /// would admit an unattested provider that registers afterwards.
    pub(crate) needs_allow_list: bool,
}

impl Screening {
    pub(crate) async fn read(
        client: &Client,
        manifest: &Manifest,
        deployment: &Deployment,
        filter: &ProviderFilter,
    ) -> Result<Self> {
        let needs_allow_list =
            client.is_attested_only() || iono_manifest::requires_attestation(&manifest.text);
        let (abuse_ends, marks) = tokio::try_join!(Box::pin(AbuseEnds::all(client.chain())), marked(client))?;
        // A graver objection replaces a lighter one.
        let mut objections = draw_for_abuse_ends(&abuse_ends, &mut rand::rng());
        objections.extend(marks);
        objections
            .extend(wrong_gpus(client, deployment).await?.into_iter().map(|id| (id, Objection::WrongGpu)));
        if needs_allow_list {
            let unattested = unattested(client.chain(), deployment).await?;
            objections.extend(unattested.into_iter().map(|id| (id, Objection::NotAttested)));
        }
        Ok(Self { needs_allow_list, ..Self::decide(objections, filter, deployment.verified) })
    }

    fn decide(objections: BTreeMap<u32, Objection>, filter: &ProviderFilter, wants_verified: bool) -> Self {
        let is_named = matches!(filter, ProviderFilter::Allowed(_));
        let mut screening = Self::default();
        for (provider, objection) in objections.into_iter().filter(|(id, _)| filter.admits(*id)) {
            let is_barred = objection.bars(is_named, wants_verified);
            let list = if is_barred { &mut screening.barred } else { &mut screening.doubted };
            list.0.insert(provider, objection.misfit());
        }
        screening
    }

    /// Whether the order's filter can stay as it is.
    pub(crate) fn is_clear(&self) -> bool {
        !self.needs_allow_list && self.barred.0.is_empty() && self.doubted.0.is_empty()
    }

    /// The error for an order that only barred providers could bid for.
    pub(crate) fn refusal(&self) -> Error {
        let mut lines = vec!["no provider that could take this order passes its checks".to_owned()];
        lines.extend(self.barred.reasons());
        Error::new(ErrorKind::NoMatch, lines.join("\n"))
            .hint("nothing was sent; `iono provider show` has a provider's attestation, GPU check and marks")
    }
}

async fn marked(client: &Client) -> Result<BTreeMap<u32, Objection>> {
    let marks = FalseEnds::all(client.chain()).await?;
    let mut objections = draw(&marks, &mut rand::rng());
    // A quote needs no account.
    if !marks.is_empty() && client.address().await.is_ok() {
        let providers: Vec<u32> = marks.into_keys().collect();
        let own = client.marked_providers(&providers).await?;
        objections.extend(own.into_iter().map(|id| (id, Objection::OwnMark)));
    }
    Ok(objections)
}

fn draw(marks: &BTreeMap<u32, FalseEnds>, rng: &mut impl rand::RngExt) -> BTreeMap<u32, Objection> {
    let drawn = marks.iter().filter(|(_, marks)| rng.random_bool(marks.left_out_chance));
    drawn.map(|(id, _)| (*id, Objection::OthersMarks)).collect()
}

fn draw_for_abuse_ends(
    ends: &BTreeMap<u32, AbuseEnds>,
    rng: &mut impl rand::RngExt,
) -> BTreeMap<u32, Objection> {
    let drawn = ends.iter().filter(|(_, ends)| rng.random_bool(ends.left_out_chance));
    drawn.map(|(id, _)| (*id, Objection::AbuseEnds)).collect()
}

async fn wrong_gpus(client: &Client, deployment: &Deployment) -> Result<BTreeSet<u32>> {
    // The cards of light nodes are not checked.
    if deployment.mode == Mode::Fizz || deployment.order().resources.gpus == 0 {
        return Ok(BTreeSet::new());
    }
    match Measurements::recent(client.chain()).await {
        Ok(measured) => Ok(measured.wrong_gpus()),
        Err(error) if deployment.verified => Err(error),
        // An RPC without a week of logs must not stop a tenant who has not asked for checked hardware.
        Err(error) => {
            client.emit(Event::GpuChecksUnreadable { error });
            Ok(BTreeSet::new())
        }
    }
}

async fn unattested(chain: &Chain, deployment: &Deployment) -> Result<Vec<u32>> {
    let refusal =
        |why: &str| Error::new(ErrorKind::Usage, why).hint("nothing was sent; leave `attested` out");
    if deployment.mode == Mode::Fizz {
        return Err(refusal("light nodes have no attestations"));
    }
    chain.book.require(Stage::Slark)?;
    let rules = chain.book.reward_rules.ok_or_else(|| refusal("this market has no attestations"))?;
    let count = U256::from(providers::count(chain).await?);
    let attestations = chain.view_each::<attestedCall, 1>(rules, count).await?;
    let wanted = ordered_tiers(deployment).packed();
    let lacking = (1..).zip(attestations).filter(|(_, [attested])| !covers(attested.saturating_to(), wanted));
    Ok(lacking.map(|(provider, _)| provider).collect())
}

/// The tiers of the placement, with those that follow from the ordered disks and cards.
fn ordered_tiers(deployment: &Deployment) -> Attributes {
    let resources = deployment.order().resources;
    let gpu = if resources.gpus == 0 { 0 } else { resources.gpu_model.offered_tier() };
    Attributes { storage: resources.storage_class, gpu, ..deployment.attributes.clone() }
}

/// Whether there is an attestation, and it has all that is wanted. Both are packed attributes.
fn covers(attested: u32, wanted: u32) -> bool {
    let has_tiers =
        ORDINAL.iter().all(|(_, shift, mask)| (attested >> shift) & mask >= (wanted >> shift) & mask);
    attested != 0 && has_tiers && Attributes::missing_compliance(wanted, attested).is_empty()
}
