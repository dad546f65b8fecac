//! Compares the check of vouchers with what the contract pays for them.

#![allow(clippy::unwrap_used, missing_docs)]

use alloy::primitives::aliases::{U96, U160};
use alloy::primitives::{B256, Signature, U256, uint};
use iono_bindings::IEscrow;
use iono_client::tx::StepReceipt;
use iono_client::{Client, PrivateKeySigner};
use iono_testkit::Devnet;
use iono_usage::{ChannelKey, FundSettings, Payment, UsageBook, fund_id};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

const LIMIT: u64 = 20_000;
/// The order of secp256k1.
const ORDER: U256 = uint!(0xFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFEBAAEDCE6AF48A03BBFD25E8CD0364141_U256);

/// A channel for provider 1 in a fund of the devnet's second account.
async fn channel(devnet: &Devnet, signer: &PrivateKeySigner) -> (UsageBook, ChannelKey) {
    let owner = devnet.anvil.key(1);
    devnet.mint(owner.address(), LIMIT.into()).await.unwrap();
    let client = Client::builder([devnet.anvil.url().parse().unwrap()], devnet.book.clone());
    let client = client.signer(owner.clone()).connect().await.unwrap();
    let book = UsageBook::of(&client).unwrap();
    let tokens = client.tokens().await.unwrap();
    book.create(&tokens.0[1], B256::ZERO, FundSettings::default(), U256::from(LIMIT)).await.unwrap();
    let key = ChannelKey { fund: fund_id(owner.address(), 1, B256::ZERO), payee: U160::ONE, salt: U96::MAX };
    book.open(key.clone(), signer.address(), U96::from(LIMIT)).await.unwrap();
    (book, key)
}

fn paid_by(receipt: &StepReceipt) -> Payment {
    let mut charges = receipt.logs.iter().filter_map(|log| log.log_decode::<IEscrow::Charged>().ok());
    let mut next = || charges.next().map(|log| (log.data().net, log.data().fee)).unwrap_or_default();
    let (net, fee) = next();
    let (pooled, _) = next();
    Payment { net, fee, pooled }
}

#[tokio::test(flavor = "multi_thread")]
async fn rust_and_solidity_pay_the_same_for_random_vouchers() {
    let devnet = Devnet::start().await.unwrap();
    let signer = PrivateKeySigner::random();
    let (book, key) = channel(&devnet, &signer).await;
    let owner = devnet.anvil.key(1);
    let mut random = StdRng::seed_from_u64(1);
    let mut total = 0_u64;
    let mut sum = U256::ZERO;
    while total < LIMIT + 2_000 {
        total = (total + [1, 30, 4_000][random.random_range(0..3)]).saturating_sub(random.random_range(0..3));
        let traffic = random.random_range(0..=total * 2);
        let by = [&signer, &owner][random.random_range(0..2)];
        let voucher = book.vouchers().sign(by, key.clone(), U96::from(total), U96::from(traffic)).unwrap();
        let before = book.channel(&key).await.unwrap().unwrap();
        let expected = book.vouchers().check(&voucher, &before, owner.address()).unwrap();
        assert_eq!(paid_by(&book.redeem(vec![voucher]).await.unwrap()), expected, "{total} and {traffic}");
        sum += expected.net + expected.fee + expected.pooled;
    }
    assert_eq!(sum, U256::from(LIMIT));
}

/// A payee that took one of these would work for nothing.
#[tokio::test(flavor = "multi_thread")]
async fn both_refuse_other_signers_and_other_forms_of_a_signature() {
    let devnet = Devnet::start().await.unwrap();
    let signer = PrivateKeySigner::random();
    let (book, key) = channel(&devnet, &signer).await;
    let owner = devnet.anvil.key(1).address();
    let sign = |by| book.vouchers().sign(by, key.clone(), U96::ONE, U96::ZERO).unwrap();
    let stranger = PrivateKeySigner::random();
    let mut voucher = sign(&signer);
    let good = Signature::from_raw(&voucher.signature).unwrap();
    let forms = [
        sign(&stranger).signature,
        Signature::new(good.r(), ORDER - good.s(), !good.v()).as_bytes().into(),
        good.as_rsy().into(),
        good.as_erc2098().into(),
    ];
    let state = book.channel(&key).await.unwrap().unwrap();
    for form in forms {
        voucher.signature = form;
        assert!(book.vouchers().check(&voucher, &state, owner).is_err());
        let refusal = book.redeem(vec![voucher.clone()]).await.unwrap_err();
        assert!(refusal.message.contains("UsageBook_BadSignature"), "{refusal}");
    }
}
