//! Places an order: finds the providers that may bid, chooses the escrow wallet that pays, deposits what that lacks,
//! and sends the order.
//!
//! If the token has permits, which are approvals by signature, an account's deposit and order are one transaction.
//!
//! An order must not be placed twice, and must not be lost when the process dies, since its lease would be billed. So
//! its *record*, with the manifest and that manifest's salted hash, is saved before it is sent. The random salt makes
//! the hash unique, and the order is found on the chain by it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy::primitives::{B256, U256};
use alloy::providers::Provider as _;
use iono_bindings::{IERC20, IOrderBook, ISpendingKey};
use iono_error::{Error, ErrorCode, ErrorContext, ErrorKind, Result};
use iono_primitives::Region;
use iono_reader::chain::GasUse;
use iono_reader::whole_price::WholePrice;
use iono_time::format::format_span;
use iono_transactor::account::Submission;
use iono_transactor::allowance;
use iono_transactor::permit::SignedPermit;
use iono_transactor::tx::{ORDERING, Sender, Step, StepReceipt};
use tokio::sync::OwnedRwLockReadGuard;

use super::addresses::filter_providers;
use super::availability::require_provider;
use super::checkpoint::{Checkpoint, MinedOrder};
use super::direct;
use super::direct::DirectPolicy;
use super::features::{self, Needs, Requirements};
use super::funding::{Funds, Payer, explain_needed};
use super::pending::{PendingOrder, Placement};
use crate::client::Client;
use crate::draft::{Cost, OrderDraft, Price, ProviderFilter};
use crate::event::{Event, OrderCost};
use crate::funds::deposit_into;
use crate::image_fit::ImageNeeds;
use crate::images::own;
use crate::key_facts::GroupClaim;
use crate::manifest::Manifest;
use crate::screening::Screening;
use crate::spending_keys::{LEASE_GAS, SpendingKey, route};
use crate::store::DeploymentRecord;

/// Attempts when another operation of the same key moves funds in the meantime.
const MAX_ATTEMPTS: u32 = 5;

/// What a renewing lease needs, rounded up: that of any lease, its spending key, two deposits and its mark.
const RENEWING_LEASE_GAS: GasUse = GasUse { transactions: 7, gas: 900_000, new_slots: 25 };

/// How long to wait for pending transactions of other operations.
const PENDING_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// What an order sets beside its manifest.
#[derive(Debug, Clone)]
pub struct OrderOptions {
    /// Token, highest price and duration.
    pub price: Price,
    /// The escrow wallet that pays; else the client's, the account's richest, or a new one.
    pub wallet: Option<u64>,
    /// Who may bid.
    pub providers: ProviderFilter,
    /// Only providers of this region, in place of the manifest's.
    pub region: Option<Region>,
    /// Only providers whose hardware Slark operators have checked.
    pub verified: bool,
    /// Only providers that state these. Light nodes state nothing before the match.
    pub needs: Needs,
    /// How long it may take until the workload is ready; ten minutes by default.
    pub timeout: Duration,
}

impl Default for OrderOptions {
    fn default() -> Self {
        Self {
            price: Price::default(),
            wallet: None,
            providers: ProviderFilter::Anyone,
            region: None,
            verified: false,
            needs: Needs::default(),
            timeout: Duration::from_secs(600),
        }
    }
}

impl Client {
    /// Orders a manifest's resources, and deposits what the wallet lacks. Returns when the order is in a block. It is
    /// not placed again if it loses a race: a [`LeaseKeeper`](crate::keeper::LeaseKeeper) does that.
    pub async fn place_order(&self, manifest: &Manifest, options: &OrderOptions) -> Result<PendingOrder> {
        self.place_order_within(manifest, options, U256::MAX).await
    }

    /// [`Client::place_order`] that sends nothing if the order could cost more than `limit` with its fees, in the
    /// token's smallest unit.
    pub async fn place_order_within(
        &self,
        manifest: &Manifest,
        options: &OrderOptions,
        limit: U256,
    ) -> Result<PendingOrder> {
        Box::pin(self.place_order_with(manifest, options, limit, None)).await
    }

