//! The logs of all replicas of a service, and that of a controller in the background.

use std::collections::BTreeSet;
use std::io::SeekFrom;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::{BoxStream, SelectAll};
use iono_client::lease::{LogLine, LogQuery};
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_tasks::Periodic;
use schemars::JsonSchema;
use serde::Serialize;
use tokio::io::{AsyncReadExt as _, AsyncSeekExt as _};

use crate::folder::Folder;
use crate::groups;
use crate::orders::Stage;
use crate::service_key::ServiceKey;

/// How often a followed log looks for new replicas.
const REPLICAS_INTERVAL: Duration = Duration::from_secs(10);
/// How often a followed file is read.
const FILE_INTERVAL: Duration = Duration::from_millis(500);
/// The most that is read of a controller's log at one time, from its end.
const MAX_READ_BYTES: u64 = 1 << 20;

/// A line that a container of a replica has written.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ReplicaLine {
    /// The replica's lease.
    pub lease: u64,
    /// The log line with its origin in the lease.
    #[serde(flatten)]
    pub line: LogLine,
}

type Lines = BoxStream<'static, (u64, Result<LogLine>)>;

impl ServiceKey {
    /// Passes on the lines of all replicas. A followed log also gets those of later replicas, and does not end. A replica
    /// whose log cannot be read is reported, and does not stop the others. It is an error if no log can be read.
    pub async fn read_logs(
        &self,
        query: &LogQuery,
        mut on_line: impl FnMut(ReplicaLine) -> Result<()>,
        on_failure: impl Fn(u64, Error),
    ) -> Result<()> {
        let mut opened = BTreeSet::new();
        let mut lines = SelectAll::from_iter(self.open_new_logs(query, &mut opened).await?);
        let mut failed = BTreeSet::new();
        let mut searches = tokio::time::interval(REPLICAS_INTERVAL);
        loop {
            tokio::select! {
                Some((lease, line)) = lines.next() => match line {
                    Ok(line) => on_line(ReplicaLine { lease, line })?,
                    Err(error) => {
                        failed.insert(lease);
                        on_failure(lease, error);
                    }
                },
                _ = searches.tick(), if query.follow => {
                    // The open logs go on while the chain is away.
                    lines.extend(self.open_new_logs(query, &mut opened).await.unwrap_or_default());
                }
                else => break,
            }
        }
        if !failed.is_empty() && failed == opened {
            let hint = format!("`iono service status {}` shows how the replicas are doing", self.name);
            return Err(Error::new(ErrorKind::Provider, "no replica's log can be read").hint(hint));
        }
        Ok(())
    }

    async fn open_new_logs(&self, query: &LogQuery, opened: &mut BTreeSet<u64>) -> Result<Vec<Lines>> {
        let mut logs = Vec::new();
        for order in self.open_orders(groups::replicas(&self.name)).await? {
            if matches!(order.stage, Stage::Running(_)) && opened.insert(order.id.0) {
                logs.push(self.log_of(order.id.0, query.clone()));
            }
        }
        Ok(logs)
    }

    fn log_of(&self, id: u64, query: LogQuery) -> Lines {
        let lease = self.client.lease(id);
        let open = async move {
            let lines = if query.follow { lease.follow_logs(&query).await } else { lease.logs(&query).await };
            lines.unwrap_or_else(|error| futures::stream::iter([Err(error)]).boxed())
        };
        futures::stream::once(open).flatten().map(move |line| (id, line)).boxed()
    }
}

impl Folder {
    /// Passes on the last lines of the controller's log, and then the new ones if it is followed.
    pub async fn read_log(
        &self,
        tail: Option<u32>,
        follow: bool,
        mut on_line: impl FnMut(&str) -> Result<()>,
    ) -> Result<()> {
        let failure = format!("cannot read {}", self.log_file().display());
        let hint =
            "only a controller that `iono service up` has started here writes it; systemd has its journal";
        let mut file =
            tokio::fs::File::open(self.log_file()).await.or_hint(ErrorKind::NotFound, &failure, hint)?;
        let size = file.metadata().await.or_fail(ErrorKind::Setup, &failure)?.len();
        file.seek(SeekFrom::Start(size.saturating_sub(MAX_READ_BYTES)))
            .await
            .or_fail(ErrorKind::Setup, &failure)?;

        let mut wanted_lines = tail.map_or(usize::MAX, |tail| tail as usize);
        let mut rounds = Periodic::starting_now(FILE_INTERVAL);
        while rounds.next().await {
            let mut bytes = Vec::new();
            (&mut file)
                .take(MAX_READ_BYTES)
                .read_to_end(&mut bytes)
                .await
                .or_fail(ErrorKind::Setup, &failure)?;
            let text = String::from_utf8_lossy(&bytes);
            let skipped_lines = text.lines().count().saturating_sub(wanted_lines);
            text.lines().skip(skipped_lines).try_for_each(&mut on_line)?;
            if !follow {
                break;
            }
            wanted_lines = usize::MAX;
        }
        Ok(())
    }
}
