//! A vault's holders, and its former ones. The chain names their providers, and each provider its holder.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use alloy::primitives::B256;
use futures::StreamExt as _;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use iono_storage_api::{Code, Dialer, FundView, Holder, HolderState, Market, Refusal, STORAGE, Sources};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};

use crate::history::History;
use crate::index::Index;

/// How long the others are waited for when all but two have answered.
const STRAGGLER_PATIENCE: Duration = Duration::from_secs(1);
/// For holders that have left, which are asked once.
const FORMER_PATIENCE: Duration = Duration::from_secs(10);
/// Holders that may be slow or gone without delaying a command.
const SPARE: usize = 2;

pub(crate) struct Holders {
    pub(crate) vault: B256,
    pub(crate) dialer: Dialer,
    pub(crate) market: Market,
    pub(crate) history: History,
    known: Mutex<BTreeMap<u32, Known>>,
}

#[derive(Default)]
struct Known {
    holder: Option<Holder>,
    is_former: bool,
    failures: u32,
    /// Of its last answer about its state.
    latency: Option<Duration>,
    free: Option<u64>,
}

/// A holder that has answered.
pub(crate) struct Answer {
    pub(crate) provider: u32,
    pub(crate) holder: Holder,
    pub(crate) state: HolderState,
}

impl Holders {
    pub(crate) fn new(vault: B256, dialer: Dialer, market: Market, history: History) -> Self {
        Self { vault, dialer, market, history, known: Mutex::default() }
    }

    pub(crate) fn follow(&self, fund: &FundView) {
        let (present, mut known) = (fund.providers(), self.known.lock());
        for provider in fund.all_providers() {
            known.entry(provider).or_default().is_former = !present.contains(&provider);
        }
    }

    /// The present ones, or the former ones.
    pub(crate) fn providers(&self, is_former: bool) -> BTreeSet<u32> {
        self.known
            .lock()
            .iter()
            .filter(|(_, known)| known.is_former == is_former)
            .map(|(provider, _)| *provider)
            .collect()
    }

    pub(crate) fn present(&self, provider: u32) -> Option<Holder> {
        self.known.lock().get(&provider).filter(|known| !known.is_former)?.holder.clone()
    }

    /// Signs for what has been read. A holder that does not take it soon is not waited for.
    pub(crate) async fn send_receipts(&self) {
        let all: Vec<Holder> = self.known.lock().values().filter_map(|known| known.holder.clone()).collect();
        let _ = tokio::time::timeout(3 * STRAGGLER_PATIENCE, join_all(all.iter().map(Holder::send_receipt)))
            .await;
    }

    /// The answers of these former holders.
    pub(crate) async fn ask_former(
        &self,
        index: &Index,
        providers: impl Iterator<Item = &u32>,
    ) -> Vec<Answer> {
        let asking = providers
            .map(|provider| tokio::time::timeout(FORMER_PATIENCE, self.ask(index, *provider)))
            .collect::<Vec<_>>();
        let mut answers = Vec::new();
        let mut asked = futures::stream::iter(asking).buffer_unordered(64);
        while let Some(answer) = asked.next().await {
            answers.extend(answer.ok().and_then(|(_, answer)| answer.ok()));
        }
        answers
    }

    /// Those of `among` that have not failed and have room, at random by their free space; then those that have failed.
    pub(crate) fn for_writing(&self, among: &[u32], bytes: u32) -> Vec<(u32, Holder)> {
        let known = self.known.lock();
        let weighted = known
            .iter()
            .filter(|(provider, known)| !known.is_former && among.contains(provider))
            .filter_map(|(provider, known)| {
                Some((
                    (*provider, known.holder.clone()?),
                    (known.free.unwrap_or(u64::MAX).saturating_sub(bytes.into()).min(10 << 40) as f64).sqrt(),
                ))
            });
        let mut all = iono_vault::choose(weighted, usize::MAX, &mut rand::rng());
        all.sort_by_key(|(provider, _)| known[provider].failures);
        all
    }

