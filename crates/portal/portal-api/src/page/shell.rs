//! A shell for the page, over a WebSocket. Binary messages are input and output. The page sends the size of its
//! terminal as text, and the last message is text as well: how the shell ended.

use std::sync::Arc;

use alloy::primitives::Address;
use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::extract::{Path, Query, State};
use axum::response::Response;
use futures::{SinkExt as _, StreamExt as _};
use iono_client::{Error, Result};
use iono_lease_api::{ShellInput, ShellOutput, ShellRequest, ShellSession, TtySize};
use serde::Deserialize;
use serde_json::json;

use super::portal::Portal;

/// The protocol that the page asks for, beside the one that carries its session.
const PROTOCOL: &str = "ionosphere-shell";

/// The parameters of a shell. A browser cannot send headers with a WebSocket, so the account is among them.
#[derive(Deserialize)]
pub(super) struct Wanted {
    account: Address,
    service: String,
    rows: u16,
    columns: u16,
}

/// Opens a shell in a lease over a WebSocket. Failures go to the page as the last message, because a browser does not
/// show why a WebSocket was refused.
pub(super) async fn open(
    State(portal): State<Arc<Portal>>,
    Path(lease): Path<u64>,
    Query(wanted): Query<Wanted>,
    upgrade: WebSocketUpgrade,
) -> Response {
    upgrade.protocols([PROTOCOL]).on_upgrade(async move |mut socket| {
        match start(&portal, lease, wanted).await {
            Ok(session) => forward(socket, session).await,
            Err(failure) => {
                let _ = socket.send(end(&failure.message)).await;
            }
        }
    })
}

async fn start(portal: &Portal, lease: u64, wanted: Wanted) -> Result<ShellSession<Error>> {
    let client = portal.tenant(wanted.account).await?;
    let tty = Some(TtySize { rows: wanted.rows, columns: wanted.columns });
    let request =
        ShellRequest { service: wanted.service, replica: None, command: vec!["/bin/sh".to_owned()], tty };
    client.lease(lease).shell(&request).await
}

fn end(reason: &str) -> Message {
    Message::Text(json!({ "end": reason }).to_string().into())
}

/// Passes messages on until the shell or the page ends.
async fn forward(socket: WebSocket, session: ShellSession<Error>) {
    let (mut to_page, mut from_page) = socket.split();
    let ShellSession { input, mut output } = session;
    let typed = async {
        while let Some(Ok(message)) = from_page.next().await {
            let Some(typed) = read(message) else { continue };
            if input.send(typed).await.is_err() {
                return;
            }
        }
    };
    let written = async {
        while let Some(item) = output.next().await {
            let reason = match item {
                Ok(ShellOutput::Stdout(bytes) | ShellOutput::Stderr(bytes)) => {
                    if to_page.send(Message::Binary(bytes)).await.is_err() {
                        return;
                    }
                    continue;
                }
                Ok(ShellOutput::Exit(code)) => format!("The shell has ended with code {code}."),
                Err(error) => error.message.replacen("the", "The", 1),
            };
            let _ = to_page.send(end(&reason)).await;
        }
        let _ = to_page.close().await;
    };
    tokio::select! {
        () = typed => {}
        () = written => {}
    }
}

fn read(message: Message) -> Option<ShellInput> {
    match message {
        Message::Binary(bytes) => Some(ShellInput::Stdin(bytes)),
        Message::Text(size) => serde_json::from_str::<Size>(&size)
            .ok()
            .map(|size| ShellInput::Resize(TtySize { rows: size.rows, columns: size.columns })),
        _ => None,
    }
}

#[derive(Deserialize)]
struct Size {
    rows: u16,
    columns: u16,
}
