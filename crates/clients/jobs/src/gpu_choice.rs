//! Chooses a GPU model among those that the tenant accepts, since an order names only one, and a machine that suits it.
//!
//! It runs before a job or a service is ordered, in two steps. First it takes the accepted model with the lowest median
//! price among the providers' offers. Then it *grows* the cores, memory and disk that the tenant has left open, to suit
//! that card. `least` is the size before that growth.

use std::collections::BTreeMap;

use iono_client::CardFilter;
use iono_client::offers::{FreeCapacity, ProviderOffer};
use iono_client::order::{Needs, SuitableProvider};
use iono_client::{Client, Error, ErrorKind, Manifest, OrderOptions, Result};
use iono_primitives::{GpuModel, Resources};

use crate::manifest::{SERVICE, manifest};
use crate::manifest_builder::{ManifestBuilder, validate};
use crate::offer::order_options;
use crate::service::Service;
use crate::settings::JobSettings;
use crate::spec::{JobSpec, KEPT_OUTPUT_SECONDS, Size, Terms};
use crate::waiting::Wait;

/// The memory that is assumed of a card whose name does not tell it.
const USUAL_CARD_GIB: u16 = 16;
/// No provider can make a machine dearer by claiming a larger card than this.
const MAX_CARD_GIB: u16 = 192;
const CARD_GIB_PER_CORE: u64 = 10;
const MIN_CORES_PER_CARD: u64 = 4;
/// A node gets its disk twice: as its working directory, and for the rest of the container.
const DISKS_PER_NODE: u64 = 2;
/// Providers may delete larger volumes within hours of a lease's completion.
const MAX_KEPT_VOLUMES_GIB: u64 = 16;
const MIB_PER_GIB: u64 = 1_024;
const MILLICORES_PER_CORE: u64 = 1_000;

/// The cards that a tenant accepts, and the parts of the size that may grow with the card.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
#[allow(clippy::struct_excessive_bools, reason = "each is an option of its own")]
pub struct GpuChoice {
    /// Any of these models; empty for all.
    pub models: Vec<GpuModel>,
    /// The least memory of one card.
    pub min_memory_gib: Option<u16>,
    /// Whether the number of cores may grow.
    pub sizes_cpus: bool,
    /// Whether the memory may grow.
    pub sizes_memory: bool,
    /// Whether the disk may grow.
    pub sizes_disk: bool,
    /// Whether nobody may be there to fetch a job's outputs, although it is not detached.
    pub is_unattended: bool,
    /// How long to wait while all such cards are in use.
    pub wait_seconds: Option<u32>,
}

/// The size of one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct NodeSize {
    memory_gib: u64,
    cores: u64,
    disk_gib: u64,
}

/// A card of one provider.
#[derive(Debug, Clone, Copy, PartialEq)]
struct Candidate {
    /// What the order would name.
    model: GpuModel,
    size: NodeSize,
    /// Infinite if the provider publishes no price.
    dollars_per_hour: f64,
}

impl GpuChoice {
    /// Sets the model and the size of a job's nodes. Nothing is ordered.
    pub async fn apply_to_job(&self, client: &Client, spec: &mut JobSpec) -> Result<()> {
        let mut needs = spec.needs();
        if self.is_unattended && client.has_completion().await? {
            needs.kept_volumes_seconds = KEPT_OUTPUT_SECONDS;
        }
        spec.size = with_any_gpu(&spec.size);
        let manifest = manifest(spec, &JobSettings::default(), SERVICE)?;
        let cards = card_filter(client, &manifest).await?;
        spec.size = self.choose(client, &spec.size, &spec.terms, spec.replicas(), needs, &cards).await?;
        Ok(())
    }

    /// Sets the model and the size of a service. Nothing is ordered.
    pub async fn apply_to_service(&self, client: &Client, service: &mut Service) -> Result<()> {
        service.size = with_any_gpu(&service.size);
        let cards = card_filter(client, &Manifest::from_text(service.text()?)).await?;
        service.size = self.choose(client, &service.size, &service.terms, 1, service.needs(), &cards).await?;
        Ok(())
    }

