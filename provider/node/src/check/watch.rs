//! The daemon repeats the checks of `provider check` that compare it with the registry and the DNS. It uses the record
//! that it follows anyway, so an idle provider makes no request to the chain for them.
//!
//! The "record" is this provider's entry in the registry. A "pin" is the hash of a TLS key; the registry has a present
//! and a next one, and tenants accept either.

use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy::primitives::{Address, B256};
use iono_bindings::ProviderRecord;
use iono_host::faults::Subject;
use iono_host::market::reader::ReadError;
use iono_host::node::HostNode;
use iono_identity::Pin;
use iono_tasks::Periodic;
use tokio_util::sync::CancellationToken;

use super::registry::{self, problem};
use super::{differences, names};

/// Interval of the comparisons, which only read memory.
const RECORD_INTERVAL: Duration = Duration::from_millis(250);
/// Wait before the pins are read again, while they do not fit or cannot be read.
const PIN_RETRY_DELAY: Duration = Duration::from_secs(3);
/// Interval of the requests to the DNS.
const NAMES_INTERVAL: Duration = Duration::from_secs(60);

/// Holds back bids until the record has been compared, and returns the task that goes on comparing.
pub fn start(
    node: Arc<HostNode>,
    hot_key: Address,
    pin: Pin,
    token: CancellationToken,
) -> impl Future<Output = ()> {
    node.faults.await_check(Subject::Record);
    node.change_view(|view| view.served_pin = pin.0);
    async move {
        let all = async {
            tokio::join!(watch_record(&node, hot_key), watch_names(&node), differences::watch(&node))
        };
        token.run_until_cancelled(Box::pin(all)).await;
    }
}

async fn watch_record(node: &HostNode, hot_key: Address) {
    let mut pins: Option<ComparedPins> = None;
    let mut rounds = Periodic::starting_now(RECORD_INTERVAL);
    while rounds.next().await {
        let view = node.view();
        let Some(record) = view.record else { continue };
        if !pins.as_ref().is_some_and(|pins| pins.is_current(&record, view.served_pin)) {
            match ComparedPins::read(node, &record, view.served_pin).await {
                Ok(compared) => pins = Some(compared),
                Err(error) => {
                    tracing::warn!(%error, "the registered pins cannot be read; trying again");
                    tokio::time::sleep(PIN_RETRY_DELAY).await;
                    continue;
                }
            }
        }
        let endpoint = problem(registry::endpoint(&node.config(), &record));
        node.faults.set(Subject::Record, endpoint.or_else(|| pins.as_ref()?.problem.clone()));
        node.faults.set(Subject::HotKey, problem(registry::hot_key(hot_key, &record)));
    }
}

/// The result of comparing the served TLS key with both pins of the registry.
struct ComparedPins {
    registered: B256,
    served: B256,
    problem: Option<String>,
    read_at: Instant,
}

impl ComparedPins {
    async fn read(node: &HostNode, record: &ProviderRecord, served: B256) -> Result<Self, ReadError> {
        let problem = if record.pin == served {
            None
        } else {
            // The followed block may be older than this daemon's own announcement.
            let (current, next) = node.reader.at_newest().await?.pins(node.host_id.provider).await?;
            problem(registry::pin(Pin(served), current, next))
        };
        Ok(Self { registered: record.pin, served, problem, read_at: Instant::now() })
    }

    /// Whether this comparison still holds. The registry drops a pin only when the pin in the record changes, so a good
    /// result holds until then. A next pin can be added without such a change, so a bad result expires.
    fn is_current(&self, record: &ProviderRecord, served: B256) -> bool {
        let may_be_repaired = self.problem.is_some() && self.read_at.elapsed() >= PIN_RETRY_DELAY;
        self.registered == record.pin && self.served == served && !may_be_repaired
    }
}

/// Reports a fault while the endpoint's name does not resolve. Running leases are billed on, since it may be this
/// machine's resolver that fails.
async fn watch_names(node: &HostNode) {
    let mut rounds = Periodic::starting_now(NAMES_INTERVAL);
    while rounds.next().await {
        node.faults.set(Subject::Names, problem(names::endpoint(&node.config()).await));
    }
}
