//! Limits on sizes, times, connections, request rates and open streams. Authenticated callers are limited per
//! wallet. Before that, only a generous limit per address applies, which protects the signature check.
//! The addresses of one IPv6 /64 count as one.
//!
//! A *wallet* is an escrow account.

use std::hash::Hash;
use std::net::IpAddr;
use std::num::NonZeroU32;
use std::time::Duration;

use governor::clock::DefaultClock;
use governor::state::keyed::DefaultKeyedStateStore;
use governor::{Quota, RateLimiter};
use http::StatusCode;
use iono_net::{Counts, Permit, client_of};
use iono_primitives::WalletId;

use crate::ApiError;
use crate::transfer_budget::TransferBudget;

/// Limits of one server.
#[derive(Debug, Clone)]
pub struct Limits {
    /// Maximum number of open connections.
    pub connections: usize,
    /// Average number of requests per second of one wallet.
    pub wallet_rate: NonZeroU32,
    /// Maximum burst of requests of one wallet.
    pub wallet_burst: NonZeroU32,
    /// Average number of requests per second from one address.
    pub address_rate: NonZeroU32,
    /// Maximum burst of requests from one address.
    pub address_burst: NonZeroU32,
    /// Average number of requests about challenges per second from one address. A transfer counts as one more for
    /// each MiB.
    pub challenge_rate: NonZeroU32,
    /// Maximum burst of requests about challenges from one address.
    pub challenge_burst: NonZeroU32,
    /// Maximum number of open shells, streams and copies of one wallet.
    pub streams_per_wallet: usize,
    /// Maximum size of a file upload, in bytes. By default only the lease's disk limits it.
    pub upload_bytes: u64,
    /// Timeout for the TLS handshake, and separately for receiving a request's head.
    pub header_timeout: Duration,
    /// Timeout for a request until the head of its response; streams may then continue.
    pub request_timeout: Duration,
    /// A shell is closed when its client sends nothing for this long, not even answers to pings.
    pub silence: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        let count = |n| NonZeroU32::new(n).unwrap_or(NonZeroU32::MIN);
        Self {
            connections: 4_096,
            wallet_rate: count(50),
            wallet_burst: count(200),
            address_rate: count(200),
            address_burst: count(800),
            challenge_rate: count(10),
            challenge_burst: count(800),
            streams_per_wallet: 32,
            upload_bytes: u64::MAX,
            header_timeout: Duration::from_secs(10),
            request_timeout: Duration::from_secs(60),
            silence: Duration::from_secs(60),
        }
    }
}

/// Maximum number of open forwarded connections of one wallet. A browser or an editor opens many.
const MAX_FORWARDS_PER_WALLET: usize = 256;

type Keyed<K> = RateLimiter<K, DefaultKeyedStateStore<K>, DefaultClock>;

/// Counts requests and open streams.
pub(crate) struct Limiter {
    wallets: Keyed<WalletId>,
    addresses: Keyed<IpAddr>,
    challenges: Keyed<IpAddr>,
    pub(crate) transfers: TransferBudget,
    streams: Counts<WalletId>,
    streams_per_wallet: usize,
    forwards: Counts<WalletId>,
}

impl Limiter {
    pub(crate) fn new(limits: &Limits) -> Self {
        let quota = |rate, burst| Quota::per_second(rate).allow_burst(burst);
        Self {
            wallets: RateLimiter::keyed(quota(limits.wallet_rate, limits.wallet_burst)),
            addresses: RateLimiter::keyed(quota(limits.address_rate, limits.address_burst)),
            challenges: RateLimiter::keyed(quota(limits.challenge_rate, limits.challenge_burst)),
            transfers: TransferBudget::default(),
            streams: Counts::default(),
            forwards: Counts::default(),
            streams_per_wallet: limits.streams_per_wallet,
        }
    }

    pub(crate) fn check_address(&self, address: IpAddr) -> Result<(), ApiError> {
        check(&self.addresses, &client_of(address), NonZeroU32::MIN, "this address")
    }

    /// Counts a request about a challenge that transfers `bytes`.
    pub(crate) fn check_challenge(&self, address: IpAddr, bytes: u64) -> Result<(), ApiError> {
        let mebibytes = u32::try_from(bytes.div_ceil(1 << 20)).unwrap_or(u32::MAX);
        let weight = NonZeroU32::MIN.saturating_add(mebibytes);
        check(&self.challenges, &client_of(address), weight, "this address about challenges")
    }

