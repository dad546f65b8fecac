//! Generates constant HTTP load, to show that no request fails during a change.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

/// A gateway waits three times as long as its slowest answer before it takes a replica for hanging. On a busy machine an
/// answer can take seconds, and a visitor must not give up before the gateway has tried another replica.
const REQUEST_TIMEOUT: Duration = Duration::from_mins(1);

/// Sends requests to a URL until it is stopped, counts them and records failures.
pub struct LoadGenerator {
    stop: Arc<AtomicBool>,
    requests: Arc<AtomicU64>,
    failures: Arc<Mutex<Vec<String>>>,
    tasks: Vec<tokio::task::JoinHandle<()>>,
}

impl LoadGenerator {
    /// Starts four parallel clients.
    ///
    /// # Errors
    /// When no HTTP client can be made.
    pub fn start(url: &str) -> Result<Self> {
        let mut generator = Self {
            stop: Arc::default(),
            requests: Arc::default(),
            failures: Arc::default(),
            tasks: Vec::new(),
        };
        let start = Instant::now();
        for _ in 0..4 {
            let client = crate::http::client()?;
            let (url, stop) = (url.to_owned(), generator.stop.clone());
            let (requests, failures) = (generator.requests.clone(), generator.failures.clone());
            generator.tasks.push(tokio::spawn(async move {
                while !stop.load(Ordering::Relaxed) {
                    let sent = start.elapsed();
                    if let Err(reason) = send_request(&client, &url).await {
                        let text = format!("sent at {sent:?}, lost at {:?}: {reason}", start.elapsed());
                        failures.lock().unwrap_or_else(PoisonError::into_inner).push(text);
                    }
                    requests.fetch_add(1, Ordering::Relaxed);
                    tokio::time::sleep(Duration::from_millis(5)).await;
                }
            }));
        }
        Ok(generator)
    }

    /// Number of requests, and the reason of each failure.
    pub async fn stop(self) -> (u64, Vec<String>) {
        self.stop.store(true, Ordering::Relaxed);
        for task in self.tasks {
            let _ = task.await;
        }
        let failures = std::mem::take(&mut *self.failures.lock().unwrap_or_else(PoisonError::into_inner));
        (self.requests.load(Ordering::Relaxed), failures)
    }
}

async fn send_request(client: &reqwest::Client, url: &str) -> Result<()> {
    let answer = client.get(url).timeout(REQUEST_TIMEOUT).send().await?;
    let status = answer.status();
    let body = answer.text().await?;
    ensure!(status == 200, "{status}: {body}");
    Ok(())
}
