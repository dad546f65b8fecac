use super::*;

fn wasm(format: u32, digit: &str, bytes: u64) -> Definition {
    Definition {
        format,
        runner: VERSION,
        code: Code::Wasm(File { hash: digit.repeat(64), bytes }),
        seconds: 10,
        memory_mib: 128,
        cpu_millis: 1_000,
        hosts: Vec::new(),
        secrets: vec!["KEY".to_owned()],
        deviation: None,
        confirmations: 1,
        second_price: 20,
        request_price: 10,
        triggers: Vec::new(),
    }
}

fn lease_of(definition: &Definition) -> LeaseManifest {
    let deployment = iono_manifest::parse(&document(B256::ZERO, definition).to_string()).unwrap();
    iono_manifest::resolve(&deployment, |_| Ok(b"hunter2".to_vec())).unwrap()
}

/// Dollars for four nodes, at the prices of a provider's shipped configuration.
fn rent_a_month(definition: &Definition) -> String {
    let lease = lease_of(definition);
    let resources = &lease.services[0].resources;
    let cores = f64::from(resources.cpu) / 1_000.0;
    let memory_gib = f64::from(resources.memory) / 1_024.0;
    let disk_gib = f64::from(resources.ephemeral) / 1_024.0;
    let hourly = cores * 0.01 + memory_gib * 0.002 + disk_gib * 0.000_05;
    format!("{:.2}", hourly * 730.0 * 4.0)
}

#[test]
fn small_code_pays_a_tenth_of_the_rent_of_a_whole_core() {
    assert_eq!(rent_a_month(&wasm(1, "a", MIB)), "32.06");
    assert_eq!(rent_a_month(&wasm(2, "a", MIB)), "3.18");
    assert_eq!(rent_a_month(&wasm(2, "a", 4 * MIB)), "3.18");
    assert_eq!(rent_a_month(&wasm(2, "a", 16 * MIB)), "6.51");
    let two_cores = Definition { cpu_millis: 2_000, ..wasm(2, "a", MIB) };
    assert_eq!(lease_of(&two_cores).services[0].resources.cpu, 2_000);
    let unpaid_work = Definition { second_price: 0, ..wasm(2, "a", MIB) };
    assert_eq!(lease_of(&unpaid_work).services[0].resources.cpu, 1_000);
}

#[test]
fn a_lease_takes_other_code_of_its_size() {
    for (case, rented, updated, fits) in [
        ("other code", wasm(2, "a", 100), wasm(2, "b", 4 * MIB), true),
        ("larger code", wasm(2, "a", 100), wasm(2, "b", 4 * MIB + 1), false),
        ("more time", wasm(2, "a", 100), Definition { seconds: 11, ..wasm(2, "a", 100) }, false),
        ("other hosts", wasm(2, "a", 1), Definition { hosts: vec!["a.b".into()], ..wasm(2, "a", 1) }, false),
        ("the first format", wasm(1, "a", 100), wasm(1, "b", 100), false),
        ("another format", wasm(1, "a", 100), wasm(2, "a", 100), false),
    ] {
        assert_eq!(secrets_if_equal(B256::ZERO, &updated, &lease_of(&rented)).is_some(), fits, "{case}");
    }
}

#[test]
fn secrets_are_found_without_the_definition() {
    let code = Code::Container { image: "example.com/a:1".to_owned(), port: 80 };
    for definition in [wasm(1, "a", 1), Definition { code, ..wasm(1, "a", 1) }] {
        let expected = Secrets::from([("KEY".to_owned(), Secret::new("hunter2"))]);
        assert_eq!(secrets_in(&lease_of(&definition)), expected);
    }
}