    pub(crate) fn check_wallet(&self, wallet: WalletId) -> Result<(), ApiError> {
        check(&self.wallets, &wallet, NonZeroU32::MIN, "this escrow account")
    }

    /// Counts a shell or stream until the permit is dropped.
    pub(crate) fn acquire_stream(&self, wallet: WalletId) -> Result<Permit<WalletId>, ApiError> {
        let limit = self.streams_per_wallet;
        self.streams.acquire(wallet, limit).ok_or_else(|| {
            let message =
                format!("this escrow account has {limit} shells, streams and copies open, the most is that");
            let hint = "close one of them";
            ApiError::new(StatusCode::TOO_MANY_REQUESTS, "too_many_streams", message, hint)
        })
    }

    /// Counts a forwarded connection until the permit is dropped.
    pub(crate) fn acquire_forward(&self, wallet: WalletId) -> Result<Permit<WalletId>, ApiError> {
        self.forwards.acquire(wallet, MAX_FORWARDS_PER_WALLET).ok_or_else(|| {
            let message = format!(
                "this escrow account has {MAX_FORWARDS_PER_WALLET} forwarded connections open, the most is that"
            );
            ApiError::new(StatusCode::TOO_MANY_REQUESTS, "too_many_streams", message, "close one of them")
        })
    }

    /// Removes wallets and addresses without recent requests.
    pub(crate) fn remove_idle(&self) {
        self.wallets.retain_recent();
        self.wallets.shrink_to_fit();
        self.addresses.retain_recent();
        self.addresses.shrink_to_fit();
        self.challenges.retain_recent();
        self.challenges.shrink_to_fit();
    }
}

fn check<K: Hash + Eq + Clone>(
    limiter: &Keyed<K>,
    key: &K,
    weight: NonZeroU32,
    who: &str,
) -> Result<(), ApiError> {
    if matches!(limiter.check_key_n(key, weight), Ok(Ok(()))) {
        return Ok(());
    }
    let message = format!("too many requests of {who}");
    let error = ApiError::new(StatusCode::TOO_MANY_REQUESTS, "too_many_requests", message, "slow down");
    Err(ApiError { retry_after: Some(1), ..error })
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    fn streams_are_counted_by_wallet_and_given_back() {
        let limiter = Limiter::new(&Limits { streams_per_wallet: 2, ..Limits::default() });
        let first = limiter.acquire_stream(WalletId(1)).unwrap();
        let _second = limiter.acquire_stream(WalletId(1)).unwrap();
        assert_eq!(limiter.acquire_stream(WalletId(1)).unwrap_err().status, StatusCode::TOO_MANY_REQUESTS);
        assert!(limiter.acquire_stream(WalletId(2)).is_ok());
        drop(first);
        assert!(limiter.acquire_stream(WalletId(1)).is_ok());
    }

    #[test]
    fn a_transfer_counts_by_its_size() {
        let limiter = Limiter::new(&Limits {
            challenge_rate: NonZeroU32::MIN,
            challenge_burst: NonZeroU32::new(20).unwrap(),
            ..Limits::default()
        });
        let [first, second] = [[127, 0, 0, 1], [127, 0, 0, 2]].map(IpAddr::from);
        limiter.check_challenge(first, 16 << 20).unwrap();
        assert_eq!(limiter.check_challenge(first, 16 << 20).unwrap_err().status.as_u16(), 429);
        limiter.check_challenge(first, 0).unwrap();
        limiter.check_challenge(second, 16 << 20).unwrap();
        limiter.check_address(first).unwrap();
    }

    #[test]
    fn an_ipv6_network_counts_as_one_address() {
        let one = NonZeroU32::MIN;
        let limiter = Limiter::new(&Limits { address_rate: one, address_burst: one, ..Limits::default() });
        let is_allowed = |address: &str| limiter.check_address(address.parse().unwrap()).is_ok();
        assert!(is_allowed("2001:db8::1"));
        assert!(!is_allowed("2001:db8::2"));
        assert!(is_allowed("2001:db8:0:1::1"));
    }

    #[test]
    fn one_wallet_does_not_slow_another() {
        let burst = NonZeroU32::new(3).unwrap();
        let limiter =
            Limiter::new(&Limits { wallet_rate: NonZeroU32::MIN, wallet_burst: burst, ..Limits::default() });
        for _ in 0..3 {
            limiter.check_wallet(WalletId(1)).unwrap();
        }
        let error = limiter.check_wallet(WalletId(1)).unwrap_err();
        assert_eq!((error.status.as_u16(), error.retry_after), (429, Some(1)));
        limiter.check_wallet(WalletId(2)).unwrap();
    }
}
