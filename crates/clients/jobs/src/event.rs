//! Progress of a job.

use std::fmt;
use std::path::PathBuf;

use iono_client::{Amount, Error, HourlyRate, Level};

use crate::journal::TaskResult;

/// Gets a job's progress, and the output of its command.
pub trait Observer: Send + Sync {
    /// A step. It must not block.
    fn event(&self, event: JobEvent);

    /// What the command of a job without an array wrote on the node with this rank.
    fn output(&self, rank: u32, stream: Stream, bytes: &[u8]);
}

/// Where a command wrote.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stream {
    /// Standard output.
    Stdout,
    /// Standard error.
    Stderr,
}

/// A step of a job; `Display` gives a sentence for people.
#[derive(Debug, Clone)]
#[non_exhaustive]
#[expect(missing_docs, reason = "each variant's text covers its fields")]
pub enum JobEvent {
    Quoted { job: String, max_rate: HourlyRate, budget: Option<Amount> },
    LeaseReady { lease: u64, provider: u32, rate: HourlyRate },
    Forwarding { local_port: u16, remote_port: u16 },
    NotForwarded { remote_port: u16, error: Error },
    NotRented { error: Error },
    NotExtended { lease: u64, why: String },
    Reconnecting { lease: u64 },
    Progress { done: usize, failed: usize, total: usize, leases: usize },
    TaskFailed { result: TaskResult, is_retried: bool, log: Option<PathBuf> },
    Differs { task: u32, providers: [u32; 2] },
    NoOutputs { folder: String },
    LeftOut { name: String },
    NotCopied { why: String },
}

impl JobEvent {
    /// How to show it.
    pub fn level(&self) -> Level {
        match self {
            Self::Progress { .. } => Level::Waiting,
            Self::LeaseReady { .. } => Level::Done,
            Self::Quoted { .. } | Self::Forwarding { .. } | Self::Reconnecting { .. } => Level::Note,
            _ => Level::Warning,
        }
    }
}

impl fmt::Display for JobEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Quoted { job, max_rate, budget } => {
                write!(f, "job {job}: a lease costs at most {max_rate} and fees")?;
                budget.as_ref().map_or(Ok(()), |budget| write!(f, "; the budget is {budget}"))
            }
            Self::LeaseReady { lease, provider, rate } => {
                write!(f, "lease {lease} runs at provider {provider} for {rate}")
            }
            Self::Forwarding { local_port, remote_port } => {
                write!(f, "localhost:{local_port} leads to port {remote_port}")
            }
            Self::NotForwarded { remote_port, error } => {
                write!(f, "port {remote_port} is not forwarded: {error}")
            }
            Self::NotRented { error } => write!(f, "a lease did not start: {error}"),
            Self::NotExtended { lease, why } => write!(f, "lease {lease} is not extended: {why}"),
            Self::Reconnecting { lease } => {
                write!(f, "the connection to lease {lease} broke; connecting again")
            }
            Self::Progress { done, failed, total, leases } => {
                write!(f, "{done} of {total} tasks done, {failed} failed, {leases} leases")
            }
            Self::TaskFailed { result, is_retried, log } => {
                write!(f, "{result}{}", if *is_retried { "; it is tried again" } else { "" })?;
                log.as_ref().map_or(Ok(()), |log| write!(f, "; its log is {}", log.display()))
            }
            Self::Differs { task, providers: [first, second] } => {
                write!(f, "task {task} has other results at provider {second} than at provider {first}")
            }
            Self::NoOutputs { folder } => write!(f, "the command wrote nothing into {folder}"),
            Self::NotCopied { why } => write!(f, "left out: {why}"),
            Self::LeftOut { name } => {
                write!(
                    f,
                    "left out {name}: it is a device, it leads out of the outputs, or a folder is in its place"
                )
            }
        }
    }
}
