//! Progress of operations.

mod brief;
mod details;

use std::fmt;
use std::path::PathBuf;

use alloy::primitives::{Address, B256};
use iono_lease_api::{Problem, ServiceStatus};
use iono_manifest::Diagnostic;
use iono_primitives::CloseReason;
use schemars::JsonSchema;
use serde::Serialize;

pub use self::details::{OrderCost, Unfinished};
pub(crate) use self::details::{describe_problem, format_finding};
use crate::amount::{Amount, HourlyRate};
use crate::error::Error;
use crate::size::format_bytes;
use crate::spon::Spon;
use crate::time;

/// What happens while an operation runs. It is displayed as a sentence with all details; [`Event::brief`] leaves them
/// out.
#[derive(Debug, Clone)]
#[non_exhaustive]
#[expect(missing_docs, reason = "each variant's text covers its fields")]
pub enum Event {
    /// A line of the manifest is ignored or looks like a mistake.
    ManifestWarning { file: PathBuf, finding: Diagnostic },
    /// Neither manifest nor options name a duration.
    DefaultDuration,
    /// The manifest's price is not in whole tokens an hour.
    PriceInterpreted { explanation: String },
    /// The manifest's price is in another token than the payment.
    PriceConverted { from: HourlyRate, to: HourlyRate },
    /// The order's highest price was lowered to fit the limits of a spending key.
    PriceLowered { key: String, rate: HourlyRate },
    /// A lease is marked as renewing until a time in unix seconds.
    Renewing { lease: u64, period_seconds: u32, until: u64, budget: Amount },
    /// The owner's account could not deposit all that the renewals of a key may cost.
    RenewalsLackFunds { key: String, missing: Amount },
    /// At its new rate, a lease's budget for renewals lasts only until this time in unix seconds.
    RenewalEndsEarly { lease: u64, ends_at: u64 },
    /// A lease has a higher rate, and it is unknown whether that shortens a renewal.
    RenewalNotReviewed { lease: u64, error: Error },
    /// A lease will renew, but each period may pay the provider's gas many times.
    RenewalKeepsRate { lease: u64, error: Error },
    /// All suitable providers are busy, and the order is put off.
    WaitingForRoom { seconds: u64 },
    /// Nobody could bid for the quoted manifest.
    NoEligibleProvider,
    /// Providers may not bid, because of their platform, their GPU check, their attestation or their marks.
    ProvidersLeftOut { reasons: Vec<String> },
    /// The RPC does not give the checks of GPUs, so they keep no provider from bidding.
    GpuChecksUnreadable { error: Error },
    /// A lease has ended for a reason that only its provider has stated.
    EndCanBeMarked { lease: u64, provider: u32 },
    /// An image's registry does not tell what the image needs, so it keeps no provider from bidding.
    ImageNotInspected { image: String, reason: String },
    /// This machine's Docker builds the image of a service or of a Dockerfile.
    BuildingImage { name: String },
    /// A Dockerfile copies a whole folder that has no `.dockerignore`.
    WholeFolderBuilt { folder: String },
    /// Docker has written a line.
    DockerOutput { line: String },
    /// This machine's Docker has pulled a private image.
    ImagePulled { image: String },
    /// An image cannot be pulled, but this machine's Docker has it.
    LocalImageUsed { image: String },
    /// A registry refuses an image, and this machine's Docker does not get it either.
    ImageRefused { reason: String, error: Error },
    /// A registry refuses an image, and no provider in question takes uploads.
    ImageNotUploaded { image: String, reason: String },
    /// The layers of an image are read from Docker.
    ReadingImage,
    /// Layers are on their way to the provider.
    SendingImage { bytes: u64, total: u64 },
    /// The provider has an image. `bytes` are counted before compression.
    ImageSent { sent_layers: usize, layers: usize, bytes: u64 },
    /// Providers are asked for their price lists.
    AskingPrices,
    /// Providers are asked why they did not bid.
    AskingReasons,
    /// Providers are asked about their workloads.
    AskingStatus,
    /// The highest cost of the order that is about to be sent.
    OrderPriced { cost: Box<OrderCost>, rate: HourlyRate, seconds: u32 },
    /// The order comes with a deposit; without `wallet` into a new one.
    Depositing { amount: Amount, wallet: Option<u64>, reason: String },
    /// A deposit that an operation makes by itself is worth a dollar or more. It follows [`Event::Depositing`] or
    /// [`Event::ToppingUp`].
    LargeDeposit { amount: Amount },
    /// A transaction has succeeded.
    Mined { step: &'static str, hash: B256, block: u64, gas: u64 },
    /// The order is being sent.
    Ordering,
    /// The order is in a block.
    Ordered { order: u64, block: u64, reserve: Amount },
    /// The order takes bids.
    Bidding { bids: u32, close_block: u64, head: u64 },
    /// Bidding is over, and the order is not decided yet.
    Matching { bids: u32, ready_block: u64, head: u64 },
    /// The client decides the order itself.
    Resolving,
    /// A provider has won the order.
    Matched { lease: u64, provider: u32 },
    /// The winner has not confirmed yet.
    Confirming { provider: u32, seconds_left: u64 },
    /// The lease is billed from now on.
    Confirmed { provider: u32 },
    /// The manifest is on its way to the provider.
    SendingManifest,
    /// The provider has accepted the manifest.
    ManifestSent,
    /// The workload is not ready yet.
    Starting { services: Vec<ServiceStatus> },
    /// A service has not been able to run for some time.
    ServiceBlocked { service: String, problem: Problem },
    /// All replicas are ready, and the URLs answer.
    Ready { url: Option<String> },
    /// A re-org has removed the order. It may come back with another number.
    Reorganised { order: u64 },
    /// The wait has failed, but the lease has not ended.
    LeaseContinues { lease: u64 },
    /// The market does not let a provider close a lease whose workload has ended.
    NoCompletion { lease: u64 },
    /// An earlier deployment was interrupted and still holds funds.
    FoundUnfinished { deployment: Unfinished },
    /// An interrupted deployment continues.
    Resuming { order: u64 },
    /// One deployment could not be finished; the others are still tried.
    ResumeFailed { order: u64, error: Error },
    /// Another process works on a deployment.
    SkippedInProgress,
    /// The order of an interrupted deployment may still be mined.
    SkippedUnmined,
    /// No deployment was continued.
    NothingToResume,
    /// The lease runs on a machine that is not the provider's.
    OnLightNode { fizz: u32, provider: u32 },
    /// The provider got the stored manifest again.
    ManifestResent,
    /// An update has nothing to do.
    ManifestUnchanged { is_paused: bool },
    /// An update changes the price, and the locked funds by `difference`.
    PriceChanged { old: HourlyRate, new: HourlyRate, difference: Amount, is_refund: bool },
    /// What an escrow account lacks is deposited first.
    ToppingUp { wallet: u64, amount: Amount },
    /// The faucet has paid for gas.
    EtherGiven { account: Address },
    /// The program of a check is copied into a service.
    CopyingRunner,
    /// The service solves the puzzle of a check.
    Filling { asked: String },
    /// The cards of a service are measured in a check.
    MeasuringGpus,
    /// Files are copied; the total of a download is not known.
    Copying { bytes: u64, total: Option<u64> },
    /// A copy leaves out what an earlier attempt has transferred.
    CopyResumed { bytes: u64 },
    /// A connection to a forwarded port has failed; the others go on.
    ForwardFailed { port: u16, error: Error },
    /// The volumes of a lease that had ended before it was closed may still be at the provider.
    VolumesNotDeleted { lease: u64, error: Error },
    /// A lease is extended, but the added time may pay the provider's gas again.
    RateNotLowered { lease: u64, error: Error },
    /// After a new rate, the provider may no longer close the lease when its workload has ended.
    CompletionLost { lease: u64, error: Error },
    /// A secret that this provider has seen may go to another one, for the function's node with this number.
    SecretMoves { node: usize, provider: u32, why: String },
    /// The secrets of a function's node are lost, so it gets those of another node.
    SecretsLent,
    /// A followed stream or a copy has lost its provider.
    Reconnecting,
    /// A followed log ends with its lease.
    LeaseClosed { lease: u64, reason: Option<CloseReason> },
    /// One claim does not cover all eras of a provider.
    RewardsRemain { provider: u32 },
    /// Earnings of licenses cannot be delegated before a provider is chosen.
    EarningsWithoutProvider,
    /// One call of a proposal in words, before anything is signed.
    ProposedChange { change: String },
    /// A vote is in a block.
    Voted { votes: Spon },
    /// The status of a light node lacks its announced prices.
    AnnouncementUnreadable { reason: String },
    /// Another operation of the same key uses what this one needs.
    WaitingForTurn,
    /// Logs take many requests, and are cached as they are read.
    LongHistory,
    /// Blocks of `total` are read. Without a total, records of the contracts are searched.
    ReadingHistory { done: u64, total: Option<u64> },
    /// Only the newest logs were read for a list.
    OlderLogsSkipped { what: &'static str },
    /// The sum of a statement of rewards, before its history is read.
    Claimable { spon: Spon },
}

/// How to show an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Level {
    /// What the operation waits for now. It is repeated often, and replaces the one before.
    Waiting,
    /// A finished step.
    Done,
    /// Information.
    Note,
    /// Something may be wrong.
    Warning,
}

impl Event {
    /// How to show it.
    pub fn level(&self) -> Level {
        match self {
            Self::AskingPrices
            | Self::AskingReasons
            | Self::AskingStatus
            | Self::Ordering
            | Self::Bidding { .. }
            | Self::Matching { .. }
            | Self::Resolving
            | Self::Confirming { .. }
            | Self::SendingManifest
            | Self::DockerOutput { .. }
            | Self::ReadingImage
            | Self::SendingImage { .. }
            | Self::CopyingRunner
            | Self::Copying { .. }
            | Self::Filling { .. }
            | Self::MeasuringGpus
            | Self::WaitingForTurn
            | Self::ReadingHistory { .. }
            | Self::Starting { .. } => Level::Waiting,
            Self::Ordered { .. }
            | Self::Matched { .. }
            | Self::Confirmed { .. }
            | Self::Renewing { .. }
            | Self::ImageSent { .. }
            | Self::ManifestSent
            | Self::Ready { .. } => Level::Done,
            Self::ManifestWarning { .. }
            | Self::LocalImageUsed { .. }
            | Self::WholeFolderBuilt { .. }
            | Self::ImageRefused { .. }
            | Self::ImageNotUploaded { .. }
            | Self::NoEligibleProvider
            | Self::WaitingForRoom { .. }
            | Self::GpuChecksUnreadable { .. }
            | Self::ServiceBlocked { .. }
            | Self::Reorganised { .. }
            | Self::ResumeFailed { .. }
            | Self::SkippedUnmined
            | Self::NoCompletion { .. }
            | Self::ForwardFailed { .. }
            | Self::VolumesNotDeleted { .. }
            | Self::RateNotLowered { .. }
            | Self::RenewalsLackFunds { .. }
            | Self::RenewalEndsEarly { .. }
            | Self::RenewalNotReviewed { .. }
            | Self::RenewalKeepsRate { .. }
            | Self::SecretMoves { .. }
            | Self::SecretsLent
            | Self::CompletionLost { .. }
            | Self::RewardsRemain { .. }
            | Self::EarningsWithoutProvider
            | Self::AnnouncementUnreadable { .. } => Level::Warning,
            _ => Level::Note,
        }
    }
}

impl fmt::Display for Event {
    #[expect(clippy::too_many_lines, reason = "one sentence for each event")]
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ManifestWarning { file, finding } => write!(f, "{}", format_finding(file, finding)),
            Self::DefaultDuration => {
                write!(f, "the manifest names no duration: a day is taken; --duration changes it")
            }
            Self::PriceInterpreted { explanation } => write!(f, "{explanation}"),
            Self::PriceConverted { from, to } => write!(
                f,
                "{} {} an hour is taken as {} {}",
                from.rate.hourly(),
                from.symbol,
                to.rate.hourly(),
                to.symbol
            ),
            Self::PriceLowered { key, rate } => {
                write!(f, "the highest price is {rate}, to fit the limits and funds of spending key {key}")
            }
            Self::Renewing { lease, period_seconds, until, budget } => write!(
                f,
                "lease {lease} renews every {} until {}, for at most {budget} more",
                time::format_span((*period_seconds).into()),
                time::format_timestamp(until.saturating_mul(1_000))
            ),
            Self::RenewalsLackFunds { key, missing } => write!(
                f,
                "your account lacks {missing} for the renewals, so they will end early unless you run \
                 `iono spending-key deposit {key} {}`",
                missing.plain()
            ),
            Self::RenewalEndsEarly { lease, ends_at } => write!(
                f,
                "at its new price, the budget renews lease {lease} only until {}; `iono extend {lease} --renew` sets a \
                 new one",
                time::format_timestamp(ends_at.saturating_mul(1_000))
            ),
            Self::RenewalNotReviewed { lease, error } => write!(
                f,
                "if lease {lease} renews, its money may not last at the new price; see `iono status {lease}`: {error}"
            ),
            Self::RenewalKeepsRate { lease, error } => write!(
                f,
                "the rate of lease {lease} may still contain gas, which each renewal would pay again: {error}"
            ),
            Self::WaitingForRoom { seconds } => {
                let limit = time::format_span(*seconds);
                write!(f, "all providers that have such a machine are busy; waiting for up to {limit}")
            }
            Self::NoEligibleProvider => write!(f, "no registered provider can take this order now"),
            Self::GpuChecksUnreadable { error } => {
                write!(f, "cannot read the checks of GPUs, so cards that were found wrong may bid: {error}")
            }
            Self::EndCanBeMarked { lease, provider } => write!(
                f,
                "provider {provider} has ended lease {lease}; if its reason is false, `iono mark {lease}` keeps it out of \
                 your orders and tells other tenants"
            ),
            Self::ProvidersLeftOut { reasons } => f.write_str(&reasons.join("\n")),
            Self::ImageNotInspected { image, reason } => {
                write!(f, "cannot tell what {image} runs on: {reason}")
            }
            Self::BuildingImage { name } => write!(f, "building {name}"),
            Self::WholeFolderBuilt { folder } => write!(
                f,
                "the build copies all of `{folder}`, also any .env, .git and earlier outputs, and the provider \
                 can read the image; list these in a .dockerignore"
            ),
            Self::DockerOutput { line } => f.write_str(line),
            Self::ImagePulled { image } => {
                write!(f, "{image} is private: the provider gets its layers, and not your login")
            }
            Self::LocalImageUsed { image } => {
                write!(f, "{image} cannot be pulled, so the one in your Docker is uploaded")
            }
            Self::ImageRefused { reason, error } => {
                write!(f, "only a provider that has the image already can run it, since {reason}\n{error}")
            }
            Self::ImageNotUploaded { image, reason } => write!(
                f,
                "{image} runs only if the provider has it already: {reason}, and no provider in question takes \
                 uploads; `credentials` or --send-login gives it a login"
            ),
            Self::ReadingImage => write!(f, "reading the image from Docker"),
            Self::SendingImage { bytes, total } => {
                write!(f, "sending the image: {} of {}", format_bytes(*bytes), format_bytes(*total))
            }
            Self::ImageSent { sent_layers, layers, bytes } => {
                write!(f, "sent {sent_layers} of the image's {layers} layers ({})", format_bytes(*bytes))
            }
            Self::CopyingRunner => write!(f, "copying the program"),
            Self::Copying { bytes, total: None } => write!(f, "copied {}", format_bytes(*bytes)),
            Self::Copying { bytes, total: Some(total) } => {
                write!(f, "copied {} of {}", format_bytes(*bytes), format_bytes(*total))
            }
            Self::CopyResumed { bytes } => write!(f, "continuing after {}", format_bytes(*bytes)),
            Self::ForwardFailed { port, error } => write!(f, "port {port}: {error}"),
            Self::CompletionLost { lease, error } => write!(
                f,
                "lease {lease} no longer ends with its workload, so run `iono close {lease}` then: {error}"
            ),
            Self::SecretMoves { node, provider, why } => write!(
                f,
                "provider {provider} cannot take node {node}: {why}; another provider gets its secret, so revoke that \
                 and deploy a new one, unless you have done so"
            ),
            Self::SecretsLent => f.write_str(
                "the secrets of a node are lost, so it gets those of another; if nodes have their own, revoke them \
                 and deploy new ones",
            ),
            Self::RateNotLowered { lease, error } => write!(
                f,
                "lease {lease} is extended, but its rate may still contain gas, and the next extension asks again: {error}"
            ),
            Self::VolumesNotDeleted { lease, error } => {
                write!(f, "{error}; `iono close {lease}` tries it again")
            }
            Self::Filling { asked } => write!(f, "filling {asked}"),
            Self::MeasuringGpus => write!(f, "measuring the GPUs"),
            Self::AskingPrices => write!(f, "asking the providers for their prices"),
            Self::AskingReasons => write!(f, "asking the providers that did not bid"),
            Self::AskingStatus => write!(f, "asking the providers"),
            Self::OrderPriced { cost, rate, seconds } => write!(
                f,
                "costs at most {} ({rate} for {}), {} payer's fee and {} match fee: {} are reserved",
                cost.max_cost,
                time::format_span((*seconds).into()),
                cost.payer_fee,
                cost.match_fee,
                cost.reserve
            ),
            Self::Depositing { amount, wallet, reason } => write!(
                f,
                "deposits {amount} into {}: {reason}",
                wallet.map_or("a new escrow account".to_owned(), |wallet| format!("escrow account {wallet}"))
            ),
            Self::LargeDeposit { amount } => write!(
                f,
                "moves {amount} from your account into escrow; `iono withdraw all` returns what is not spent"
            ),
            Self::Mined { step, hash, block, gas } => {
                write!(f, "{step}: transaction {hash} is in block {block} and used {gas} gas")
            }
            Self::Ordering => write!(f, "ordering"),
            Self::Ordered { order, block, reserve } => {
                write!(f, "order {order} in block {block}: reserves {reserve} at most")
            }
            Self::Bidding { bids, close_block, head } => {
                write!(f, "{bids} bids, bidding until block {close_block} (now {head})")
            }
            Self::Matching { bids, ready_block, head } => {
                write!(f, "{bids} bids, waiting for the match from block {ready_block} on (now {head})")
            }
            Self::Resolving => write!(f, "no matchmaker decided: resolving the order"),
            Self::Matched { lease, provider } => write!(f, "lease {lease} goes to provider {provider}"),
            Self::Confirming { provider, seconds_left } => {
                write!(f, "waiting for provider {provider} to confirm ({seconds_left} s left)")
            }
            Self::Confirmed { provider } => write!(f, "provider {provider} confirmed: billing starts now"),
            Self::SendingManifest => write!(f, "sending the manifest"),
            Self::ManifestSent => write!(f, "the provider has the manifest"),
            Self::Starting { services } => write!(f, "{}", summary(services)),
            Self::ServiceBlocked { service, problem } => write!(f, "{}", describe_problem(service, problem)),
            Self::Ready { url: Some(url) } => write!(f, "{url} answers"),
            Self::Ready { url: None } => write!(f, "everything runs"),
            Self::Reorganised { order } => {
                write!(f, "the chain was re-organised: order {order} is not ours any more")
            }
            Self::LeaseContinues { lease } => write!(
                f,
                "lease {lease} goes on: `iono deploy --resume` continues, `iono close {lease}` ends it"
            ),
            Self::NoCompletion { lease } => write!(
                f,
                "on this market lease {lease} is billed also after its workload has ended, until `iono close {lease}`"
            ),
            Self::FoundUnfinished { deployment } => write!(f, "unfinished: {deployment}"),
            Self::Resuming { order } => write!(f, "continuing order {order}"),
            Self::ResumeFailed { order, error } => write!(f, "order {order}: {error}"),
            Self::SkippedInProgress => {
                write!(f, "another command is still working on a deployment, which is left to it")
            }
            Self::SkippedUnmined => {
                write!(f, "something was interrupted before it was in a block; look again later")
            }
            Self::NothingToResume => write!(f, "no deployment was interrupted"),
            Self::OnLightNode { fizz, provider } => write!(
                f,
                "light node {fizz} of provider {provider}: its owner can see what runs on it; keep secrets \
                 off it"
            ),
            Self::ManifestResent => write!(f, "the provider had lost the manifest: sent it again"),
            Self::ManifestUnchanged { is_paused } => {
                let lost = "; `iono send-manifest LEASE` sends it again if the provider lost it";
                let more = if *is_paused { lost } else { "" };
                write!(f, "the manifest is the one agreed on: nothing to update{more}")
            }
            Self::PriceChanged { old, new, difference, is_refund } => write!(
                f,
                "price: {old} → {new}; for the time left {difference} {}, before fees",
                if *is_refund { "become free" } else { "more are locked" }
            ),
            Self::ToppingUp { wallet, amount } => {
                write!(f, "escrow account {wallet} lacks {amount}: deposited first")
            }
            Self::EtherGiven { account } => write!(f, "gave {account} one ether for gas"),
            Self::RewardsRemain { provider } => {
                write!(f, "provider {provider} has more eras than one claim covers: claim again")
            }
            Self::EarningsWithoutProvider => write!(
                f,
                "80% of the licenses' earnings wait for a provider: `iono rewards delegate-to PROVIDER`"
            ),
            Self::ProposedChange { change } => write!(f, "the proposal is to {change}"),
            Self::Voted { votes } => write!(f, "you voted with {votes} SPON"),
            Self::AnnouncementUnreadable { reason } => {
                write!(f, "the announced prices are not shown: {reason}")
            }
            Self::WaitingForTurn => write!(f, "waiting for another transaction of this key"),
            Self::LongHistory => {
                write!(f, "reading the chain's history; if you interrupt this, the next command continues it")
            }
            Self::ReadingHistory { done, total: Some(total) } => write!(f, "read {done} of {total} blocks"),
            Self::ReadingHistory { done, total: None } => write!(f, "searched {done} records"),
            Self::OlderLogsSkipped { what } => {
                write!(
                    f,
                    "older {what} are left out, since the RPC gives few blocks at once; each run adds some"
                )
            }
            Self::Claimable { spon } => write!(f, "{spon} SPON can be claimed"),
            Self::Reconnecting => write!(f, "the provider is gone for the moment; waiting for it"),
            Self::LeaseClosed { lease, reason } => {
                write!(f, "lease {lease} is closed: {}", reason.map_or("unknown", CloseReason::describe))
            }
        }
    }
}

fn summary(services: &[ServiceStatus]) -> String {
    if services.is_empty() {
        return "waiting for the containers".to_owned();
    }
    let parts = services.iter().map(|service| {
        let exit = service.last_exit.as_ref().map(|exit| format!("ended before: {}", exit.reason));
        let why = service.problem.as_ref().map(|problem| problem.message.clone()).or(exit);
        let why = why.map(|why| format!(" ({why})")).unwrap_or_default();
        format!("{} {}/{}{why}", service.name, service.ready, service.desired)
    });
    parts.collect::<Vec<_>>().join(", ")
}