    /// The warning for a machine whose memory could have grown with the card from `min_memory`, and has not.
    pub fn warning_of_size(&self, min_memory: &str, chosen: &Size) -> Option<&'static str> {
        let warning = "the machine may be too small for the card: it grows by itself only without --budget, and as far \
                       as prices and free machines allow; set --cpus, --memory and --disk";
        (self.sizes_memory && chosen.memory == min_memory).then_some(warning)
    }

    /// The size of each of `nodes` nodes, with the chosen model. `cards` tells which cards can run the image.
    async fn choose(
        &self,
        client: &Client,
        least: &Size,
        terms: &Terms,
        nodes: u32,
        needs: Needs,
        cards: &CardFilter,
    ) -> Result<Size> {
        let mut size = least.clone();
        let manifest = manifest_of(&size, terms, nodes)?;
        let resources = validate(&manifest)?.order().resources;
        let tokens = client.tokens_at_feed_prices().await?;
        let token = client.pick_token(&tokens, terms.token.as_deref())?;
        let options = OrderOptions { needs, ..order_options(terms, token) };

        // Chooses the model. `chosen` is the best card that is free now, and `once_free` the best if all leases ended.
        let suitable = client.suitable_providers(&manifest, &options).await?;
        let mut chosen = self.best_free(&suitable, &resources, size.gpus, cards);
        let emptied: Vec<_> = suitable.iter().map(|provider| provider.offer.without_leases()).collect();
        let once_free = self.best_among(&emptied, &resources, size.gpus, cards);
        if let Some(model) = self.only_model() {
            // There is nothing to choose. The order waits for this model, or says why it cannot be had.
            size.gpu_model = model_name(model);
            chosen = chosen.or(once_free);
        } else if once_free.is_none() {
            return Err(Error::new(
                ErrorKind::NoMatch,
                "no provider lists such a GPU in a machine of this size that can run the image",
            )
            .hint("`iono market` shows the models on offer; for light nodes, name one model"));
        } else {
            let mut wait = Wait::new(self.wait_seconds);
            while chosen.is_none() {
                wait.pause(client).await?;
                let suitable = client.suitable_providers(&manifest, &options).await.unwrap_or_default();
                chosen = self.best_free(&suitable, &resources, size.gpus, cards);
            }
        }
        let Some(chosen) = chosen else { return Ok(size) };
        size.gpu_model = model_name(chosen.model);
        // A dearer machine could use up a budget before the work is done.
        if terms.budget.is_some() {
            return Ok(size);
        }

        // Grows the machine to suit the card, unless no provider would take it then, or only busy ones in place of free
        // ones.
        let mut grown = size.clone();
        self.grow(&mut grown, with_kept_disk(chosen.size, needs, nodes.into()), &resources, nodes.into());
        let before_growth = Availability::ask(client, &manifest_of(&size, terms, nodes)?, &options).await?;
        let after_growth = Availability::ask(client, &manifest_of(&grown, terms, nodes)?, &options).await?;
        let is_still_available = after_growth != Availability::Nobody && after_growth >= before_growth;
        Ok(if is_still_available { grown } else { size })
    }

    /// The model to order if no choice is needed: the tenant has named at most one model, and no minimum of memory.
    fn only_model(&self) -> Option<GpuModel> {
        let is_plain = self.models.len() <= 1 && self.min_memory_gib.is_none();
        is_plain.then(|| self.models.first().copied().unwrap_or(GpuModel::ANY))
    }

    /// What an order for this card names; `None` if the tenant does not accept the card.
    fn model_for(&self, card: GpuModel) -> Option<GpuModel> {
        let accepted = match self.models.as_slice() {
            [] => GpuModel::ANY,
            models => *models.iter().find(|model| card.serves(model))?,
        };
        match self.min_memory_gib {
            None => Some(accepted),
            // Only the card's full name keeps out its variants with less memory.
            Some(gib) => has_memory(card, gib).then_some(card),
        }
    }

    fn best_free(
        &self,
        suitable: &[SuitableProvider],
        least: &Resources,
        node_gpus: u32,
        filter: &CardFilter,
    ) -> Option<Candidate> {
        let with_room = suitable.iter().filter(|provider| provider.has_room);
        let offers: Vec<_> = with_room.map(|provider| provider.offer.clone()).collect();
        self.best_among(&offers, least, node_gpus, filter)
    }

    /// The cheapest accepted model of which one of these offers has enough free cards.
    fn best_among(
        &self,
        offers: &[ProviderOffer],
        least: &Resources,
        node_gpus: u32,
        filter: &CardFilter,
    ) -> Option<Candidate> {
        let mut candidates = Vec::new();
        for offer in offers {
            let summary = offer.summary();
            let free_cards: u64 = summary.gpus.iter().map(|cards| u64::from(cards.free)).sum();
            for cards in summary.gpus.iter().filter(|cards| cards.free >= u32::from(least.gpus)) {
                let Some(model) = self.model_for(cards.model) else { continue };
                if !filter.admits(offer, cards.model) {
                    continue;
                }
                let price = offer.estimate(&Resources { gpu_model: cards.model, ..*least });
                candidates.push(Candidate {
                    model,
                    size: node_size(cards.model, node_gpus.into(), &summary.free, free_cards),
                    dollars_per_hour: price.unwrap_or(f64::INFINITY),
                });
            }
        }
        cheapest_model(candidates)
    }

    /// Raises what the tenant has left open. `least` is the present size of all nodes together.
    fn grow(&self, size: &mut Size, wanted: NodeSize, least: &Resources, nodes: u64) {
        let millicores = nodes * wanted.cores * MILLICORES_PER_CORE;
        if self.sizes_cpus && millicores > u64::from(least.cpu) {
            size.cpus = wanted.cores.to_string();
        }
        let memory_mib = nodes * wanted.memory_gib * MIB_PER_GIB;
        if self.sizes_memory && memory_mib > u64::from(least.memory) {
            size.memory = format!("{}g", wanted.memory_gib);
        }
        let storage_mib = nodes * wanted.disk_gib * DISKS_PER_NODE * MIB_PER_GIB;
        if self.sizes_disk && storage_mib > u64::from(least.storage) {
            size.disk = format!("{}g", wanted.disk_gib);
        }
    }
}

