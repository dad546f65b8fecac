//! What an owner who signs elsewhere, such as a Safe, sends to make, change and end a spending key.

use alloy::primitives::{Address, U256};
use iono_bindings::{IERC20, IEscrow, ILeaseBook, IOrderBook};
use iono_error::{Error, ErrorKind, Result};
use iono_transactor::tx::Step;
use iono_transactor::unsigned::Batch;

use super::directory::creation_step;
use super::routing::route;
use super::{GasMoney, Limits, SpendingKey};

/// Collects the transactions of a key's owner. Nothing is sent or simulated.
#[derive(Debug)]
pub struct KeyBatch<'a> {
    key: &'a SpendingKey,
    batch: Batch,
}

impl<'a> KeyBatch<'a> {
    /// A batch without transactions.
    pub fn new(key: &'a SpendingKey) -> Self {
        Self { key, batch: Batch::new(key.chain_id(), key.owner()) }
    }

    /// Creates a key that [`Client::foresee_spending_key`](crate::Client::foresee_spending_key) has given.
    pub async fn create(&mut self, signer: Address, limits: Limits) -> Result<()> {
        let factory = self.key.client.factory().await?;
        self.batch.add_step(creation_step(factory, self.key.name(), self.key.token(), signer, limits)?);
        Ok(())
    }

    /// Replaces the key's limits.
    pub fn set_limits(&mut self, limits: Limits) {
        self.batch.add_step(self.key.limits_step(limits));
    }

    /// Replaces the key's signer.
    pub fn set_signer(&mut self, signer: Address) {
        self.batch.add_step(self.key.signer_step(signer));
    }

    /// Pays tokens in their smallest unit into the key's wallet. The escrow refuses that unless the key owns the wallet,
    /// whose number is only foreseen for a new key.
    pub fn deposit(&mut self, units: U256) -> Result<()> {
        if units.is_zero() {
            return Ok(());
        }
        let book = &self.key.client.chain().book;
        if !book.has_market_lens() {
            let why = "the escrow of this market cannot check to whom a deposit goes";
            return Err(Error::new(ErrorKind::Setup, why)
                .hint("make the key with --deposit 0, and fill it from another account with `iono deposit AMOUNT --wallet N`"));
        }
        let token = self.key.token();
        let approval = IERC20::approveCall { spender: book.escrow, amount: units };
        self.batch.add_step(Step::new("approve", "approve the deposit", token.asset, &approval));
        let deposit = IEscrow::depositToCall {
            owner: self.key.contract(),
            wallet: U256::from(self.key.wallet()),
            token: U256::from(token.id),
            amount: units,
        };
        self.batch.add_step(Step::new("deposit", "fill the spending key", book.escrow, &deposit));
        Ok(())
    }

    /// Sends a signer money for gas.
    pub fn give_gas(&mut self, signer: Address, money: &GasMoney) {
        if !money.wei.is_zero() {
            self.batch.add_transfer(signer, money.wei);
        }
        if let Some(token) = self.key.client.chain().gas_token()
            && !money.token_units().is_zero()
        {
            let transfer = IERC20::transferCall { to: signer, amount: money.token_units() };
            self.batch.add_step(Step::new("send_gas_token", "send tokens for gas", token, &transfer));
        }
    }

    /// Revokes the key, and returns what it holds to its owner.
    ///
    /// A batch fails as a whole, and its withdrawal fails if the signer has spent anything since the batch was written.
    /// A thief could thus block a batch that does both, just by spending. So the first batch only revokes, and a later
    /// one empties the key.
    pub async fn revoke(&mut self, closes_leases: bool) -> Result<()> {
        let state = self.key.info().await?;
        if state.signer.is_some() {
            self.set_signer(Address::ZERO);
            return Ok(());
        }
        let open = self.key.open_entries().await?;
        if closes_leases {
            open.iter().for_each(|(order, lease)| self.end(*order, lease.is_some()));
        }
        if !state.free.is_zero() {
            self.withdraw(state.free);
        }
        let compensation = self.key.compensation().await?;
        if !compensation.is_zero() {
            self.add_as_key(self.key.collection_step(compensation));
        }
        Ok(())
    }

    /// The transactions in their order.
    pub fn into_batch(self) -> Batch {
        self.batch
    }

    fn end(&mut self, order: u64, is_lease: bool) {
        let book = &self.key.client.chain().book;
        let id = U256::from(order);
        self.add_as_key(if is_lease {
            Step::new("close", "close a lease", book.lease_book, &ILeaseBook::closeCall { lease: id })
        } else {
            Step::new("cancel", "cancel an order", book.order_book, &IOrderBook::cancelCall { order: id })
        });
    }

    fn withdraw(&mut self, units: U256) {
        let call = IEscrow::withdrawCall {
            wallet: U256::from(self.key.wallet()),
            token: U256::from(self.key.token().id),
            amount: units,
            to: self.key.owner(),
        };
        let escrow = self.key.client.chain().book.escrow;
        self.add_as_key(Step::new("withdraw", "empty the spending key", escrow, &call));
    }

    fn add_as_key(&mut self, step: Step) {
        self.batch.add_step(route(Some(self.key), step));
    }
}
