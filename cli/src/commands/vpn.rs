//! `iono vpn`: passes, their devices, and the SOCKS5 proxy (ST-5, SB-9).
//!
//! An exit is a provider's daemon through which users reach the internet. A pass is money that is reserved for one
//! user's traffic at one exit. Its traffic stops when that money, its limit, is used up.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use futures::future::try_join_all;
use iono_client::size::format_bytes;
use iono_client::{Client, Error, ErrorContext as _, ErrorKind, Result};
use iono_vpn::socks::Socks;
use iono_vpn::wire::STATUS_PAGE;
use iono_vpn::{
    DeviceOptions, Exit, LocatedExit, Mode, Pass, PassReport, PassStatus, Profile, Protocol, Purchase,
    request_free_rpc,
};
use serde_json::json;
use tokio::signal::unix::{SignalKind, signal};

use super::priced::{Priced, line_with_gas};
use super::text::date;
use crate::args::vpn::{Command, Destination, Device, Vpn};
use crate::context::Context;
use crate::output::{Report, format_pairs, table};

/// Largest number of an exit's ranges of ports that the table shows.
const SHOWN_PORT_RANGES: usize = 4;
/// The mode of a profile's file. A profile has a secret, so only its owner may read the file.
const PROFILE_FILE_MODE: u32 = 0o600;

pub(crate) async fn run(context: &Context, args: Vpn) -> Result<Report> {
    let client = connect(context, &args.command).await.map_err(mention_tunnel)?;
    let vpn = context.vpn(client);
    let chosen_pass = || vpn.find(args.pass.as_deref());
    Ok(match args.command {
        Command::Exits { region, country } => {
            exits(context, &Exit::locate(client, region.unwrap_or_default(), country).await?)
        }
        Command::Buy { provider, limit, token, verified, max_price } => {
            let mode = if verified { Mode::Verified } else { Mode::Metered };
            let purchase =
                Purchase { provider, limit: &limit, token: token.as_deref(), mode, max_price: &max_price };
            let bought = vpn.buy(&purchase).await?;
            let next =
                if verified { "socks" } else { "socks, or iono vpn device add phone --wireguard --qr" };
            context.output.note(&format!("next: iono vpn {next}"));
            Report::new(&bought, describe(&bought.status))
        }
        Command::Status => {
            let passes = if args.pass.is_some() { vec![chosen_pass()?] } else { vpn.passes()? };
            let all = try_join_all(passes.iter().map(Pass::status)).await?;
            statuses(context, all)
        }
        Command::TopUp { amount } => top_up(context, &chosen_pass()?, &amount).await?,
        Command::Close => close(context, &chosen_pass()?).await?,
        Command::Device(command) => device(context, &chosen_pass()?, command).await?,
        Command::Socks { listen, accept_count } => {
            socks(context, chosen_pass()?, listen, accept_count).await?
        }
    })
}

/// Connects to the chain. If this machine is in a tunnel whose pass is at its limit, the chain cannot be reached.
/// `status` and `top-up` then ask the exit to let requests to the RPCs through, and try again.
async fn connect<'a>(context: &'a Context, command: &Command) -> Result<&'a Client> {
    let connected = context.client().await;
    let is_cut_off = connected.as_ref().is_err_and(|error| error.kind == ErrorKind::Rpc);
    let works_at_limit = matches!(command, Command::Status | Command::TopUp { .. });
    if is_cut_off && works_at_limit && request_free_rpc(&context.vpn_folder(), context.rpc()).await? {
        return context.client().await;
    }
    connected
}

/// Adds the hint to disconnect the VPN to an RPC error. A tunnel whose pass has stopped does not lead to the chain
/// either.
fn mention_tunnel(error: Error) -> Error {
    if error.kind != ErrorKind::Rpc {
        return error;
    }
    let mut hint = format!(
        "if this machine is in a tunnel whose pass has stopped (see http://{STATUS_PAGE}), disconnect first"
    );
    if let Some(usual) = &error.hint {
        hint += &format!("; otherwise: {usual}");
    }
    error.hint(hint)
}