    /// [`Client::place_order_within`] that may turn the order into a direct one, if it gets a keeper's policy.
    pub(crate) async fn place_order_with(
        &self,
        manifest: &Manifest,
        options: &OrderOptions,
        limit: U256,
        policy: Option<DirectPolicy<'_>>,
    ) -> Result<PendingOrder> {
        let chain = self.chain();
        let tokens = self.tokens_at_feed_prices().await?;
        let account = self.account().await?.address();

        // Complete the options and the manifest: the limits of a spending key, a renewal's period, and images to
        // upload.
        let key = self.key_for(options).await?;
        let options = &self.fit_options(manifest, options, &tokens, key.as_ref()).await?;
        let manifest = &self.with_own_images(manifest, options).await?;
        let mut deployment = manifest.ordered_for(options.price.duration).deployable(self)?;
        deployment.verified |= options.verified;

        // Narrow down who may bid: by the tenant's choice, by what others have found about providers (the screening),
        // by free addresses, and by the features that the manifest and its images need.
        let filter = match &options.providers {
            ProviderFilter::Anyone => ProviderFilter::from_names(chain, &deployment.providers).await?,
            listed => listed.clone(),
        };
        if self.is_public_only() && !deployment.endpoints.is_empty() {
            return Err(Error::new(ErrorKind::Usage, "a client with `public_only` cannot lease addresses")
                .hint("leave `endpoints` out of the manifest"));
        }
        let names_providers = matches!(filter, ProviderFilter::Allowed(_));
        let screening = Screening::read(self, manifest, &deployment, &filter).await?;
        let filter = filter_providers(chain, &deployment, filter, &screening).await?;
        let draft_for = |filter| {
            OrderDraft::new(
                &deployment,
                &tokens,
                self.default_token(),
                &options.price,
                options.region,
                filter,
            )
        };
        let open_draft = draft_for(filter)?;
        let images = ImageNeeds::of(self, manifest, &deployment).await;
        // The check is skipped if the tenant names the providers, since these may hold an image that no registry has.
        // The images of a prepared manifest were settled when it was prepared.
        if !names_providers && !manifest.is_prepared() {
            images.require_in_registries(self, manifest, &deployment).await?;
        }
        let mut requirements = Requirements::new(self, &deployment, &open_draft, options.needs, &images);
        requirements.add_compose_features(self, &deployment, &open_draft, &screening).await?;
        let serving =
            features::serving_providers(self, &deployment, &open_draft, &requirements, &screening).await?;
        let mut draft = draft_for(serving)?;
        for note in &draft.notes {
            self.emit(note.clone());
        }

        // Make the record, by whose salted hash the order can be found again.
        let salted = manifest.with_new_salt(&deployment)?;
        for image in own::used_by(salted.manifest()) {
            own::require(self, image).await?;
        }
        let record = DeploymentRecord::new(chain, account, &salted, deployment.name.as_deref())?;

        self.report_unfinished().await?;
        // A keeper may choose one provider for a direct order. An auction needs at least one provider that can take it.
        let booking = match policy {
            Some(policy) => direct::narrow(self, policy, &mut draft, &requirements, &screening).await?,
            None => None,
        };
        if booking.is_none() {
            require_provider(chain, &draft, !self.is_public_only()).await?;
        }

        // Choose who pays, and send the order.
        let payer = match key {
            Some(key) => Payer::Key(Box::new(key)),
            None if self.renewal_plan.is_some() => {
                Payer::Key(Box::new(self.renewal_key(&draft.token).await?))
            }
            None => Payer::Account { wallet: self.wallet(options.wallet) },
        };
        let _funds = self.lock_funds().await;
        let mut order = PendingOrder::new(self, record, options.timeout);
        order.images = images;
        order.booking = booking;
        order.renewal_plan.clone_from(&self.renewal_plan);
        order.place(&draft, &payer, limit).await?;
        Ok(order)
    }
}

