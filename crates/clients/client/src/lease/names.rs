//! Finds leases by their names.
//!
//! A name comes from the client's store, or from a manifest that matches the hash on the chain. It never rests on a
//! provider's word alone. Otherwise a provider could claim the name of another lease, and get the files and secrets
//! that the user sends to that name.

use std::collections::{BTreeMap, BTreeSet};

use iono_error::{Error, ErrorKind, Result};
use iono_lease_api::SaltedManifest;
use iono_primitives::LeaseState;

use crate::client::Client;
use crate::leases::many_lease_words;

impl Client {
    /// The number of the running lease with this name, or else of the newest. `also_named` are further leases that
    /// the caller knows by it. A lease from another computer has the names of its services, joined by commas.
    pub async fn find_lease(&self, name: &str, also_named: &[u64]) -> Result<u64> {
        let mut named = self.stored_leases_named(name).await?;
        named.extend(also_named);
        let mut running = self.running_among(&named).await?;
        let mut unanswered = BTreeSet::new();
        if running.is_empty() {
            for found in self.leases_from_elsewhere(&named).await? {
                match found.manifest {
                    Ok(manifest) if service_names(&manifest) == name => _ = named.insert(found.lease),
                    Ok(_) => {}
                    Err(_) => _ = unanswered.insert(found.lease),
                }
            }
            running = self.running_among(&named).await?;
        }
        choose(name, &running, &self.running_among(&unanswered).await?, named.last().copied())
    }

    /// The name that a lease has in the client's store.
    pub async fn lease_name(&self, lease: u64) -> Result<Option<String>> {
        Ok(self.stored_names().await?.remove(&lease))
    }

    /// The leases in the client's store that have this name, and have not ended.
    pub async fn running_leases_named(&self, name: &str) -> Result<Vec<u64>> {
        let named = self.stored_leases_named(name).await?;
        self.running_among(&named).await
    }

    async fn stored_leases_named(&self, wanted: &str) -> Result<BTreeSet<u64>> {
        let mut names = self.stored_names().await?;
        names.retain(|_, name| name.as_str() == wanted);
        Ok(names.into_keys().collect())
    }

    async fn stored_names(&self) -> Result<BTreeMap<u64, String>> {
        let account = self.address().await?;
        let mut names = BTreeMap::new();
        // The newest record comes last and wins, since an update may have changed the name.
        for record in self.records().await? {
            let Some(order) = record.order.filter(|_| record.account == account) else { continue };
            if let Some(name) = &record.name {
                names.insert(order, name.clone());
            } else if let Ok(manifest) = record.salted() {
                names.entry(order).or_insert_with(|| service_names(&manifest));
            }
        }
        Ok(names)
    }

    async fn running_among(&self, leases: &BTreeSet<u64>) -> Result<Vec<u64>> {
        let mut running = Vec::new();
        for (lease, words) in many_lease_words(self.chain(), leases.iter().copied().collect()).await? {
            if matches!(
                words.lease_state(),
                Some(LeaseState::Pending | LeaseState::Active | LeaseState::Paused)
            ) {
                running.push(lease);
            }
        }
        running.sort_unstable();
        Ok(running)
    }
}

fn service_names(salted: &SaltedManifest) -> String {
    let names: Vec<&str> = salted.manifest().services.iter().map(|service| service.name.as_str()).collect();
    names.join(",")
}

/// Chooses the lease that a name means. It never guesses among running leases, since the command may delete data.
/// `unanswered` are running leases from other computers whose providers did not give the manifest, so any of them might
/// have the name. `newest` is the newest lease of that name, also if it has ended.
fn choose(name: &str, running: &[u64], unanswered: &[u64], newest: Option<u64>) -> Result<u64> {
    if let Some(lease) = unanswered.first() {
        let why = format!("`{name}` might mean lease {lease}, whose provider does not answer");
        return Err(
            Error::new(ErrorKind::Provider, why).hint("give the lease's number; `iono ps` lists yours")
        );
    }
    match running {
        [only] => Ok(*only),
        [] => newest.ok_or_else(|| {
            Error::new(ErrorKind::NotFound, format!("no lease is named `{name}`"))
                .hint("`iono ps --all` lists yours")
        }),
        several => {
            let numbers: Vec<String> = several.iter().map(u64::to_string).collect();
            let why = format!("`{name}` is the name of the leases {}", numbers.join(", "));
            Err(Error::new(ErrorKind::Usage, why).hint("give the number of one"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_means_the_one_running_lease_or_else_the_newest() {
        assert_eq!(choose("web", &[3], &[], Some(9)), Ok(3));
        assert_eq!(choose("web", &[], &[], Some(9)), Ok(9));
        assert_eq!(choose("web", &[3, 9], &[], Some(9)).unwrap_err().kind, ErrorKind::Usage);
        assert_eq!(choose("web", &[], &[], None).unwrap_err().kind, ErrorKind::NotFound);
        assert_eq!(choose("web", &[3], &[4], Some(3)).unwrap_err().kind, ErrorKind::Provider);
    }
}
