//! The sum that an owner has to add, so that a vault which is short of money works again.

use iono_records::TokenUnits;

/// What the fund needs for one holder, and what it has set aside for it.
#[derive(Debug, Clone, Copy)]
pub struct HolderAccount {
    /// What the holder is owed beyond the vouchers that its channel has the money for.
    pub debt: TokenUnits,
    /// What has to stay reserved in its channel, or uploads stop: a month's rent at the price that governance
    /// publishes.
    pub collateral: TokenUnits,
    /// The holder's rent for 30 days.
    pub monthly_rent: TokenUnits,
    /// The money in the holder's channel that no voucher has promised.
    pub unpromised: TokenUnits,
}

/// What a fund lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TopUp {
    /// The sum that covers all debts, the collateral, and a month's rent.
    pub amount: TokenUnits,
    /// Whether the fund does not even cover the debts and the collateral.
    pub lacks_collateral: bool,
}

impl TopUp {
    /// `free` is the fund's money outside of its channels. The amount is rounded up to a multiple of `cent`.
    #[must_use]
    pub fn of(accounts: &[HolderAccount], free: TokenUnits, cent: TokenUnits) -> Self {
        let mut for_uploads = TokenUnits::ZERO;
        let mut for_a_month = TokenUnits::ZERO;
        // Money in one holder's channel cannot pay another, so each is counted by itself.
        for account in accounts {
            let needed_now = account.debt.saturating_add(account.collateral);
            let needed_later = needed_now.saturating_add(account.monthly_rent);
            for_uploads = for_uploads.saturating_add(needed_now.saturating_sub(account.unpromised));
            for_a_month = for_a_month.saturating_add(needed_later.saturating_sub(account.unpromised));
        }
        let cent = cent.max(TokenUnits::ONE);
        let cents = for_a_month.saturating_sub(free).div_ceil(cent);
        Self { amount: cents.saturating_mul(cent), lacks_collateral: for_uploads > free }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_surplus_in_one_channel_does_not_lessen_what_another_lacks() {
        let units = |amount: u64| TokenUnits::from(amount);
        let short = HolderAccount {
            debt: units(101),
            collateral: units(50),
            monthly_rent: units(20),
            unpromised: units(0),
        };
        let rich = HolderAccount { unpromised: units(1_000), ..short };
        for (free, amount, lacks_collateral) in [(0, 180, true), (151, 20, false), (171, 0, false)] {
            let expected = TopUp { amount: units(amount), lacks_collateral };
            assert_eq!(TopUp::of(&[short, rich], units(free), units(10)), expected, "with {free}");
        }
    }
}