/// How far the attempts to send an order have come.
#[derive(Debug, Default)]
struct Progress {
    /// Whether the order may have left this machine. From then on it may exist despite a failure, since an RPC can
    /// refuse a transaction and still forward it.
    may_have_left: bool,
    /// What became of the last attempt that was sent.
    submission: Submission,
    /// Whether the last thing that has left was a user operation whose nonce another one has used.
    has_lost_nonce: bool,
    /// Makes [`Client::pause_orders`] wait for this order, from when it has a record.
    placing: Option<OwnedRwLockReadGuard<()>>,
}

impl Progress {
    /// Whether an order that has failed in this way can never be mined. One that was sent still can if a re-org
    /// follows, even after a revert or the loss of its nonce.
    fn is_certainly_unsent(&self, failure: &Error) -> bool {
        let is_refused = matches!(failure.kind, ErrorKind::Refused | ErrorKind::Funds | ErrorKind::Declined);
        !self.may_have_left || (is_refused && self.submission == Submission::Unsent)
    }
}

impl PendingOrder {
    /// Places the order and waits until it is in a block.
    async fn place(&mut self, draft: &OrderDraft, payer: &Payer, limit: U256) -> Result<()> {
        let cost = draft.cost(self.client.chain()).await?;
        if cost.reserve > limit {
            let most = draft.token.show(cost.reserve);
            let limit = draft.token.show(limit);
            let why =
                format!("the order could cost {most}, and {limit} are allowed: lower its price or duration");
            return Err(Error::new(ErrorKind::Usage, why));
        }
        let mut progress = Progress::default();
        let placed = self.send_until_placed(draft, &cost, payer, &mut progress).await;
        // Nothing is left to resume of an order that was not sent. If its record cannot be removed, a later order does
        // that, and the tenant still learns why this one has failed.
        if placed.as_ref().is_err_and(|failure| progress.is_certainly_unsent(failure)) {
            drop(self.client.store().remove_deployment(self.record.hash).await);
        }
        // Otherwise a job would wait for this order as for one that is pending.
        if placed.is_err() && progress.has_lost_nonce {
            self.client.ruled_out.note(self.record.hash);
        }
        let MinedOrder { order, block } = placed?;
        self.id = order;
        self.record.order = Some(order);
        self.placed_block = block;
        self.client.store().save_deployment(&self.record).await?;
        self.seconds.order = self.elapsed_seconds();
        self.client.emit(Event::Ordered { order, block, reserve: draft.token.amount(cost.reserve) });
        Ok(())
    }

    /// Sends the order until it is in a block. Two deployments at the same time may count on the same funds, so a
    /// refused order is sent again if the balances have changed.
    async fn send_until_placed(
        &mut self,
        draft: &OrderDraft,
        cost: &Cost,
        payer: &Payer,
        progress: &mut Progress,
    ) -> Result<MinedOrder> {
        let gas = if self.renewal_plan.is_some() { RENEWING_LEASE_GAS } else { LEASE_GAS };
        let price = self.client.highest_price(&draft.token, cost.reserve, gas).await?;
        let (mut funds, checkpoint) =
            tokio::try_join!(payer.funds(&self.client, &draft.token), Checkpoint::read(self.client.chain()))?;
        let mut attempts = 1;
        loop {
            let failure = match self.send_order(draft, cost, &price, payer, funds, progress).await {
                Ok(sent) => return self.record_receipt(sent),
                Err(failure) if matches!(failure.kind, ErrorKind::Refused | ErrorKind::Funds) => failure,
                Err(failure) => return Err(failure),
            };
            // Another order has used the permit or the approval, in a block that the RPC may not show yet.
            let lacks_allowance = is_lack_of_allowance(&failure);
            if lacks_allowance {
                tokio::time::sleep(POLL_INTERVAL * 2_u32.pow(attempts)).await;
            }
            let has_waited = self.wait_for_pending().await?;
            // A failure does not prove that the order is not placed: the RPC may have forwarded it all the same. It is
            // sent again only if the chain rules that out, or the tenant would pay for two leases.
            if progress.may_have_left
                && let Some(placed) = checkpoint
                    .order_since(self.client.chain(), &self.record, progress.submission.nonce())
                    .await?
            {
                return Ok(placed);
            }
            let funds_now = payer.funds(&self.client, &draft.token).await?;
            // Unless another operation of the key has interfered, the same order would only be refused again.
            let has_interference = funds_now != funds || has_waited || lacks_allowance;
            if !has_interference || attempts >= MAX_ATTEMPTS {
                self.client.ruled_out.note(self.record.hash);
                return Err(failure);
            }
            funds = funds_now;
            attempts += 1;
        }
    }

