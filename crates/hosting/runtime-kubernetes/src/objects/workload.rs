//! The Deployment, StatefulSet or Job that keeps a service's replicas running.

use std::collections::BTreeMap;

use iono_runtime::{RestartPolicy, RuntimeError, Service, VolumeKind};
use k8s_openapi::api::apps::v1::{
    Deployment, DeploymentSpec, DeploymentStrategy, RollingUpdateDeployment, StatefulSet, StatefulSetSpec,
};
use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::{
    PersistentVolumeClaim, PersistentVolumeClaimSpec, PodTemplateSpec, VolumeResourceRequirements,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, ObjectMeta};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::pod::{label_template, template, volume_name};
use super::quota::{Resources, quantity};
use super::replica_jobs::{self, job};
use super::{Context, Object};
use crate::names::{controller_name, dns_name, key, service_label};

/// Old revisions that the cluster keeps, for inspection.
const REVISION_HISTORY: i32 = 1;

pub(super) fn objects(context: &Context<'_>, service: &Service) -> Result<Vec<Object>, RuntimeError> {
    let mut template = template(context, service)?;
    let persists = service.volumes.iter().any(|volume| volume.kind == VolumeKind::Persistent);
    if service.restart != RestartPolicy::Always
        && let Some(spec) = &mut template.spec
    {
        let restart_on_failure = service.restart == RestartPolicy::OnFailure;
        spec.restart_policy = Some(if restart_on_failure { "OnFailure" } else { "Never" }.to_owned());
    }
    let base = label_template(context, service, &mut template)?;

    // Later updates and restarts read from these annotations how the controller was made. `base` is the pod template's
    // fingerprint without restarts. A controller that an earlier release has started lacks `defaults` or
    // `new-template`, or has `false` there, and keeps its older pod template until the manifest changes.
    let metadata = ObjectMeta {
        annotations: Some(BTreeMap::from([
            (key("manifest"), context.workload.manifest_hash.clone()),
            (key("base"), base),
            // The image as the manifest names it: the pinned digest is kept until this changes.
            (key("image"), service.image.clone()),
            (key("defaults"), context.has_defaults(service).to_string()),
            (key("new-template"), context.has_new_template(service).to_string()),
        ])),
        ..ObjectMeta::default()
    };
    let name = controller_name(&service.name, persists);
    let controller = match service.restart {
        RestartPolicy::Always if persists => {
            context.object(&name, StatefulSet { metadata, ..stateful_set(context, service, template) })
        }
        RestartPolicy::Always => {
            context.object(&name, Deployment { metadata, ..deployment(service, template) })
        }
        RestartPolicy::OnFailure | RestartPolicy::Never if persists => {
            let set = StatefulSet { metadata, ..stateful_set(context, service, template) };
            return replica_jobs::objects(context, service, &name, set);
        }
        RestartPolicy::OnFailure | RestartPolicy::Never => {
            context.object(&name, Job { metadata, ..job(service, replicas(service), template) })
        }
    };
    Ok(vec![controller?])
}

/// The Deployment of a service without persistent volumes. An update starts new replicas one by one before it ends old
/// ones. With GPUs it is the other way round, since none is free for a new replica.
fn deployment(service: &Service, template: PodTemplateSpec) -> Deployment {
    let surge = i32::from(service.limits.gpus == 0);
    let rolling = RollingUpdateDeployment {
        max_surge: Some(IntOrString::Int(surge)),
        max_unavailable: Some(IntOrString::Int(1 - surge)),
    };
    let spec = DeploymentSpec {
        replicas: Some(replicas(service)),
        selector: selector(service),
        template,
        strategy: Some(DeploymentStrategy {
            type_: Some("RollingUpdate".to_owned()),
            rolling_update: Some(rolling),
        }),
        progress_deadline_seconds: i32::try_from(service.ready_within.as_secs().max(2)).ok(),
        revision_history_limit: Some(REVISION_HISTORY),
        ..DeploymentSpec::default()
    };
    Deployment { spec: Some(spec), ..Deployment::default() }
}

/// The StatefulSet of a service with persistent volumes. Each replica has its own volumes, which its successor reuses.
/// An old replica ends before the new one starts, since two writers would corrupt them.
fn stateful_set(context: &Context<'_>, service: &Service, template: PodTemplateSpec) -> StatefulSet {
    let persistent = service.volumes.iter().filter(|volume| volume.kind == VolumeKind::Persistent);
    let claims = persistent.map(|volume| {
        let size = Resources::from([("storage".to_owned(), quantity(format!("{}Mi", volume.size_mib)))]);
        PersistentVolumeClaim {
            metadata: ObjectMeta {
                name: Some(volume_name(volume)),
                labels: Some(context.names.labels(context.lease())),
                ..ObjectMeta::default()
            },
            spec: Some(PersistentVolumeClaimSpec {
                access_modes: Some(vec!["ReadWriteOnce".to_owned()]),
                storage_class_name: context.config.storage_class.clone(),
                resources: Some(VolumeResourceRequirements {
                    requests: Some(size),
                    ..VolumeResourceRequirements::default()
                }),
                ..PersistentVolumeClaimSpec::default()
            }),
            ..PersistentVolumeClaim::default()
        }
    });
    let spec = StatefulSetSpec {
        replicas: Some(replicas(service)),
        selector: selector(service),
        service_name: Some(dns_name(&service.name)),
        template,
        pod_management_policy: Some("Parallel".to_owned()),
        volume_claim_templates: Some(claims.collect()),
        revision_history_limit: Some(REVISION_HISTORY),
        ..StatefulSetSpec::default()
    };
    StatefulSet { spec: Some(spec), ..StatefulSet::default() }
}

fn replicas(service: &Service) -> i32 {
    i32::try_from(service.replicas).unwrap_or(i32::MAX)
}

fn selector(service: &Service) -> LabelSelector {
    let labels: BTreeMap<String, String> = service_label(&service.name);
    LabelSelector { match_labels: Some(labels), ..LabelSelector::default() }
}