    /// Asks the present ones for their state. Returns the answers, and why the others gave none.
    pub(crate) async fn ask_all(&self, index: &Index) -> (Vec<Answer>, Vec<(u32, Refusal)>) {
        let mut waiting = self.providers(false);
        let mut asking: FuturesUnordered<_> =
            waiting.iter().map(|provider| self.ask(index, *provider)).collect();
        let enough = waiting.len().saturating_sub(SPARE).max(1);
        let (mut answers, mut refusals, mut deadline) =
            (Vec::new(), Vec::new(), Instant::now() + Duration::from_secs(120));
        while let Ok(Some((provider, asked))) = timeout_at(deadline, asking.next()).await {
            waiting.remove(&provider);
            match asked {
                Ok(answer) => answers.push(answer),
                Err(refusal) => refusals.push((provider, refusal)),
            }
            if answers.len() == enough {
                deadline = deadline.min(Instant::now() + STRAGGLER_PATIENCE);
            }
        }
        refusals
            .extend(waiting.into_iter().map(|provider| (provider, Code::Unavailable.because("it is slow"))));
        refusals.iter().for_each(|(provider, _)| self.note_failure(*provider));
        (answers, refusals)
    }

    async fn ask(&self, index: &Index, provider: u32) -> (u32, Result<Answer, Refusal>) {
        let asked = async {
            let mut cached = self.known.lock().get(&provider).and_then(|known| known.holder.clone());
            if cached.is_none() {
                cached = index
                    .endpoint(provider)
                    .await?
                    .and_then(|endpoint| Holder::new(&self.dialer, endpoint, self.vault).ok());
            }
            let first = match &cached {
                Some(holder) => Some(self.state_of(provider, holder.clone()).await),
                None => None,
            };
            if let Some(Ok(answer)) = first {
                return Ok(answer);
            }
            // It may have moved.
            match (self.market.find_service(provider, STORAGE).await, first) {
                (Ok(endpoint), _) if cached.is_none_or(|holder| holder.endpoint != endpoint) => {
                    index.keep_endpoint(provider, &endpoint).await?;
                    self.state_of(provider, Holder::new(&self.dialer, endpoint, self.vault)?).await
                }
                (_, Some(failed)) => failed,
                (found, None) => {
                    Err(Code::Unavailable.because(found.err().map(|error| error.message).unwrap_or_default()))
                }
            }
        };
        (provider, asked.await)
    }

    async fn state_of(&self, provider: u32, holder: Holder) -> Result<Answer, Refusal> {
        // So that it is tried later, also if this request is given up.
        self.known.lock().entry(provider).or_default().holder = Some(holder.clone());
        let start = Instant::now();
        let state = holder.state().await?;
        self.known.lock().entry(provider).and_modify(|known| {
            (known.latency, known.free, known.failures) = (Some(start.elapsed()), Some(state.free), 0)
        });
        Ok(Answer { provider, holder, state })
    }
}

impl Sources for Holders {
    /// By failures, then those in `first`, then the fastest.
    fn ordered(&self, first: &[u32]) -> Vec<(u32, Holder)> {
        let known = self.known.lock();
        let mut all: Vec<_> =
            known.iter().filter_map(|(provider, known)| Some((*provider, known.holder.clone()?))).collect();
        all.sort_by_cached_key(|(provider, _)| {
            let known = &known[provider];
            // Those within about twice the latency share the reads.
            let speed = known.latency.map_or(u32::MAX, |latency| (latency.as_millis() / 20 + 1).ilog2());
            (known.is_former, known.failures > 0, !first.contains(provider), speed, rand::random::<u8>())
        });
        all
    }

    fn is_failing(&self, provider: u32) -> bool {
        self.known.lock().get(&provider).is_none_or(|known| known.failures > 0 || known.is_former)
    }

    fn note_failure(&self, provider: u32) {
        self.known
            .lock()
            .entry(provider)
            .and_modify(|known| known.failures = known.failures.saturating_add(1));
    }
}