fn statuses(context: &Context, all: Vec<PassStatus>) -> Report {
    if all.is_empty() {
        context.output.note("this machine has no pass; `iono vpn exits` lists where to buy one");
    }
    let paragraphs: Vec<String> = all.iter().map(describe).collect();
    let reports: Vec<PassReport> = all.into_iter().map(PassReport::from).collect();
    for report in &reports {
        if let Some(warning) = &report.warning {
            let id = format!("{:x}", report.status.pass);
            context.output.warn(&format!("{id:.8}: {warning}"));
        }
    }
    Report::new(&reports, paragraphs.join("\n\n"))
}

fn exits(context: &Context, exits: &[LocatedExit]) -> Report {
    if exits.is_empty() {
        context
            .output
            .note("no exit answers there; without options, `iono vpn exits` lists all with their countries");
        return Report::new(&exits, "");
    }
    let rows = exits.iter().map(|LocatedExit { exit, country, .. }| {
        vec![
            exit.provider.to_string(),
            exit.region.clone(),
            country.as_ref().map_or("?".to_owned(), ToString::to_string),
            exit.trust_tier.to_string(),
            exit.price.clone(),
            if exit.has_room { exit.min_limit.clone() } else { "full".to_owned() },
            if exit.ipv6 { "yes" } else { "no" }.to_owned(),
            describe_ports(&exit.ports),
        ]
    });
    Report::new(
        &exits,
        table(&["PROVIDER", "REGION", "COUNTRY", "TIER", "USD/GB", "LEAST LIMIT", "IPV6", "PORTS"], rows),
    )
}

fn describe_ports(ranges: &[(u16, u16)]) -> String {
    let mut words = Vec::new();
    for (first, last) in ranges.iter().take(SHOWN_PORT_RANGES) {
        words.push(if first == last { first.to_string() } else { format!("{first}-{last}") });
    }
    if ranges.len() > SHOWN_PORT_RANGES {
        words.push("…".to_owned());
    }
    words.join(" ")
}

fn describe(pass: &PassStatus) -> String {
    let mode = match pass.mode {
        Mode::Metered => "metered: the exit counts, and signs the bill",
        Mode::Verified => "verified: you sign what both ends have counted",
    };
    let used = pass.used_bytes.map_or("?".to_owned(), format_bytes);
    // Only the exit knows what it has not redeemed yet.
    let cost = if pass.used_bytes.is_some() { pass.cost.plain() } else { "?".to_owned() };
    let id = format!("{:x}", pass.pass);
    format_pairs(&[
        ("pass", format!("{id:.8} at provider {}", pass.provider)),
        ("state", pass.reason.clone().unwrap_or_else(|| "active".to_owned())),
        ("mode", mode.to_owned()),
        ("traffic", format!("{used} of {}", format_bytes(pass.limit_bytes))),
        ("cost", format!("{cost} of {}, at {} a GB", pass.limit, pass.price.plain())),
        ("devices", pass.devices.len().to_string()),
    ])
}

async fn top_up(context: &Context, pass: &Pass, amount: &str) -> Result<Report> {
    let raised = pass.top_up(amount).await?;
    if let Some(reason) = &raised.status.reason {
        context.output.warn(reason);
    }
    let whole_price = pass.price_of_top_up(amount, &raised.transactions).await;
    let mut text = describe(&raised.status);
    if let Some(price) = &whole_price {
        text += &format!("\nthe top-up took {price}");
    }
    Ok(Report::new(&Priced { result: raised, whole_price }, text))
}

async fn close(context: &Context, pass: &Pass) -> Result<Report> {
    let closed = pass.close().await?;
    if let Some(failure) = &closed.exit_failure {
        context.output.warn(failure);
    }
    // Until the exit has billed, the pass's cost is not known.
    let whole_price = match closed.repeat_at {
        Some(_) => None,
        None => pass.paid_price(closed.paid.units, &closed.transactions).await,
    };
    let rest = match closed.repeat_at {
        Some(time) => format!(
            "{} stay reserved until the exit has billed, at most until {}: run this again then",
            closed.reserved,
            date(time)
        ),
        None => format!("the pass has cost {}", closed.paid),
    };
    let total = line_with_gas(whole_price.as_ref(), "closing");
    let text = format!("{} are back; {rest}{total}", closed.withdrawn);
    Ok(Report::new(&Priced { result: closed, whole_price }, text))
}

