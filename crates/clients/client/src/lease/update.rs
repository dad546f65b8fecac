//! Changes a lease's manifest. With the same resources, one transaction sets the new hash; this
//! also works while the lease is paused because its manifest is lost. With other resources, the provider signs a
//! quote, and one transaction accepts it (SP-23).

use std::time::Duration;

use alloy::primitives::{B256, U256};
use iono_bindings::{ILeaseBook, LeaseWords, TermsWord};
use iono_error::{Error, ErrorKind, Result};
use iono_lease_api::{Hosting, SaltedManifest};
use iono_primitives::{LeaseState, Rate, Resources};
use iono_reader::amount::HourlyRate;
use iono_reader::chain::{CallContext, Chain};
use iono_reader::token::{Token, Tokens};
use iono_transactor::tx::{Step, StepReceipt};
use schemars::JsonSchema;
use serde::Serialize;

use super::caps::added_cost;
use super::terms::{self, LeaseTerms};
use super::{Approval, Lease, rollout, signed_quote};
use crate::compose_features;
use crate::draft::{self, OrderDraft, Price, ProviderFilter, bracket_steps};
use crate::event::Event;
use crate::funds::free_balance;
use crate::funds::holdings::lock_of;
use crate::image_fit::ImageNeeds;
use crate::images::upload::send_images;
use crate::manifest::{Deployment, Manifest, new_keys};
use crate::remote::{Permission, RemoteLease};
use crate::store::DeploymentRecord;

const ROLLOUT_TIMEOUT: Duration = Duration::from_secs(300);
/// Largest number of seconds until the update is mined.
const MAX_INCLUSION_DELAY: u64 = 60;

/// A lease after an update.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Updated {
    /// The lease's number.
    pub lease: u64,
    /// Whether the manifest differs from the one before.
    pub changed: bool,
    /// Salted hash of the manifest.
    #[schemars(with = "String")]
    pub manifest_hash: B256,
    /// What has changed, if anything.
    #[serde(flatten)]
    pub change: Option<Change>,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// The effects of a new manifest.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Change {
    /// Whether the new manifest needs other resources.
    pub resources_changed: bool,
    /// Symbol of the payment token.
    pub token: String,
    /// The price until now.
    pub old_rate_per_hour: HourlyRate,
    /// The price, before fees.
    pub rate_per_hour: HourlyRate,
    /// Whether the workload runs as the new manifest says.
    pub ready: bool,
    /// Why the workload does not run as the new manifest says. The lease has the new manifest all the same.
    pub problem: Option<Error>,
}

/// A manifest on which a tenant wants to agree with its provider.
#[derive(Clone, Copy)]
struct Proposal<'a> {
    deployment: &'a Deployment,
    manifest: &'a SaltedManifest,
    /// What the store keeps of it.
    record: &'a DeploymentRecord,
    /// The highest price for other resources, in whole tokens an hour.
    max_rate: Option<&'a str>,
}

/// The terms that the chain has after a proposal.
struct Agreement {
    rate: Rate,
    resources_changed: bool,
    transactions: Vec<StepReceipt>,
}

/// Refuses a manifest with keys that the provider's release does not know.
async fn require_keys(remote: &RemoteLease, deployment: &Deployment) -> Result<()> {
    let version = deployment.manifest_version();
    if let Some(feature) = Hosting::manifest_feature(version) {
        remote.require(&feature, new_keys(version)).await?;
    }
    Ok(())
}

/// Refuses images that the lease's host cannot run. Replicas with GPUs or volumes would stop before that shows.
async fn require_fit(remote: &RemoteLease, images: &ImageNeeds) -> Result<()> {
    if images.fit_everywhere() {
        return Ok(());
    }
    let Some(misfit) = images.misfit_of_all_machines(&remote.hosting().await?) else { return Ok(()) };
    let why = format!("the provider of lease {} cannot run this manifest: {}", remote.lease, misfit.reason);
    Err(Error::new(ErrorKind::Refused, why).hint("nothing was changed; use another image, or deploy anew"))
}

