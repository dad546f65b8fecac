//! `iono delegate` and `iono revoke`: access of other accounts to a wallet's leases.

use iono_client::{Result, time};

use crate::args::lease::{Delegate, Revoke};
use crate::context::Context;
use crate::output::{Report, table};

pub(crate) async fn run(context: &Context, args: Delegate) -> Result<Report> {
    let client = context.client().await?;
    match args {
        Delegate::Add { account, length, write, wallet } => {
            let added = client.add_delegate(wallet, account, length, write).await?;
            let wallet = added.grant.wallet;
            let span = time::format_span(length.into());
            let may = if write { "read and change" } else { "read" };
            Ok(Report::new(
                &added,
                format!("{account} may {may} the leases of escrow account {wallet} for {span}"),
            ))
        }
        Delegate::Remove { account, wallet } => {
            let removed = client.remove_delegate(wallet, account).await?;
            let text = format!("{account} has no rights to escrow account {} any more", removed.grant.wallet);
            Ok(Report::new(&removed, text))
        }
        Delegate::List { wallet } => {
            let grants = client.delegates(wallet).await?;
            if grants.is_empty() {
                context.output.note("no delegates");
                return Ok(Report::new(&grants, ""));
            }
            let (_, now) = client.chain().head().await?;
            let rows = grants.iter().map(|grant| {
                vec![
                    grant.wallet.to_string(),
                    grant.delegate.to_string(),
                    if grant.write { "read, write" } else { "read" }.to_owned(),
                    time::format_span(grant.until.saturating_sub(now)),
                ]
            });
            Ok(Report::new(&grants, table(&["ESCROW ACCOUNT", "DELEGATE", "MAY", "FOR"], rows)))
        }
    }
}

pub(crate) async fn revoke(context: &Context, args: &Revoke) -> Result<Report> {
    let revoked = context.client().await?.revoke_certificates(args.wallet).await?;
    let text = format!("every client certificate of escrow account {} made so far is void", args.wallet);
    Ok(Report::new(&revoked, text))
}
