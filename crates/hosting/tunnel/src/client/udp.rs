//! The client's end of an exposed UDP port. Each flow has a socket of its own, so the service sees one address per
//! visitor.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::io::{AsyncWriteExt as _, split};
use tokio::net::UdpSocket;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};

use crate::datagrams::{self, MAX_DATAGRAM, PREFIX_SIZE};
use crate::link::Link;
use crate::traffic::Traffic;
use crate::wire::MAX_PAYLOAD;
use crate::{Limits, TunnelError};

/// Answers of all flows that may wait to be written. More are dropped, as UDP allows.
const MAX_QUEUED_ANSWERS: usize = 64;

/// The socket that carries one visitor's datagrams to the service.
struct Flow {
    socket: UdpSocket,
    /// When a datagram was last sent or received.
    last_used: Mutex<Instant>,
}

impl Flow {
    async fn open(target: SocketAddr) -> std::io::Result<Self> {
        let socket = iono_net::connect_udp(target).await?;
        Ok(Self { socket, last_used: Mutex::new(Instant::now()) })
    }

    fn touch(&self) {
        *self.last_used.lock() = Instant::now();
    }

    fn last_used(&self) -> Instant {
        *self.last_used.lock()
    }
}

/// Forwards datagrams until the stream ends. The data connection cannot be used again after that.
pub(super) async fn forward(
    link: &mut Link,
    target: SocketAddr,
    traffic: &Traffic,
    limits: &Limits,
) -> Result<(), TunnelError> {
    let mut frames = std::mem::take(&mut link.frames);
    let (mut reader, mut writer) = split(&mut link.tls);
    let (answers, mut outbox) = mpsc::channel::<(u32, Vec<u8>)>(MAX_QUEUED_ANSWERS);
    let mut flows: HashMap<u32, Arc<Flow>> = HashMap::new();
    let mut tasks: JoinSet<u32> = JoinSet::new();
    let incoming = async {
        loop {
            let (kind, payload) = tokio::select! {
                frame = frames.next(&mut reader, MAX_PAYLOAD) => frame?,
                Some(ended) = tasks.join_next() => {
                    if let Ok(flow_id) = ended {
                        flows.remove(&flow_id);
                    }
                    continue;
                }
            };
            let (flow_id, datagram) = datagrams::decode(kind, &payload)?;
            traffic.count_received(datagram.len());
            let flow = match flows.get(&flow_id) {
                Some(flow) => Arc::clone(flow),
                None if flows.len() >= limits.flows => continue,
                None => {
                    let flow = Arc::new(Flow::open(target).await?);
                    flows.insert(flow_id, Arc::clone(&flow));
                    tasks.spawn(queue_answers(
                        flow_id,
                        Arc::clone(&flow),
                        answers.clone(),
                        limits.flow_idle_timeout,
                    ));
                    flow
                }
            };
            // An error does not end the flow: the service may still be starting.
            drop(flow.socket.try_send(datagram));
            flow.touch();
        }
    };
    let outgoing = async {
        while let Some((flow_id, datagram)) = outbox.recv().await {
            let Some(prefix) = datagrams::prefix(flow_id, datagram.len() - PREFIX_SIZE) else { continue };
            let mut frame = datagram;
            frame[..PREFIX_SIZE].copy_from_slice(&prefix);
            writer.write_all(&frame).await?;
            if outbox.is_empty() {
                writer.flush().await?;
            }
            traffic.count_sent(frame.len() - PREFIX_SIZE);
        }
        Ok(())
    };
    tokio::select! {
        ended = incoming => ended,
        ended = outgoing => ended,
    }
}

/// Queues the service's answers of one flow, each with room for its prefix, until the flow was idle for too long.
async fn queue_answers(
    flow_id: u32,
    flow: Arc<Flow>,
    answers: mpsc::Sender<(u32, Vec<u8>)>,
    idle: Duration,
) -> u32 {
    loop {
        let silent = flow.last_used() + idle;
        match timeout_at(silent, flow.socket.readable()).await {
            Ok(Ok(())) => flow.touch(),
            // The visitor has sent something in the meantime.
            Err(_) if flow.last_used() + idle > silent => continue,
            Ok(Err(_)) | Err(_) => return flow_id,
        }
        // Allocated only when there is something to read, so that idle flows cost no memory.
        let mut buffer = vec![0; MAX_DATAGRAM + PREFIX_SIZE];
        while let Ok(length) = flow.socket.try_recv(&mut buffer[PREFIX_SIZE..]) {
            let answer = (flow_id, buffer[..PREFIX_SIZE + length].to_vec());
            if let Err(mpsc::error::TrySendError::Closed(_)) = answers.try_send(answer) {
                return flow_id;
            }
        }
    }
}
