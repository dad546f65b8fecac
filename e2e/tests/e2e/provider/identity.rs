//! Access to a lease on a real provider, tested with independent clients: `openssl s_client`, `curl` and Python's
//! `websockets`, with the registry's pin read by `cast`. Open connections end when their right ends on chain.

#[path = "../../../../crates/market/lease-api/tests/stock/mod.rs"]
mod stock;

use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use alloy::primitives::{Address, B256, Bytes, U256};
use alloy::signers::Signer as _;
use alloy::signers::local::PrivateKeySigner;
use iono_bindings::{IEscrow, ILeaseAccess, ILeaseBook};
use iono_e2e::cli::number;
use iono_e2e::{Iono, Market, Network, hello};
use iono_identity::client::UnsignedIdentity;
use iono_identity::{Domain, IdentityRequest, Pin};
use iono_primitives::{LeaseId, WalletId};
use iono_time::unix_now;
use stock::{Refused, Shown, StockShell, Target, copied_authorisation, plain_certificate, python_websockets};

/// Longest time until an open shell ends: a block, the provider's polling interval, and reserve for a busy
/// machine.
const REVOCATION_TIMEOUT: Duration = Duration::from_secs(60);
/// Query of a shell that runs for five minutes.
const SLEEPING_SHELL: &str = "service=hello&cmd=/bin/sh&cmd=-c&cmd=echo%20open%3B%20sleep%20300";

/// A market, and its provider as clients know it from the registry.
struct PinnedMarket {
    market: Market,
    target: Target,
}

impl Deref for PinnedMarket {
    type Target = Market;
    fn deref(&self) -> &Market {
        &self.market
    }
}

/// A tenant whose key the test knows, and its escrow wallet.
struct Tenant {
    key: PrivateKeySigner,
    iono: Iono,
    wallet: u64,
}

impl PinnedMarket {
    async fn open() -> Self {
        let market = Market::open().await.unwrap();
        let pin = pin_by_cast(&market.network, market.provider.id).await;
        let target = Target { endpoint: market.provider.endpoint.clone(), pin: pin.to_string() };
        Self { market, target }
    }

    /// A tenant with test dollars.
    async fn tenant(&self, name: &str) -> Tenant {
        let key = PrivateKeySigner::random();
        let iono = self.network.user(name, Some(&key)).await.unwrap();
        self.network.setting_up(iono.json(&["faucet", "--amount", "100"])).await.unwrap();
        Tenant { key, iono, wallet: 0 }
    }

    /// Deploys `examples/hello.yaml`; gives the lease.
    async fn deploy(&self, tenant: &mut Tenant) -> u64 {
        let manifest = hello::manifest(self.network.dir(), "identity", 1).unwrap();
        let deployed = tenant.iono.json(&["deploy", &manifest, "--token", "1"]).await.unwrap();
        let lease = number(&deployed, "/lease").unwrap();
        let words = self.lease_words(lease).await.unwrap();
        assert_eq!(words.provider, self.provider.id);
        tenant.wallet = words.wallet;
        lease
    }

    fn domain(&self) -> Domain {
        Domain { chain_id: self.network.book.chain_id, lease_access: self.network.book.lease_access }
    }

    /// The usual request of a wallet's owner: all rights to all leases, for an hour.
    fn request(&self, wallet: u64) -> IdentityRequest {
        let (wallet, lifetime) = (WalletId(wallet), Duration::from_secs(3_600));
        IdentityRequest { domain: self.domain(), wallet, lease: None, write: true, nonce: 0, lifetime }
    }

    /// Saves a certificate and key that `signer` authorises, valid from `not_before` on.
    async fn pem(
        &self,
        name: &str,
        signer: &PrivateKeySigner,
        request: &IdentityRequest,
        not_before: u64,
    ) -> PathBuf {
        let unsigned = UnsignedIdentity::at(request, signer.address(), not_before).unwrap();
        let signature = signer.sign_hash(&unsigned.signing_hash()).await.unwrap();
        let identity = unsigned.finish(Bytes::from(signature.as_bytes().to_vec())).unwrap();
        let path = self.network.dir().join(format!("{name}.pem"));
        identity.save(&path).unwrap();
        path
    }

    async fn own_pem(&self, tenant: &Tenant) -> PathBuf {
        self.pem(&format!("wallet-{}", tenant.wallet), &tenant.key, &self.request(tenant.wallet), unix_now())
            .await
    }

    /// Sends a call with `key`, and waits until it is mined.
    async fn send(&self, key: &PrivateKeySigner, to: Address, call: impl alloy::sol_types::SolCall) {
        self.network.send(key, to, call).await.unwrap();
    }

