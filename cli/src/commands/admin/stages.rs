//! `iono admin stage`: lists, announces and installs the stages that a launch has left out.
//!
//! A stage is a group of contracts that a market can add after its launch. Governance announces the stage's code, and
//! after a period of notice anybody can install it.

use std::path::Path;

use iono_client::Result;
use iono_client::time::format_timestamp;
use iono_launch::stages::{self, Announced};
use iono_launch::{Contracts, Plan};
use serde_json::json;

use crate::args::admin::{Stage, StageCode};
use crate::context::Context;
use crate::output::{Report, table};

pub(super) async fn run(context: &Context, args: Stage) -> Result<Report> {
    match args {
        Stage::List => list(context).await,
        Stage::Announce { code, plan } => announce(context, &code, plan.as_deref()).await,
        Stage::Install(code) => install(context, &code).await,
        Stage::Cancel { stage } => {
            let transactions = stages::cancel(context.client().await?, &stage).await?;
            let text = format!("{stage} is not announced any more");
            Ok(Report::new(&json!({ "stage": stage, "transactions": transactions }), text))
        }
    }
}

async fn list(context: &Context) -> Result<Report> {
    let chain = context.chain().await?;
    let market = stages::list(&chain, &Contracts::find(None)?).await?;
    let rows = market.stages.iter().map(|status| {
        let state = if status.present { "present" } else { "missing" };
        vec![status.stage.to_owned(), state.to_owned(), status.purpose.to_owned()]
    });
    let mut paragraphs = vec![table(&["STAGE", "STATE", "FOR"], rows)];
    paragraphs.extend(market.announced.iter().map(describe));
    Ok(Report::new(&market, paragraphs.join("\n\n")))
}

async fn announce(context: &Context, code: &StageCode, plan: Option<&Path>) -> Result<Report> {
    let plan = plan.map(Plan::read).transpose()?;
    let contracts = Contracts::find(code.repository.as_deref())?;
    if let Some(reason) = contracts.reason_to_compile() {
        context.output.note(reason);
    }
    let notice = stages::announce(context.client().await?, &contracts, &code.stage, plan.as_ref()).await?;
    if notice.transactions.is_empty() {
        context.output.note("exactly this code and these parameters are announced already");
    }
    Ok(Report::new(&notice, describe(&notice.announced)))
}

async fn install(context: &Context, code: &StageCode) -> Result<Report> {
    let client = context.client().await?;
    let contracts = Contracts::find(code.repository.as_deref())?;
    let progress = context.output.progress();
    progress.wait(&format!("installing {}", code.stage));
    let transactions = stages::install(client, &contracts, &code.stage).await?;
    if let Some(file) = context.address_book() {
        iono_launch::write_book(file, &iono_launch::present_book(client.chain()).await?)?;
        context.output.note(&format!("wrote {}", file.display()));
    }
    let text = format!("{} is installed", code.stage);
    Ok(Report::new(&json!({ "stage": code.stage, "transactions": transactions }), text))
}

fn describe(Announced { stage, contracts, is_begun, from, known_code }: &Announced) -> String {
    let code = if *known_code { "that of this program" } else { "NOT that of this program" };
    let from = format_timestamp(from.saturating_mul(1_000));
    let state = if *is_begun {
        format!("is partly installed, and `iono admin stage install {stage}` deploys the rest")
    } else {
        format!("is announced, and can be installed from {from}")
    };
    format!("{stage} {state}\ncontracts: {}\ntheir code is {code}", contracts.join(", "))
}
