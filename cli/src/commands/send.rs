//! `iono send`: sends tokens of the key to another account, outside escrow.

use iono_client::Result;

use crate::args::money::Send;
use crate::context::Context;
use crate::output::Report;

pub(crate) async fn run(context: &Context, args: &Send) -> Result<Report> {
    let client = context.client().await?;
    let done = client.send_tokens(args.to, &args.amount, args.token.as_deref()).await?;
    Ok(Report::new(&done, format!("sent {} to {}; {} left", done.sent, done.to, done.balance)))
}