async fn device(context: &Context, pass: &Pass, command: Device) -> Result<Report> {
    match command {
        Device::Add { name, protocol, mtu, kill_switch, to } => {
            let mut options = DeviceOptions::default();
            options.mtu = mtu;
            options.kill_switch = kill_switch;
            let profile = pass.add_device_with(&name, protocol.into(), options).await?;
            if matches!(profile.protocol, Protocol::Wireguard | Protocol::Openvpn) {
                context
                    .output
                    .note(&format!("in the tunnel, http://{STATUS_PAGE} shows what the pass has left"));
            }
            deliver(&profile, to)
        }
        Device::Show { name, to } => deliver(&pass.profile(&name)?, to),
        Device::Remove { name } => {
            pass.remove_device(&name).await?;
            Ok(Report::new(&json!({"removed": name}), format!("{name:?} is removed")))
        }
        Device::List => {
            let devices = pass.status().await?.devices;
            let rows = devices
                .iter()
                .map(|device| vec![device.name.clone(), device.protocol.map_or("?", client_of).to_owned()]);
            Ok(Report::new(&devices, table(&["DEVICE", "PROTOCOL"], rows)))
        }
    }
}

/// Shows a profile as a QR code, prints it, or writes it to a file.
fn deliver(profile: &Profile, Destination { out, qr }: Destination) -> Result<Report> {
    let file = out.unwrap_or_else(|| PathBuf::from(profile.file_name()));
    if qr {
        return Ok(Report::new(profile, profile.qr_for_terminal()?));
    }
    if file == Path::new("-") {
        return Ok(Report::new(profile, profile.text.trim_end()));
    }
    let hint = "the device exists; `iono vpn device show` with --out writes its profile elsewhere";
    let has_other_content = std::fs::read(&file).is_ok_and(|present| present != profile.text.as_bytes());
    if has_other_content {
        return Err(Error::new(ErrorKind::Usage, format!("{} exists", file.display())).hint(hint));
    }
    let written = iono_files::replace(&file, PROFILE_FILE_MODE, profile.text.as_bytes());
    written.or_hint(ErrorKind::Setup, format_args!("cannot write {}", file.display()), hint)?;
    let text = format!(
        "{} is the profile for {}; whoever has it can spend the pass",
        file.display(),
        client_of(profile.protocol)
    );
    Ok(Report::new(
        &json!({"name": profile.name, "protocol": profile.protocol, "file": file.to_string_lossy()}),
        text,
    ))
}

fn client_of(protocol: Protocol) -> &'static str {
    match protocol {
        Protocol::Wireguard => "WireGuard",
        Protocol::Openvpn => "OpenVPN",
        Protocol::Shadowsocks => "Shadowsocks",
        Protocol::Shadowsocks2022 => "Shadowsocks 2022",
    }
}

async fn socks(context: &Context, pass: Pass, listen: SocketAddr, accept_count: bool) -> Result<Report> {
    let watch = |kind| signal(kind).or_fail(ErrorKind::Failed, "cannot watch for signals");
    let mut interrupted = watch(SignalKind::interrupt())?;
    let mut terminated = watch(SignalKind::terminate())?;
    let output = &context.output;
    let warnings = output.clone();
    let socks =
        Socks::start(pass, listen, accept_count).await?.on_warning(move |warning| warnings.warn(&warning));
    let url = format!("socks5h://{}", socks.address()?);
    if output.json {
        output.json_line(&json!({"url": url}))?;
    }
    output.note(&format!("{url} leads through the exit, for every program on this machine; Ctrl-C ends it"));
    let stop = async {
        tokio::select! {
            _ = interrupted.recv() => {}
            _ = terminated.recv() => {}
        }
    };
    let show_blockage = |reason: Option<&str>| match reason {
        Some(reason) => output.warn(reason),
        None => output.note("traffic flows again"),
    };
    let bytes = socks.serve(stop, show_blockage).await?;
    output.note(&format!("{} have passed", format_bytes(bytes)));
    Ok(Report::streamed(0))
}
