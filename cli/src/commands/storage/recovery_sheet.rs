//! `iono storage recovery-sheet`: one page from which a new machine gets all vaults of a key back.

use std::path::Path;

use alloy::primitives::hex;
use iono_client::{ErrorContext as _, ErrorKind, Result};
use iono_storage::{Access, Vault, VaultSummary};
use serde_json::json;
use zeroize::Zeroizing;

use super::STANDARD_STREAM;
use super::view::printable_name;
use crate::commands::text::{date, or_dash, short_id};
use crate::context::Context;
use crate::output::{Report, table};

pub(super) async fn write(context: &Context, access: &Access, to: &Path) -> Result<Report> {
    let sheet = compose(context, access, &Vault::all(access).await?)?;
    if to == Path::new(STANDARD_STREAM) {
        return Ok(Report::new(&json!({ "sheet": sheet.as_str() }), sheet.as_str()));
    }
    iono_files::create_new(to, iono_files::OWNER_ONLY, sheet.as_bytes()).or_hint(
        ErrorKind::Setup,
        format_args!("cannot write {}", to.display()),
        "name a new file in a folder that exists",
    )?;
    let text = format!(
        "wrote {}, which has your key: print it, lock the page away, and delete the file",
        to.display()
    );
    Ok(Report::new(&json!({ "file": to.to_string_lossy() }), text))
}

fn compose(context: &Context, access: &Access, vaults: &[VaultSummary]) -> Result<Zeroizing<String>> {
    let book = &access.client.chain().book;
    let book_json =
        serde_json::to_string_pretty(book).or_fail(ErrorKind::Failed, "cannot write the address book")?;
    let key = Zeroizing::new(hex::encode(access.wallet.to_bytes()));
    let rpc = context.rpc().first().map_or("URL", |url| url.as_str());
    let rows = vaults
        .iter()
        .map(|vault| vec![or_dash(vault.name.as_ref().map(printable_name)), short_id(vault.fund)]);
    Ok(Zeroizing::new(format!(
        include_str!("recovery_sheet.txt"),
        date = date(iono_time::unix_now()),
        address = access.wallet.address(),
        key = key.as_str(),
        chain_id = book.chain_id,
        rpc = shlex::try_quote(rpc).or_fail(ErrorKind::Setup, "cannot write the address of the RPC")?,
        vaults = table(&["NAME", "FUND"], rows).trim_end(),
        book = book_json,
    )))
}
