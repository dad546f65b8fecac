//! The requests of users. docs/vpn-exit.md lists them.

mod devices;

use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::{B256, U256};
use axum::extract::{Path, State};
use axum::routing::{get, post, put};
use axum::{Extension, Json, Router};
use iono_metered::server::{Caller, JsonBody};
use iono_metered::{Code, Refusal, cents, is_lasting};
use iono_usage::{Channel, SignedVoucher};
use iono_vpn::wire::{Offer, Usage};
use iono_vpn::{Mode, Terms};
use tokio::sync::Mutex;

use crate::exit::Exit;
use crate::pass::{Pass, Record};
use crate::policy::open_ports;
use crate::proxy::Proxy;

/// Least time between two requests that make it read the chain, since strangers can send them.
const CHAIN_PAUSE: Duration = Duration::from_millis(50);
/// Of its price; that of a token may have changed since the user read it.
const ACCEPTED_PERCENT: u64 = 98;

type Answer<T> = Result<Json<T>, Refusal>;

struct Api {
    exit: Arc<Exit>,
    proxy: Arc<Proxy>,
    /// For strangers, and for the users of its passes.
    chain_turns: [Mutex<()>; 2],
    /// Held while a pass or a device is added.
    adding: Mutex<()>,
}

pub(crate) fn routes(exit: Arc<Exit>, proxy: Arc<Proxy>) -> Router {
    Router::new()
        .route("/v1/exit", get(offer))
        .route("/v1/passes/{pass}", get(usage).put(open))
        .route("/v1/passes/{pass}/devices/{id}", put(devices::add).delete(devices::remove))
        .route("/v1/passes/{pass}/vouchers", post(take_voucher))
        .route("/v1/passes/{pass}/close", post(close))
        .with_state(Arc::new(Api { exit, proxy, chain_turns: Default::default(), adding: Mutex::default() }))
}

async fn offer(State(api): State<Arc<Api>>) -> Json<Offer> {
    let settings = &api.exit.settings;
    Json(Offer {
        provider: settings.provider,
        account: api.exit.key.address(),
        price: settings.price(),
        min_limit_cents: settings.min_limit_cents,
        has_room: api.exit.has_room(),
        ipv6: settings.outgoing_ipv6.is_some(),
        ports: open_ports(settings),
        abuse_contact: settings.abuse_contact.clone(),
    })
}

async fn usage(
    State(api): State<Arc<Api>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<B256>,
) -> Answer<Usage> {
    Ok(Json(api.exit.usage(&*api.own_pass(caller, id)?)))
}

async fn open(
    State(api): State<Arc<Api>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<B256>,
    JsonBody(terms): JsonBody<Terms>,
) -> Answer<Usage> {
    let pass = api.read_pass(caller, id, terms, false).await?;
    api.commit(&pass).await?;
    Ok(Json(api.exit.usage(&pass)))
}

async fn take_voucher(
    State(api): State<Arc<Api>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<B256>,
    JsonBody(voucher): JsonBody<SignedVoucher>,
) -> Answer<Usage> {
    let pass = api.own_pass(caller, id)?;
    let (signer, owner) = {
        let record = pass.record();
        (record.signer, record.owner)
    };
    let channel = Channel { key: pass.terms.channel(id), signer, ..Channel::default() };
    if pass.terms.mode != Mode::Verified || api.exit.vouchers().check(&voucher, &channel, owner).is_err() {
        return Err(Code::Invalid.because("the voucher is not signed for this verified pass"));
    }
    pass.change(|record| {
        if record.voucher.as_ref().is_none_or(|highest| highest.total < voucher.total) {
            record.voucher = Some(voucher);
        }
    });
    Ok(Json(api.exit.usage(&pass)))
}

/// Also for a pass that the exit would not serve, so that its user need not wait for a notice.
async fn close(
    State(api): State<Arc<Api>>,
    Extension(caller): Extension<Caller>,
    Path(id): Path<B256>,
    JsonBody(terms): JsonBody<Terms>,
) -> Answer<()> {
    let pass = api.read_pass(caller, id, terms, true).await?;
    pass.end();
    // The user may hang up meanwhile.
    tokio::spawn(async move { api.exit.close_ended().await })
        .await?
        .map_err(|error| unavailable("close the channel", &error))?;
    Ok(Json(()))
}

