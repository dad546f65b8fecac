//! Answers the requests of one connection.

use std::io::{self, BufRead, Read as _, Write};
use std::time::Duration;

use super::card::Card;
use super::{ProveError, Prover};
use crate::protocol::{Reply, Request};
use crate::{PHASE_TIME, Puzzle, VERSION};

/// Bytes of a request at most.
const MAX_REQUEST: u64 = 1_024;

#[derive(Default)]
struct Connection {
    card: Option<u32>,
    prover: Option<Prover>,
}

/// Answers requests of a [`crate::client::RemoteCard`] until there are no more, or one cannot be read.
///
/// # Errors
/// When the connection fails.
pub fn serve(mut requests: impl BufRead, mut replies: impl Write) -> io::Result<()> {
    let mut connection = Connection::default();
    loop {
        let mut line = Vec::new();
        if requests.by_ref().take(MAX_REQUEST).read_until(b'\n', &mut line)? == 0 {
            return Ok(());
        }
        let request = serde_json::from_slice(&line);
        let is_understood = request.is_ok();
        let reply = match request {
            Ok(request) => connection.reply(request).unwrap_or_else(|error| Reply::Error(error.to_string())),
            Err(error) => Reply::Error(format!("a request is one line of JSON of this version: {error}")),
        };
        let mut text = serde_json::to_vec(&reply)?;
        text.push(b'\n');
        replies.write_all(&text)?;
        replies.flush()?;
        if !is_understood {
            return Ok(());
        }
    }
}

impl Connection {
    fn reply(&mut self, request: Request) -> Result<Reply, ProveError> {
        Ok(match request {
            Request::Select { version, .. } if version != VERSION => Reply::Error(format!(
                "`slark-gpu-runner` has puzzles of version {VERSION}, not {version}: install it from the same release"
            )),
            Request::Select { card, .. } => {
                let info = Card::find(card)?.info;
                self.card = Some(card);
                Reply::Card(info)
            }
            Request::Fill { seed, card, card_memory_mib } => {
                let device = self.card.ok_or(ProveError::TooEarly("select a card"))?;
                // The old prover is dropped first, since the new one needs the card's memory.
                self.prover = None;
                self.prover = Some(Prover::fill(device, Puzzle::of_card(seed.0, card, card_memory_mib))?);
                Reply::Filled
            }
            Request::Work { phase, nonce, millis } => {
                let time = Duration::from_millis(millis.into()).min(PHASE_TIME);
                Reply::Commitment(self.prover()?.work(phase, nonce.0, time)?)
            }
            Request::Open { nonce } => Reply::Opening(self.prover()?.open(nonce.0)?),
        })
    }

    fn prover(&mut self) -> Result<&mut Prover, ProveError> {
        self.prover.as_mut().ok_or(ProveError::TooEarly("fill the memory"))
    }
}
