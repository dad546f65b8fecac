//! `iono service move`: moves a service to the successor, which is the market that follows this one.

use iono_client::Result;
use iono_controller::Network;
use iono_service_commands::{MoveOptions, move_to_successor};

use super::{refuse_dry_run, show};
use crate::args::service::Move;
use crate::context::Context;
use crate::output::Report;

pub(super) async fn run(context: &Context, args: Move) -> Result<Report> {
    refuse_dry_run(context)?;
    let connect = async |network: Network| context.client_of_market(&network.rpc, network.book).await;
    let options = MoveOptions { deposit: args.deposit, timeout: args.timeout };
    let moved = Box::pin(move_to_successor(context, &args.name, connect, &options)).await?;
    moved.former.warnings.iter().for_each(|warning| context.output.warn(warning));
    context.output.note("`iono service up` and `down` find it once `iono init` has named the next market");
    let former = show::ended(&moved.former);
    let text =
        format!("{} serves at {} from the next market; in the former one:\n{former}", args.name, moved.url);
    Ok(Report::new(&moved, text))
}