    /// Keeps the order's receipt, with the block's hash by which a later re-org is noticed.
    fn record_receipt(&mut self, sent: StepReceipt) -> Result<MinedOrder> {
        let created = sent
            .event::<IOrderBook::OrderCreated>()
            .ok_or_else(|| Error::new(ErrorKind::Rpc, "the receipt shows no order"))?;
        let placed = MinedOrder { order: created.order.saturating_to(), block: sent.block };
        let block_hash = sent.logs.first().and_then(|log| log.block_hash);
        let wallet = created.wallet.saturating_to();
        self.placed_in = block_hash.map(|hash| Placement { block: sent.block, hash, wallet });
        self.receipts.push(sent);
        Ok(placed)
    }

    /// Waits for pending transactions of this key; returns whether there were any. On Base it never sees any, since the
    /// tag `pending` means the newest block there. But Base mines them while these requests last, so the caller notices
    /// them by the changed balances.
    async fn wait_for_pending(&self) -> Result<bool> {
        let rpc = &self.client.chain().rpc;
        let account = self.record.account;
        let until = Instant::now() + PENDING_TIMEOUT;
        let mut has_waited = false;
        while Instant::now() < until {
            let (sent, mined) =
                tokio::try_join!(async { rpc.get_transaction_count(account).pending().await }, async {
                    rpc.get_transaction_count(account).await
                })
                .or_fail(ErrorKind::Rpc, "cannot read the key's nonce")?;
            if sent <= mined {
                break;
            }
            has_waited = true;
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(has_waited)
    }

    /// Reports the cost and sends the order once.
    async fn send_order(
        &mut self,
        draft: &OrderDraft,
        cost: &Cost,
        price: &WholePrice,
        payer: &Payer,
        funds: Funds,
        progress: &mut Progress,
    ) -> Result<StepReceipt> {
        let token = &draft.token;
        let missing = payer.missing_deposit(self.record.account, draft, cost, funds).await?;
        let amounts = OrderCost {
            max_cost: token.amount(cost.gross),
            payer_fee: token.amount(cost.payer_fee),
            match_fee: token.amount(cost.match_fee),
            reserve: token.amount(cost.reserve),
            deposit: token.amount(missing),
        };
        self.cost = Some(amounts.clone());
        let rate = token.hourly(draft.rate);
        let seconds = draft.duration;
        let scope = format!("{} at {}", format_span(seconds.into()), rate.exact());
        self.client.emit(Event::CostAnnounced { price: Box::new(price.clone()), scope });
        self.client.emit(Event::OrderPriced { cost: Box::new(amounts), rate, seconds });
        if !missing.is_zero() {
            let amount = token.amount(missing);
            let wallet = (funds.wallet != 0).then_some(funds.wallet);
            self.client.emit(Event::Depositing { amount, wallet, reason: explain_needed(cost) });
            self.client.report_large_deposit(token, missing);
        }
        self.client.emit(Event::Ordering);
        let sender = self.client.sender().await?;
        let step = match payer {
            Payer::Key(key) => self.step_of_key(&sender, key, draft, missing).await?,
            Payer::Account { .. } => self.step_of_account(&sender, funds.wallet, draft, missing).await?,
        };
        if self.client.is_dry_run() {
            return sender.send_last(step).await;
        }
        self.save_and_send(&sender, &step, progress).await
    }

    /// Saves the record before it sends the order, so that the order can be resumed if this process dies.
    async fn save_and_send(
        &self,
        sender: &Sender,
        step: &Step,
        progress: &mut Progress,
    ) -> Result<StepReceipt> {
        // The guard is taken only once. A second one would queue behind a pause that waits for the first, and neither
        // could go on.
        if progress.placing.is_none() {
            progress.placing = Some(Arc::clone(&self.client.placing).read_owned().await);
        }
        if let Some(plan) = &self.renewal_plan {
            self.client.store().save_renewal_plan(self.record.hash, Some(plan)).await?;
        }
        self.client.store().save_deployment(&self.record).await?;

        let broadcasts = sender.account().broadcast_count();
        let outcome = sender.execute(step, &mut progress.submission).await;
        let may_have_broadcast = broadcasts.is_none() || broadcasts != sender.account().broadcast_count();
        // A user operation is no broadcast of the account, so only the submission shows that it has left.
        progress.may_have_left |= may_have_broadcast || progress.submission != Submission::Unsent;
        progress.has_lost_nonce = progress.submission == Submission::Superseded && !may_have_broadcast;
        outcome
    }

    /// The order's transaction if a spending key pays. A key takes no deposit with an order, so what is missing goes
    /// in first.
    async fn step_of_key(
        &mut self,
        sender: &Sender,
        key: &SpendingKey,
        draft: &OrderDraft,
        missing: U256,
    ) -> Result<Step> {
        let chain = self.client.chain();
        if !missing.is_zero() {
            let target = (key.wallet(), key.contract());
            deposit_into(chain, sender, &draft.token, target, missing, &mut self.receipts).await?;
        }
        let terms = draft.terms(key.wallet());
        let spec = draft.spec(self.record.hash);
        // A client that has claimed a group of the key, as a service's controller does, lists its orders there.
        let Some(GroupClaim { group, controller, .. }) = self.client.group_claim else {
            let call = IOrderBook::createOrderCall { terms, spec };
            return Ok(route(Some(key), Step::new("create_order", ORDERING, chain.book.order_book, &call)));
        };
        let call = ISpendingKey::createOrderInCall { group, controller, terms, spec };
        Ok(Step::new("create_order", ORDERING, key.contract(), &call))
    }

    /// The order's transaction if the account itself pays. It also deposits the `missing` amount.
    async fn step_of_account(
        &mut self,
        sender: &Sender,
        wallet: u64,
        draft: &OrderDraft,
        missing: U256,
    ) -> Result<Step> {
        let chain = self.client.chain();
        let terms = draft.terms(wallet);
        let spec = draft.spec(self.record.hash);
        Ok(if missing.is_zero() {
            let call = IOrderBook::createOrderCall { terms, spec };
            Step::new("create_order", ORDERING, chain.book.order_book, &call)
        } else {
            let escrow = chain.book.escrow;
            let sent = &mut self.receipts;
            let permit =
                allowance::permit_or_approve(chain, sender, &draft.token, escrow, missing, sent).await?;
            // If the allowance exists, an empty permit is sent, which the contract ignores.
            let permit =
                permit.unwrap_or(SignedPermit { deadline: U256::ZERO, v: 0, r: B256::ZERO, s: B256::ZERO });
            let call = IOrderBook::permitAndCreateCall {
                terms,
                spec,
                amount: missing,
                deadline: permit.deadline,
                v: permit.v,
                r: permit.r,
                s: permit.s,
            };
            Step::new("permit_and_create", ORDERING, chain.book.order_book, &call)
        })
    }
}

/// Whether a token has refused a payment because the spender's allowance is too small.
fn is_lack_of_allowance(failure: &Error) -> bool {
    match failure.code() {
        // Tokens without custom errors say it in their own words, such as "ERC20: transfer amount exceeds allowance".
        Some(ErrorCode::RevertWithText | ErrorCode::RevertWithoutData) => {
            failure.message.to_lowercase().contains("allowance")
        }
        _ => failure.is_revert::<IERC20::ERC20InsufficientAllowance>(),
    }
}