/// Who could take an order, from the worst case to the best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Availability {
    Nobody,
    /// Only providers that have no room now.
    Busy,
    /// A provider that has room now.
    Free,
}

impl Availability {
    /// Counts only providers that list a price, and within the tenant's limit if there is one.
    async fn ask(client: &Client, manifest: &Manifest, options: &OrderOptions) -> Result<Self> {
        let mut best = Self::Nobody;
        for provider in client.suitable_providers(manifest, options).await? {
            let Some(is_within_max_rate) = provider.is_within_max_rate else { continue };
            if is_within_max_rate || options.price.max_rate.is_none() {
                best = best.max(if provider.has_room { Self::Free } else { Self::Busy });
            }
        }
        Ok(best)
    }
}

fn with_any_gpu(size: &Size) -> Size {
    Size { gpus: size.gpus.max(1), gpu_model: None, ..size.clone() }
}

async fn card_filter(client: &Client, manifest: &Manifest) -> Result<CardFilter> {
    validate(manifest)?;
    client.card_filter(manifest).await
}

/// Only the resources of this manifest count, so its image and its mount are placeholders.
fn manifest_of(size: &Size, terms: &Terms, nodes: u32) -> Result<Manifest> {
    let mut builder = ManifestBuilder::new(SERVICE, SERVICE, "busybox:1", size);
    builder.replicas(nodes);
    builder.on_light_nodes(terms.light_nodes);
    builder.volume("/data");
    builder.build()
}

/// Limits the growth of the disk if the provider has to keep the volumes after the lease. It may delete large volumes
/// sooner, and a size that the tenant has not asked for must not shorten the time for fetching files.
fn with_kept_disk(size: NodeSize, needs: Needs, nodes: u64) -> NodeSize {
    if needs.kept_volumes_seconds == 0 {
        return size;
    }
    NodeSize { disk_gib: size.disk_gib.min(MAX_KEPT_VOLUMES_GIB / nodes.max(1)), ..size }
}

fn model_name(model: GpuModel) -> Option<String> {
    (model != GpuModel::ANY).then(|| model.as_str().to_owned())
}

fn has_memory(card: GpuModel, gib: u16) -> bool {
    let name = card.resolved();
    // `serves` knows the cards that report less memory than they are sold with.
    let with_memory = format!("{}-{gib}gi", name.base).parse::<GpuModel>();
    name.memory >= Some(gib) || with_memory.is_ok_and(|wanted| card.serves(&wanted))
}

/// The size that suits a node with `gpus` such cards. An AI model that fills the cards' memory also has to fit into the
/// node's memory and onto its disk. But a node takes no more than its cards' share of what is free, so that the
/// provider can take this order, and orders for its other cards too.
fn node_size(card: GpuModel, gpus: u64, free: &FreeCapacity, free_cards: u64) -> NodeSize {
    let card_gib = u64::from(card.resolved().memory.unwrap_or(USUAL_CARD_GIB).min(MAX_CARD_GIB));
    let cores_per_card = (card_gib / CARD_GIB_PER_CORE).max(MIN_CORES_PER_CARD);
    let share = |amount: u64| amount.saturating_mul(gpus) / free_cards.max(1);
    NodeSize {
        memory_gib: (gpus * card_gib).min(share(free.memory_mib) / MIB_PER_GIB),
        cores: (gpus * cores_per_card).min(share(free.cpu_millicores) / MILLICORES_PER_CORE),
        disk_gib: (gpus * card_gib).min(share(free.storage_mib) / MIB_PER_GIB / DISKS_PER_NODE),
    }
}

/// The model with the lowest median price, in its median size. Medians keep one odd offer from deciding for a model.
fn cheapest_model(candidates: Vec<Candidate>) -> Option<Candidate> {
    let by_price =
        |one: &Candidate, other: &Candidate| one.dollars_per_hour.total_cmp(&other.dollars_per_hour);
    let mut by_model: BTreeMap<GpuModel, Vec<Candidate>> = BTreeMap::new();
    for candidate in candidates {
        by_model.entry(candidate.model).or_default().push(candidate);
    }
    let medians = by_model.into_values().map(|mut offered| {
        let middle = (offered.len() - 1) / 2;
        offered.sort_by_key(|candidate| candidate.size);
        let size = offered[middle].size;
        offered.sort_by(by_price);
        Candidate { size, ..offered[middle] }
    });
    medians.min_by(by_price)
}

#[cfg(test)]
mod tests;
