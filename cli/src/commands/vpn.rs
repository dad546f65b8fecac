//! `iono vpn`: passes, their devices, and the SOCKS5 proxy (ST-5, SB-9).

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use futures::future::try_join_all;
use iono_client::size::format_bytes;
use iono_client::time::format_timestamp;
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_vpn::socks::Socks;
use iono_vpn::{Closed, Exit, ExitRow, Mode, Pass, PassStatus, Profile, Protocol, Purchase};
use serde_json::json;
use tokio::signal::unix::{SignalKind, signal};

use crate::args::vpn::{Command, Destination, Device, Vpn};
use crate::context::Context;
use crate::output::{Report, format_pairs, table};

pub(crate) async fn run(context: &Context, Vpn { pass: digits, command }: Vpn) -> Result<Report> {
    let client = context.client().await?;
    let vpn = context.vpn(client);
    let pass = || vpn.find(digits.as_deref());
    Ok(match command {
        Command::Exits { region } => exits(context, &Exit::list(client, region.unwrap_or_default()).await?),
        Command::Buy { provider, limit, token, verified, max_price } => {
            let mode = if verified { Mode::Verified } else { Mode::Metered };
            let purchase =
                Purchase { provider, limit: &limit, token: token.as_deref(), mode, max_price: &max_price };
            let bought = vpn.buy(&purchase).await?;
            let next = if verified { "socks" } else { "device add phone --wireguard --qr" };
            context.output.note(&format!("next: iono vpn {next}"));
            Report::new(&bought, describe(&bought.status))
        }
        Command::Status => {
            let passes = if digits.is_some() { vec![pass()?] } else { vpn.passes()? };
            let all = try_join_all(passes.iter().map(Pass::status)).await?;
            if all.is_empty() {
                context.output.note("this machine has no pass; `iono vpn exits` lists where to buy one");
            }
            Report::new(&all, all.iter().map(describe).collect::<Vec<_>>().join("\n\n"))
        }
        Command::TopUp { amount } => {
            let raised = pass()?.top_up(&amount).await?;
            Report::new(&raised, describe(&raised.status))
        }
        Command::Close => closed(context, &pass()?.close().await?),
        Command::Device(command) => device(&pass()?, command).await?,
        Command::Socks { listen, accept_count } => socks(context, pass()?, listen, accept_count).await?,
    })
}

fn exits(context: &Context, exits: &[ExitRow]) -> Report {
    if exits.is_empty() {
        context.output.note("no exit answers there");
        return Report::new(&exits, "");
    }
    let rows = exits.iter().map(|exit| {
        let ports =
            exit.ports.iter().take(4).map(|(first, last)| {
                if first == last { first.to_string() } else { format!("{first}-{last}") }
            });
        vec![
            exit.provider.to_string(),
            exit.region.clone(),
            exit.trust_tier.to_string(),
            exit.price.clone(),
            if exit.has_room { exit.min_limit.clone() } else { "full".to_owned() },
            if exit.ipv6 { "yes" } else { "no" }.to_owned(),
            ports.chain((exit.ports.len() > 4).then(|| "…".to_owned())).collect::<Vec<_>>().join(" "),
        ]
    });
    Report::new(
        &exits,
        table(&["PROVIDER", "REGION", "TIER", "USD/GB", "LEAST LIMIT", "IPV6", "PORTS"], rows),
    )
}

fn describe(pass: &PassStatus) -> String {
    let mode = match pass.mode {
        Mode::Metered => "metered: the exit counts, and signs the bill",
        Mode::Verified => "verified: you sign what both ends have counted",
    };
    let used = pass.used_bytes.map_or("?".to_owned(), format_bytes);
    format_pairs(&[
        ("pass", format!("{:.8} at provider {}", format!("{:x}", pass.pass), pass.provider)),
        ("state", pass.reason.clone().unwrap_or_else(|| "active".to_owned())),
        ("mode", mode.to_owned()),
        ("traffic", format!("{used} of {}", format_bytes(pass.limit_bytes))),
        ("cost", format!("{} of {}, at {} a GB", pass.cost.plain(), pass.limit, pass.price.plain())),
        ("devices", pass.devices.len().to_string()),
    ])
}

fn closed(context: &Context, closed: &Closed) -> Report {
    if let Some(failure) = &closed.exit_failure {
        context.output.warn(failure);
    }
    let rest = closed.repeat_at.map_or(format!("the pass has cost {}", closed.paid), |time| {
        let end = format_timestamp(time.saturating_mul(1_000));
        format!(
            "{} stay reserved until the exit has billed, at most until {end}: run this again then",
            closed.reserved
        )
    });
    Report::new(closed, format!("{} are back; {rest}", closed.withdrawn))
}

async fn device(pass: &Pass, command: Device) -> Result<Report> {
    match command {
        Device::Add { name, protocol, to } => deliver(&pass.add_device(&name, protocol.into()).await?, to),
        Device::Show { name, to } => deliver(&pass.profile(&name)?, to),
        Device::Remove { name } => {
            pass.remove_device(&name).await?;
            Ok(Report::new(&json!({"removed": name}), format!("{name:?} is removed")))
        }
        Device::List => {
            let devices = pass.status().await?.devices;
            let rows = devices
                .iter()
                .map(|one| vec![one.name.clone(), one.protocol.map_or("?", client_of).to_owned()]);
            Ok(Report::new(&devices, table(&["DEVICE", "PROTOCOL"], rows)))
        }
    }
}

fn deliver(profile: &Profile, Destination { out, qr }: Destination) -> Result<Report> {
    let file = out.unwrap_or_else(|| PathBuf::from(profile.file_name()));
    if qr {
        return Ok(Report::new(profile, profile.qr_for_terminal()?));
    } else if file == Path::new("-") {
        return Ok(Report::new(profile, profile.text.trim_end()));
    }
    let hint = "the device exists; `iono vpn device show` with --out writes its profile elsewhere";
    if std::fs::read(&file).is_ok_and(|present| present != profile.text.as_bytes()) {
        return Err(Error::new(ErrorKind::Usage, format!("{} exists", file.display())).hint(hint));
    }
    let written = iono_files::replace(&file, 0o600, profile.text.as_bytes());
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
    let (mut interrupted, mut terminated) =
        (watch(SignalKind::interrupt())?, watch(SignalKind::terminate())?);
    let (socks, output) = (Socks::start(pass, listen, accept_count).await?, &context.output);
    let url = format!("socks5h://{}", socks.address()?);
    if output.json {
        output.document(&json!({"url": url}), false)?;
    }
    output.note(&format!("{url} leads through the exit, for every program on this machine; Ctrl-C ends it"));
    let stop = async {
        tokio::select! {
            _ = interrupted.recv() => {}
            _ = terminated.recv() => {}
        }
    };
    let tell = |reason: Option<&str>| {
        reason.map_or_else(|| output.note("traffic flows again"), |reason| output.warn(reason))
    };
    let bytes = socks.serve(stop, tell).await?;
    output.note(&format!("{} have passed", format_bytes(bytes)));
    Ok(Report::streamed(0))
}