impl Lease {
    /// Replaces the manifest, and waits until the provider runs it. Other resources get a new price of at most
    /// `max_rate` whole tokens an hour, or else the manifest's.
    pub async fn update(&self, manifest: &Manifest, max_rate: Option<&str>) -> Result<Updated> {
        self.update_within(manifest, max_rate, None).await
    }

    /// [`Lease::update`] that waits for the new replicas at most so long. The default is five minutes, and what `ready`
    /// allows them.
    pub async fn update_within(
        &self,
        manifest: &Manifest,
        max_rate: Option<&str>,
        timeout: Option<Duration>,
    ) -> Result<Updated> {
        self.update_approved(manifest, max_rate, timeout, &|_, _| Ok(())).await
    }

    /// [`Lease::update_within`] that changes the price only if `approve` accepts what the paid time then costs more.
    pub async fn update_approved(
        &self,
        manifest: &Manifest,
        max_rate: Option<&str>,
        timeout: Option<Duration>,
        approve: Approval<'_>,
    ) -> Result<Updated> {
        let timeout = timeout.unwrap_or_else(|| ROLLOUT_TIMEOUT + manifest.ready_within());
        let chain = self.client.chain();
        let tokens = self.client.tokens_at_feed_prices().await?;
        let manifest = &self.with_own_images(manifest).await?;
        let deployment = manifest.deployable(&self.client)?;
        let sender = self.client.sender().await?.address();
        let remote = self.connect(Permission::Write).await?;

        // Refuse a manifest that the provider cannot run, or that would delete data, before anything is changed.
        let is_paused = check_state(&remote)?;
        require_keys(&remote, &deployment).await?;
        compose_features::warn_of_lacks(&self.client, &remote, &deployment).await?;
        let terms = terms::load(chain, self.id).await?;
        let token = tokens.by_id(remote.words.token)?;
        // The images of a paused lease are not checked. It may be paused because the provider has lost its manifest,
        // and must be able to get that again even if an image's tag now names one that fails the check.
        if !is_paused {
            require_fit(&remote, &ImageNeeds::of(&self.client, manifest, &deployment).await).await?;
        }
        let must_keep_volumes = manifest.must_keep_volumes();
        let manifest = manifest.with_new_salt(&deployment)?;
        if must_keep_volumes {
            self.require_kept_volumes(terms.manifest_hash, manifest.manifest()).await?;
        }
        // The images are uploaded first, so that the old workload goes on during the upload.
        if !self.client.is_dry_run() {
            send_images(&self.client, &remote, &manifest).await?;
        }
        if self.is_unchanged(&terms, &manifest).await? {
            self.client.emit(Event::ManifestUnchanged { is_paused });
            return Ok(Updated {
                lease: self.id,
                changed: false,
                manifest_hash: terms.manifest_hash,
                change: None,
                transactions: Vec::new(),
            });
        }

        // Put the new hash on the chain, then send the manifest and wait until the provider runs it.
        let mut record = DeploymentRecord::new(chain, sender, &manifest, deployment.name.as_deref())?;
        record.order = Some(self.id);
        let proposal = Proposal { deployment: &deployment, manifest: &manifest, record: &record, max_rate };
        let mut agreed = Box::pin(self.agree(&remote, &terms, &tokens, proposal, approve)).await?;
        agreed.transactions.extend(self.allow_completion(&manifest).await?);
        let problem = rollout::run(&self.client, &remote, &terms, &manifest, record, timeout).await?;
        let change = Change {
            resources_changed: agreed.resources_changed,
            token: token.symbol.clone(),
            old_rate_per_hour: token.hourly(remote.words.rate()),
            rate_per_hour: token.hourly(agreed.rate),
            ready: problem.is_none(),
            problem,
        };
        Ok(Updated {
            lease: self.id,
            changed: true,
            manifest_hash: manifest.hash(),
            change: Some(change),
            transactions: agreed.transactions,
        })
    }

