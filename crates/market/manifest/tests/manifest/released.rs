//! Manifests that earlier releases accepted must keep their canonical form and their order: the hashes are on
//! chain, and providers compare manifests with them.

use alloy_primitives::{B256, b256, keccak256};
use iono_manifest::{parse, resolve};
use iono_primitives::Group;

/// File, hash of its canonical form, hash of its order (resources, groups, requirements, flags, time, region, rate).
const RELEASED: [(&str, B256, B256); 5] = [
    (
        include_str!("released/akash-2.0.yaml"),
        b256!("0xd4c6314a94f1d5940fac2ace73aabe1decadf078d222a7012427c33c126ea868"),
        b256!("0x4617e8787000fefbf4834b5192ade4de264d8bac4ed9362a398d1ba0104350c8"),
    ),
    (
        include_str!("released/akash-2.1.yaml"),
        b256!("0xb663bd7b2f578982024803f5ee2c9bf5134808d0d659d8e0f20abe3db37155fd"),
        b256!("0xa7b1fd5b19b9bfea76d7c74d55e1afd74c4f4bc4a859fd3aff048e3ad8bb6e12"),
    ),
    (
        include_str!("released/icl-everything.yaml"),
        b256!("0x34e4e9188389bd6827b10c7c694b05dde7412676bb43f5373f26b21b102f3345"),
        b256!("0x65d15941563d9e7df16066068416f8105027120c8b552854a9c4ee660ac4c429"),
    ),
    (
        include_str!("released/least.yaml"),
        b256!("0x2642aea81ee92453c387fd63ac7ecbff59610a0d18ba46c26986bc82b1587d40"),
        b256!("0xf050fdcaf4e403c3603a3f62742fb73d826760056bff4b95854c572aa21a18c4"),
    ),
    (
        include_str!("released/scalars.yaml"),
        b256!("0x26f4de101d908d000be74e157dae3281f0d62ae22dbad5a1269dbe2771cbe0e7"),
        b256!("0xa968edceaabd45d50f0a9f6ac9d21a4a4b5a1d21ae7108a273ca9b9484db66c5"),
    ),
];

#[test]
fn released_manifests_keep_their_hashes() {
    let mut wrong = Vec::new();
    for (text, canonical, order) in RELEASED {
        let deployment = parse(text).unwrap();
        assert_eq!(deployment.unavailable, []);
        let manifest = resolve(&deployment, |_| Ok(b"hunter2\n".to_vec())).unwrap().canonical();
        let plan = deployment.order();
        let words = format!(
            "{:#x} {} {} {} {:?} {} {}",
            plan.resources.packed(),
            alloy_primitives::hex::encode(Group::encode(&plan.groups)),
            plan.requirements,
            plan.flags,
            plan.duration,
            plan.region,
            plan.max_price.rate.0,
        );
        let hashes = (keccak256(&manifest), keccak256(&words));
        if hashes != (canonical, order) {
            wrong.push(format!("{hashes:?}\n{}\n{words}", String::from_utf8_lossy(&manifest)));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}
