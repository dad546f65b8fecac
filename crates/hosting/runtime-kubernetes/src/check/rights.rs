//! Checks the permissions of the provider's account: each rule of `deploy/kubernetes/rights.yaml` is checked with
//! a SelfSubjectAccessReview, so that an owner sees missing ones before a lease fails.

use std::collections::BTreeSet;

use futures::{StreamExt, TryStreamExt, stream};
use iono_runtime::{Right, RuntimeError};
use k8s_openapi::api::authorization::v1::{
    ResourceAttributes, SelfSubjectAccessReview, SelfSubjectAccessReviewSpec,
};
use k8s_openapi::api::rbac::v1::PolicyRule;
use kube::Client;
use kube::api::{Api, PostParams};
use serde::Deserialize;
use serde_json::Value;

use crate::cluster::requests::api_call;

const RIGHTS_FILE: &str = include_str!("../../../../../deploy/kubernetes/rights.yaml");
/// The provider's namespace in the file; it is replaced by the configured one.
const DEFAULT_NAMESPACE: &str = "ionosphere";
const MAX_CONCURRENT_REVIEWS: usize = 8;

/// A verb on one kind of object, in one namespace or in all.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct AccessRule {
    namespace: Option<String>,
    group: String,
    resource: String,
    subresource: Option<String>,
    name: Option<String>,
    verb: String,
}

impl AccessRule {
    fn describe(&self) -> String {
        let subresource = self.subresource.as_ref().map(|part| format!("/{part}")).unwrap_or_default();
        let name = self.name.as_ref().map(|name| format!(" {name}")).unwrap_or_default();
        let place = self.namespace.as_ref().map(|namespace| format!(" in {namespace}")).unwrap_or_default();
        let group = if self.group.is_empty() { String::new() } else { format!(".{}", self.group) };
        format!("{} {}{group}{subresource}{name}{place}", self.verb, self.resource)
    }

    async fn is_granted(&self, client: Client) -> Result<bool, RuntimeError> {
        let attributes = ResourceAttributes {
            namespace: self.namespace.clone(),
            group: Some(self.group.clone()),
            resource: Some(self.resource.clone()),
            subresource: self.subresource.clone(),
            name: self.name.clone(),
            verb: Some(self.verb.clone()),
            ..ResourceAttributes::default()
        };
        let spec = SelfSubjectAccessReviewSpec {
            resource_attributes: Some(attributes),
            ..SelfSubjectAccessReviewSpec::default()
        };
        let review = SelfSubjectAccessReview { spec, ..SelfSubjectAccessReview::default() };
        let reviews: Api<SelfSubjectAccessReview> = Api::all(client);
        let answer = api_call(reviews.create(&PostParams::default(), &review)).await?;
        Ok(answer.status.is_some_and(|status| status.allowed))
    }
}

/// Every permission that leases need, and whether this account has it.
pub(super) async fn rights(client: Client, namespace: &str) -> Result<Vec<Right>, RuntimeError> {
    let rules = stream::iter(required_rules(namespace)?);
    let reviews = rules.map(|rule| {
        let client = client.clone();
        async move {
            let granted = rule.is_granted(client).await?;
            Ok(Right { what: rule.describe(), granted })
        }
    });
    reviews.buffered(MAX_CONCURRENT_REVIEWS).try_collect().await
}

/// The permissions in the file, one by one.
fn required_rules(namespace: &str) -> Result<BTreeSet<AccessRule>, RuntimeError> {
    let documents: Vec<Value> =
        serde_saphyr::from_multiple(RIGHTS_FILE).map_err(|error| RuntimeError::Engine(error.to_string()))?;
    let roles = documents.iter().filter(|one| matches!(one["kind"].as_str(), Some("ClusterRole" | "Role")));
    let mut required = BTreeSet::new();
    for role in roles {
        let role_namespace = role["metadata"]["namespace"].as_str();
        let role_namespace =
            role_namespace.map(|given| if given == DEFAULT_NAMESPACE { namespace } else { given });
        let rules = Vec::<PolicyRule>::deserialize(&role["rules"]);
        for rule in rules.map_err(|error| RuntimeError::Engine(error.to_string()))? {
            expand_rule(&rule, role_namespace, &mut required);
        }
    }
    Ok(required)
}

fn expand_rule(rule: &PolicyRule, namespace: Option<&str>, rules: &mut BTreeSet<AccessRule>) {
    let names: Vec<Option<String>> = match &rule.resource_names {
        Some(names) if !names.is_empty() => names.iter().cloned().map(Some).collect(),
        _ => vec![None],
    };
    for group in rule.api_groups.iter().flatten() {
        for resource in rule.resources.iter().flatten() {
            let (resource, subresource) = match resource.split_once('/') {
                Some((resource, part)) => (resource, Some(part.to_owned())),
                None => (resource.as_str(), None),
            };
            for verb in &rule.verbs {
                rules.extend(names.iter().map(|name| AccessRule {
                    namespace: namespace.map(str::to_owned),
                    group: group.clone(),
                    resource: resource.to_owned(),
                    subresource: subresource.clone(),
                    name: name.clone(),
                    verb: verb.clone(),
                }));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_is_expanded_into_single_permissions() {
        let words: Vec<String> = required_rules("mine").unwrap().iter().map(AccessRule::describe).collect();
        for expected in [
            "create namespaces",
            "create pods/exec",
            "deletecollection replicasets.apps",
            "watch secrets in mine",
            "get endpoints kubernetes in default",
        ] {
            assert!(words.iter().any(|word| word == expected), "{expected}: {words:?}");
        }
        assert!(!words.iter().any(|word| word == "get secrets"), "it reads its own secrets alone");
    }
}
