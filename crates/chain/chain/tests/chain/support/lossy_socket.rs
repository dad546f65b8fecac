//! A WebSocket in front of a chain that can lose its notifications without a sign, as those of RPC services do.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use futures::{SinkExt as _, StreamExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{JoinHandle, JoinSet};
use tokio_tungstenite::tungstenite::Error;

/// All its connections end when it is dropped.
pub(crate) struct LossySocket {
    pub(crate) url: String,
    notifications: Arc<Notifications>,
    task: JoinHandle<()>,
}

#[derive(Default)]
struct Notifications {
    are_lost: AtomicBool,
    count: AtomicUsize,
}

impl LossySocket {
    pub(crate) async fn to(target: String) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("ws://{}", listener.local_addr().unwrap());
        let notifications = Arc::new(Notifications::default());
        let shared = Arc::clone(&notifications);
        let task = tokio::spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((client, _)) = listener.accept().await {
                connections.spawn(forward(client, target.clone(), Arc::clone(&shared)));
            }
        });
        Self { url, notifications, task }
    }

    pub(crate) fn lose_notifications(&self) {
        self.notifications.are_lost.store(true, Ordering::SeqCst);
    }

    /// The number of notifications that the chain has sent, lost ones included.
    pub(crate) fn notification_count(&self) -> usize {
        self.notifications.count.load(Ordering::SeqCst)
    }
}

impl Drop for LossySocket {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn forward(client: TcpStream, target: String, notifications: Arc<Notifications>) -> Result<(), Error> {
    let mut client = tokio_tungstenite::accept_async(client).await?;
    let (mut chain, _) = tokio_tungstenite::connect_async(target).await?;
    loop {
        tokio::select! {
            request = client.next() => {
                let Some(request) = request else { return Ok(()) };
                chain.send(request?).await?;
            }
            message = chain.next() => {
                let Some(message) = message.transpose()? else { return Ok(()) };
                let is_notification = message.to_text().is_ok_and(|text| text.contains("eth_subscription"));
                notifications.count.fetch_add(is_notification.into(), Ordering::SeqCst);
                if !is_notification || !notifications.are_lost.load(Ordering::SeqCst) {
                    client.send(message).await?;
                }
            }
        }
    }
}
