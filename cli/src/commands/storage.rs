//! `iono storage`: vaults and their objects.

pub(super) mod advice;
mod credential;
mod keys;
mod lists;
pub(super) mod money;
mod past;
pub(super) mod progress;
mod serve;
mod sharing;
pub(super) mod upkeep;
mod upload;
mod view;

use std::path::Path;
use std::sync::Arc;

use iono_client::{Error, ErrorKind, Result};
use iono_storage::{InitOptions, Vault, VaultHealth};

use self::advice::{name_vault, name_vault_in_failure};
use self::credential::ChosenAccess;
use self::progress::show_progress;
use self::upload::STANDARD_STREAM;
use crate::args::storage::{DEFAULT_SLICE_MIB, Storage, StorageCommand as Command};
use crate::context::Context;
use crate::output::{Output, Report};

pub(crate) async fn run(context: &Context, args: Storage) -> Result<Report> {
    let name = args.vault.clone();
    let report = run_on_vault(context, args).await;
    report.map_err(|failure| name_vault_in_failure(failure, &name))
}

async fn run_on_vault(context: &Context, args: Storage) -> Result<Report> {
    let Storage { vault: name, slice_mib, command } = args;
    let is_upload = matches!(command, Command::Put { .. } | Command::Sync { .. });
    let allows_dry_run = is_upload
        || matches!(
            command,
            Command::Init { .. } | Command::Vaults | Command::Ls { .. } | Command::Status { .. }
        );
    if context.global.dry_run && !allows_dry_run {
        return Err(Error::new(ErrorKind::Usage, "this command has no dry run"));
    }
    if let Command::Sharing(command) = command {
        return sharing::run(context, name, command).await;
    }
    let output = &context.output;
    let access = ChosenAccess::of(context, &name, slice_mib).await?;
    match command {
        Command::Vaults => return Ok(lists::vaults(output, &Vault::all(access.wallet()?).await?)),
        Command::Credential { to } => return credential::write(access.wallet()?, &to).await,
        Command::Log { limit } => return past::log(output, &access.resolve().await?, limit).await,
        Command::Ls { at: Some(when), .. } | Command::Get { at: Some(when), .. } => {
            let moment = when.moment(iono_time::unix_now());
            return past::run(output, &access.resolve().await?, moment, command).await;
        }
        _ => {}
    }
    let vault = Arc::new(open_for(&command, &access, &name, output).await?);
    show_warning(&vault, &name, output);
    let adds_data = (is_upload && !context.global.dry_run) || matches!(command, Command::Serve(_));
    let report = perform(context, &access, &name, Arc::clone(&vault), command).await;
    // This also follows a failure, which may have come from the limit.
    if adds_data {
        money::fit_daily_limit(&vault, output).await;
    }
    vault.close().await;
    report.map_err(|failure| money::with_true_cause(failure, &vault))
}

/// Opens a vault that exists, and shows its warning if it has one. This uses the credential of the environment if there
/// is one, and otherwise the wallet's key.
pub(super) async fn open_named(context: &Context, name: String) -> Result<Arc<Vault>> {
    let vault = ChosenAccess::of(context, &name, DEFAULT_SLICE_MIB).await?.open().await?;
    show_warning(&vault, &name, &context.output);
    Ok(Arc::new(vault))
}

fn show_warning(vault: &Vault, name: &str, output: &Output) {
    if let Some(warning) = vault.warning() {
        output.warn(&name_vault(warning, name));
    }
    if let Some(alarm) = vault.alarm() {
        output.warn(&alarm.to_string());
    }
}

