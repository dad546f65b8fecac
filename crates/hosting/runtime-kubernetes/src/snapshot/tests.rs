//! Tests of the state of leases that is derived from a cluster's objects.

use iono_runtime::ExitReason;
use serde_json::{Value, json};

use super::*;
use crate::names::key;

fn labels(lease: u64, service: &str, template: &str) -> Value {
    json!({key("lease"): lease.to_string(), key("service"): service, key("template"): template})
}

fn pod(lease: u64, service: &str, name: &str, born: &str) -> Pod {
    let running = json!({"running": {"startedAt": "2026-01-01T00:00:00Z"}});
    serde_json::from_value(json!({
        "metadata": {"name": name, "uid": name, "creationTimestamp": born, "labels": labels(lease, service, "new")},
        "status": {"phase": "Running", "podIP": "10.0.0.1", "containerStatuses": [{
            "name": service, "image": "i", "imageID": "sha256:ab", "ready": true, "restartCount": 0, "state": running
        }]}
    }))
    .unwrap()
}

fn namespace(lease: u64) -> Arc<Namespace> {
    let metadata =
        json!({"name": "n", "labels": labels(lease, "", ""), "annotations": {key("manifest"): "ab"}});
    serde_json::from_value(json!({"metadata": metadata})).unwrap()
}

/// A controller with `replicas` whose current template is called "new".
fn set(lease: u64, name: &str, replicas: u32) -> Value {
    let metadata = json!({
        "name": name, "labels": labels(lease, name, ""), "annotations": {key("manifest"): "ab"}
    });
    let template = json!({"metadata": {"labels": labels(lease, name, "new")}});
    json!({"metadata": metadata, "spec": {"replicas": replicas, "selector": {}, "template": template, "serviceName": name}})
}

fn deployment(lease: u64, name: &str, replicas: u32) -> Arc<Deployment> {
    serde_json::from_value(set(lease, name, replicas)).unwrap()
}

#[test]
fn leases_are_found_by_their_labels() {
    let mut dying = pod(7, "web", "web-z", "2026-01-01T00:00:00Z");
    dying.metadata.deletion_timestamp = dying.metadata.creation_timestamp.clone();
    let mut old = pod(7, "web", "web-0", "2025-01-01T00:00:00Z");
    old.metadata.labels.as_mut().unwrap().insert(key("template"), "old".to_owned());
    let pods = vec![
        pod(7, "web", "web-a", "2026-01-01T00:00:02Z"),
        pod(7, "web", "web-b", "2026-01-01T00:00:01Z"),
        dying,
        old,
        pod(7, "db", "db-1", "2026-01-01T00:00:01Z"),
        pod(8, "web", "stray", "2026-01-01T00:00:01Z"),
    ];
    let snapshot = ClusterSnapshot {
        namespaces: vec![namespace(9), namespace(7)],
        deployments: vec![deployment(7, "web", 3)],
        stateful_sets: vec![serde_json::from_value(set(7, "db", 2)).unwrap()],
        pods: pods.into_iter().map(Arc::new).collect(),
        manifests: [LeaseId(9), LeaseId(5)].into(),
        ..ClusterSnapshot::default()
    };
    let observed = snapshot.observed();
    assert_eq!(observed.iter().map(|one| one.lease.0).collect::<Vec<_>>(), [5, 7, 9]);
    assert!(observed[2].has_manifest && observed[2].services.is_empty());
    assert_eq!((observed[0].manifest_hash.as_str(), observed[1].manifest_hash.as_str()), ("", "ab"));
    let [database, web] = &observed[1].services[..] else { panic!("{observed:?}") };
    // Numbered by the StatefulSet, and by age.
    assert_eq!((database.desired, database.replicas[0].index), (2, 1));
    let replicas: Vec<_> =
        web.replicas.iter().map(|one| (one.id.as_str(), one.index, one.manifest_hash.as_str())).collect();
    assert_eq!(replicas, [("web-0", 0, ""), ("web-b", 1, "ab"), ("web-a", 2, "ab")]);
    // A pod of the old template does not count.
    assert_eq!((web.desired, web.ready, observed[1].is_ready()), (3, 2, false));
}

/// A pod that was evicted for its disk usage counts as a restart of its successor.
#[test]
fn an_evicted_pod_is_a_restart_of_its_successor() {
    let pods: Vec<Value> = serde_json::from_str(include_str!("../fixtures/pods.json")).unwrap();
    let evicted = pods.into_iter().find(|pod| pod["metadata"]["name"] == "disk-1").unwrap();
    let mut evicted: Pod = serde_json::from_value(evicted).unwrap();
    let successor = pod(7, "disk", "disk-2", "2036-01-01T00:00:00Z");
    evicted.metadata.labels.clone_from(&successor.metadata.labels);
    let snapshot = ClusterSnapshot {
        namespaces: vec![namespace(7)],
        deployments: vec![deployment(7, "disk", 1)],
        pods: vec![Arc::new(evicted), Arc::new(successor)],
        ..ClusterSnapshot::default()
    };
    let service = snapshot.observed()[0].services[0].clone();
    assert_eq!((service.ready, service.replicas.len(), service.replicas[0].restarts), (1, 1, 1));
    assert_eq!(service.replicas[0].last_exit.as_ref().unwrap().reason, ExitReason::DiskQuota);
}

/// Evicted pods of a StatefulSet are deleted at once.
#[test]
fn stateful_pods_inherit_the_history_of_their_number() {
    let pods: Vec<Value> = serde_json::from_str(include_str!("../fixtures/pods.json")).unwrap();
    let evicted = pods.into_iter().find(|pod| pod["metadata"]["name"] == "disk-1").unwrap();
    let terminations = Terminations::default();
    for (uid, template) in [("before", "old"), ("one", "new"), ("two", "new")] {
        let mut pod: Pod = serde_json::from_value(evicted.clone()).unwrap();
        pod.metadata.uid = Some(uid.to_owned());
        pod.metadata.labels = serde_json::from_value(labels(7, "disk", template)).unwrap();
        terminations.record(&pod);
    }
    let snapshot = ClusterSnapshot {
        namespaces: vec![namespace(7)],
        stateful_sets: vec![serde_json::from_value(set(7, "disk", 2)).unwrap()],
        pods: ["disk-0", "disk-1"]
            .map(|name| Arc::new(pod(7, "disk", name, "2036-01-01T00:00:00Z")))
            .to_vec(),
        terminations: terminations.history(None),
        ..ClusterSnapshot::default()
    };
    let replicas = &snapshot.observed()[0].services[0].replicas;
    let history = |replica: &Replica| (replica.restarts, replica.last_exit.as_ref().map(|exit| exit.reason));
    assert_eq!([history(&replicas[0]), history(&replicas[1])], [(0, None), (2, Some(ExitReason::DiskQuota))]);
}

/// The API server returns 1024Mi as 1Gi.
#[test]
fn a_volume_of_whole_gibibytes_keeps_its_size() {
    let mut database = set(7, "db", 1);
    database["spec"]["volumeClaimTemplates"] = json!([
        {"metadata": {"name": "data"}, "spec": {"resources": {"requests": {"storage": "1Gi"}}}}
    ]);
    let snapshot = ClusterSnapshot {
        stateful_sets: vec![serde_json::from_value(database).unwrap()],
        ..ClusterSnapshot::default()
    };
    assert_eq!(snapshot.controllers()[0].claims(), BTreeMap::from([("data", 1024)]));
}
