//! The OpenVPN server. It checks a device's certificate, and asks through its management socket whether to let it in.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use iono_vpn::wire::{Credential, MTU};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Split};
use tokio::net::UnixStream;
use tokio::net::unix::{OwnedReadHalf, OwnedWriteHalf};
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;

use super::addresses::{GATEWAY, NUMBERS, OPENVPN};
use super::namespace::{Namespace, Server};
use super::quotas::missing;
use crate::exit::Exit;
use crate::keys::common_name;
use crate::pass::Pass;

/// The numbers of devices, by the names in their certificates.
type Devices = BTreeMap<String, u16>;
type Lines = Split<BufReader<OwnedReadHalf>>;

pub(super) struct Openvpn {
    server: Server,
    devices: watch::Sender<Devices>,
    management: AbortOnDropHandle<Result<()>>,
}

/// A question of the server that is being read.
#[derive(Default)]
struct Question {
    /// The numbers of the client and of its key, and whether it is connected already.
    ids: Option<(u64, u64, bool)>,
    name: String,
}

impl Openvpn {
    pub(super) async fn start(host: &Namespace, exit: &Exit, folder: &Path) -> Result<Self> {
        let socket = folder.join("openvpn.sock");
        let (interface, port, (v4, v6), most) =
            (OPENVPN.interface, exit.settings.openvpn_port, OPENVPN.addresses(GATEWAY), NUMBERS.end());
        // The kernel's offload is off, since its interface cannot leave the server's namespace.
        let settings = format!(
            "mode server\ntls-server\nproto udp6\nport {port}\nmultihome\nfast-io\n\
             dev {interface}\ndev-type tun\ndisable-dco\n\
             tun-mtu {MTU}\ntopology subnet\nifconfig {v4} 255.255.0.0\nifconfig-ipv6 {v6}/64 {v6}\nifconfig-noexec\n\
             route-noexec\npush \"topology subnet\"\npush \"route-gateway {v4}\"\nkeepalive 10 30\nmax-clients {most}\n\
             dh none\nremote-cert-tls client\nauth-user-pass-optional\nmanagement-client-auth\nverb 0\n{}",
            exit.keys.for_openvpn()?
        );
        let path = socket.to_str().context("data_dir is not UTF-8")?;
        let command = ["openvpn", "--management", path, "unix", "--config", "stdin"];
        let (server, lines) = host.serve(&command, &settings, until_started(&socket)).await?;
        let (devices, changes) = watch::channel(Devices::new());
        Ok(Self { server, devices, management: AbortOnDropHandle::new(tokio::spawn(manage(lines, changes))) })
    }

    pub(super) fn require_running(&mut self) -> Result<()> {
        self.server.require_running("OpenVPN")?;
        ensure!(!self.management.is_finished(), "OpenVPN has closed its management socket");
        Ok(())
    }

    pub(super) fn update(&self, passes: &[Arc<Pass>]) {
        let mut devices = Devices::new();
        for pass in passes {
            devices.extend(pass.record().devices.iter().filter_map(|device| match &device.credential {
                Credential::Openvpn { key } => Some((common_name(key), device.number)),
                _ => None,
            }));
        }
        if devices != *self.devices.borrow() {
            self.devices.send_replace(devices);
        }
    }
}

/// A server that fails meanwhile is reported by its exit.
async fn until_started(socket: &Path) -> Result<(Lines, OwnedWriteHalf)> {
    loop {
        if let Ok(stream) = UnixStream::connect(socket).await {
            let (from, mut to) = stream.into_split();
            let mut lines = BufReader::new(from).split(b'\n');
            let _ = to.write_all(b"state on all\n").await;
            while let Ok(Some(line)) = lines.next_segment().await {
                if String::from_utf8_lossy(&line).contains(",CONNECTED,") {
                    return Ok((lines, to));
                }
            }
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

async fn manage(
    (mut lines, mut to): (Lines, OwnedWriteHalf),
    mut changes: watch::Receiver<Devices>,
) -> Result<()> {
    let (mut devices, mut question) = (Devices::new(), Question::default());
    // Answers wait in a queue: the server may not read while it writes.
    let (commands, mut queue) = tokio::sync::mpsc::unbounded_channel::<String>();
    let _writing = AbortOnDropHandle::new(tokio::spawn(async move {
        while let Some(command) = queue.recv().await {
            to.write_all(command.as_bytes()).await?;
        }
        std::io::Result::Ok(())
    }));
    loop {
        tokio::select! {
            biased;
            changed = changes.changed() => {
                changed?;
                let old = std::mem::replace(&mut devices, changes.borrow_and_update().clone());
                missing(&old, &devices).try_for_each(|(name, _)| commands.send(format!("kill {name}\n")))?;
            }
            line = lines.next_segment() => {
                let line = line?.context("the socket is closed")?;
                if let Some(answer) = question.read(String::from_utf8_lossy(&line).trim_end(), &devices) {
                    commands.send(answer)?;
                }
            }
        }
    }
}

impl Question {
    /// Returns the answer after a question's last line.
    fn read(&mut self, line: &str, devices: &Devices) -> Option<String> {
        let (kind, rest) = line.strip_prefix(">CLIENT:")?.split_once(',')?;
        if kind != "ENV" {
            let ids = rest
                .split_once(',')
                .and_then(|(client, key)| Some((client.parse().ok()?, key.parse().ok()?, kind == "REAUTH")));
            *self = Self { ids: ids.filter(|_| ["CONNECT", "REAUTH"].contains(&kind)), name: String::new() };
        } else if let Some(name) = rest.strip_prefix("X509_0_CN=") {
            name.clone_into(&mut self.name);
        }
        let (client, key, is_connected) = self.ids.take_if(|_| rest == "END")?;
        Some(match devices.get(&self.name) {
            None => format!("client-deny {client} {key} removed \"the pass has no such device\"\n"),
            Some(_) if is_connected => format!("client-auth-nt {client} {key}\n"),
            Some(number) => {
                let ((v4, v6), (_, gateway)) = (OPENVPN.addresses(*number), OPENVPN.addresses(GATEWAY));
                format!(
                    "client-auth {client} {key}\nifconfig-push {v4} 255.255.0.0\nifconfig-ipv6-push {v6}/64 {gateway}\nEND\n"
                )
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_name_in_the_certificate_lets_a_device_in() {
        let (devices, mut question) = (Devices::from([("known".to_owned(), 258)]), Question::default());
        let mut answer = |lines: &str| -> String {
            lines.split(' ').filter_map(|line| question.read(&format!(">CLIENT:{line}"), &devices)).collect()
        };
        assert!(
            answer("CONNECT,4,1 ENV,X509_0_CN=known ENV,END")
                .starts_with("client-auth 4 1\nifconfig-push 10.214.1.2 ")
        );
        assert_eq!(answer("ESTABLISHED,4 ENV,X509_0_CN=known ENV,END ADDRESS,4,1"), "");
        assert_eq!(answer("REAUTH,4,2 ENV,X509_0_CN=known ENV,END"), "client-auth-nt 4 2\n");
        assert!(
            answer("CONNECT,5,1 ENV,username=known ENV,X509_1_CN=known ENV,END")
                .starts_with("client-deny 5 1")
        );
    }
}
