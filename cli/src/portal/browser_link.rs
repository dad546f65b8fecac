//! Opens the portal's link in the browser.

use std::path::PathBuf;
use std::time::Duration;

use crate::context::Context;

/// How long the file is kept for the browser to read it.
const FILE_LIFETIME: Duration = Duration::from_secs(60);
/// An opener that has not failed within this time counts as working. Some end only with the browser.
const OPENER_TIMEOUT: Duration = Duration::from_secs(2);
/// One of these is set under X11, under Wayland, and in WSL, which uses the browser of Windows.
const SCREEN_VARIABLES: [&str; 3] = ["DISPLAY", "WAYLAND_DISPLAY", "WSL_DISTRO_NAME"];

/// Opens a link in the browser. The link contains a secret, and other users can see a program's arguments. So the
/// browser is given a file that only its owner can read, and that redirects to the link.
pub(crate) async fn open(context: &Context, link: &str) {
    if !has_screen() {
        return;
    }
    let file = context.home.portal_link();
    let page = format!("<!doctype html><meta http-equiv=\"refresh\" content=\"0;url={link}\">");
    if iono_private_files::write_private(&file, page.as_bytes()).is_err() {
        return;
    }
    if !open_file(file.clone()).await {
        context.output.note("no browser was opened: open the link yourself");
    }
    tokio::spawn(async move {
        tokio::time::sleep(FILE_LIFETIME).await;
        let _ = std::fs::remove_file(file);
    });
}

/// Whether the session has a graphical screen. Without a screen, the system might start a browser for text in this
/// terminal.
fn has_screen() -> bool {
    cfg!(target_os = "macos") || SCREEN_VARIABLES.into_iter().any(|name| std::env::var_os(name).is_some())
}

/// Hands a file to the program that the system has for it. Returns whether that has worked.
async fn open_file(file: PathBuf) -> bool {
    let opening = tokio::task::spawn_blocking(move || ::open::that(file));
    match tokio::time::timeout(OPENER_TIMEOUT, opening).await {
        Ok(ended) => ended.is_ok_and(|opened| opened.is_ok()),
        Err(_still_runs) => true,
    }
}
