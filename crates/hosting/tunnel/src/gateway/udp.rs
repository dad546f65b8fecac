//! An exposed UDP port. All its visitors share one stream to the light node; each visitor is a flow in it.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::io::{AsyncWriteExt as _, split};
use tokio::net::UdpSocket;

use super::session::Session;
use crate::datagrams::{self, MAX_DATAGRAM, PREFIX_SIZE};
use crate::flows::FlowTable;
use crate::link::Frames;
use crate::traffic::Traffic;
use crate::wire::{EndReason, MAX_PAYLOAD};
use crate::{Limits, TunnelError};

/// Pause after a stream ended, before the next datagram opens another one.
const RETRY_DELAY: Duration = Duration::from_millis(200);
/// Datagrams are written in batches of up to about this many bytes.
const MAX_BATCH: usize = 64 * 1024;

/// Serves the port until the future is dropped. `open` is the encoded frame that opens the stream.
pub(super) async fn serve(session: Arc<Session>, socket: UdpSocket, open: Vec<u8>, limits: Arc<Limits>) {
    let flows = Mutex::new(FlowTable::new(
        limits.flows,
        limits.unanswered_flows,
        limits.flow_idle_timeout,
        Instant::now(),
    ));
    let mut buffer = vec![0; MAX_DATAGRAM];
    loop {
        // The first datagram opens the stream, so that an unused port needs no data connection.
        let (length, visitor) = receive(&socket, &mut buffer).await;
        let port = UdpPort { session: &session, socket: &socket, flows: &flows };
        if let Err(error) = port.forward(&open, &buffer[..length], visitor).await {
            tracing::debug!(%error, "datagrams are dropped: there is no stream to the light node");
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

/// Receives the next datagram. ICMP errors for earlier answers appear here as errors and are skipped, since each
/// concerns one visitor only.
async fn receive(socket: &UdpSocket, buffer: &mut [u8]) -> (usize, SocketAddr) {
    loop {
        match socket.recv_from(buffer).await {
            Ok(received) => return received,
            Err(error) => tracing::trace!(%error, "a visitor cannot be reached"),
        }
    }
}

struct UdpPort<'a> {
    session: &'a Session,
    socket: &'a UdpSocket,
    flows: &'a Mutex<FlowTable>,
}

impl UdpPort<'_> {
    /// Forwards datagrams until the stream ends, starting with `first`.
    async fn forward(&self, open: &[u8], first: &[u8], visitor: SocketAddr) -> Result<(), TunnelError> {
        let mut connection = self.session.acquire_connection().await?;
        let traffic = self.session.traffic();
        let link = connection.link()?;
        let mut frames = std::mem::take(&mut link.frames);
        // Both directions run concurrently, so that a blocked write never stops reading.
        let (mut reader, mut writer) = split(&mut link.tls);
        let outgoing = async {
            let mut batch = open.to_vec();
            self.append_frame(first, visitor, &traffic, &mut batch);
            let mut buffer = vec![0; MAX_DATAGRAM];
            loop {
                writer.write_all(&batch).await?;
                writer.flush().await?;
                batch.clear();
                let (length, visitor) = receive(self.socket, &mut buffer).await;
                self.append_frame(&buffer[..length], visitor, &traffic, &mut batch);
                while batch.len() < MAX_BATCH
                    && let Ok((length, visitor)) = self.socket.try_recv_from(&mut buffer)
                {
                    self.append_frame(&buffer[..length], visitor, &traffic, &mut batch);
                }
            }
        };
        let incoming = async { self.forward_answers(&mut frames, &mut reader, &traffic).await };
        tokio::select! {
            ended = outgoing => ended,
            ended = incoming => ended,
        }
    }

    fn append_frame(&self, datagram: &[u8], visitor: SocketAddr, traffic: &Traffic, batch: &mut Vec<u8>) {
        let flow = self.flows.lock().flow_for(visitor, Instant::now());
        if let Some(prefix) = flow.and_then(|flow| datagrams::prefix(flow, datagram.len())) {
            batch.reserve(PREFIX_SIZE + datagram.len());
            batch.extend_from_slice(&prefix);
            batch.extend_from_slice(datagram);
            traffic.count_sent(datagram.len());
        }
    }

    /// Sends the light node's answers to their visitors.
    async fn forward_answers(
        &self,
        frames: &mut Frames,
        reader: &mut (impl tokio::io::AsyncRead + Unpin),
        traffic: &Traffic,
    ) -> Result<(), TunnelError> {
        loop {
            let (kind, payload) = frames.next(reader, MAX_PAYLOAD).await?;
            if EndReason::is_late(kind, &payload) {
                continue;
            }
            let (flow, datagram) = datagrams::decode(kind, &payload)?;
            traffic.count_received(datagram.len());
            let visitor = self.flows.lock().mark_answered(flow, Instant::now());
            if let Some(visitor) = visitor {
                // Not awaited: when the socket's buffer is full the datagram is dropped, as UDP allows.
                drop(self.socket.try_send_to(datagram, visitor));
            }
        }
    }
}
