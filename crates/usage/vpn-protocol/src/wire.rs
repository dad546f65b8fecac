//! The JSON of requests to an exit and of its answers. Nothing that gets into a profile is free text, since a profile
//! can make a client run commands.
//!
//! A pass is a user's prepaid access to an exit, the provider's VPN server. A profile is the configuration file of a
//! device's VPN client. On a verified pass, the user pays by vouchers, which are signed bills for the traffic so far.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use alloy_primitives::{Address, B256, Bytes, FixedBytes};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use shadowsocks::crypto::CipherKind;

use crate::country::Country;
use crate::terms::DollarPrice;

/// The user of a verified pass signs a new voucher after so many bytes.
pub const VOUCHER_BYTES: u64 = 4 << 20;
/// The bytes that an exit passes for a verified pass beyond its last voucher.
pub const CREDIT_BYTES: u64 = 16 << 20;
/// The largest packet in the tunnels, in bytes.
pub const MTU: u16 = 1_420;
/// The address in the tunnels at which a device finds the state of its pass, by HTTP.
pub const STATUS_PAGE: Ipv4Addr = Ipv4Addr::new(10, 213, 0, 1);
/// The most addresses of RPCs that a user may ask an exit to keep reachable. A pass that has used up its limit needs
/// them to send its top-up through the tunnel.
pub const MAX_RPC_ADDRESSES: usize = 32;

/// An exit's offer with its country: the response to `GET /v1/exit`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LocatedOffer {
    /// What the exit asks.
    #[serde(flatten)]
    pub offer: Offer,
    /// The country in which traffic leaves the exit, if the exit states it.
    pub country: Option<Country>,
}

/// What an exit asks, and what it allows.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Offer {
    /// The id of the provider that runs the exit.
    pub provider: u32,
    /// The exit's account, which is the payee of passes.
    pub account: Address,
    /// The price of a gigabyte for new passes.
    pub price: DollarPrice,
    /// The smallest spending limit of a new pass, in cents.
    pub min_limit_cents: u64,
    /// Whether the exit accepts new passes.
    pub has_room: bool,
    /// Whether devices can reach IPv6 addresses through the exit.
    pub ipv6: bool,
    /// The first and the last port of each range that devices may reach.
    pub ports: Vec<(u16, u16)>,
    /// Where to report abuse.
    pub abuse_contact: String,
}

/// Whether traffic flows, and why not.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "PassState")]
pub enum State {
    /// Traffic flows.
    Active,
    /// The limit is used up.
    LimitReached,
    /// The exit waits for a voucher.
    Unsigned,
    /// The exit has not seen the channel for a day.
    NoChain,
    /// The exit's tunnels or firewall are not in place.
    ExitFailing,
    /// The user or the exit's owner has ended the pass.
    Ended,
    /// The exit does not answer, refuses the pass, or reports a state that this release does not know.
    #[serde(other)]
    Unknown,
}

/// The state and the traffic of a pass, as its exit reports them.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Usage {
    /// Whether traffic flows.
    pub state: State,
    /// The bytes that the pass has used, in both directions together.
    pub used: u64,
    /// Bytes that the channel's limit buys.
    pub limit: u64,
    /// Bytes that the highest voucher pays, on a verified pass.
    pub signed: u64,
    /// The ids of the pass's devices.
    pub devices: Vec<u32>,
}

/// The ciphers of Shadowsocks. Both have keys of 32 bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cipher {
    /// The cipher `chacha20-ietf-poly1305`, which every client supports.
    #[serde(rename = "chacha20-ietf-poly1305")]
    Chacha20,
    /// The cipher `2022-blake3-aes-256-gcm`, which newer clients support.
    #[serde(rename = "2022-blake3-aes-256-gcm")]
    Aes2022,
}

impl Cipher {
    /// The Shadowsocks library's name for this cipher.
    #[must_use]
    pub fn kind(self) -> CipherKind {
        match self {
            Self::Chacha20 => CipherKind::CHACHA20_POLY1305,
            Self::Aes2022 => CipherKind::AEAD2022_BLAKE3_AES_256_GCM,
        }
    }

    /// The key that a client derives from the password, which is the secret in Base64.
    #[must_use]
    pub fn key(self, secret: &B256) -> [u8; 32] {
        let mut key = secret.0;
        if self == Self::Chacha20 {
            shadowsocks::crypto::v1::openssl_bytes_to_key(STANDARD.encode(secret).as_bytes(), &mut key);
        }
        key
    }
}

/// `PUT /v1/passes/PASS/devices/ID`: what identifies a device.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "protocol")]
pub enum Credential {
    /// A WireGuard peer.
    Wireguard {
        /// The device's public key.
        key: B256,
    },
    /// An OpenVPN client, which authenticates with a certificate.
    Openvpn {
        /// The device's public key on P-256, uncompressed.
        key: FixedBytes<65>,
    },
    /// A Shadowsocks client, which authenticates with a password.
    Shadowsocks {
        /// The cipher that the device uses.
        cipher: Cipher,
        /// The secret from which [`Cipher::key`] derives the device's key.
        secret: B256,
    },
}

/// The answer to a [`Credential`]: how the device connects.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "protocol")]
pub enum Access {
    /// How a WireGuard device connects.
    Wireguard {
        /// The exit's UDP port for WireGuard.
        port: u16,
        /// The exit's public key.
        key: B256,
        /// The device's addresses inside the tunnel.
        addresses: (Ipv4Addr, Ipv6Addr),
        /// The DNS resolvers, which the device reaches through the tunnel.
        resolvers: Vec<IpAddr>,
    },
    /// How an OpenVPN device connects.
    Openvpn {
        /// The exit's UDP port for OpenVPN.
        port: u16,
        /// The certificate of the authority that has signed the exit's certificate, in DER.
        authority: Bytes,
        /// The device's certificate, in DER.
        certificate: Bytes,
        /// The DNS resolvers, which the device reaches through the tunnel.
        resolvers: Vec<IpAddr>,
    },
    /// How a Shadowsocks device connects.
    Shadowsocks {
        /// The port of the pass at the exit, for both TCP and UDP.
        port: u16,
    },
}
