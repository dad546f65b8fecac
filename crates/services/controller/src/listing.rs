//! The status of services: from their controllers on this machine, or else from the chain.

use std::path::Path;

use alloy::primitives::U256;
use iono_client::time::format_span;
use iono_client::token::ether;
use iono_client::{Client, Result};
use iono_service_rules::State as RuleState;

use crate::control::Control as _;
use crate::folder::Folder;
use crate::groups;
use crate::service_key::ServiceKey;
use crate::status::{FundsStatus, ReplicaStatus, State, Status, explain};

/// All services of the account's spending keys, or of the key of one wallet, also those that have ended.
pub async fn list(client: &Client, services_folder: &Path, wallet: Option<u64>) -> Result<Vec<Status>> {
    let mut all = Vec::new();
    for service in ServiceKey::all(client, wallet).await? {
        let folder = Folder::of_service(services_folder, &service.name)?;
        let reported = folder.status().await?;
        match reported.filter(|status| status.wallet == service.wallet) {
            Some(status) if !status.state.may_be_replaced() || service.host_lease().await?.is_none() => {
                all.push(status)
            }
            _ => {
                let mut status = service.status_on_chain().await?;
                status.warnings.extend(warning_of_unsaved_data(&folder, &status));
                all.push(status);
            }
        }
    }
    Ok(all)
}

impl ServiceKey {
    /// What the chain says of the service, for when no controller can be asked.
    pub async fn status_on_chain(&self) -> Result<Status> {
        let chain = self.client.chain();
        let (_, now) = chain.head().await?;
        let key = self.key.info().await?;
        let mut orders = self.open_orders(groups::replicas(&self.name)).await?;
        orders.retain(|order| order.is_live(now));
        let replicas: Vec<ReplicaStatus> =
            orders.iter().map(|order| ReplicaStatus::on_chain(order, now)).collect();

        let claim = self.claim().await?;
        let known = match key.signer {
            _ if claim == groups::ENDED => Some(RuleState::Ended),
            None if !claim.is_zero() => Some(RuleState::KeyRevoked),
            _ if key.has_expired(now) => Some(RuleState::KeyExpired),
            _ => None,
        };
        let mut status = match known {
            Some(state) => {
                Status::new(&self.name, self.wallet, State::Known(state), explain(state, &self.name, None))
            }
            None => Status::new(&self.name, self.wallet, State::NoController, without_controller(&self.name)),
        };
        if let Some(last_end) = replicas.iter().filter_map(|replica| replica.ends_at).max() {
            status.warnings.push(format!(
                "Unless a controller runs elsewhere, the replicas are billed but cannot be reached, and the last one ends in {}. \
                 `iono service down {}` closes them now.",
                format_span(last_end.saturating_sub(now)),
                self.name
            ));
        }
        // An interrupted `down` leaves this, and so does a thief who ends the service.
        let is_in_use = key.signer.is_some() || !key.free.is_zero();
        if claim == groups::ENDED && self.key.name() == self.name && is_in_use {
            status.warnings.push(format!(
                "Its spending key still has a signer or money. `iono service down {}` revokes and empties it.",
                self.name
            ));
        }
        let wei = match key.signer {
            Some(signer) => ether(chain, signer).await?,
            None => U256::ZERO,
        };
        status.funds = Some(FundsStatus::new(self.key.token(), &key, wei));
        status.host_lease = self.host_lease().await?;
        status.replicas = replicas;
        Ok(status)
    }
}

fn warning_of_unsaved_data(folder: &Folder, status: &Status) -> Option<String> {
    let has_volumes = folder.read_description().ok()??.snapshots.is_some();
    let is_unattended = matches!(status.state, State::NoController) && status.host_lease.is_none();
    (has_volumes && is_unattended).then(|| {
        "Without a controller no snapshots are taken, and a provider keeps the volumes of an ended lease only for a \
         while. `iono service up` and `iono service down` both save the latest writes."
            .to_owned()
    })
}

fn without_controller(name: &str) -> String {
    format!(
        "No controller answers on this machine, and nothing replaces a lost controller. Unless one runs on another \
         machine, start it with `iono service up {name}`."
    )
}
