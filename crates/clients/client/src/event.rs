//! Progress of operations.

mod account;
mod brief;
mod details;
mod sentence;

use std::path::PathBuf;
use std::time::Duration;

use alloy::primitives::{Address, B256};
use iono_error::Error;
use iono_lease_api::{Problem, ServiceStatus};
use iono_manifest::Diagnostic;
use iono_primitives::CloseReason;
use iono_reader::amount::{Amount, HourlyRate};
use iono_reader::spon::Spon;
use iono_reader::whole_price::WholePrice;
use schemars::JsonSchema;
use serde::Serialize;

pub use self::details::{OrderCost, Unfinished};
pub(crate) use self::details::{describe_problem, format_finding};

/// What happens while an operation runs. It is displayed as a sentence with all details; [`Event::brief`] leaves them
/// out.
#[derive(Debug, Clone)]
#[non_exhaustive]
#[expect(missing_docs, reason = "each variant's text covers its fields")]
pub enum Event {
    /// A line of the manifest is ignored or looks like a mistake.
    ManifestWarning { file: PathBuf, finding: Diagnostic },
    /// The provider, or each one in question, lacks a feature that a Compose file needs to work as it does in Docker.
    DiffersFromCompose { difference: String },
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
    /// Somebody raised a lease's rate while its extension was on its way, which has locked this much.
    RateRaisedMeanwhile { lease: u64, locked: Amount },
    /// A lease has a higher rate, and it is unknown whether that shortens a renewal.
    RenewalNotReviewed { lease: u64, error: Error },
    /// A lease will renew at a rate that could not be lowered. A rate spreads the provider's gas over the ordered time,
    /// so the renewals may pay that gas many times.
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
    /// The most that is about to be spent, with gas. `scope` says for what, such as `2h at 0.5 DUSD/h`.
    CostAnnounced { price: Box<WholePrice>, scope: String },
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
    /// An order got no bid for a reason that may pass, and another one takes its place.
    OrderingAgain { order: u64, reason: String },
    /// The order goes to a provider that has its images, and so saves about this time of rent.
    ImagesReady { provider: u32, time_saved: Duration },
    /// All known room is taken by the keeper's own direct orders, and the next order waits until they are decided.
    WaitingForOwnOrders,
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
    /// A re-org has brought back a void order that was placed again, and the keeper has ended it.
    OrderRevived { order: u64 },
    /// The keeper could not make sure that a void order, which it has placed again, is still void.
    VoidOrderInDoubt { error: Error },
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
    /// A key without ether is about to give its account the code with which a paymaster can pay its gas.
    Delegating { account: Address },
    /// A key that pays gas in a token has only enough for a few more operations.
    GasRunsLow { account: Address, held: Amount },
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
    /// A lease is extended, but its rate could not be lowered. A rate spreads the provider's gas over the ordered time,
    /// so the added time may pay that gas again.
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
    /// The operation waits for a lock that another operation of the same key holds.
    WaitingForTurn,
    /// Logs take many requests, and are cached as they are read.
    LongHistory,
    /// `done` of `total` blocks are read. Without a total, a contract's records are searched, and `done` is the last
    /// id.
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
    /// How to show the event.
    pub fn level(&self) -> Level {
        match self {
            Self::AskingPrices
            | Self::AskingReasons
            | Self::AskingStatus
            | Self::Ordering
            | Self::Bidding { .. }
            | Self::Matching { .. }
            | Self::WaitingForOwnOrders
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
            | Self::DiffersFromCompose { .. }
            | Self::LocalImageUsed { .. }
            | Self::WholeFolderBuilt { .. }
            | Self::ImageRefused { .. }
            | Self::ImageNotUploaded { .. }
            | Self::NoEligibleProvider
            | Self::GasRunsLow { .. }
            | Self::WaitingForRoom { .. }
            | Self::GpuChecksUnreadable { .. }
            | Self::ServiceBlocked { .. }
            | Self::Reorganised { .. }
            | Self::OrderRevived { .. }
            | Self::VoidOrderInDoubt { .. }
            | Self::ResumeFailed { .. }
            | Self::SkippedUnmined
            | Self::NoCompletion { .. }
            | Self::ForwardFailed { .. }
            | Self::VolumesNotDeleted { .. }
            | Self::RateNotLowered { .. }
            | Self::RenewalsLackFunds { .. }
            | Self::RenewalEndsEarly { .. }
            | Self::RateRaisedMeanwhile { .. }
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
