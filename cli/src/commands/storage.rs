//! `iono storage`.

use std::path::Path;
use std::sync::Arc;

use iono_client::size::format_bytes;
use iono_client::time::format_timestamp;
use iono_client::{Error, ErrorKind, Result};
use iono_storage::{Access, Entry, InitOptions, Matches, Status, Transferred, Vault, Writer};

use super::storage_common::show_progress;
use crate::args::storage::{Storage, StorageCommand as Command};
use crate::context::Context;
use crate::output::{Output, Report, format_pairs, table};

pub(crate) async fn run(
    context: &Context,
    Storage { vault: name, slice_mib, command }: Storage,
) -> Result<Report> {
    if context.global.dry_run
        && !matches!(command, Command::Init { .. } | Command::Ls { .. } | Command::Status)
    {
        return Err(Error::new(ErrorKind::Usage, "this command needs no transaction, so it has no dry run"));
    }
    if let Command::Sharing(command) = command {
        return super::sharing::run(context, name, command).await;
    }
    let (access, output) = (Access { slice_mib, ..context.vault_access(name).await? }, &context.output);
    let note = |text: &str| output.note(text);
    let vault = Arc::new(match command {
        Command::Init {
            ref indexer,
            ref deposit,
            ref token,
            ref daily_limit,
            replicas,
            max_price,
            max_traffic_price,
            ref code,
            ref standby,
            no_standby,
        } => {
            let options = InitOptions {
                indexer: indexer.clone(),
                deposit: deposit.clone(),
                token: token.clone(),
                daily_limit: daily_limit.clone(),
                replicas,
                is_coded: code.is_some(),
                standby: (no_standby || standby.is_some()).then(|| standby.clone()),
                max_price,
                max_traffic_price,
            };
            Vault::init(&access, &options, &note).await?
        }
        Command::Recover { force } => Vault::recover(&access, force, &note).await?,
        _ => Vault::open(&access).await?,
    });
    vault.warning().inspect(|warning| output.warn(warning));
    let report = perform(output, &access, Arc::clone(&vault), command).await;
    vault.close().await;
    report
}

async fn perform(output: &Output, access: &Access, vault: Arc<Vault>, command: Command) -> Result<Report> {
    let progress = |done, total| show_progress(output, done, total);
    let (verb, done) = match command {
        Command::Init { .. } | Command::Recover { .. } | Command::Status => {
            return Ok(status(&vault.status().await?));
        }
        Command::Pay { amount } => {
            let debts = vault.pay(access, amount.as_deref()).await?;
            let rows = debts.iter().map(|debt| {
                vec![
                    debt.provider.to_string(),
                    debt.amount.to_string(),
                    if debt.is_paid { "yes" } else { "no" }.to_owned(),
                ]
            });
            let text = if debts.is_empty() {
                "no holder is unpaid".to_owned()
            } else {
                table(&["PROVIDER", "ASKS FOR", "PAID"], rows)
            };
            return Ok(Report::new(&debts, text));
        }
        Command::Sharing(_) => unreachable!("`run` handles it"),
        Command::Serve(args) => return super::storage_serve::run(output, vault, &args).await,
        Command::Query { prefix, filter, limit } => {
            return Ok(matches(output, &vault.query(&prefix, &filter, limit).await?));
        }
        Command::Ls { prefix } => {
            let prefix = prefix.map(|text| if text.contains('/') { text } else { text + "/" });
            return Ok(listing(&vault.list_all(&prefix.unwrap_or_default()).await?));
        }
        Command::Put { from, to } if from == Path::new("-") => {
            let mut writer = Writer::new(vault).await?;
            let bytes = writer.put(to, tokio::io::stdin(), &|_| {}).await?;
            writer.flush().await?;
            ("stored", Transferred { objects: 1, bytes, skipped: Vec::new() })
        }
        Command::Put { from, to } => ("stored", vault.put_path(&from, &to, &progress).await?),
        Command::Get { from, to } if to == Path::new("-") => {
            vault.get_into(&from, tokio::io::stdout(), &|_| {}).await?;
            return Ok(Report::streamed(0));
        }
        Command::Get { from, to } => ("fetched", vault.get_path(&from, &to, &progress).await?),
        Command::Rm { name, recursive } => {
            let removed = vault.remove(&name, recursive).await?;
            if let Err(failure) = vault.compact().await {
                output.warn(&format!(
                    "the objects are removed, but their slices were not compacted: {failure}"
                ));
            }
            ("removed", removed)
        }
    };
    done.skipped.iter().for_each(|why| output.warn(&format!("left out: {why}")));
    let plural = if done.objects == 1 { "" } else { "s" };
    Ok(Report::new(&done, format!("{verb} {} object{plural}, {}", done.objects, format_bytes(done.bytes))))
}

fn matches(output: &Output, found: &Matches) -> Report {
    if found.skipped > 0 {
        output.warn(&format!("{} left out: {}", found.skipped, found.reasons.join("; ")));
    }
    if found.is_truncated {
        output.warn("more objects match; a result has at most --limit objects and 16 MiB");
    }
    let lines = found.documents.iter().map(|document| {
        format!("{}  {}\n", document.name.to_string().replace(char::is_control, "\u{fffd}"), document.value)
    });
    Report::new(found, lines.collect::<String>())
}

fn listing(entries: &[Entry]) -> Report {
    let rows = entries.iter().map(|entry| {
        let name = entry.name.to_string().replace(char::is_control, "\u{fffd}");
        vec![format_timestamp(entry.modified.saturating_mul(1_000)), format_bytes(entry.size), name]
    });
    Report::new(
        &entries,
        if entries.is_empty() { String::new() } else { table(&["MODIFIED", "SIZE", "NAME"], rows) },
    )
}

fn status(status: &Status) -> Report {
    let lasts = status
        .days_left
        .filter(|days| *days < 36_500)
        .map_or(String::new(), |days| format!(", for {days} days"));
    let mut pairs = vec![
        ("fund", alloy::hex::encode(&status.fund[..4])),
        ("indexer", status.indexer.address().to_owned()),
        ("objects", format!("{}, {}", status.objects, format_bytes(status.bytes))),
        (
            "replicas",
            status.min_replicas.map_or("-".to_owned(), |fewest| format!("{fewest} of {}", status.replicas)),
        ),
        ("rent", format!("{} a month", status.monthly_rent)),
        ("money", format!("{}{lasts}", status.money_left)),
    ];
    pairs.extend(status.min_shards.map(|fewest| ("shards", format!("{fewest} of 10"))));
    pairs.extend(status.standby.as_ref().map(|standby| ("standby", standby.address().to_owned())));
    pairs.extend((status.fee != Default::default()).then(|| ("fee", status.fee.to_string())));
    pairs.extend(status.problem.clone().map(|problem| ("problem", problem)));
    let rows = status.holders.iter().map(|holder| {
        vec![
            holder.provider.to_string(),
            format!("{:?}", holder.health).to_lowercase(),
            format_bytes(holder.bytes),
            holder.price.map_or("-".to_owned(), |price| format!("${price}")),
            holder.monthly_rent.plain(),
            holder.earned.plain(),
            holder.earned_by_traffic.plain(),
        ]
    });
    let holders = table(&["PROVIDER", "HEALTH", "BILLED", "PER TB", "A MONTH", "EARNED", "BY TRAFFIC"], rows);
    Report::new(status, format!("{}\n\n{holders}", format_pairs(&pairs)))
}
