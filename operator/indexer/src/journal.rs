//! Orders a vault's commits and copies them to all its holders, or back from them.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;

use futures::StreamExt as _;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use iono_storage_api::{Acknowledgements, Code, Holder, Refusal};
use iono_telemetry::fail_point;
use iono_vault::{Commit, Custody, Head, Signed};

use crate::vault::Vault;

impl Vault {
    /// Appends a commit. Answers when enough holders have synced it, and all that have its slices, or when all have tried.
    pub(crate) async fn append(
        self: &Arc<Self>,
        signed: Signed<Commit>,
    ) -> Result<Acknowledgements, Refusal> {
        let (commit, head) = signed.check(&self.descriptor().key)?;
        if self.is_dismissed.load(SeqCst) {
            return Err(Code::Forbidden.because("it does not manage the vault's fund"));
        }
        // A commit that is repeated has been accepted.
        if !commit.added.is_empty() && self.head().await?.number < head.number {
            self.require_deposit().await?;
        }
        let mut is_caught_up = self.is_caught_up.lock().await;
        if !*is_caught_up || commit.previous.number > self.head().await?.number {
            self.catch_up().await?;
            *is_caught_up = true;
        }
        let stored = self.store(&[signed]).await;
        drop(is_caught_up);
        fail_point("indexer.after_commit");
        if stored.as_ref().is_err_and(|refusal| refusal.code == Code::Conflict) {
            // The client reads the other commit from the holders, so they must have it.
            self.replicate(self.head().await?, BTreeSet::new()).await?;
        }
        stored?;
        let acknowledged =
            self.replicate(head, commit.added.into_iter().flat_map(|slice| slice.holders).collect()).await;
        fail_point("indexer.after_push");
        metrics::counter!("iono_indexer_commits_total").increment(1);
        acknowledged
    }

    /// Takes from the holders what the database lacks. The caller holds `is_caught_up`.
    pub(crate) async fn catch_up(&self) -> Result<(), Refusal> {
        let (members, descriptor) = (self.members(), self.descriptor());
        let ask = async |provider: &u32| {
            let holder = self.holder(*provider).ok()?;
            Some((holder.state().await.ok()?.head, holder))
        };
        let mut heads: Vec<_> = join_all(members.keys().map(ask)).await.into_iter().flatten().collect();
        // Those that have been silent for long are not waited for, or three lost holders would stop the vault for good.
        let needed = descriptor.read_quorum(members.values().filter(|member| !member.is_silent).count());
        if heads.len() < needed {
            let message = format!(
                "{} of the vault's {} holders answer, and {needed} have to",
                heads.len(),
                members.len()
            );
            return Err(Code::Unavailable.because(message));
        }
        let all: Vec<Head> = heads.iter().map(|(head, _)| *head).collect();
        let votes = |head: &Head| all.iter().filter(|other| *other == head).count();
        heads.sort_by_key(|(head, _)| Reverse((votes(head), head.number)));
        self.checked_unused.lock().clear();
        let mut read = 0;
        for (head, holder) in &heads {
            let mut pulled = self.pull(holder, *head).await;
            // Its own last commits were never acknowledged, and another indexer has continued the journal.
            if pulled.as_ref().is_err_and(|refusal| refusal.code == Code::Conflict)
                && votes(head) >= descriptor.write_quorum()
            {
                self.clear_journal().await?;
                pulled = self.pull(holder, *head).await;
            }
            read += usize::from(pulled.is_ok());
        }
        if read < needed {
            Err(Code::Unavailable.because("too few holders give their journal"))
        } else {
            Ok(())
        }
    }

    /// Gives a holder the commits after `after`, up to `last`, and at least that one.
    pub(crate) async fn push(
        &self,
        holder: &Holder,
        after: u64,
        last: Head,
    ) -> Result<Signed<Custody>, Refusal> {
        let mut after = after.min(last.number.saturating_sub(1));
        loop {
            let page = self.commits(after, last.number).await?;
            let acknowledged = holder.append(&page).await?;
            after += page.len() as u64;
            if after >= last.number {
                return Ok(acknowledged);
            }
        }
    }

    async fn replicate(
        self: &Arc<Self>,
        head: Head,
        mut named: BTreeSet<u32>,
    ) -> Result<Acknowledgements, Refusal> {
        let send = |provider: u32| {
            let vault = Arc::clone(self);
            // Tasks, which continue after the answer.
            tokio::spawn(async move { (provider, vault.send(provider, head).await) })
        };
        // Also to those that are leaving: they may be all that the vault has.
        let providers: Vec<u32> = self
            .members()
            .into_iter()
            .filter(|(_, member)| !member.is_silent)
            .map(|(provider, _)| provider)
            .collect();
        named.retain(|provider| providers.contains(provider));
        let mut sending: FuturesUnordered<_> = providers.into_iter().map(send).collect();
        let (needed, mut statements) = (self.descriptor().write_quorum(), Vec::new());
        let mut refusal = Code::Unavailable.because("the vault has too few holders");
        while let Some(sent) = sending.next().await {
            let (provider, outcome) = sent?;
            named.remove(&provider);
            match outcome {
                Ok(statement) => statements.push((provider, statement)),
                Err(why) => {
                    let code = if matches!(why.code, Code::Unpaid | Code::Full) {
                        why.code
                    } else {
                        Code::Unavailable
                    };
                    refusal = code.because(format_args!("provider {provider}: {why}"));
                }
            }
            if statements.len() >= needed && named.is_empty() {
                return Ok(statements);
            }
        }
        Err(refusal
            .code
            .because(format_args!("{} of {needed} holders have the commit; {refusal}", statements.len())))
    }

    async fn send(&self, provider: u32, head: Head) -> Result<Signed<Custody>, Refusal> {
        let holder = self.holder(provider)?;
        match self.push(&holder, head.number, head).await {
            // A holder that lacks many commits gets them in the round.
            Err(refusal) if refusal.code == Code::Behind => match holder.state().await?.head.number {
                known if known.saturating_add(1_000) >= head.number => self.push(&holder, known, head).await,
                _ => Err(refusal),
            },
            other => other,
        }
    }

    /// Also compares the last commit that both should have.
    async fn pull(&self, holder: &Holder, theirs: Head) -> Result<(), Refusal> {
        let mut after = self.head().await?.number.min(theirs.number).saturating_sub(1);
        while after < theirs.number {
            let page = holder.commits(after).await?;
            let last = self.store(&page).await?;
            if last.number <= after {
                return Err(Code::Invalid.because("the holder lacks commits that it has announced"));
            }
            after = last.number;
        }
        Ok(())
    }
}
