//! A vault's holders. The chain names their providers, and each provider its holder: the indexer has no say in it.

use std::collections::BTreeMap;
use std::time::Duration;

use alloy::primitives::B256;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use iono_storage_api::{Code, Dialer, Holder, HolderState, Market, Refusal};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};

use crate::index::Index;

/// How long the others are waited for when all but two have answered.
const STRAGGLER_PATIENCE: Duration = Duration::from_secs(1);
/// Holders that may be slow or gone without delaying a command.
const SPARE: usize = 2;

pub(crate) struct Holders {
    vault: B256,
    pub(crate) dialer: Dialer,
    market: Market,
    known: Mutex<BTreeMap<u32, Known>>,
}

#[derive(Default)]
struct Known {
    holder: Option<Holder>,
    failures: u32,
    /// Of its last answer about its state.
    latency: Option<Duration>,
    free: u64,
}

/// A holder that has answered.
pub(crate) struct Answer {
    pub(crate) provider: u32,
    pub(crate) holder: Holder,
    pub(crate) state: HolderState,
}

impl Holders {
    pub(crate) fn new(
        vault: B256,
        dialer: Dialer,
        market: Market,
        providers: impl IntoIterator<Item = u32>,
    ) -> Self {
        let known = providers.into_iter().map(|provider| (provider, Known::default())).collect();
        Self { vault, dialer, market, known: Mutex::new(known) }
    }

    pub(crate) fn count(&self) -> usize {
        self.known.lock().len()
    }

    pub(crate) fn get(&self, provider: u32) -> Option<Holder> {
        self.known.lock().get(&provider)?.holder.clone()
    }

    pub(crate) fn note_failure(&self, provider: u32) {
        self.known.lock().entry(provider).and_modify(|known| known.failures += 1);
    }

    /// All, in the order in which a read tries them: by failures, then those in `first`, then the fastest.
    pub(crate) fn for_reading(&self, first: &[u32]) -> Vec<(u32, Holder)> {
        let known = self.known.lock();
        let mut all: Vec<_> =
            known.iter().filter_map(|(provider, known)| Some((*provider, known.holder.clone()?))).collect();
        // Those within about twice the latency share the reads.
        let speed = |provider: &u32| {
            known[provider].latency.map_or(u32::MAX, |latency| (latency.as_millis() / 20 + 1).ilog2())
        };
        all.sort_by_cached_key(|(provider, _)| {
            (known[provider].failures > 0, !first.contains(provider), speed(provider), rand::random::<u8>())
        });
        all
    }

    /// Those of `among` that have not failed and have room, at random by their free space; then those that have failed.
    pub(crate) fn for_writing(&self, among: &[u32], bytes: u32) -> Vec<(u32, Holder)> {
        let known = self.known.lock();
        let weighted =
            known.iter().filter(|(provider, _)| among.contains(provider)).filter_map(|(provider, known)| {
                Some((
                    (*provider, known.holder.clone()?),
                    (known.free.saturating_sub(bytes.into()).min(10 << 40) as f64).sqrt(),
                ))
            });
        let mut all = iono_vault::choose(weighted, usize::MAX, &mut rand::rng());
        all.sort_by_key(|(provider, _)| known[provider].failures);
        all
    }

    /// Asks all for their state. Returns the answers, and why the others gave none.
    pub(crate) async fn ask_all(&self, index: &Index) -> (Vec<Answer>, Vec<(u32, Refusal)>) {
        let mut waiting: Vec<u32> = self.known.lock().keys().copied().collect();
        let mut asking: FuturesUnordered<_> =
            waiting.iter().map(|provider| self.ask(index, *provider)).collect();
        let enough = waiting.len().saturating_sub(SPARE).max(1);
        let (mut answers, mut refusals, mut deadline) =
            (Vec::new(), Vec::new(), Instant::now() + Duration::from_secs(120));
        while let Ok(Some((provider, asked))) = timeout_at(deadline, asking.next()).await {
            waiting.retain(|other| *other != provider);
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
            let mut cached = self.get(provider);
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
            match (self.market.find_holder(provider).await, first) {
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
        self.known
            .lock()
            .entry(provider)
            .and_modify(|known| (known.latency, known.free) = (Some(start.elapsed()), state.free));
        Ok(Answer { provider, holder, state })
    }
}
