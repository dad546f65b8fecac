//! Which stated platforms fit which images.

use iono_primitives::platform::GpuDriver;
use rand::SeedableRng as _;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;

use super::*;

const CUDA_12_4: &str = "cuda>=12.4 brand=tesla,driver>=470,driver<471 brand=geforce,driver>=535,driver<536";

fn platform(stated: &str) -> Platform {
    Platform::from_feature(&format!("platform:{stated}")).unwrap()
}

fn needs(architectures: &[&str], gpu: Option<&str>) -> ImageNeeds {
    let requirements = Vec::from_iter(gpu.map(|_| CUDA_12_4.to_owned()));
    let service = ServiceNeeds {
        image: "app".to_owned(),
        download_bytes: 0,
        gpu: gpu.map(|model| model.parse().unwrap()),
        builds: Some(architectures.iter().map(|name| ((*name).to_owned(), requirements.clone())).collect()),
        own_requirements: Vec::new(),
    };
    ImageNeeds { services: vec![service], ..ImageNeeds::default() }
}

#[test]
fn requirements_follow_the_toolkits_grammar() {
    for (requirement, stated, is_met) in [
        (CUDA_12_4, "cuda=12.4,driver=550.54.15", true),
        (CUDA_12_4, "cuda=12.10,driver=580.1", true),
        (CUDA_12_4, "cuda=12.3,driver=545.23.08", false),
        (CUDA_12_4, "cuda=11.4,driver=470.57.02,brand=tesla", true),
        (CUDA_12_4, "cuda=11.4,driver=470.57.02,brand=geforce", false),
        (CUDA_12_4, "cuda=11.4,driver=470.57.02", true),
        (CUDA_12_4, "", true),
        ("cuda=12", "cuda=12.0", true),
        ("driver<=535", "driver=535.1", false),
        ("driver>535", "driver=535.0.0", false),
        ("  CUDA>=12,,  ", "cuda=11.8", false),
        ("brand!=GeForce", "brand=geforce", false),
        ("arch>=8.0", "compute=7.5", false),
        ("", "cuda=1", true),
        ("cuda=>13", "cuda=12", true),
    ] {
        assert_eq!(cuda::may_meet(&platform(stated).driver, requirement), is_met, "{requirement}: {stated}");
    }
}

#[test]
fn requirements_come_from_the_variables_that_the_toolkit_reads() {
    for (variables, expected) in [
        ("NVIDIA_REQUIRE_CUDA=a NVIDIA_REQUIRE_DRIVER=b CUDA_VERSION=9.0", &["a", "b"][..]),
        ("CUDA_VERSION=12.4.1", &["cuda>=12.4"]),
        ("NVIDIA_REQUIRE_CUDA=a NVIDIA_DISABLE_REQUIRE=true", &[]),
        ("NVIDIA_REQUIRE_CUDA=a NVIDIA_DISABLE_REQUIRE=yes", &["a"]),
        ("NVIDIA_REQUIRE_JETPACK_HOST_MOUNTS=a PATH=/bin", &[]),
    ] {
        let pairs = variables.split(' ').filter_map(|variable| variable.split_once('='));
        let environment = pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        assert_eq!(cuda::requirements(&environment), expected, "{variables}");
    }
}

#[test]
fn no_requirement_excludes_who_states_nothing_or_meets_an_alternative() {
    let pieces = ["cuda", "driver", "brand", "arch", "<", ">", "=", "!", " ", ",", ".", "0", "12", "ä"];
    let driver = platform("cuda=12.4,driver=550.1,compute=8.9,brand=tesla").driver;
    let mut random = StdRng::seed_from_u64(1);
    for _ in 0..10_000 {
        let text: String = (0..10).map(|_| *pieces.choose(&mut random).unwrap()).collect();
        assert!(cuda::may_meet(&GpuDriver::default(), &text), "{text}");
        assert!(cuda::may_meet(&driver, &format!("{text} cuda>=12")), "{text}");
    }
}

#[test]
fn each_machine_that_may_get_a_replica_has_to_fit() {
    let old_t4 = "arch=amd64,gpu=t4-16gi,cuda=12.0,driver=525.1";
    let new_l4 = "arch=amd64,gpu=l4-24gi,cuda=12.8,driver=570.1";
    for (needs, stated, lacks) in [
        (needs(&["amd64"], None), &[][..], None),
        (needs(&["amd64"], None), &[old_t4], None),
        (needs(&["386"], None), &["arch=amd64"], None),
        (needs(&["amd64"], None), &["arch=amd64", "arch=arm64"], Some("architecture")),
        (needs(&["amd64"], Some("l4")), &["arch=arm64", old_t4, new_l4], None),
        (needs(&["amd64"], Some("")), &[old_t4, new_l4], Some("cuda")),
        (ImageNeeds::of_architecture(Some("amd64")), &["arch=arm64"], Some("architecture")),
    ] {
        let features = stated.iter().map(|stated| platform(stated).to_feature()).collect();
        let misfit = needs.misfit_of_host(&Hosting { features, ..Hosting::default() });
        assert_eq!(misfit.map(|misfit| misfit.dimension), lacks, "{needs:?} on {stated:?}");
    }
}

