//! The steps of a *rollout*, which is one deployment or repair of a function, in their order.
//!
//! The owner rents a lease for each node, and *publishes* a version that names these leases in the contract
//! `FunctionBook`. It fills the *budgets* that pay for calls, and sends the code to the nodes. Each node's provider
//! then *joins* the version by a transaction, and the version gets its start time when the last one has joined. At the
//! end the leases that no version needs are closed.

use std::collections::BTreeMap;

use alloy::primitives::{Address, B256, U256};
use iono_bindings::{FunctionVersion, IFunctionBook};
use iono_client::tx::StepReceipt;
use iono_client::{Error, ErrorKind, Result};

use super::{Deployed, Rollout, funding, renewal, renting, start};
use crate::function::Version;

impl Rollout<'_> {
    /// Carries out the deployment or repair. `sent` has the transactions that were sent before.
    pub(super) async fn run(&self, mut sent: Vec<StepReceipt>) -> Result<Deployed> {
        let function = self.function;
        let budget = match &self.options.budget {
            Some(whole_tokens) => function.token.parse(whole_tokens)?,
            None => U256::ZERO,
        };
        let leases = renting::rent_nodes(self).await?;
        // Whether the latest version has this plan and these leases already.
        let is_published = self.is_published(&leases).await?;

        // `FunctionBook` lets a node join only while the function's owner owns the escrow account, or wallet, of its
        // lease. Leases that renew are in the wallet of the function's spending key, so the owner borrows that wallet
        // from the key, the `lender`, until all nodes have joined.
        let has_joined = is_published && function.record(function.info.latest).await?.startsAt != 0;
        let lender = if has_joined { None } else { self.payer.key_of(&leases).await? };
        if let Some(key) = lender {
            key.borrow_wallet().await?;
        }
        // A node that tried to join while the key had the wallet keeps reporting that refusal for the same version. So
        // a new version is published after borrowing, even if the plan is unchanged.
        let needs_version = !is_published || lender.is_some();
        let joined = self.publish_and_start(&leases, needs_version, budget, &mut sent).await;
        // The wallet goes back also after a failure, so `joined` is looked at only afterwards.
        if let Some(key) = lender {
            key.give_back_wallet().await.map_err(|error| {
                error.hint(format!("no lease renews until you run `iono fn repair {}`", function.name()))
            })?;
        }
        let (version, started) = joined?;
        // If the function renews its leases, mark these as renewing. Their wallet is filled if the owner asked for it.
        renewal::start(self, &leases).await?;

        // Close the leases that no version needs. Those that an earlier version still needs stay open as `old_leases`,
        // but must not renew for ever.
        let updated = start::function_after_start(function, &version).await?;
        let old_leases = updated.node_leases().close_unused(self.options.progress).await?;
        renewal::limit_old(self, &old_leases, started.startsAt).await?;
        Ok(Deployed {
            name: function.name(),
            id: function.id,
            version: version.id,
            number: started.number,
            starts_at: started.startsAt,
            leases,
            old_leases,
            transactions: sent,
        })
    }

    /// Returns the version with these leases, and its record once all nodes have joined.
    async fn publish_and_start(
        &self,
        leases: &[u64],
        needs_version: bool,
        budget: U256,
        sent: &mut Vec<StepReceipt>,
    ) -> Result<(Version, FunctionVersion)> {
        let function = self.function;
        let id = if needs_version { self.publish(leases, sent).await? } else { function.info.latest };
        let version = function.version(id).await?;
        sent.extend(funding::fill_owners_budgets(function, &version, budget).await?);
        if let Some(callers) = &self.plan.callers {
            sent.extend(self.set_callers(callers).await?);
        }
        let started = start::wait_for_nodes(self, &version).await?;
        Ok((version, started))
    }

    /// Publishes a new version, and returns its id.
    async fn publish(&self, leases: &[u64], sent: &mut Vec<StepReceipt>) -> Result<B256> {
        let function = self.function;
        (self.options.progress)("publishing the version");
        let call = IFunctionBook::publishCall {
            id: function.id,
            terms: self.plan.terms.clone(),
            leases: leases.to_vec(),
            definition: self.plan.definition.encode().into(),
        };
        let receipt =
            function.client().send(function.functions.step("publish", "publish the version", &call)).await?;
        let published = receipt.event::<IFunctionBook::Published>();
        let published =
            published.ok_or_else(|| Error::new(ErrorKind::Rpc, "the receipt shows no version"))?;
        sent.push(receipt);
        Ok(published.version)
    }

    /// Allows these callers, and forbids all others that were allowed. The owner may always call.
    async fn set_callers(&self, callers: &[Address]) -> Result<Vec<StepReceipt>> {
        let function = self.function;
        // Who may call at present: nobody at first, and then what the latest event of each caller says.
        let mut allowed_now: BTreeMap<Address, bool> =
            callers.iter().map(|caller| (*caller, false)).collect();
        for logged in function.events::<IFunctionBook::CallerAllowed>(None, function.info.createdIn).await? {
            allowed_now.insert(logged.event.caller, logged.event.allowed);
        }
        allowed_now.remove(&function.info.owner);

        let mut steps = Vec::new();
        for (caller, is_allowed) in allowed_now {
            let should_be_allowed = callers.contains(&caller);
            if is_allowed != should_be_allowed {
                let call = IFunctionBook::allowCall { id: function.id, caller, allowed: should_be_allowed };
                steps.push(function.functions.step(
                    "allow",
                    format!("change whether {caller} may call"),
                    &call,
                ));
            }
        }
        function.client().sender().await?.send_each(steps).await
    }
}
