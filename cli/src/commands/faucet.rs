//! `iono faucet`: test money on a devnet or a testnet.

use iono_client::tx::PlannedStep;
use iono_client::{Error, Result};

use crate::args::setup::Faucet;
use crate::context::Context;
use crate::output::Report;

pub(crate) async fn run(context: &Context, args: &Faucet) -> Result<Report> {
    let given = context.client().await?.faucet(&args.amount, args.token.as_deref()).await;
    // A dry run ends with an error that has the planned transactions. On a devnet, SPON is sent by the deployer and not
    // by the user's key, so that plan is printed with its sender.
    if let Err(Error { plan: Some(plan), message, .. }) = &given
        && let [PlannedStep { step: "transfer", function, .. }] = plan.transactions.as_slice()
    {
        context.output.note(message);
        return Ok(Report::new(plan, format!("transfer  spon  {function} from {}", plan.from)));
    }
    let gift = given?;
    Ok(Report::new(&gift, format!("gave {}; {} holds {}", gift.given, gift.address, gift.balance)))
}
