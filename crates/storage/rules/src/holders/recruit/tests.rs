use iono_vault::Price;
use rand::SeedableRng as _;
use rand::rngs::StdRng;

use super::*;

fn asking(storage: u64, traffic: u64) -> Candidate {
    let prices = Prices { storage: Price(storage), traffic: Price(traffic) };
    Candidate { offer: Offer { provider: ProviderId(1), prices, free: 1 << 40 }, region: 3, trust_tier: 7 }
}

#[test]
fn price_space_uptime_and_another_region_count() {
    let usual = || asking(400, 0);
    let with_room = |free| Candidate { offer: Offer { free, ..usual().offer }, ..usual() };
    let weight = |candidate: Candidate| candidate.weight(&[1, 1, 2], usual().monthly_cost());
    for (what, candidate, percent) in [
        ("twice the price", asking(800, 0), 6),
        ("half the price", asking(200, 0), 1_600),
        ("no price at all", asking(0, 0), 1_600),
        ("the price is moved to the traffic", asking(0, 1_600), 100),
        ("four times the room", with_room(4 << 40), 200),
        ("endless room", with_room(u64::MAX), 316),
        ("the best tier", Candidate { trust_tier: 1, ..usual() }, 700),
        ("a region with a holder", Candidate { region: 2, ..usual() }, 50),
    ] {
        assert_eq!((100.0 * weight(candidate) / weight(usual())).round() as u32, percent, "{what}");
    }
}

/// What one of 20 providers earns from 500 vaults with five holders each.
fn income(own_price: u64, others_price: u64) -> u64 {
    let mut random = StdRng::seed_from_u64(1);
    let mut income = 0;
    for _ in 0..500 {
        let mut candidates = vec![asking(others_price, 0); 19];
        candidates.push(Candidate { region: 9, ..asking(own_price, 0) });
        if (0..5).any(|_| draw(&mut candidates, &[], &mut random).unwrap().region == 9) {
            income += own_price;
        }
    }
    income
}

#[test]
fn a_holder_does_not_do_best_at_the_ceiling() {
    const CEILING: u64 = 1_000;
    assert!(income(700, CEILING) > income(CEILING, CEILING) * 3 / 2, "undercutting pays");
    assert!(income(300, 300) > income(CEILING, 300) * 5, "nobody gains by going back up");
}
