//! The JSON of requests to an exit and of its answers. Nothing that gets into a profile is free text, since a profile
//! can make a client run commands.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use alloy::primitives::{Address, B256, Bytes, FixedBytes};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use shadowsocks::crypto::CipherKind;

use crate::country::Country;
use crate::terms::DollarPrice;

/// A verified pass signs after so many bytes.
pub const VOUCHER_BYTES: u64 = 4 << 20;
/// The bytes that an exit passes for a verified pass beyond its last voucher.
pub const CREDIT_BYTES: u64 = 16 << 20;
/// The largest packet in the tunnels, in bytes.
pub const MTU: u16 = 1_420;
/// The address in the tunnels at which a device finds the state of its pass, by HTTP.
pub const STATUS_PAGE: Ipv4Addr = Ipv4Addr::new(10, 213, 0, 1);
/// The most addresses of RPCs that a pass at its limit may name.
pub const MAX_RPC_ADDRESSES: usize = 32;

/// `GET /v1/exit`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LocatedOffer {
    /// What the exit asks.
    #[serde(flatten)]
    pub offer: Offer,
    /// Where its traffic leaves, if it states that.
    pub country: Option<Country>,
}

/// What an exit asks, and what it allows.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Offer {
    /// The provider that it belongs to.
    pub provider: u32,
    /// The payee of passes.
    pub account: Address,
    /// For new passes.
    pub price: DollarPrice,
    /// The least that a new pass reserves.
    pub min_limit_cents: u64,
    /// Whether it takes new passes.
    pub has_room: bool,
    /// Whether it reaches IPv6 addresses.
    pub ipv6: bool,
    /// First and last of each range of ports that devices may reach.
    pub ports: Vec<(u16, u16)>,
    /// Where to report abuse.
    pub abuse_contact: String,
}

/// Whether traffic flows, and why not.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "PassState")]
pub enum State {
    /// It flows.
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
    /// The exit does not answer, or refuses the pass. Also for states of later releases.
    #[serde(other)]
    Unknown,
}

/// A pass as its exit has it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Usage {
    /// Whether traffic flows.
    pub state: State,
    /// Bytes in both directions.
    pub used: u64,
    /// Bytes that the channel's limit buys.
    pub limit: u64,
    /// Bytes that the highest voucher pays, on a verified pass.
    pub signed: u64,
    /// The ids of its devices.
    pub devices: Vec<u32>,
}

/// The ciphers of Shadowsocks. Both have keys of 32 bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cipher {
    /// Every client has it.
    #[serde(rename = "chacha20-ietf-poly1305")]
    Chacha20,
    /// Newer clients have it.
    #[serde(rename = "2022-blake3-aes-256-gcm")]
    Aes2022,
}

impl Cipher {
    /// As the library names it.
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
    /// A peer.
    Wireguard {
        /// Its public key.
        key: B256,
    },
    /// A client with a certificate.
    Openvpn {
        /// Its public key on P-256, uncompressed.
        key: FixedBytes<65>,
    },
    /// A client with a password.
    Shadowsocks {
        /// Its cipher.
        cipher: Cipher,
        /// See [`Cipher::key`].
        secret: B256,
    },
}

/// The answer to a [`Credential`]: how the device connects.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "protocol")]
pub enum Access {
    /// To WireGuard.
    Wireguard {
        /// For UDP.
        port: u16,
        /// The exit's public key.
        key: B256,
        /// The device's, in the tunnel.
        addresses: (Ipv4Addr, Ipv6Addr),
        /// Reached through the tunnel.
        resolvers: Vec<IpAddr>,
    },
    /// To OpenVPN.
    Openvpn {
        /// For UDP.
        port: u16,
        /// The certificate that has signed the exit's, in DER.
        authority: Bytes,
        /// The device's, in DER.
        certificate: Bytes,
        /// Reached through the tunnel.
        resolvers: Vec<IpAddr>,
    },
    /// To Shadowsocks.
    Shadowsocks {
        /// For TCP and UDP.
        port: u16,
    },
}
