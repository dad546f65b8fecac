//! The caller's own code signs, and an owner that controls all nodes takes what the real contract lets it.

use alloy::primitives::aliases::U96;
use alloy::primitives::{B256, Bytes, U256};
use alloy::sol_types::SolCall;
use iono_bindings::{FunctionTerms, IFunctionBook};
use iono_client::{Client, ErrorKind, PrivateKeySigner};
use iono_function_protocol::contract::{to_call, to_signatures};
use iono_function_protocol::wire::{SignedCall, Statement};
use iono_rounds::{Signatures, sign};
use iono_testkit::{Devnet, ProviderSetup};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::budget::Spender;
use crate::caller::MAX_ATTEMPTS;
use crate::caller::spending::{Granted, Spending};
use crate::function::{Function, Functions, id_of};

const NODES: usize = 3;
const CALLS: usize = 30;
/// Ten times the first version's price of work, in millionths of a dollar. That version allows five dollars for gas.
const LIMIT: u128 = 30_000;

struct Market {
    devnet: Devnet,
    owner: PrivateKeySigner,
    payer: PrivateKeySigner,
    nodes: Vec<PrivateKeySigner>,
    leases: Vec<u64>,
    /// The function, as the payer's client reads it.
    function: Function,
    /// What the nodes say about their earnings.
    statements: Vec<Statement>,
}

fn terms(max_bill: u64) -> FunctionTerms {
    FunctionTerms { maxBill: U96::from(max_bill), timeout: 300, trustTier: 7, ..FunctionTerms::default() }
}

/// Each number of bits is equally likely.
fn up_to_bits(random: &mut StdRng, bits: u32) -> u64 {
    let bits = random.random_range(0..=bits);
    random.random_range(0..1_u64 << bits)
}

impl Market {
    async fn start() -> Self {
        let devnet = Devnet::start().await.unwrap();
        let owner = devnet.anvil.key(1);
        let payer = devnet.anvil.key(2);
        let nodes: Vec<_> = (0..NODES).map(|_| PrivateKeySigner::random()).collect();
        let mut leases = Vec::new();
        for node in &nodes {
            devnet.provider(&ProviderSetup::new(PrivateKeySigner::random(), node.clone())).await.unwrap();
            leases.push(devnet.rent(&owner, node, "1", 24).await.unwrap().0);
        }
        let name = B256::right_padding_from(b"hostile");
        let create = IFunctionBook::createCall { name, token: devnet.dollar_id().0, delay: 0 };
        devnet.send(&owner, devnet.book.function_book.unwrap(), create).await.unwrap();
        devnet.mint(payer.address(), 100_000_000_000).await.unwrap();
        let client = Client::builder([devnet.anvil.url().parse().unwrap()], devnet.book.clone());
        let client = client.signer(payer.clone()).connect().await.unwrap();
        let id = id_of(owner.address(), "hostile");
        let function = Functions::of(&client).unwrap().read(id).await.unwrap().unwrap();
        Self { devnet, owner, payer, nodes, leases, function, statements: Vec::new() }
    }

    async fn send(&self, key: &PrivateKeySigner, call: impl SolCall) {
        self.devnet.send(key, *self.function.functions.book.address(), call).await.unwrap();
        // The client reads at the newest block that it has heard of.
        self.function.client().chain().block_number().await.unwrap();
    }

    async fn publish(&mut self, terms: FunctionTerms, size: usize) {
        let leases = self.leases[..size].to_vec();
        let call =
            IFunctionBook::publishCall { id: self.function.id, terms, leases, definition: Bytes::new() };
        self.send(&self.owner, call).await;
        self.function = self.function.reload().await.unwrap();
    }

    async fn start_version(&mut self, terms: FunctionTerms, size: usize) {
        self.publish(terms, size).await;
        let version = self.function.info.latest;
        for (node, key) in self.nodes[..size].iter().enumerate() {
            self.send(key, IFunctionBook::joinCall { version, node: U256::from(node) }).await;
        }
        self.function = self.function.reload().await.unwrap();
    }

    async fn start_hostile_version(&mut self, random: &mut StdRng) {
        let size = random.random_range(1..=NODES);
        let hostile = FunctionTerms {
            validators: random.random_range(1..=size) as u8,
            validationShare: U96::from(up_to_bits(random, 18)),
            ownerFee: up_to_bits(random, 22) as u32,
            gasCap: U96::from(up_to_bits(random, 16)),
            ..terms(up_to_bits(random, 22))
        };
        self.start_version(hostile, size).await;
    }

