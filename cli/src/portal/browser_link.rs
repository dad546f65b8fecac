//! Opens the portal's link in the browser.

use std::process::Stdio;
use std::time::Duration;

use iono_client::files;
use tokio::process::Command;

use crate::context::Context;

/// How long the file is kept for the browser to read it.
const FILE_LIFETIME: Duration = Duration::from_secs(60);

/// Opens a link. Its key goes through a file that only the owner can read: other users see a program's arguments.
pub(crate) async fn open(context: &Context, link: &str) {
    let has_screen = ["DISPLAY", "WAYLAND_DISPLAY"].into_iter().any(|name| std::env::var_os(name).is_some());
    let opener = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };
    if !has_screen && !cfg!(target_os = "macos") {
        return;
    }
    let file = context.home.portal_link();
    let page = format!("<!doctype html><meta http-equiv=\"refresh\" content=\"0;url={link}\">");
    if files::write_private(&file, page.as_bytes()).is_err() {
        return;
    }
    let silent = || Stdio::null();
    let opened =
        Command::new(opener).arg(&file).stdin(silent()).stdout(silent()).stderr(silent()).status().await;
    if !opened.is_ok_and(|status| status.success()) {
        context.output.note("no browser was opened: open the link yourself");
    }
    tokio::spawn(async move {
        tokio::time::sleep(FILE_LIFETIME).await;
        let _ = std::fs::remove_file(file);
    });
}