impl Api {
    fn own_pass(&self, caller: Caller, id: B256) -> Result<Arc<Pass>, Refusal> {
        let pass = self.exit.pass(id).filter(|pass| caller.is(&pass.terms.key));
        pass.ok_or_else(|| Code::UnknownPass.because("it has no such pass"))
    }

    /// Reads the channel of a pass, and takes the pass if it is new.
    async fn read_pass(
        &self,
        caller: Caller,
        id: B256,
        terms: Terms,
        is_closing: bool,
    ) -> Result<Arc<Pass>, Refusal> {
        if !caller.is(&terms.key) || terms.exit != self.exit.key.address() {
            return Err(Code::Forbidden.because("the terms are those of another user or another exit"));
        }
        {
            let _turn = self.chain_turns[usize::from(self.own_pass(caller, id).is_ok())].lock().await;
            tokio::time::sleep(CHAIN_PAUSE).await;
        }
        let (client, book, key) =
            (self.exit.market.client().await?, self.exit.market.usage().await?, terms.channel(id));
        let ((_, time), channel) = (client.chain().head().await?, book.channel(&key).await?);
        let channel =
            channel.ok_or_else(|| Code::UnknownPass.because("it does not see the pass on the chain"))?;
        let pass = match self.own_pass(caller, id) {
            Ok(known) => known,
            Err(_) => {
                let fund = book.fund(id).await?;
                let (token, settings) = (book.token_of(&fund).await?, &self.exit.settings);
                let mut record = Record::new(terms, fund.owner, token.id);
                let least_price =
                    settings.price().in_token(&token) * U256::from(ACCEPTED_PERCENT) / U256::from(100);
                if fund.salt != record.terms.salt() || !record.fits(&channel) {
                    return Err(Code::Invalid.because("the channel was not opened for these terms"));
                } else if is_closing || !is_lasting(&channel) {
                    record.is_ended = true;
                } else if !token.enabled || record.terms.price < least_price.max(U256::ONE) {
                    return Err(Code::Unpaid.because("its price is higher now, or the token is disabled"));
                } else if channel.limit
                    < cents(&token, settings.min_limit_cents) * U256::from(ACCEPTED_PERCENT) / U256::from(100)
                {
                    return Err(Code::Unpaid.because("the limit is too low"));
                }
                self.add_pass(id, record).await?
            }
        };
        pass.observe(&channel, time);
        Ok(pass)
    }

    async fn add_pass(&self, id: B256, record: Record) -> Result<Arc<Pass>, Refusal> {
        let _turn = self.adding.lock().await;
        if let Some(pass) = self.exit.pass(id) {
            return Ok(pass);
        } else if !record.is_ended && !self.exit.has_room() {
            return Err(Code::Full.because("it takes no new passes"));
        }
        let (slot, used) = self
            .exit
            .store
            .insert(id, &record)
            .await
            .map_err(|error| unavailable("store the pass", &error))?;
        let pass = Arc::new(Pass::new(id, slot, record, used, &self.exit.settings));
        self.exit.passes.lock().insert(id, Arc::clone(&pass));
        Ok(pass)
    }

    /// Makes a change durable and effective.
    async fn commit(&self, pass: &Arc<Pass>) -> Result<(), Refusal> {
        let (exit, pass) = (Arc::clone(&self.exit), Arc::clone(pass));
        // A request that is cancelled must not stop halfway.
        let (saved, _) = tokio::spawn(async move {
            let passes = [pass];
            tokio::join!(exit.store.save(&passes), exit.apply())
        })
        .await?;
        saved.map_err(|error| unavailable("store the pass", &error))
    }
}

/// The cause stays in the log, since it may have the URL of an RPC.
fn unavailable(doing: &str, error: &anyhow::Error) -> Refusal {
    tracing::warn!("cannot {doing}: {error:#}");
    Code::Unavailable.because(format_args!("it cannot {doing} now"))
}