/// `init` and `recover` do their work while they open the vault.
async fn open_for(command: &Command, access: &ChosenAccess, name: &str, output: &Output) -> Result<Vault> {
    let note = |text: &str| output.note(&name_vault(text, name));
    match command {
        Command::Init {
            indexer,
            deposit,
            token,
            daily_limit,
            replicas,
            max_price,
            max_traffic_price,
            code,
            standby,
            no_standby,
            undo_days,
            forget_older,
        } => {
            let changes_standby = *no_standby || standby.is_some();
            let options = InitOptions {
                indexer: indexer.clone(),
                deposit: deposit.clone(),
                token: token.clone(),
                daily_limit: daily_limit.clone(),
                replicas: *replicas,
                is_coded: code.is_some(),
                standby: changes_standby.then(|| standby.clone()),
                max_price: *max_price,
                max_traffic_price: *max_traffic_price,
            };
            let vault = Vault::init(access.wallet()?, &options, &note).await?;
            if let Some(days) = undo_days {
                if !forget_older && vault.undo_status().await?.loses_data_with(*days) {
                    let why =
                        format!("the undo time stays, since {days} days would give up the states before");
                    return Err(Error::new(ErrorKind::Usage, why).hint("add --forget-older if you mean that"));
                }
                vault.set_undo_days(access.wallet()?, *days).await?;
            }
            Ok(vault)
        }
        Command::Recover { force } => access.recover(*force, &note).await,
        Command::Pay { .. } | Command::Lock | Command::Unlock => {
            Vault::open_without_journal(&access.wallet()?.resolve().await?).await
        }
        _ => access.open().await,
    }
}

async fn perform(
    context: &Context,
    access: &ChosenAccess,
    vault_name: &str,
    vault: Arc<Vault>,
    command: Command,
) -> Result<Report> {
    let output = &context.output;
    let progress = |done, total| show_progress(output, done, total);
    let with_name = |report: Report| Report { text: name_vault(&report.text, vault_name), ..report };
    match command {
        Command::Init { .. } | Command::Recover { .. } | Command::Status { check: false } => {
            let status = vault.status().await?;
            let health = VaultHealth::of(&vault, Some(vault_name)).with_status(&status);
            Ok(with_name(view::status(&status, &vault.undo_status().await?, &health)))
        }
        Command::Status { check: true } => {
            let status = vault.checked_status().await?;
            let health = VaultHealth::of(&vault, Some(vault_name)).with_status(&status);
            Ok(with_name(view::checked_status(&status, &vault.undo_status().await?, &health)))
        }
        Command::Lock | Command::Unlock => {
            let is_locked = matches!(command, Command::Lock);
            vault.set_locked(access.wallet()?, is_locked).await?;
            Ok(with_name(view::lock(is_locked)))
        }
        Command::Snapshot { trim } => Ok(view::snapshot(&vault.snapshot(trim).await?)),
        Command::Pay { amount } => Ok(view::debts(&vault.pay(access.wallet()?, amount.as_deref()).await?)),
        Command::Sharing(_) | Command::Vaults | Command::Credential { .. } | Command::Log { .. } => {
            unreachable!("`run` handles it")
        }
        Command::Serve(args) => serve::run(output, vault, &args).await,
        Command::Key(command) => keys::run(output, &vault, command).await,
        Command::Query { prefix, filter, limit } => {
            let found = vault.query(&prefix, &filter, limit).await?;
            Ok(view::matches(output, &found))
        }
        Command::Ls { prefix, .. } => lists::objects(output, vault.entries(&lists::prefix_of(prefix))).await,
        Command::Put { from, to, options } => {
            upload::run(context, &vault, &from, &to, upload::options_of(context, options)).await
        }
        Command::Sync { from, to, options } => {
            let mut options = upload::options_of(context, options);
            options.removes_others = true;
            upload::run(context, &vault, &from, &to, options).await
        }
        Command::Get { from, to, .. } if to == Path::new(STANDARD_STREAM) => {
            vault.get_into(&from, tokio::io::stdout(), &|_| {}).await?;
            Ok(Report::streamed(0))
        }
        Command::Get { from, to, archive, .. } => {
            let fetched = if archive {
                vault.restore(&from, &to, &progress).await?
            } else {
                vault.get_path(&from, &to, &progress).await?
            };
            Ok(view::transferred(output, "fetched", &fetched))
        }
        Command::Rm { name, recursive } => {
            let removed = vault.remove(&name, recursive).await?;
            upkeep::note_kept_versions(&vault, &name, output).await;
            upkeep::compact(&vault, output).await;
            Ok(view::transferred(output, "removed", &removed))
        }
    }
}
