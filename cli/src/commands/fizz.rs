//! `iono fizz`: the registration of light nodes on the chain (SP-35). The light node's own program is `fizz`.
//!
//! A light node is rented out through a provider, which names the node in its bids. So "may be named" means that the
//! node can get leases, and `why_not` says what prevents that.

use iono_client::Result;
use iono_client::light_nodes::{
    AnnouncedOffer, AnnouncedPrices, LightNode, LightNodeStatus, LightNodes, Registration, format_share,
};

use super::cash_out;
use crate::args::fizz::{Fizz as Args, Register};
use crate::context::Context;
use crate::output::{Report, format_pairs, table};

pub(crate) async fn run(context: &Context, args: Args) -> Result<Report> {
    let nodes = context.client().await?.light_nodes()?;
    let (changed, done): (_, &str) = match args {
        Args::Register(args) => return register(&nodes, args).await,
        Args::List { provider } => return Ok(list(context, &nodes.list(provider).await?)),
        Args::Status { fizz } => return Ok(status(&nodes.status(fizz).await?)),
        Args::Withdraw { fizz, token } => {
            return Ok(cash_out::report(&nodes.withdraw(fizz, token.as_deref()).await?));
        }
        Args::Accept { fizz } => (nodes.accept(fizz).await?, "is a member of the subnet now"),
        Args::Price { fizz, offer } => {
            (nodes.announce(fizz, offer.into()).await?, "announces this from now on")
        }
        Args::RotatePin { fizz, pin } => {
            (nodes.rotate_pin(fizz, pin).await?, "has this key beside its present one")
        }
        Args::Payout { fizz, to } => {
            (nodes.set_payout(fizz, to).await?, &format!("is paid to {to} by leases that open from now on"))
        }
        Args::Leave { fizz } => (nodes.leave(fizz).await?, "has left; what runs on it goes on and is paid"),
    };
    Ok(Report::new(&changed, format!("light node {} {done}", changed.fizz)))
}

async fn register(nodes: &LightNodes, args: Register) -> Result<Report> {
    let Register { provider, pin, payout, min_share, offer } = args;
    let node = Registration { provider, pin, payout, min_share_bp: min_share, offer: offer.into() };
    let node = nodes.register(node).await?;
    let next = if node.member { "it is a member" } else { "the provider has to accept it" };
    let text = format!(
        "light node {} of provider {provider}: {next}; write both numbers into its settings, then `fizz run`",
        node.fizz
    );
    Ok(Report::new(&node, text))
}

fn list(context: &Context, nodes: &[LightNode]) -> Report {
    if nodes.is_empty() {
        context.output.note("no light node is registered here");
        return Report::new(&nodes, "");
    }
    let rows = nodes.iter().map(|node| {
        vec![
            node.fizz.to_string(),
            node.provider.to_string(),
            node.state.unwrap_or("?").to_owned(),
            node.why_not.as_deref().unwrap_or("may be named").to_owned(),
            node.owner.to_string(),
        ]
    });
    Report::new(&nodes, table(&["ID", "PROVIDER", "STATE", "BIDS", "OWNER"], rows))
}

fn status(status: &LightNodeStatus) -> Report {
    let LightNodeStatus { node, share_bp, delegation, to_withdraw, offer } = status;
    let earned: Vec<String> =
        to_withdraw.iter().map(|(symbol, amount)| format!("{amount} {symbol}")).collect();
    let held = delegation.held.exact();
    let needed = delegation.needed.exact();
    let bids = node.why_not.as_ref().map(|why| format!("may not name it: {why}"));
    let pairs = [
        ("light node", node.fizz.to_string()),
        ("provider", node.provider.to_string()),
        ("state", node.state.unwrap_or("?").to_owned()),
        ("bids", bids.unwrap_or_else(|| "may name it".to_owned())),
        ("share", format!("{} of a lease's net", format_share(*share_bp))),
        ("delegation", format!("{held} SPON of {needed} SPON for all of your nodes")),
        ("announced", offer.as_ref().map_or_else(|| "nothing found".to_owned(), describe_offer)),
        ("pin", node.pin.clone()),
        ("owner", node.owner.to_string()),
        ("paid to", node.payout.to_string()),
        ("to withdraw", if earned.is_empty() { "nothing".to_owned() } else { earned.join(", ") }),
    ];
    Report::new(status, format_pairs(&pairs))
}

fn describe_offer(offer: &AnnouncedOffer) -> String {
    let AnnouncedPrices { core, memory_gib, .. } = &offer.dollars_per_hour;
    format!("${core} an hour for a core, ${memory_gib} for a GiB of memory")
}
