//! What fits a machine, what is missing, and what is registered.
#![allow(clippy::unwrap_used)]

use alloy::primitives::B256;
use iono_primitives::Group;
use proptest::prelude::*;

use super::*;
use crate::values::{Cores, Mebibytes};

fn gpu(id: &str, model: &str) -> Gpu {
    Gpu { id: id.to_owned(), model: model.parse().unwrap(), vendor: "nvidia".to_owned(), ..Gpu::default() }
}

fn claim<'a>(spec: &'a LeaseSpec, devices: &'a [String]) -> Claim<'a> {
    Claim { lease: LeaseId(1), spec, devices }
}

fn machine() -> MachineOffer {
    MachineOffer {
        cpu: 8_000,
        memory: 16_384,
        storage: 100_000,
        storage_class: StorageClass::Ssd,
        gpus: vec![gpu("g0", "h100"), gpu("g1", "h100"), gpu("g2", "rtx4090")],
        ..MachineOffer::default()
    }
}

fn spec(cpu: u32, memory: u32, gpus: u8, model: &str) -> LeaseSpec {
    let gpu_model = if model.is_empty() { GpuModel::ANY } else { model.parse().unwrap() };
    let resources = Resources { cpu, memory, storage: 1_000, gpus, gpu_model, ..Resources::default() };
    LeaseSpec { resources, groups: Vec::new(), manifest_hash: B256::ZERO, providers: Vec::new() }
}

#[test]
fn the_owner_keeps_the_reserve() {
    let reserve = Reserve { cpu: Cores(1_000), memory: Mebibytes(20_000), storage: Mebibytes(0), gpus: 1 };
    let cap = Cap { storage: Some(Mebibytes(50_000)), ..Cap::default() };
    let offer = MachineOffer::limited(machine(), &reserve, &cap);
    assert_eq!((offer.cpu, offer.memory, offer.storage, offer.gpus.len()), (7_000, 0, 50_000, 2));
    assert_eq!(offer.gpus[0].id, "g1");
}

#[test]
fn tiers_come_from_the_owner_and_from_the_hardware() {
    use iono_primitives::attributes::{Compliance, Connectivity};
    let toml =
        "endpoint = 'a:1'\ndomain = 'a'\ncompute = 'general'\nconnectivity = 'high'\ncompliance = ['soc2']";
    let owner: Public = toml::from_str(toml).unwrap();
    let tiers = Attributes {
        compute: Some(Compute::General),
        storage: StorageClass::Ssd,
        // The lower tier of h100 and rtx4090.
        gpu: 4,
        connectivity: Some(Connectivity::High),
        compliance: [Compliance::Soc2].into(),
    };
    assert_eq!(machine().attributes(&owner), tiers);
    let reserve = Reserve { gpus: 3, ..Reserve::default() };
    assert_eq!(MachineOffer::limited(machine(), &reserve, &Cap::default()).attributes(&owner).gpu, 0);
    let plain: Public = toml::from_str("endpoint = 'a:1'\ndomain = 'a'").unwrap();
    assert_eq!(MachineOffer::default().attributes(&plain).to_string(), "compute basic, connectivity low");
    // The measured tier counts when the owner sets none.
    let fast = MachineOffer { compute: Some(Compute::Hpc), ..machine() };
    assert_eq!(fast.attributes(&plain).compute, Some(Compute::Hpc));
    assert_eq!(fast.attributes(&owner).compute, Some(Compute::General));
}

