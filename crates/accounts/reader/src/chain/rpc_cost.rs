//! Measures what reads take of an RPC plan, so that a program which repeats them can stay within a free one.

use std::cell::Cell;
use std::time::Duration;

/// The units that an idle program may use. This is 13 million a month, so that the program stays within half of the 30
/// million of Alchemy's free plan. The other 2 million of that half are for the requests that a connection adds by
/// itself: retries, and those for the newest block's number.
const IDLE_UNITS_PER_SECOND: u64 = 5;

tokio::task_local! {
    static USED_UNITS: Cell<u64>;
}

/// The price of some requests in Alchemy's compute units. Other services weigh the methods similarly.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RpcCost {
    units: u64,
}

impl RpcCost {
    /// Runs `work`, and adds up the requests of all clients in it. Those of tasks that it spawns are not counted.
    pub async fn measure<T>(work: impl Future<Output = T>) -> (T, Self) {
        let measured = async {
            let output = work.await;
            (output, Self { units: USED_UNITS.with(Cell::get) })
        };
        USED_UNITS.scope(Cell::new(0), measured).await
    }

    /// The shortest pause with which an idle program can repeat these requests for ever.
    #[must_use]
    pub fn affordable_pause(self) -> Duration {
        Duration::from_secs(self.units.div_ceil(IDLE_UNITS_PER_SECOND))
    }
}

/// Adds a request to the measurement of this task, if it has one.
pub(super) fn count(method: &str) {
    let _ = USED_UNITS.try_with(|used| used.set(used.get() + units_of(method)));
}

fn units_of(method: &str) -> u64 {
    match method {
        "eth_getLogs" => 60,
        "eth_call" => 26,
        "eth_blockNumber" => 10,
        _ => 20,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_measurement_has_only_the_requests_of_its_own_work() {
        let request = async |method| {
            tokio::task::yield_now().await;
            count(method);
        };
        let two_calls = async { tokio::join!(request("eth_call"), request("eth_call")) };
        let ((_, calls), ((), logs), ()) = tokio::join!(
            RpcCost::measure(two_calls),
            RpcCost::measure(request("eth_getLogs")),
            request("eth_getBalance")
        );
        assert_eq!(calls.affordable_pause(), Duration::from_secs(11));
        assert_eq!(logs.affordable_pause(), Duration::from_secs(12));
    }
}
