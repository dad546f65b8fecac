//! Bodies of requests and responses. Ids are numbers, rates and amounts are decimal strings, hashes and bytes are
//! 0x-hex. Field names contain the unit.

mod accesses;
mod blobs;
mod challenge;
mod earnings;
mod gpu_check;
mod manifest;
mod network;
mod notice;
mod provider;
mod quote;
mod round;
mod stats;
mod status;
mod stream;
mod transfer;
mod volumes;

pub use accesses::{AccessEntry, LeaseAccesses};
pub use blobs::{BlobState, BlobStates, BlobUpload};
pub use challenge::{
    AnswerRequest, ChallengeState, ChallengeStatus, Heartbeat, HeartbeatRequest, LEASE_FIRST,
    MAX_SEAT_TRANSFER, MAX_TRANSFER, SecretReceipt, SecretRequest, SignedAnswer, TransferQuery,
    TransferReceipt,
};
pub use earnings::{DayOfEarnings, ProfitAndLoss, ProviderEarnings};
pub use gpu_check::{GpuCard, GpuCheckState, GpuCheckStatus, GpuOpeningRequest, GpuWork, GpuWorkRequest};
pub use manifest::{ManifestReceipt, SALT_HEADER, SaltedManifest};
pub use network::{NetworkPeer, NetworkRequest, NetworkStatus, ReplicaAddress};
pub use notice::Notice;
pub use provider::{
    BidAnswer, BidDecision, Capacity, GpuCount, Hosting, NoBidReason, PriceList, ProviderInfo,
};
pub use quote::{QuoteRequest, RestartRequest, SignedQuote};
pub use round::{OpenRound, PartProof};
pub use stats::{DiskStats, GpuStats, LeaseStats, LimitHit, ReplicaStats};
pub use status::{
    CrashWarning, LastExit, LeaseStatus, MoneyWarning, PausedReason, PortStatus, Problem, ReplicaState,
    ReplicaStatus, ServiceStatus,
};
pub use stream::{EventQuery, FilePath, LeaseEvent, LogLine, LogQuery, OutputKind};
pub use transfer::{DownloadRequest, FileUpload, ReplicaPort, UploadState};
pub use volumes::{RESTORE_VARIABLE, RESTORED_BY_CONTROLLER, ReplicaVolume, restore_source};