#[test]
fn the_missing_resource_is_named() {
    let held = spec(7_000, 10_000, 0, "");
    let free = machine().free(&[claim(&held, &[])], None);
    let why = |spec: LeaseSpec| free.place(&spec).unwrap_err().to_string();
    assert_eq!(why(spec(1_500, 1, 0, "")), "cpu: CPU 0.5 short on the only node (the provider's machine)");
    assert_eq!(
        why(spec(1, 7_000, 0, "")),
        "memory: memory 616 MiB short on the only node (the provider's machine)"
    );
    assert_eq!(why(spec(1, 1, 3, "h100")), "gpu: 3 h100 asked, 2 free");
    assert_eq!(why(spec(1, 1, 3, "")), "gpu: 3 GPUs of one model asked, 3 free");
    let mut nvme = spec(1, 1, 0, "");
    nvme.resources.storage_class = StorageClass::Nvme;
    assert!(why(nvme.clone()).starts_with("storage: nvme storage 1000 MiB short"), "{}", why(nvme));
    let mut many = spec(500, 100, 0, "");
    many.groups = vec![Group { count: 3, cpu: 400, memory: 10, ..Group::default() }];
    assert!(why(many.clone()).contains("after 2 replicas found a place"), "{}", why(many));
}

#[test]
fn the_price_is_that_of_the_assigned_gpu() {
    let free = machine().free(&[], None);
    let open = free.place(&spec(1, 1, 1, "")).unwrap();
    assert_eq!(open.gpus.into_keys().map(|model| model.as_str().to_owned()).collect::<Vec<_>>(), ["h100"]);
    let (first, second) = (spec(1, 1, 2, "h100"), spec(1, 1, 1, ""));
    let free = machine().free(&[claim(&first, &[])], None);
    assert_eq!(free.place(&second).unwrap().gpus.keys().next().unwrap().as_str(), "rtx4090");
    let devices = ["g0".to_owned()];
    let free = machine().free(&[claim(&second, &devices)], None);
    assert_eq!(free.gpus.iter().map(|gpu| gpu.id.as_str()).collect::<Vec<_>>(), ["g1", "g2"]);
}

#[test]
fn a_renamed_card_keeps_its_lease_its_price_and_its_record() {
    let former: GpuModel = "rtx4090-16gi".parse().unwrap();
    let laptop = Gpu { former_model: Some(former), ..gpu("g0", "rtx4090m-16gi") };
    let offer = MachineOffer { gpus: vec![laptop.clone()], ..machine() };
    let free = offer.free(&[], None);

    let desktop = spec(1, 1, 1, "rtx4090");
    assert!(free.place(&desktop).is_err(), "it bids for a desktop card");
    assert_eq!(free.gpus_for(&desktop.resources).unwrap(), offer.gpus, "a running lease loses its card");
    assert_eq!(offer.free(&[claim(&desktop, &[])], None).gpus, [], "that lease's card is sold again");

    let allocation = free.place(&spec(1, 1, 1, "rtx4090m")).unwrap();
    let table: crate::pricing::PriceTable =
        toml::from_str("cpu = 0\nmemory = 0\nstorage.ssd = 0\ngpu.rtx4090 = 2").unwrap();
    assert_eq!(table.hourly(&allocation).unwrap().to_string(), "2");
    let for_scripts = serde_json::to_value(&allocation).unwrap();
    assert_eq!(for_scripts["gpus"]["rtx4090-16gi"], 1);
    assert_eq!(for_scripts["gpu_models"]["rtx4090m-16gi"], 1);

    for registered in [former, laptop.model] {
        assert!(laptop.as_registered(registered).model.satisfies(&registered));
    }
}

proptest! {
    #[test]
    fn what_is_placed_never_exceeds_the_machine(orders in proptest::collection::vec((0u32..5_000, 0u32..9_000, 0u8..3), 0..12)) {
        let machine = machine();
        let mut taken: Vec<LeaseSpec> = Vec::new();
        for (cpu, memory, gpus) in orders {
            let claims: Vec<Claim<'_>> = taken.iter().map(|spec| claim(spec, &[])).collect();
            let free = machine.free(&claims, None);
            let spec = spec(cpu, memory, gpus, "");
            if free.place(&spec).is_ok() {
                taken.push(spec);
            }
        }
        let sum = |of: fn(&Resources) -> u64| taken.iter().map(|spec| of(&spec.resources)).sum::<u64>();
        prop_assert!(sum(|r| r.cpu.into()) <= machine.cpu);
        prop_assert!(sum(|r| r.memory.into()) <= machine.memory);
        prop_assert!(sum(|r| r.gpus.into()) <= 3);
    }
}
