//! `iono admin feed`: the optional price feeds.
//!
//! A feed prices a token by an aggregator with Chainlink's interface. The price that counts follows the aggregator's
//! answer, but stays within one step of a checkpoint, which can move once a day.

use iono_admin::price_feeds::{self, Feed};
use iono_client::Result;
use iono_client::time::format_span;

use super::changes_report;
use crate::args::admin::Feed as Args;
use crate::context::Context;
use crate::output::{Report, table};

pub(super) async fn run(context: &Context, args: Args) -> Result<Report> {
    let client = context.client().await?;
    let done = match args {
        Args::Set { token, aggregator, max_age } => {
            let done = price_feeds::set(client, &token, aggregator, max_age).await?;
            // The feed is set, so a failure to read it must not fail the command.
            for doubt in price_feeds::doubts(client.chain()).await.unwrap_or_default() {
                context.output.warn(&doubt);
            }
            done
        }
        Args::Remove { token } => price_feeds::remove(client, &token).await?,
        Args::Checkpoint { token } => price_feeds::move_checkpoint(client, &token).await?,
        Args::List => return Ok(list(&price_feeds::list(client.chain()).await?)),
    };
    Ok(changes_report(&done))
}

fn list(feeds: &[Feed]) -> Report {
    if feeds.is_empty() {
        return Report::new(&feeds, "no token has a feed, so the prices of `iono admin token list` count");
    }
    let rows = feeds.iter().map(|feed| {
        vec![
            feed.token.clone(),
            format!("${}", feed.price),
            feed.answer.as_ref().map_or_else(|| "none".to_owned(), |answer| format!("${answer}")),
            format!("${}", feed.checkpoint),
            format_span(feed.max_age_seconds.into()),
            feed.aggregator.to_string(),
        ]
    });
    Report::new(&feeds, table(&["TOKEN", "PRICE", "ANSWER", "CHECKPOINT", "MAX AGE", "AGGREGATOR"], rows))
}