    /// The first half of an update: gives the provider the images, and agrees on the manifest on the chain. The
    /// workload goes on unchanged until [`Lease::send_manifest`], so the caller chooses the moment of the change. Other
    /// resources get a new price of at most `max_rate` whole tokens an hour.
    ///
    /// Volumes that the manifest lacks are deleted when it is sent.
    pub async fn stage_update(&self, manifest: &SaltedManifest, max_rate: Option<&str>) -> Result<()> {
        let chain = self.client.chain();
        let tokens = self.client.tokens_at_feed_prices().await?;
        let text = String::from_utf8_lossy(manifest.canonical());
        let deployment = Manifest::from_text(text).deployable(&self.client)?;
        let remote = self.connect(Permission::Write).await?;
        check_state(&remote)?;
        require_keys(&remote, &deployment).await?;
        let terms = terms::load(chain, self.id).await?;
        if !self.client.is_dry_run() {
            send_images(&self.client, &remote, manifest).await?;
        }
        let mut record = DeploymentRecord::new(chain, self.client.address().await?, manifest, None)?;
        record.order = Some(self.id);
        // `Client::resume` sends the manifest of each record that is not done, and only the caller may send this one.
        record.done = true;
        let proposal = Proposal { deployment: &deployment, manifest, record: &record, max_rate };
        self.agree(&remote, &terms, &tokens, proposal, &|_, _| Ok(())).await.map(drop)
    }

    /// Stores a manifest, and puts its hash on the chain, with a new price if it needs other resources.
    async fn agree(
        &self,
        remote: &RemoteLease,
        terms: &LeaseTerms,
        tokens: &Tokens,
        proposal: Proposal<'_>,
        approve: Approval<'_>,
    ) -> Result<Agreement> {
        let Proposal { deployment, manifest, record, max_rate } = proposal;
        let chain = self.client.chain();
        let token = tokens.by_id(remote.words.token)?;
        let sender = self.client.sender().await?;
        let spec = draft::spec(&deployment.order(), manifest.hash());
        let has_same_resources = spec.resources == terms.spec.resources && spec.groups == terms.spec.groups;
        let is_paused = check_state(remote)?;
        if is_paused && !has_same_resources {
            return Err(cannot_resize_paused(self.id));
        }

        let mut sent = Vec::new();
        // A new price may need a deposit. The lock of the account's funds is then held until the update is mined.
        let (step, rate, funds_lock) = if has_same_resources {
            (manifest_step(chain, self.id, manifest), remote.words.rate(), None)
        } else {
            let price = Price {
                token: Some(token.id.to_string()),
                max_rate: max_rate.map(str::to_owned),
                duration: None,
            };
            let draft = OrderDraft::new(deployment, tokens, None, &price, None, ProviderFilter::Anyone)?;
            let quote = signed_quote::request(chain, remote, &spec, draft.rate).await?;
            let rate = quote.rate();
            self.client.emit(price_change(&remote.words, rate, token));
            approve(token, added_cost(&remote.words, rate))?;
            let is_price_named = max_rate.is_some();
            let step = self.update_step(&remote.words, quote, spec, is_price_named).await?;
            let funds_lock = self.client.lock_funds().await;
            let missing = missing_deposit(chain, &remote.words, rate, &draft.plan.resources, token).await?;
            if !missing.is_zero() {
                self.client.top_up(&sender, token, remote.words.wallet, missing, &mut sent).await?;
            }
            (step, rate, Some(funds_lock))
        };
        let step = self.client.route_for(remote.words.wallet, step).await?;
        // Saved before the transaction is sent, so that the manifest can always be sent again after it.
        if !self.client.is_dry_run() {
            self.client.store().save_deployment(record).await?;
        }
        match sender.send_last(step).await {
            Ok(last) => sent.push(last),
            Err(failure) => {
                // The transaction was refused, so the new manifest is not needed.
                if matches!(failure.kind, ErrorKind::Refused | ErrorKind::Funds) {
                    self.client.store().remove_deployment(record.hash).await?;
                }
                return Err(failure);
            }
        }
        drop(funds_lock);
        if rate > remote.words.rate() {
            self.review_renewal().await;
        }
        Ok(Agreement { rate, resources_changed: !has_same_resources, transactions: sent })
    }

