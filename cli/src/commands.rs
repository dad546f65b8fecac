//! One module for each group of commands. Each function takes the context and its arguments and returns a report.

mod accesses;
mod admin;
mod bids;
#[cfg(feature = "vaults")]
mod byte_count;
mod cash_out;
mod check;
mod completions;
mod copy;
pub(crate) mod costs;
mod delegate;
mod deploy;
mod escrow;
mod explain;
mod faucet;
mod fizz;
#[cfg(feature = "functions")]
mod functions;
mod gov;
mod init;
mod interrupt;
#[cfg(feature = "jobs")]
mod jobs;
mod lease_name;
mod lease_or_service;
mod lifecycle;
mod logs;
mod manifest;
mod market;
mod move_funds;
mod network;
mod operator;
mod port_forward;
mod priced;
mod provider;
mod ps;
mod quote;
mod rewards;
mod send;
mod send_manifest;
mod sent;
#[cfg(feature = "services")]
mod service;
mod shell;
mod slark;
#[cfg(feature = "storage")]
mod snapshot;
mod spending_key;
#[cfg(feature = "ssh")]
mod ssh;
mod stake;
mod stats;
mod status;
#[cfg(feature = "storage")]
mod storage;
mod subnet;
mod swap;
mod text;
mod tier;
mod traffic_limits;
mod update;
mod usage;
#[cfg(feature = "vpn")]
mod vpn;
mod wallet;
#[cfg(feature = "watch")]
mod watch;

#[cfg(feature = "devnet")]
pub(crate) use self::interrupt::INTERRUPTED_STATUS;
#[cfg(any(feature = "devnet", feature = "portal"))]
pub(crate) use self::interrupt::wait_for_signal;
use crate::args::Command;
use crate::context::Context;
use crate::output::Report;
use iono_client::Result;

/// Runs one command.
pub(crate) async fn run(context: &Context, command: Command) -> Result<Report> {
    let outcome = dispatch(context, command).await;
    interrupt::clean_up(context).await;
    outcome
}

async fn dispatch(context: &Context, command: Command) -> Result<Report> {
    match command {
        Command::Init(args) => init::run(context, &args).await,
        Command::Wallet(args) => wallet::run(context, args).await,
        Command::Faucet(args) => faucet::run(context, &args).await,
        Command::Account(_) => wallet::account(context).await,
        Command::Deposit(args) => escrow::deposit(context, &args).await,
        Command::Withdraw(args) => escrow::withdraw(context, &args).await,
        Command::Wallets(_) => escrow::wallets(context).await,
        Command::Costs(args) => costs::run(context, &args).await,
        Command::Transfer(args) => escrow::transfer(context, &args).await,
        Command::Move(args) => move_funds::run(context, &args).await,
        Command::Send(args) => send::run(context, &args).await,
        Command::CashOut(args) => cash_out::account(context, &args).await,
        Command::SpendingKey(args) => spending_key::run(context, args).await,
        Command::Usage(args) => usage::run(context, args).await,
        Command::Swap(args) => swap::run(context, args).await,
        #[cfg(feature = "jobs")]
        Command::Run(args) => jobs::run::run(context, *args).await,
        #[cfg(feature = "jobs")]
        Command::Jobs(args) => jobs::run(context, args).await,
        #[cfg(feature = "storage")]
        Command::Storage(args) => Box::pin(storage::run(context, *args)).await,
        #[cfg(feature = "storage")]
        Command::Snapshot(args) => snapshot::run(context, *args).await,
        #[cfg(feature = "functions")]
        Command::Fn(args) => functions::run(context, *args).await,
        #[cfg(feature = "functions")]
        Command::Db(args) => functions::database::run(context, *args).await,
        #[cfg(feature = "vpn")]
        Command::Vpn(args) => vpn::run(context, args).await,
        #[cfg(feature = "jobs")]
        Command::Template(args) => jobs::template::run(args),
        #[cfg(feature = "services")]
        Command::Service(args) => service::run(context, *args).await,
        #[cfg(feature = "watch")]
        Command::Watch(args) => watch::run(context, &args).await,
        Command::Network(args) => network::run(context, args).await,
        Command::Deploy(args) => deploy::run(context, &args).await,
        Command::SendManifest(args) => send_manifest::run(context, &args).await,
        Command::Resolve(args) => lifecycle::resolve(context, &args).await,
        Command::Cancel(args) => lifecycle::cancel(context, &args).await,
        Command::Market(args) => market::run(context, &args).await,
        Command::Quote(args) => quote::run(context, &args).await,
        Command::Manifest(args) => manifest::run(context, &args).await,
        Command::Bids(args) => bids::run(context, &args).await,
        Command::Ps(args) => ps::run(context, &args).await,
        Command::Status(args) => lease_or_service::status(context, &args).await,
        Command::Logs(args) => lease_or_service::logs(context, &args).await,
        Command::Events(args) => lease_or_service::events(context, &args).await,
        Command::Shell(args) => lease_or_service::shell(context, &args).await,
        #[cfg(feature = "ssh")]
        Command::Ssh(args) => ssh::run(context, &args).await,
        Command::PortForward(args) => port_forward::run(context, &args).await,
        Command::Stats(args) => stats::run(context, &args).await,
        Command::Accesses(args) => accesses::run(context, &args).await,
        Command::Cp(args) => copy::run(context, &args).await,
        Command::Check(args) => check::run(context, &args).await,
        Command::Restart(args) => lifecycle::restart(context, &args).await,
        Command::Update(args) => update::run(context, &args).await,
        Command::Extend(args) => lifecycle::extend(context, &args).await,
        Command::Close(args) => lifecycle::close(context, &args).await,
        Command::Rate(args) => lifecycle::rate(context, &args).await,
        Command::Mark(args) => lifecycle::mark(context, &args).await,
        Command::Delegate(args) => delegate::run(context, args).await,
        Command::Revoke(args) => delegate::revoke(context, &args).await,
        Command::Provider(args) => provider::run(context, args).await,
        Command::Stake(args) => stake::run(context, args).await,
        Command::Rewards(args) => rewards::run(context, args).await,
        Command::Tier(args) => tier::run(context, &args).await,
        Command::Gov(args) => gov::run(context, args).await,
        Command::Fizz(args) => fizz::run(context, args).await,
        Command::Subnet(args) => subnet::run(context, args).await,
        Command::Operator(args) => operator::run(context, args).await,
        Command::Slark(args) => slark::run(context, args).await,
        Command::Admin(args) => admin::run(context, args).await,
        Command::Completions(args) => Ok(completions::run(&args)),
        Command::Explain(args) => explain::run(&args),
    }
}
