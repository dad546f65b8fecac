use std::time::Duration;

use alloy::primitives::U256;
use alloy::primitives::aliases::U96;
use iono_storage_api::ChannelKey;
use iono_vault::{Price, Session};

use super::*;

const PROVIDER: ProviderId = ProviderId(1);
const VAULT: B256 = B256::repeat_byte(0xaa);
const OWN: u8 = 1;
const OWN_KEY: PublicKey = PublicKey(B256::repeat_byte(OWN));
const UNIX_NOW: Timestamp = Timestamp::from_secs(1_000_000_000);
const SECOND: Duration = Duration::from_secs(1);
const PIECE: Piece = Piece { root: B256::ZERO, size: 4 * PROOF_BLOCK_BYTES };

fn code<T>(answer: Result<T, ServiceError>) -> Result<T, Code> {
    answer.map_err(|error| error.code)
}

fn account(is_in_arrears: bool, lacks_channel: bool) -> Account {
    let mut account = Account::default();
    account.is_in_arrears = is_in_arrears;
    account.lacks_channel = lacks_channel;
    account
}

/// A grant for the holders whose keys repeat these bytes.
fn grant(keys: &[u8]) -> Grant {
    let endpoint = |key: &u8| format!("{:x}@host:1", B256::repeat_byte(*key)).parse::<Endpoint>().unwrap();
    Grant { vault: VAULT, piece: PIECE, holders: keys.iter().map(endpoint).collect(), signed_at: UNIX_NOW }
}

#[test]
fn a_new_vault_needs_a_channel_with_money_and_accepts_the_prices() {
    let prices = |price| Prices { storage: Price(price), traffic: Price(price) };
    let channel = |fund, provider: ProviderId| {
        let key = ChannelKey { fund, payee: ChannelKey::payee_of(provider), salt: U96::ZERO };
        Channel { key, limit: U256::ONE, ..Channel::default() }
    };
    let usable = || channel(VAULT, PROVIDER);
    for (what, channel, ceiling, expected) in [
        ("all is well", Some(usable()), 5, Ok(())),
        ("too low a ceiling", Some(usable()), 4, Err(Code::Unpaid)),
        ("no channel", None, 5, Err(Code::Unpaid)),
        ("another fund's", Some(channel(B256::ZERO, PROVIDER)), 5, Err(Code::Unpaid)),
        ("another provider's", Some(channel(VAULT, ProviderId(2))), 5, Err(Code::Unpaid)),
        ("with a notice", Some(Channel { closes_at: Some(UNIX_NOW), ..usable() }), 5, Err(Code::Unpaid)),
        ("used up", Some(Channel { paid: U256::ONE, ..usable() }), 5, Err(Code::Unpaid)),
    ] {
        let application = Application { vault: VAULT, channel: channel.as_ref(), ceiling: prices(ceiling) };
        assert_eq!(code(admit_vault(&application, PROVIDER, prices(5))), expected, "{what}");
    }
}

#[test]
fn a_grant_is_recent_and_names_the_holder_once() {
    let signed_at = |signed_at| Grant { signed_at, ..grant(&[OWN]) };
    let too_many: Vec<u8> = (OWN..).take(Grant::MAX_HOLDERS + 1).collect();
    for (what, grant, later_holders) in [
        ("the first of three", grant(&[OWN, 2, 3]), Ok(2)),
        ("the last", grant(&[2, OWN]), Ok(0)),
        ("not named", grant(&[2, 3]), Err(Code::Invalid)),
        ("named twice", grant(&[OWN, 2, OWN]), Err(Code::Invalid)),
        ("too many holders", grant(&too_many), Err(Code::Invalid)),
        ("another vault", Grant { vault: B256::ZERO, ..grant(&[OWN]) }, Err(Code::Invalid)),
        ("an empty piece", Grant { piece: Piece { size: 0, ..PIECE }, ..grant(&[OWN]) }, Err(Code::Invalid)),
        ("an hour old", signed_at(UNIX_NOW - MAX_CLOCK_SKEW), Ok(0)),
        ("older", signed_at(UNIX_NOW - MAX_CLOCK_SKEW - SECOND), Err(Code::Invalid)),
        ("from the future", signed_at(UNIX_NOW + MAX_CLOCK_SKEW + SECOND), Err(Code::Invalid)),
    ] {
        let admitted = code(admit_grant(&grant, VAULT, OWN_KEY, UNIX_NOW));
        assert_eq!(admitted.map(<[Endpoint]>::len), later_holders, "{what}");
    }
}