    /// Whether the new manifest equals the current one, apart from the salt.
    async fn is_unchanged(&self, terms: &LeaseTerms, manifest: &SaltedManifest) -> Result<bool> {
        match self.kept_record(terms.manifest_hash).await? {
            // A record that is not done has a manifest that the provider may lack.
            Some(record) if record.done => Ok(record.salted()?.manifest() == manifest.manifest()),
            _ => Ok(false),
        }
    }
}

/// Checks that the lease can be updated; returns whether it is paused.
fn check_state(remote: &RemoteLease) -> Result<bool> {
    match remote.words.lease_state() {
        Some(LeaseState::Active) => Ok(false),
        Some(LeaseState::Paused) => Ok(true),
        other => {
            let state = other.map_or("unknown", LeaseState::describe);
            Err(Error::new(ErrorKind::Refused, format!("lease {} is {state}", remote.lease))
                .hint("only an active or paused lease can be updated"))
        }
    }
}

fn cannot_resize_paused(lease: u64) -> Error {
    let why = format!("lease {lease} is paused, and this manifest asks for other resources than it has");
    Error::new(ErrorKind::Refused, why)
        .hint("a paused lease takes a manifest within the same resources; other ones once it serves again")
}

/// The transaction that agrees on another manifest within the same resources.
fn manifest_step(chain: &Chain, lease: u64, manifest: &SaltedManifest) -> Step {
    let call = ILeaseBook::setManifestHashCall { lease: U256::from(lease), manifestHash: manifest.hash() };
    let doing = format!("change the manifest of lease {lease}");
    Step::new("set_manifest_hash", doing, chain.book.lease_book, &call)
}

/// The amount that the wallet lacks for the new terms. Its free balance and what the lease holds must together cover
/// the larger of two amounts: the price of the remaining time, and the *bracket*, a minimum that grows in steps with
/// the size of the resources (SP-25).
pub(super) async fn missing_deposit(
    chain: &Chain,
    words: &LeaseWords,
    rate: Rate,
    resources: &Resources,
    token: &Token,
) -> Result<U256> {
    let (_, now) = chain.head().await?;
    let terms = chain.tokens().termsWord().call().await.or_call("cannot read the market's terms")?;
    let cents = bracket_steps(resources) * u64::from(TermsWord::read([terms]).bracket);
    let bracket = chain
        .tokens()
        .unitsFor(U256::from(token.id), U256::from(cents))
        .call()
        .await
        .or_call("cannot read the resource bracket")?;
    let free = free_balance(chain, words.wallet, token).await?;
    // The paid seconds after a time that are still to be billed: neither settled, nor credited as unbilled.
    let billable_seconds_after = |time: u64| {
        let unsettled = words.end.saturating_sub(time.max(words.settled_to));
        unsettled.saturating_sub(u64::from(words.unbilled))
    };
    let lock = |rate, seconds| lock_of(rate, seconds, words.decimals, words.payer_fee);
    // The transaction first pays the provider for the time until it is mined, which may be a little later than now.
    // Only what the lease holds after that counts towards the new price.
    let locked_in_lease = lock(words.rate(), billable_seconds_after(now + MAX_INCLUSION_DELAY));
    let new_price = lock(rate, billable_seconds_after(now));
    Ok(bracket.max(new_price).saturating_sub(free + locked_in_lease))
}

pub(super) fn price_change(words: &LeaseWords, rate: Rate, token: &Token) -> Event {
    let left = words.payable_seconds();
    let before = words.rate().gross(left, words.decimals);
    let after = rate.gross(left, words.decimals);
    Event::PriceChanged {
        old: token.hourly(words.rate()),
        new: token.hourly(rate),
        difference: token.amount(after.abs_diff(before)),
        is_refund: after < before,
    }
}
