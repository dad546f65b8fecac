//! Profiles in the formats of the stock clients, as files and as QR codes.

use std::net::IpAddr;

use alloy::primitives::B256;
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_vpn_protocol::wire::{Access, Cipher};
use qrcode::render::{svg, unicode};
use qrcode::{EcLevel, QrCode};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// The longest name of a file without its extension. `wg-quick` names the interface after it, which Linux limits.
const MAX_STEM_BYTES: usize = 15;
/// So many bytes fill the 64 characters of a line of PEM.
const PEM_LINE_BYTES: usize = 48;
/// The lines with which `wg-quick` lets nothing leave but through the tunnel `%i`, until `wg-quick down`. The rules
/// stay even if the interface vanishes. They let through WireGuard's own encrypted packets, which carry its firewall
/// mark. They also let through DHCP and IPv6's neighbour discovery, without which the machine would lose its network.
const KILL_SWITCH: &str = "\
    PostUp = nft \"add table inet iono_kill_switch; delete table inet iono_kill_switch; \
        table inet iono_kill_switch { chain output { \
            type filter hook output priority filter; \
            oifname { lo, \\\"%i\\\" } accept; \
            meta mark $(wg show %i fwmark) accept; \
            udp sport . udp dport { 68 . 67, 546 . 547 } accept; \
            icmpv6 type { nd-router-solicit, nd-neighbor-solicit, nd-neighbor-advert } accept; \
            reject; \
        }; }\"\n\
    PostDown = nft delete table inet iono_kill_switch\n";

/// How a device connects.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "VpnProtocol")]
pub enum Protocol {
    /// WireGuard.
    Wireguard,
    /// OpenVPN.
    Openvpn,
    /// Shadowsocks with `chacha20-ietf-poly1305`.
    Shadowsocks,
    /// Shadowsocks with `2022-blake3-aes-256-gcm`.
    Shadowsocks2022,
}

/// What only the device knows, or in Shadowsocks both ends.
pub(crate) enum Secret {
    Wireguard(B256),
    Pem(String),
    Password(Cipher, B256),
}

/// The user's settings for a tunnel. Shadowsocks has none.
#[derive(Clone, Copy)]
pub(crate) struct Tunnel {
    pub(crate) mtu: u16,
    pub(crate) kill_switch: bool,
}

/// All that a device needs, its secret included.
#[derive(Clone, Serialize, Deserialize)]
pub struct Profile {
    /// The device's name.
    pub name: String,
    /// The protocol of the client that reads the profile.
    pub protocol: Protocol,
    /// The content of the client's configuration file.
    pub text: String,
    /// The profile as an `ss://` link. Only Shadowsocks has one.
    pub link: Option<String>,
}

impl Profile {
    /// Builds a device's profile from its secret and the exit's response. `address` is `HOST:PORT` of the exit's
    /// endpoint.
    pub(crate) fn new(
        name: &str,
        protocol: Protocol,
        address: &str,
        secret: &Secret,
        access: &Access,
        Tunnel { mtu, kill_switch }: Tunnel,
    ) -> Result<Self> {
        let host = host_of(address);
        let mut link = None;
        let text = match (secret, access) {
            (Secret::Wireguard(private), Access::Wireguard { port, key, addresses: (v4, v6), resolvers }) => {
                let private = STANDARD.encode(private);
                let public = STANDARD.encode(key);
                let resolvers = checked_resolvers(resolvers)?.join(", ");
                let endpoint = with_port(host, *port);
                let hooks = if kill_switch { KILL_SWITCH } else { "" };
                format!(
                    "[Interface]\n\
                     PrivateKey = {private}\n\
                     Address = {v4}/32, {v6}/128\n\
                     DNS = {resolvers}\n\
                     MTU = {mtu}\n\
                     {hooks}\n\
                     [Peer]\n\
                     PublicKey = {public}\n\
                     Endpoint = {endpoint}\n\
                     AllowedIPs = 0.0.0.0/0, ::/0\n"
                )
            }
            (Secret::Pem(key), Access::Openvpn { port, authority, certificate, resolvers }) => {
                let mut text = openvpn_settings(host, *port, mtu, &checked_resolvers(resolvers)?);
                text += &format!("<ca>\n{}</ca>\n", pem(authority));
                text += &format!("<cert>\n{}</cert>\n", pem(certificate));
                text += &format!("<key>\n{key}</key>\n");
                text
            }
            (Secret::Password(cipher, secret), Access::Shadowsocks { port }) => {
                let password = STANDARD.encode(secret);
                link = Some(shadowsocks_link(name, &with_port(host, *port), *cipher, &password));
                shadowsocks_settings(host, *port, *cipher, &password)
            }
            _ => return Err(Error::new(ErrorKind::Provider, "the exit has answered for another protocol")),
        };
        Ok(Self { name: name.to_owned(), protocol, text, link })
    }

    /// A name that every client accepts, and that stays in its folder.
    #[must_use]
    pub fn file_name(&self) -> String {
        let words = self.name.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
        let mut stem = words.collect::<Vec<_>>().join("-");
        stem.truncate(MAX_STEM_BYTES);
        let extension = match self.protocol {
            Protocol::Wireguard => "conf",
            Protocol::Openvpn => "ovpn",
            Protocol::Shadowsocks | Protocol::Shadowsocks2022 => "json",
        };
        format!("{}.{extension}", if stem.is_empty() { "device" } else { &stem })
    }

    /// The profile as a QR code in black on white, whatever the terminal's colours are.
    pub fn qr_for_terminal(&self) -> Result<String> {
        let blocks = self.qr()?.render::<unicode::Dense1x2>().build();
        Ok(blocks.lines().map(|line| format!("\x1b[30;107m{line}\x1b[0m")).collect::<Vec<_>>().join("\n"))
    }

