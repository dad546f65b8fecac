//! `--unsigned-for`: runs a command as a dry run of an account that signs elsewhere, and writes its transactions.

use std::sync::Arc;

use iono_client::unsigned::{AbsentKey, Batch};
use iono_client::{Address, Error, ErrorKind, Result};

use crate::args::{Command, Global, Program};
use crate::commands;
use crate::context::Context;
use crate::output::{Output, Report};

pub(crate) async fn run(global: Global, program: Program, from: Address, output: &Output) -> Result<Report> {
    let command = match program {
        Program::Command(command) if is_for_owners(&command) => command,
        _ => {
            return Err(Error::new(ErrorKind::Usage, "this command does not take --unsigned-for")
                .hint("spending-key, provider, stake, rewards, operator, slark, fizz and subnet do"));
        }
    };
    if global.dry_run && matches!(command, Command::SpendingKey(_)) {
        let why =
            "with --unsigned-for, this command writes secrets and lets a former signer send back its gas";
        return Err(Error::new(ErrorKind::Usage, why)
            .hint("leave out --dry-run; nothing of the owner is sent anyway"));
    }
    let global = Global { dry_run: true, ..global };
    let context = Context::for_account(global, Arc::new(AbsentKey(from)), output.clone())?;
    let result = commands::run(&context, command).await;
    output.end_progress();
    let Err(Error { plan: Some(plan), .. }) = result else { return result };

    let mut batch = Batch::new(context.chain().await?.book.chain_id, from);
    batch.add_plan(&plan);
    output.note(&batch.write(&context.global.unsigned_file)?);
    Ok(Report::of_plan(&plan))
}

/// Whether a command can be used with `--unsigned-for`, because its work is done once its transactions are sent. A
/// tenant's commands go on after that: a lease whose order was only written to a file would never get its manifest. So
/// a tenant that signs elsewhere makes a spending key, whose signer rents.
fn is_for_owners(command: &Command) -> bool {
    matches!(
        command,
        Command::SpendingKey(_)
            | Command::Provider(_)
            | Command::Stake(_)
            | Command::Rewards(_)
            | Command::Operator(_)
            | Command::Slark(_)
            | Command::Fizz(_)
            | Command::Subnet(_)
    )
}