    /// One attempt of a call. The nodes take its whole cap, and state that they have earned far more.
    async fn attempt(&mut self, last: Option<&Spending>, granted: &mut Granted) -> Option<Spending> {
        let version = self.function.info.current;
        let record = self.function.record(version).await.unwrap();
        let payer = self.payer.address();
        let opened = Spending::open(&self.function, version, &record, payer, payer).await;
        let spending =
            opened.inspect_err(|error| assert_eq!(error.kind, ErrorKind::Funds, "{error}")).ok()?;
        spending.resume(&self.statements, last);
        spending.note_shares(&[U256::from(u128::MAX)]);
        let signed = spending.sign(&self.payer, record.startsAt, Bytes::new(), granted);

        let size = record.nodes.len();
        self.take_cap(&signed, size).await;
        let statement = |_| Statement {
            time: 0,
            totals: vec![U256::MAX],
            before: Vec::new(),
            cap: Some((signed.call, U256::from(signed.cap), signed.signature)),
        };
        self.statements = (0..size).map(statement).collect();
        Some(spending)
    }

    async fn take_cap(&self, signed: &SignedCall, size: usize) {
        let call = &signed.call;
        let domain = self.function.functions.domain();
        for node in 0..size as u8 {
            let digest = call.account.total_digest(&domain, self.function.id, call.version, node, u128::MAX);
            let votes = self.nodes.iter().map(|key| sign(key, digest)).enumerate();
            let settle = IFunctionBook::settleCall {
                call: to_call(call),
                node,
                total: u128::MAX,
                quorum: to_signatures(&Signatures::of_quorum(size, votes).unwrap()),
                cap: signed.cap,
                capSignature: signed.signature.to_vec().into(),
            };
            self.send(&self.owner, settle).await;
        }
    }

    fn spender(&self) -> Spender {
        Spender::Key(self.payer.address())
    }

    async fn funds(&self) -> u128 {
        let key = self.function.budget_key(self.payer.address(), self.spender());
        let budget = self.function.budget(&key).await.unwrap();
        budget.balance + budget.reserved
    }
}

/// `IONO_SEED` chooses other versions.
#[tokio::test(flavor = "multi_thread")]
async fn no_call_takes_more_than_its_payers_limit() {
    let seed = std::env::var("IONO_SEED").map_or(1, |seed| seed.parse().unwrap());
    let mut random = StdRng::seed_from_u64(seed);
    let mut market = Market::start().await;
    market.start_version(FunctionTerms { gasCap: U96::from(5_000_000), ..terms(1_000) }, NODES).await;
    // A dear version that waits during the deposit must not raise the limit.
    market.publish(terms(1_000_000_000), 1).await;
    market.function.fill(market.spender(), "100000").await.unwrap();
    assert_eq!(market.function.call_limit(market.payer.address()).await.unwrap().plain(), "0.03");

    market.start_version(terms(10_000_000), 1).await;
    assert!(market.attempt(None, &mut Granted::default()).await.is_none(), "gas has become work");
    let refusal = market.function.fill_with_limit(market.spender(), "0", "0.03").await.unwrap_err();
    assert_eq!(refusal.kind, ErrorKind::Refused, "{refusal}");
    let refusal = market.function.fill(market.spender(), "0").await.unwrap_err();
    assert_eq!(refusal.kind, ErrorKind::Refused, "a later deposit: {refusal}");

    // Nor does a later deposit raise a limit that the price has just reached.
    let on_chain = Spender::Chain(market.payer.address());
    market.start_version(terms(15_000), 1).await;
    market.function.fill(on_chain, "0").await.unwrap();
    market.start_version(terms(30_000), 1).await;
    market.function.fill(on_chain, "0").await.unwrap();
    market.function.fill(market.spender(), "0").await.unwrap();
    market.start_version(terms(30_001), 1).await;
    assert_eq!(market.function.fill(on_chain, "0").await.unwrap_err().kind, ErrorKind::Refused);

    let mut session = None;
    let mut max_taken = 0;
    for call in 0..CALLS {
        let before = market.funds().await;
        let mut granted = Granted::default();
        for _ in 0..MAX_ATTEMPTS {
            if session.is_none() || random.random_bool(0.3) {
                market.start_hostile_version(&mut random).await;
            }
            // Half of the time the caller remembers no cap, like a program that has just started.
            let last = session.as_ref().filter(|_| random.random_bool(0.5));
            session = market.attempt(last, &mut granted).await;
        }
        let taken = before - market.funds().await;
        assert!(taken <= LIMIT, "seed {seed}: call {call} took {taken}");
        max_taken = max_taken.max(taken);
    }
    assert!(max_taken > LIMIT / 2, "seed {seed}: no call came near the limit");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_limit_can_be_lowered_below_the_price() {
    let mut market = Market::start().await;
    market.start_version(terms(15_000), 1).await;
    let payer = market.payer.address();
    for spender in [Spender::Key(payer), Spender::Chain(payer)] {
        market.function.fill_with_limit(spender, "10", "1").await.unwrap();
        market.function.fill_with_limit(spender, "0", "0.001").await.unwrap();
    }
    assert_eq!(market.function.request_limit(payer).await.unwrap().plain(), "0.001");
    assert_eq!(market.function.call_limit(payer).await.unwrap().plain(), "0.001");
    assert!(market.attempt(None, &mut Granted::default()).await.is_none(), "a call was signed");
}
