//! Findings about money: escrow accounts, spending keys, and ether for gas.

use iono_client::U256;
use iono_client::time::format_span;
use iono_primitives::money::format_decimal;
use iono_time::{DAY, HOUR, WEEK};

use super::nearness;
use crate::finding::{Finding, Kind, Severity, Subject};
use crate::observation::{EscrowAccount, GasPayer, Key, Market};
use crate::text::{date, foreign};

/// A lease that is paid for longer than this needs no money yet.
const PAID_AHEAD_SECONDS: u64 = 3 * DAY;
/// A spending key's money is low when it pays the rent for less than this.
const LOW_MONEY_SECONDS: u64 = 2 * DAY;
const CRITICAL_MONEY_SECONDS: u64 = 6 * HOUR;
/// A daily limit is reported once this much of it is used.
const NEAR_LIMIT_PERCENT: u64 = 90;
/// Ether is low when it pays the gas of fewer leases.
const LOW_ETHER_LEASES: u128 = 5;
const ETHER_DECIMALS: u8 = 18;

pub(super) fn of(market: &Market) -> Vec<Finding> {
    let mut findings = Vec::new();
    for account in &market.escrow_accounts {
        findings.extend(low_escrow(account, daily_rent(market, account.wallet, account.token.id)));
    }
    for key in &market.keys {
        findings.extend(expiry(key, market.now));
        let has_expired = key.expires_at.is_some_and(|at| at <= market.now);
        if !has_expired {
            findings.extend(low_key(key, daily_rent(market, key.wallet, key.token.id)));
            findings.extend(near_limit(key));
        }
    }
    findings.extend(market.revoked_wallet.map(revoked));
    findings.extend(market.gas_payers.iter().filter_map(|payer| low_ether(payer, market.wei_per_lease)));
    findings
}

/// The rent for a day of those leases of a wallet that have to be extended soon.
fn daily_rent(market: &Market, wallet: u64, token: u16) -> U256 {
    let own = market.leases.iter().filter(|lease| lease.wallet == wallet && lease.token == token);
    let due = own.filter(|lease| lease.ends_at < market.now + PAID_AHEAD_SECONDS);
    due.map(|lease| lease.daily_rent).sum()
}

fn low_escrow(account: &EscrowAccount, daily_rent: U256) -> Option<Finding> {
    let EscrowAccount { wallet, token, free, outside } = account;
    if free.saturating_add(*outside) >= daily_rent {
        return None;
    }
    let text = format!(
        "another day of the leases of escrow account {wallet} costs {}, but it has {} free, and you hold {}",
        token.show(daily_rent),
        token.show(*free),
        token.show(*outside)
    );
    let remedy = format!("Get more {}, which `iono extend` deposits when it needs them", token.symbol);
    let name = format!("wallet:{wallet}:funds:{}", token.id);
    Some(Finding::new(name, Kind::Funds, Subject::Funds, text, remedy).once_it_has_lasted())
}

fn low_key(key: &Key, daily_rent: U256) -> Option<Finding> {
    let daily_need = daily_rent.min(key.daily_limit);
    let lasts = key.free.saturating_mul(U256::from(DAY)).checked_div(daily_need);
    let seconds_left = lasts.map_or(u64::MAX, |seconds| seconds.saturating_to());
    let consequence = if seconds_left < LOW_MONEY_SECONDS {
        format!("which extends its leases by {}", format_span(seconds_left))
    } else if key.free < key.minimum_balance {
        format!("and an order needs at least {}", key.token.show(key.minimum_balance))
    } else {
        return None;
    };
    let wallet = key.wallet;
    let name = foreign(&key.name);
    let text = format!("spending key {name} has {} free, {consequence}", key.token.show(key.free));
    let remedy = format!("`iono spending-key deposit {name} AMOUNT` adds money");
    let finding = Finding::new(format!("wallet:{wallet}:funds"), Kind::Funds, Subject::Funds, text, remedy);
    // An open order reserves money for a moment.
    let finding = finding.once_it_has_lasted();
    Some(finding.with_level(nearness(seconds_left)).critical_if(seconds_left < CRITICAL_MONEY_SECONDS))
}

fn near_limit(key: &Key) -> Option<Finding> {
    let threshold = key.daily_limit.saturating_mul(U256::from(NEAR_LIMIT_PERCENT)) / U256::from(100);
    if key.used.is_zero() || key.used < threshold {
        return None;
    }
    let name = foreign(&key.name);
    let text = format!(
        "spending key {name} has used {} of its daily limit of {}",
        key.token.show(key.used),
        key.token.show(key.daily_limit)
    );
    let remedy = format!(
        "If you expect that, `iono spending-key set {name} --daily-limit AMOUNT` raises it; \
         if not, `iono spending-key revoke {name}` ends the key"
    );
    let name = format!("wallet:{}:limit", key.wallet);
    Some(Finding::new(name, Kind::Limit, Subject::Funds, text, remedy).once_it_has_lasted())
}

fn expiry(key: &Key, now: u64) -> Option<Finding> {
    let expires_at = key.expires_at.filter(|at| *at < now + WEEK)?;
    let seconds_left = expires_at.saturating_sub(now);
    let has_expired = seconds_left == 0;
    let name = foreign(&key.name);
    let verb = if has_expired { "expired" } else { "expires" };
    let text = format!("spending key {name} {verb} at {}, and its renewals end with it", date(expires_at));
    let remedy = format!(
        "`iono spending-key set {name} --expires-in 90d` keeps it, and `iono spending-key revoke {name}` ends it"
    );
    let finding =
        Finding::new(format!("wallet:{}:expiry", key.wallet), Kind::Expiry, Subject::Funds, text, remedy);
    Some(finding.with_level(nearness(seconds_left) + u64::from(has_expired)).critical_if(seconds_left < DAY))
}

fn revoked(wallet: u64) -> Finding {
    let text =
        format!("your spending key for escrow account {wallet} was revoked, so its leases cannot be watched");
    let remedy = "Ask its owner for a new one".to_owned();
    let finding =
        Finding::new(format!("wallet:{wallet}:revoked"), Kind::Expiry, Subject::Funds, text, remedy);
    finding.with_severity(Severity::Critical)
}

fn low_ether(payer: &GasPayer, wei_per_lease: U256) -> Option<Finding> {
    let enough = wei_per_lease.saturating_mul(U256::from(LOW_ETHER_LEASES));
    if payer.wei >= enough {
        return None;
    }
    let key_name = payer.key_name.as_deref().map(foreign);
    let who = match &key_name {
        Some(name) => format!("the signer of spending key {name}"),
        None => "your account".to_owned(),
    };
    let ether = format_decimal(payer.wei, ETHER_DECIMALS);
    let text = format!("{who} has {ether} ether, which pays the gas of fewer than {LOW_ETHER_LEASES} leases");
    let remedy = match &key_name {
        Some(name) => format!("`iono spending-key deposit {name} --ether AMOUNT` sends it more"),
        None => format!("Send ether to {}", payer.address),
    };
    let finding =
        Finding::new(format!("ether:{:#x}", payer.address), Kind::Ether, Subject::Funds, text, remedy);
    // The price of gas has short peaks.
    Some(finding.once_it_has_lasted().critical_if(payer.wei < wei_per_lease))
}