#[test]
fn an_image_runs_only_on_the_cards_of_its_vendor_that_are_new_enough() {
    let amd = "arch=amd64,gpu=mi300x-192gi";
    let volta = "arch=amd64,gpu=v100-16gi,cuda=13.0,compute=7.0";
    let ampere = "arch=amd64,gpu=a100-80gi,cuda=13.0,compute=8.0";
    for (image, fitting) in [
        ("pytorch/pytorch:2.9.0-cuda13.0-cudnn9-runtime", &[ampere][..]),
        ("pytorch/pytorch:2.8.0-cuda12.8-cudnn9-runtime", &[volta, ampere]),
        ("nvidia/cuda:13.1.0-base", &[ampere]),
        ("llama.cpp:server-cuda", &[volta, ampere]),
        ("ollama/ollama:rocm", &[amd]),
        ("barracuda", &[amd, volta, ampere]),
    ] {
        let own_requirements = Vec::from_iter(cuda::oldest_card(image, &BTreeMap::new()));
        let gpu = Some(GpuModel::ANY);
        let service =
            ServiceNeeds { image: image.to_owned(), download_bytes: 0, gpu, builds: None, own_requirements };
        let mut cards = vec![amd, volta, ampere];
        cards.retain(|card| service.misfit(&platform(card)).is_none());
        assert_eq!(cards, fitting, "{image}");
        assert_eq!(service.fits_everywhere(), cards.len() == 3, "{image}");
    }
    let by_its_variables = needs(&["amd64"], Some(""));
    assert!(by_its_variables.misfit(&platform(amd)).unwrap().reason.ends_with("app is built for CUDA"));
}

#[test]
fn an_uploaded_image_needs_a_host_that_takes_it() {
    let uploaded = ImageNeeds { has_uploads: true, ..needs(&["amd64", "arm64"], None) };
    assert!(!uploaded.fit_everywhere());
    for (features, dimension) in [
        (&[][..], Some("uploads")),
        (&["platform:arch=amd64"], Some("uploads")),
        (&["platform:arch=amd64", "blobs"], None),
        (&["platform:arch=riscv64", "blobs"], Some("architecture")),
    ] {
        let hosting: Hosting = serde_json::from_value(serde_json::json!({ "features": features })).unwrap();
        for misfit in [uploaded.misfit_of_host(&hosting), uploaded.misfit_of_all_machines(&hosting)] {
            assert_eq!(misfit.map(|misfit| misfit.dimension), dimension, "{features:?}");
        }
    }
}

#[test]
fn only_a_new_lease_needs_room_for_its_uploads() {
    let needs = ImageNeeds { upload_bytes: 5 << 20, ..ImageNeeds::of_any_upload() };
    for (stated, may_bid) in [("blobs-mib=4", false), ("blobs-mib=5", true), ("blobs-mib=much", true)] {
        let hosting = Hosting { features: vec!["blobs".to_owned(), stated.to_owned()], ..Hosting::default() };
        assert_eq!(needs.misfit_of_bidder(&hosting).is_none(), may_bid, "{stated}");
        assert_eq!(needs.misfit_of_all_machines(&hosting), None);
    }
}

#[test]
fn one_small_light_node_does_not_shut_the_only_gateway_with_room() {
    let needs = ImageNeeds { upload_bytes: 5, ..ImageNeeds::of_any_upload() };
    for (room_of_second, expected) in [(5, 1), (4, 2)] {
        let gateways = BTreeMap::from([(1, vec![0, 9]), (2, vec![room_of_second])]);
        let left_out: Vec<u32> = needs.gateways_without_room(&gateways).0.into_keys().collect();
        assert_eq!(left_out, [expected]);
    }
}

#[test]
fn nobody_is_asked_about_an_image_that_runs_everywhere() {
    assert!(ImageNeeds::default().fit_everywhere());
    assert!(needs(&["amd64", "arm64"], None).fit_everywhere());
    assert!(!needs(&["amd64"], None).fit_everywhere());
    assert!(!needs(&["amd64", "arm64"], Some("l4")).fit_everywhere());
}

#[test]
fn a_subnet_without_the_card_does_not_push_out_a_mixed_one() {
    let mixed = vec![platform("arch=amd64,gpu=l4"), platform("arch=arm64,gpu=l4")];
    let gateways = BTreeMap::from([(1, vec![platform("arch=amd64")]), (2, mixed)]);
    assert!(!needs(&["amd64"], Some("l4")).left_out_gateways(&gateways).contains(2));
}

#[test]
fn a_mixed_subnet_bids_only_if_no_other_fits() {
    let arm = platform("arch=arm64");
    let amd = platform("arch=amd64");
    let needs = needs(&["amd64"], None);
    let mut gateways = BTreeMap::from([(1, vec![arm.clone()]), (2, vec![arm, amd.clone()]), (3, vec![])]);
    assert_eq!(Vec::from_iter(needs.left_out_gateways(&gateways).0.into_keys()), [1]);
    gateways.insert(4, vec![amd]);
    assert_eq!(Vec::from_iter(needs.left_out_gateways(&gateways).0.into_keys()), [1, 2]);
}
