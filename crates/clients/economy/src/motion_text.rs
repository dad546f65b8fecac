//! Describes the motions of committees in words. The text is decoded from the fields that the contract will carry out,
//! and never taken from the filer's evidence, which can say anything.

#[cfg(test)]
mod tests;

use alloy::primitives::{Address, U256};
use iono_bindings::Case;
use iono_bindings::IHeldDeposits::heldDepositOfReturn;
use iono_bindings::enums::{case_kind, motion_state};
use iono_client::spon::Spon;
use iono_client::time::format_span;
use iono_primitives::money::format_decimal;

use crate::committees::Power;
use crate::word::to_name;

/// What a vote for the case does. The meaning of a case's `subject`, `detail` and `amount` depends on its kind:
/// `amount` is basis points of the stake in a complaint, and wei of SPON in a payment.
pub(crate) fn effect(power: Power, case: &Case) -> String {
    let Case { subject, detail, .. } = case;
    let amount = U256::from(case.amount);
    match case.kind {
        case_kind::COMPLAINT if amount.is_zero() => {
            format!("leave a mark on provider {}", U256::from_be_bytes(subject.0))
        }
        case_kind::COMPLAINT => format!(
            "leave a mark on provider {} and burn {}% of its stake, for a wrong result of version {detail}",
            U256::from_be_bytes(subject.0),
            format_decimal(amount, 2)
        ),
        case_kind::FLAG => format!(
            "flag function {subject} for {}: providers refuse it, and it loses its bond",
            to_name(*detail)
        ),
        case_kind::UNFLAG => format!("lift the flag of function {subject}"),
        case_kind::SOURCE => {
            format!("attest that version {detail} is open source, which lifts its limit on requests")
        }
        case_kind::BAN => format!("ban the activity {}", to_name(*subject)),
        case_kind::UNBAN => format!("allow the activity {}", to_name(*subject)),
        _ => format!(
            "pay {} SPON of {} to {} for {}",
            Spon::from(amount).exact(),
            power.name(),
            Address::from_word(*subject),
            to_name(*detail)
        ),
    }
}

/// What has become of the filer's deposit, or `None` if none was held or the filer has collected it.
pub(crate) fn held_deposit(deposit: &heldDepositOfReturn, now: u64) -> Option<String> {
    if deposit.tokens.is_zero() {
        return None;
    }
    let tokens = Spon::from(deposit.tokens);
    let until: u64 = deposit.until.saturating_to();
    Some(if deposit.isLost {
        format!("governance has undone it, and the filer has lost {tokens} SPON")
    } else if now < until {
        format!("the filer's {tokens} SPON are held for {}", format_span(until - now))
    } else {
        format!("the filer can collect {tokens} SPON by closing it again")
    })
}

/// The state's name, and where the motion is in words.
pub(crate) fn state(motion: &iono_bindings::Motion, now: u64) -> (&'static str, String) {
    let left = |time: u64| format_span(time.saturating_sub(now));
    let ended = |name, text: &str| {
        let advice = if motion.isClosed { "" } else { "; anyone can close it" };
        (name, format!("{text}{advice}"))
    };
    match motion.state {
        motion_state::OPEN => ("open", format!("open for {}", left(motion.endsAt.to()))),
        motion_state::WAITING => {
            let side = if motion.yes > motion.no { "passed" } else { "rejected" };
            ("waiting", format!("{side}, unless it is cancelled within {}", left(motion.readyAt.to())))
        }
        motion_state::PASSED => ended("passed", "passed"),
        motion_state::REJECTED => ended("rejected", "rejected"),
        motion_state::LAPSED => ended("lapsed", "lapsed without effect"),
        _ => ended("cancelled", "cancelled"),
    }
}