    async fn transfer(&self, tenant: &Tenant) {
        let call =
            IEscrow::transferWalletCall { wallet: U256::from(tenant.wallet), to: Address::repeat_byte(1) };
        self.send(&tenant.key, self.network.book.escrow, call).await;
    }

    /// Opens a shell that runs until the provider ends it.
    fn shell(&self, pem: &Path, lease: u64) -> StockShell {
        let mut shell = self.target.shell(&python_packages(), pem, lease, SLEEPING_SHELL);
        assert_eq!(shell.next(), r#"{"open": true}"#);
        assert_eq!(shell.next(), r#"{"channel": 1, "text": "open\n"}"#);
        shell
    }
}

fn python_packages() -> PathBuf {
    python_websockets(Path::new(env!("CARGO_TARGET_TMPDIR")))
}

fn certificate_and_key(pem: &Path) -> Shown<'_> {
    Some((pem, pem))
}

/// The provider's pin in the registry, read with Foundry's `cast`.
async fn pin_by_cast(network: &Network, provider: u32) -> Pin {
    let record = "record(uint256)((address,uint16,uint24,uint48,bool,bool,uint256,bytes32,string))";
    let output = tokio::process::Command::new(iono_testkit::paths::foundry("cast").unwrap())
        .args(["call", &network.book.provider_registry.to_string(), record, &provider.to_string()])
        .args(["--rpc-url", &network.anvil.url()])
        .output()
        .await
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    let text = String::from_utf8(output.stdout).unwrap();
    let words = text.split([' ', ',', '(', ')']).filter_map(|word| word.parse::<B256>().ok());
    let pins: Vec<B256> = words.collect();
    assert_eq!(pins.len(), 1, "{text}");
    Pin(pins[0])
}

/// Asserts that the shell ended soon after `since`, with an error message and the close reason `code`.
fn assert_ended(shell: StockShell, since: Instant, code: &str) {
    let lines = shell.rest();
    assert!(since.elapsed() < REVOCATION_TIMEOUT, "{:?}: {lines:?}", since.elapsed());
    assert_eq!(lines.len(), 2, "{lines:?}");
    assert!(lines[0].contains(&format!("\"code\": \"{code}\"")) && lines[0].contains("hint"), "{lines:?}");
    assert_eq!(lines[1], format!(r#"{{"closed": 1008, "reason": "{code}"}}"#));
}

#[tokio::test(flavor = "multi_thread")]
async fn strangers_are_refused_with_the_reason_and_the_tenant_gets_a_shell() {
    let market = PinnedMarket::open().await;
    let mut tenant = market.tenant("owner").await;
    let mut other = market.tenant("other").await;
    let (lease, foreign) = (market.deploy(&mut tenant).await, market.deploy(&mut other).await);
    let (folder, now) = (market.network.dir(), unix_now());
    let (own, request) = (market.own_pem(&tenant).await, market.request(tenant.wallet));
    market.target.assert_allowed(certificate_and_key(&own), lease);

    let without_authorisation = plain_certificate(folder);
    let copied = copied_authorisation(&own, folder);
    let wrong_signer = market.pem("wrong-signer", &other.key, &request, now).await;
    let foreign_wallet = market.own_pem(&other).await;
    let other_lease = IdentityRequest { lease: Some(LeaseId(foreign)), ..request };
    let other_lease = market.pem("other-lease", &tenant.key, &other_lease, now).await;
    let wrong_chain = IdentityRequest { domain: Domain { chain_id: 1, ..market.domain() }, ..request };
    let wrong_chain = market.pem("chain", &tenant.key, &wrong_chain, now).await;
    let wrong_registry =
        IdentityRequest { domain: Domain { lease_access: Address::ZERO, ..market.domain() }, ..request };
    let wrong_registry = market.pem("registry", &tenant.key, &wrong_registry, now).await;
    let expired = market.pem("expired", &tenant.key, &request, now - 2 * 3_600).await;
    let not_yet_valid = market.pem("future", &tenant.key, &request, now + 3_600).await;

    let assert_refused =
        |shown, lease, status, code| market.target.assert_refused(&Refused { shown, lease, status, code });
    assert_refused(None, lease, 401, "no_certificate");
    assert_refused(
        Some((without_authorisation.0.as_path(), without_authorisation.1.as_path())),
        lease,
        401,
        "no_authorisation",
    );
    assert_refused(Some((copied.0.as_path(), copied.1.as_path())), lease, 401, "wrong_key");
    market.target.assert_key_not_proven(&own, lease, folder);
    assert_refused(certificate_and_key(&wrong_signer), lease, 403, "not_allowed");
    assert_refused(certificate_and_key(&foreign_wallet), lease, 403, "foreign_lease");
    assert_refused(certificate_and_key(&own), foreign, 403, "foreign_lease");
    assert_refused(certificate_and_key(&other_lease), lease, 403, "wrong_lease");
    assert_refused(certificate_and_key(&own), 999, 404, "unknown_lease");
    assert_refused(certificate_and_key(&wrong_chain), lease, 401, "wrong_chain");
    assert_refused(certificate_and_key(&wrong_registry), lease, 401, "wrong_registry");
    assert_refused(certificate_and_key(&expired), lease, 401, "expired");
    assert_refused(certificate_and_key(&not_yet_valid), lease, 401, "not_yet_valid");

    market.target.assert_pin_decides(certificate_and_key(&own), lease);

    let script = "service=hello&cmd=/bin/sh&cmd=-c&cmd=read%20x%3B%20echo%20got%20%24x%3B%20exit%207";
    let mut shell = market.target.shell(&python_packages(), &own, lease, script);
    assert_eq!(shell.next(), r#"{"open": true}"#);
    shell.write("hello\n");
    assert_eq!(shell.next(), r#"{"channel": 1, "text": "got hello\n"}"#);
    assert_eq!(shell.next(), r#"{"control": {"type": "exit", "code": 7}}"#);
    assert_eq!(shell.next(), r#"{"closed": 1000, "reason": ""}"#);
    let stranger = market.target.shell(&python_packages(), &foreign_wallet, lease, SLEEPING_SHELL).rest();
    assert!(stranger[0].contains("\"status\": 403") && stranger[0].contains("foreign_lease"), "{stranger:?}");

    // The owner revokes all earlier authorisations; a new one is accepted.
    let call = ILeaseAccess::revokeAuthorisationsCall { wallet: U256::from(tenant.wallet) };
    market.send(&tenant.key, market.network.book.lease_access, call).await;
    let path = format!("/v1/leases/{lease}/status");
    let revoked =
        || async { (market.target.curl(certificate_and_key(&own), &path).status == 401).then_some(()) };
    iono_testkit::eventually("the revocation", REVOCATION_TIMEOUT, revoked).await.unwrap();
    assert_refused(certificate_and_key(&own), lease, 401, "revoked");
    let renewed = IdentityRequest { nonce: 1, ..request };
    let renewed = market.pem("renewed", &tenant.key, &renewed, unix_now()).await;
    market.target.assert_allowed(certificate_and_key(&renewed), lease);
}

#[tokio::test(flavor = "multi_thread")]
async fn open_shells_end_when_their_right_ends() {
    let market = PinnedMarket::open().await;
    let mut tenant = market.tenant("owner").await;
    let (first, second) = (market.deploy(&mut tenant).await, market.deploy(&mut tenant).await);
    let own = market.own_pem(&tenant).await;

    // A delegate gets a right, uses it, and loses it.
    let delegate = PrivateKeySigner::random();
    let (wallet, access) = (U256::from(tenant.wallet), market.network.book.lease_access);
    let delegation = |until: u64| ILeaseAccess::setDelegateCall {
        wallet,
        delegate: delegate.address(),
        until: alloy::primitives::aliases::U40::from(until),
        write: true,
    };
    let chain_time = market.network.anvil.now().await.unwrap();
    market.send(&tenant.key, access, delegation(chain_time + 86_400)).await;
    let delegate_pem = market.pem("delegate", &delegate, &market.request(tenant.wallet), unix_now()).await;
    let path = format!("/v1/leases/{first}/status");
    let allowed = || async {
        (market.target.curl(certificate_and_key(&delegate_pem), &path).status == 200).then_some(())
    };
    iono_testkit::eventually("the delegate's right", REVOCATION_TIMEOUT, allowed).await.unwrap();
    let shell = market.shell(&delegate_pem, first);
    let since = Instant::now();
    market.send(&tenant.key, access, delegation(0)).await;
    assert_ended(shell, since, "not_allowed");

    // The tenant closes a lease while a shell is open.
    let shell = market.shell(&own, second);
    let since = Instant::now();
    let call = ILeaseBook::closeCall { lease: U256::from(second) };
    market.send(&tenant.key, market.network.book.lease_book, call).await;
    assert_ended(shell, since, "lease_closed");

    // The wallet gets another owner: the shell ends, and neither an open connection nor a saved TLS session gives
    // access.
    let shell = market.shell(&own, first);
    let folder = market.network.dir();
    market.target.assert_no_resumption(certificate_and_key(&own), first, folder, || {
        tokio::task::block_in_place(|| {
            tokio::runtime::Handle::current().block_on(async {
                let since = Instant::now();
                market.transfer(&tenant).await;
                assert_ended(shell, since, "not_allowed");
            });
        });
    });
}
