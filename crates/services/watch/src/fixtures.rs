//! A market in which nothing needs attention, for tests to change.

use iono_client::lease::{LeaseHealth, ServiceSummary};
use iono_client::spending_keys::GasMoney;
use iono_client::token::Token;
use iono_client::{Address, B256, U256};
use iono_lease_api::LastExit;
use iono_primitives::WalletId;
use iono_time::{DAY, Timestamp, days};

use crate::observation::{
    Controller, EscrowAccount, GasPayer, Key, LiveLease, Market, Observation, Reading, Service, Vault,
};

/// 2027-01-01T00:00:00Z.
pub(crate) const NOW: Timestamp = Timestamp::from_secs(1_798_761_600);
pub(crate) const FUND: B256 = B256::repeat_byte(0xab);

/// A token without decimals.
fn token() -> Token {
    Token {
        id: 1,
        symbol: "DUSD".into(),
        asset: Address::ZERO,
        decimals: 0,
        enabled: true,
        spon: false,
        price: 1,
    }
}

/// A lease at provider 3 that costs 24 tokens a day.
pub(crate) fn lease(id: u64, wallet: u64) -> LiveLease {
    let service = ServiceSummary {
        name: "web".into(),
        ready: 1,
        desired: 1,
        restarts: 0,
        last_exit: None,
        problem: None,
        crash_warning: None,
        volumes_restored_to: None,
    };
    let mut health = LeaseHealth::default();
    health.id = id;
    health.provider = 3;
    health.ends_at = (NOW + days(2)).as_secs();
    health.seconds_left = 2 * DAY;
    health.services = vec![service];
    LiveLease { health, wallet: WalletId(wallet), token: 1, daily_rent: U256::from(24), will_renew: false }
}

pub(crate) fn container(lease: &mut LiveLease) -> &mut ServiceSummary {
    &mut lease.health.services[0]
}

pub(crate) fn go_silent(lease: &mut LiveLease) {
    lease.health.services.clear();
    lease.health.provider_error = Some("refused".into());
}

pub(crate) fn exit(code: i64, at: Timestamp) -> Option<LastExit> {
    Some(LastExit { code, reason: "failed".into(), at_ms: at.as_secs() * 1_000 })
}

/// Lease 12 is in the account's own wallet 1, and lease 13 in wallet 2 of the spending key `ci`.
pub(crate) fn market() -> Market {
    let key = Key {
        name: "ci".into(),
        wallet: WalletId(2),
        token: token(),
        daily_limit: U256::from(100),
        used: U256::from(24),
        free: U256::from(48),
        minimum_balance: U256::from(5),
        expires_at: Some(NOW + days(30)),
    };
    let signer = GasPayer {
        address: Address::ZERO,
        key_name: Some("ci".into()),
        money: GasMoney::default(),
        leases_left: 5,
    };
    Market {
        now: NOW,
        clock_offset: std::time::Duration::ZERO,
        leases: vec![lease(12, 1), lease(13, 2)],
        ends: Vec::new(),
        escrow_accounts: vec![EscrowAccount {
            wallet: WalletId(1),
            token: token(),
            free: U256::from(4),
            outside: U256::from(20),
        }],
        keys: vec![key],
        revoked_wallet: None,
        gas_payers: vec![signer],
        succession: None,
        announcements: Vec::new(),
    }
}

pub(crate) fn service() -> Service {
    Service {
        name: "chat".into(),
        controller: Controller::Answers,
        knows_losses: true,
        findings: Vec::new(),
        outages: Vec::new(),
    }
}

pub(crate) fn vault() -> Vault {
    Vault { fund: FUND, is_readable: true, findings: Vec::new() }
}

pub(crate) fn observation(market: Market, service: Service, vault: Vault) -> Observation {
    Observation {
        market: Ok(market),
        services: Reading::Read(vec![service]),
        jobs: Reading::Read(Vec::new()),
        vaults: Reading::Read(vec![vault]),
        functions: Reading::Read(Vec::new()),
        budgets: Reading::Read(Vec::new()),
    }
}