#[test]
fn writes_need_a_paid_vault_and_room() {
    assert_eq!(code(require_paid(&account(false, false))), Ok(()));
    assert_eq!(code(require_paid(&account(true, false))), Err(Code::Unpaid));
    assert_eq!(code(require_paid(&account(false, true))), Err(Code::Unpaid));

    assert_eq!(code(require_room(10, 10)), Ok(()));
    assert_eq!(code(require_room(9, 10)), Err(Code::Full));
    assert_eq!(code(require_room_for_commits(MIN_DISK_BYTES_FOR_COMMITS, PAGE_ITEMS)), Ok(()));
    assert_eq!(code(require_room_for_commits(MIN_DISK_BYTES_FOR_COMMITS - 1, 1)), Err(Code::Full));

    assert!(!has_too_many_uncommitted(MAX_UNCOMMITTED_PIECES - 1, MAX_UNCOMMITTED_BYTES - 1));
    assert!(has_too_many_uncommitted(MAX_UNCOMMITTED_PIECES, 0));
    assert!(has_too_many_uncommitted(0, MAX_UNCOMMITTED_BYTES));
}

#[test]
fn in_arrears_only_the_indexers_audits_are_read() {
    let read = |range| Read { root: PIECE.root, range, is_audit: false, is_unchecked: false };
    let audit = |range| Read { is_audit: true, ..read(range) };
    let one_block = |allowance| Ok(Charge { allowance, bytes: PROOF_BLOCK_BYTES.into() });
    let paid = account(false, false);
    let in_arrears = account(true, false);
    let without_channel = account(false, true);
    for (what, reader, read, account, expected) in [
        ("the vault", Reader::Vault, read(0..9), &paid, one_block(Allowance::VaultReads)),
        ("a repair", Reader::Indexer, read(0..9), &paid, one_block(Allowance::IndexerReads)),
        ("beyond the end", Reader::Vault, read(0..PIECE.size + 1), &paid, Err(Code::Invalid)),
        ("without a channel", Reader::Vault, read(0..9), &without_channel, one_block(Allowance::VaultReads)),
        ("in arrears", Reader::Vault, read(0..9), &in_arrears, Err(Code::Unpaid)),
        ("an audit", Reader::Indexer, audit(5..6), &in_arrears, one_block(Allowance::Audits)),
        ("a longer audit", Reader::Indexer, audit(5..7), &in_arrears, Err(Code::Unpaid)),
        ("an audit by the vault", Reader::Vault, audit(5..6), &in_arrears, Err(Code::Unpaid)),
    ] {
        assert_eq!(code(admit_read(&read, reader, PIECE, account)), expected, "{what}");
    }
}

#[test]
fn a_receipt_is_recent_and_for_this_holder_and_vault() {
    let valid = || Receipt { vault: VAULT, holder: OWN_KEY, session: Session::first_at(UNIX_NOW), bytes: 1 };
    let old_session = Session::first_at(UNIX_NOW - MAX_CLOCK_SKEW - SECOND);
    for (receipt, expected) in [
        (valid(), Ok(())),
        (Receipt { vault: B256::ZERO, ..valid() }, Err(Code::Invalid)),
        (Receipt { holder: PublicKey(B256::ZERO), ..valid() }, Err(Code::Invalid)),
        (Receipt { bytes: MAX_RECEIPT_BYTES, ..valid() }, Err(Code::Invalid)),
        (Receipt { session: old_session, ..valid() }, Err(Code::Invalid)),
    ] {
        assert_eq!(code(admit_receipt(&receipt, VAULT, OWN_KEY, UNIX_NOW)), expected, "{receipt:?}");
    }
}