    /// The profile as the image of a QR code.
    pub fn qr_as_svg(&self) -> Result<String> {
        Ok(self.qr()?.render::<svg::Color<'_>>().module_dimensions(5, 5).build())
    }

    fn qr(&self) -> Result<QrCode> {
        if self.protocol == Protocol::Openvpn {
            return Err(
                Error::new(ErrorKind::Usage, "clients of OpenVPN read no QR codes").hint("import the file")
            );
        }
        if self.text.contains("\nPostUp") {
            return Err(Error::new(
                ErrorKind::Usage,
                "a profile with a kill switch is only for `wg-quick` on Linux",
            )
            .hint("add another device for the phone"));
        }
        let code = QrCode::with_error_correction_level(self.link.as_ref().unwrap_or(&self.text), EcLevel::L);
        code.or_fail(ErrorKind::Failed, "the profile fits into no QR code")
    }
}

/// The settings in an OpenVPN profile. The filter keeps the server from replacing the profile's MTU with its own.
fn openvpn_settings(host: &str, port: u16, mtu: u16, resolvers: &[String]) -> String {
    let mut text = format!(
        "client\n\
         dev tun\n\
         proto udp\n\
         remote {host} {port}\n\
         nobind\n\
         persist-tun\n\
         explicit-exit-notify\n\
         remote-cert-tls server\n\
         tun-mtu {mtu}\n\
         setenv opt pull-filter ignore tun-mtu\n\
         route-nopull\n\
         redirect-gateway def1 ipv6\n\
         setenv opt block-outside-dns\n"
    );
    for resolver in resolvers {
        text += &format!("dhcp-option DNS {resolver}\n");
    }
    text
}

fn shadowsocks_settings(host: &str, port: u16, cipher: Cipher, password: &str) -> String {
    let settings = json!({
        "server": host,
        "server_port": port,
        "method": cipher.kind().to_string(),
        "password": password,
        "local_address": "127.0.0.1",
        "local_port": 1080,
        "mode": "tcp_and_udp",
    });
    format!("{settings:#}\n")
}

/// A link as SIP002 defines it, where only the older ciphers have their user information in Base64.
fn shadowsocks_link(name: &str, endpoint: &str, cipher: Cipher, password: &str) -> String {
    let method = cipher.kind();
    let user = match cipher {
        Cipher::Chacha20 => URL_SAFE_NO_PAD.encode(format!("{method}:{password}")),
        Cipher::Aes2022 => format!("{method}:{}", urlencoding::encode(password)),
    };
    format!("ss://{user}@{endpoint}#{}", urlencoding::encode(name))
}

/// The host in `HOST:PORT`, without the brackets of an IPv6 address.
pub(crate) fn host_of(address: &str) -> &str {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    host.trim_matches(['[', ']'])
}

fn with_port(host: &str, port: u16) -> String {
    let is_ipv6 = host.contains(':');
    if is_ipv6 { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// The exit's resolvers as text. There has to be one, or a device would ask its own network.
fn checked_resolvers(resolvers: &[IpAddr]) -> Result<Vec<String>> {
    if (1..=4).contains(&resolvers.len()) {
        return Ok(resolvers.iter().map(IpAddr::to_string).collect());
    }
    Err(Error::new(ErrorKind::Provider, "the exit names no resolver, or more than four"))
}

fn pem(der: &[u8]) -> String {
    let lines: String = der.chunks(PEM_LINE_BYTES).map(|line| STANDARD.encode(line) + "\n").collect();
    format!("-----BEGIN CERTIFICATE-----\n{lines}-----END CERTIFICATE-----\n")
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use shadowsocks::ServerConfig;

    use super::*;

    const TUNNEL: Tunnel = Tunnel { mtu: 1_280, kill_switch: false };

    #[test]
    fn the_library_reads_links_with_the_name_and_the_key_of_the_exit() {
        let name = "Ann's \"phone\" #2 ü";
        let secret = B256::repeat_byte(0xfb);
        for (cipher, address) in [(Cipher::Chacha20, "vpn.example.com:1"), (Cipher::Aes2022, "[2a00::1]:1")] {
            let password = Secret::Password(cipher, secret);
            let access = Access::Shadowsocks { port: 7 };
            let profile =
                Profile::new(name, Protocol::Shadowsocks, address, &password, &access, TUNNEL).unwrap();
            let read = ServerConfig::from_url(profile.link.as_ref().unwrap()).unwrap();
            assert_eq!(
                (read.remarks(), read.key(), read.method()),
                (Some(name), &cipher.key(&secret)[..], cipher.kind())
            );
            assert_eq!(read.addr().to_string(), address.replace(":1", ":7").replace("::7", "::1"));
            assert_eq!(profile.file_name(), "Ann-s-phone-2.json");
        }
    }

    #[test]
    fn no_answer_of_an_exit_adds_a_line_to_a_profile() {
        let text = b"\n</ca>\nup /bin/sh\n".to_vec();
        let resolvers = vec![[9, 9, 9, 9].into()];
        let access =
            Access::Openvpn { port: 1, authority: text.clone().into(), certificate: text.into(), resolvers };
        let profile =
            Profile::new("../..", Protocol::Openvpn, "a:1", &Secret::Pem(String::new()), &access, TUNNEL)
                .unwrap();
        assert!(!profile.text.contains("/bin/sh") && profile.qr_as_svg().is_err());
        assert_eq!(profile.file_name(), "device.ovpn");
        assert!(
            Profile::new("a", Protocol::Wireguard, "a:1", &Secret::Wireguard(B256::ZERO), &access, TUNNEL)
                .is_err()
        );
    }
}
