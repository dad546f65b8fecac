//! The order book's library and this crate check random providers against random orders. Both must give the same
//! result and the same reason.

use std::ops::BitOr;

use alloy_primitives::U256;
use iono_matching::eligibility::{BlockingStatus, Ineligible, MachineKind, why_not};
use iono_primitives::LightNodeId;
use iono_primitives::attributes::VERIFIED_SHIFT;
use iono_words::{OrderWords, ProfileWord, order_flags, profile_flags};
use rand::RngExt as _;
use rand::rngs::StdRng;

use crate::{replay, skewed};

/// The reason as the contract writes it; empty for a provider that may bid.
fn contract_reason(order: &OrderWords, why: Option<&Ineligible>) -> &'static str {
    match why {
        None => "",
        Some(Ineligible::Standing(status)) => match status {
            BlockingStatus::Inactive => "not active",
            BlockingStatus::Understaked => "stake below its tier's",
            BlockingStatus::Barred => "barred until its stake is topped up",
            BlockingStatus::Suspended => "suspended",
            BlockingStatus::Draining => "draining",
            // If both reasons apply, the contract reports the one about the order.
            BlockingStatus::NoMachines if order.flags & order_flags::PROVIDER == 0 => {
                "order is for light nodes"
            }
            BlockingStatus::NoMachines => "offers no machines of its own",
            BlockingStatus::NoGateway if order.flags & order_flags::FIZZ == 0 => {
                "order is not for light nodes"
            }
            BlockingStatus::NoGateway => "no gateway of light nodes",
        },
        Some(Ineligible::Mode(MachineKind::Own)) => "order is for light nodes",
        Some(Ineligible::Mode(MachineKind::LightNode)) => "order is not for light nodes",
        Some(Ineligible::Token(_)) => "does not take the token",
        Some(Ineligible::Region { .. }) => "region",
        Some(Ineligible::Attribute { .. } | Ineligible::Compliance(_) | Ineligible::TrustTier { .. }) => {
            "attributes or trust tier"
        }
        Some(Ineligible::Unverified) => "not verified",
        Some(Ineligible::Units { .. }) => "no free units",
        Some(Ineligible::Gpus { .. }) => "no free gpus",
        Some(Ineligible::AllowList) => "not on the allow list",
        Some(Ineligible::DenyList) => "on the deny list",
    }
}

/// Sets each flag with a probability of `n` in 16.
fn flags<T: Default + BitOr<Output = T>>(
    random: &mut StdRng,
    likely: impl IntoIterator<Item = (T, u32)>,
) -> T {
    let set = likely.into_iter().filter(|(_, n)| random.random_ratio(*n, 16));
    set.fold(T::default(), |all, (flag, _)| all | flag)
}

/// Most records fail one or two conditions at most, so that every result occurs thousands of times.
fn record(_: u64, random: &mut StdRng, file: &mut Vec<u8>) {
    let region =
        |random: &mut StdRng| u16::from(random.random_range(0..3_u8)) << 8 | random.random_range(0..3);
    let order = OrderWords {
        token: random.random_range(0..48),
        region: region(random),
        requirements: if random.random_ratio(1, 3) { skewed(random, 18) as u32 } else { 0 },
        units: skewed(random, 12) as u16,
        gpus: skewed(random, 4) as u8,
        flags: flags(
            random,
            [
                (order_flags::PROVIDER, 15),
                (order_flags::FIZZ, 12),
                (order_flags::STRICT_REGION, 6),
                (order_flags::ALLOW_LIST, 4),
                (order_flags::DENY_LIST, 4),
                (order_flags::VERIFIED, 4),
            ],
        ),
        ..OrderWords::default()
    };
    let tiers = if random.random() { 0x3fff } else { skewed(random, 14) as u32 };
    let verified = if random.random() { skewed(random, 10) as u32 } else { 0 };
    let profile = ProfileWord {
        id: random.random_range(1..12),
        trust_tier: random.random_range(1..8),
        region: region(random),
        attributes: tiers | verified << VERIFIED_SHIFT,
        free_units: skewed(random, 24) as u32,
        free_sixtieths: skewed(random, 6) as u8,
        free_gpus: skewed(random, 12) as u16,
        tokens: if random.random_ratio(7, 8) { u64::MAX >> 16 } else { skewed(random, 48) as u64 },
        flags: flags(
            random,
            [
                (profile_flags::ACTIVE, 15),
                (profile_flags::STAKED, 15),
                (profile_flags::BARRED, 1),
                (profile_flags::SUSPENDED, 1),
                (profile_flags::DRAINING, 1),
                (profile_flags::PROVIDER, 15),
                (profile_flags::FIZZ, 15),
            ],
        ),
        ..ProfileWord::default()
    };
    let mut provider_list: Vec<u32> =
        (0..random.random_range(0..=8)).map(|_| random.random_range(1..12)).collect();
    let list = provider_list.iter().rev().fold(U256::ZERO, |word, id| word << 32 | U256::from(*id));
    if order.flags & (order_flags::ALLOW_LIST | order_flags::DENY_LIST) == 0 {
        provider_list.clear();
    }
    let light_node = if random.random() { 0 } else { random.random_range(1..=u32::MAX) };
    let reason = contract_reason(
        &order,
        why_not(&order, &provider_list, &profile, LightNodeId(light_node).into()).as_ref(),
    );
    let [w0, _] = order.packed();
    let [profile] = profile.packed();
    let mut text = [0; 64];
    text[..reason.len()].copy_from_slice(reason.as_bytes());
    for word in [w0, list, profile, U256::from(light_node), U256::from(reason.len())] {
        file.extend(word.to_be_bytes::<32>());
    }
    file.extend(text);
}

#[test]
fn eligibility_is_the_same_in_solidity_and_rust() {
    replay("EligibilityReplay.t.sol", 10, 10_000, record);
}
