//! Compose files: what each key becomes, and what is said about the others.

use iono_manifest::{Addition, BuildBase, ComposeBehaviour, LeaseManifest, Project, Service, load, resolve};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};

use crate::machine::Machine;

/// The line of [`file`] that has the keys.
const LINE_OF_KEYS: u32 = 3;

/// A file whose service `web` has these keys.
fn file(keys: &str) -> String {
    format!(
        "services:\n  web: {{image: 'nginx:${{TAG}}',\n    {keys}}}\n\
         volumes: {{db_data: {{x-size: 20g}}, plain: null}}\n\
         secrets: {{key: {{file: key.txt}}, far: {{file: /key}}, token: {{environment: SET}}}}\n\
         configs: {{site: {{file: nginx.conf}}, far: {{file: /key}}}}\n"
    )
}

fn project(text: &str) -> Project {
    load(text, &Machine).unwrap_or_else(|found| panic!("{text}\n{found}"))
}

fn services(text: &str) -> Vec<Service> {
    resolve(&project(text).deployment, |_| Ok(b"key".to_vec())).unwrap().services
}

fn field(keys: &str, pointer: &str) -> Value {
    json!(services(&file(keys))[0]).pointer(pointer).cloned().unwrap_or_default()
}

fn ports(service: &Service) -> String {
    let all = service.expose.iter().map(|port| {
        let clients = if port.global { "public".to_owned() } else { port.to.join("+") };
        format!("{}/{:?}/{clients}", port.external, port.protocol)
    });
    all.collect::<Vec<_>>().join(" ")
}

#[test]
fn keys_are_translated() {
    for (keys, pointer, expected) in [
        ("x-note: 1", "/image", json!("nginx:17")),
        ("init: true", "/resources", json!({"cpu": 500, "memory": 1024, "ephemeral": 2048, "gpu": null})),
        (r#"command: "a 'b $$c' #d""#, "/args", json!(["a", "b $c", "#d"])),
        ("entrypoint: [a, 1.0]", "/command", json!(["a", "1.0"])),
        ("entrypoint: '', command: a", "/command", json!(["a"])),
        ("user: '5:6'", "/user", json!({"uid": 5, "gid": 6})),
        ("stop_grace_period: 1m30s5ms", "/stop_grace", json!(91)),
        ("deploy: {replicas: 3}", "/count", json!(3)),
        ("deploy: {resources: {limits: {memory: 1.5G}}}", "/resources/memory", json!(1536)),
        ("mem_reservation: 20m", "/resources/memory", json!(1024)),
        ("shm_size: 2gb", "/resources/memory", json!(3072)),
        ("cpus: '0.25'", "/resources/cpu", json!(250)),
        ("gpus: [{count: 2}]", "/resources/cpu", json!(8000)),
        (
            "deploy: {resources: {reservations: {devices: [{capabilities: [gpu]}]}}}",
            "/resources/gpu/count",
            json!(1),
        ),
        ("volumes: ['db_data:/data']", "/volumes/0/size", json!(20480)),
        ("volumes: [{type: volume, source: plain, target: /data}]", "/volumes/0/kind", json!("persistent")),
        ("tmpfs: '/run:size=8m'", "/volumes/0/size", json!(8)),
        ("secrets: [key]", "/files/0", json!({"path": "/run/secrets/key", "content": "a2V5"})),
        ("secrets: [{source: token, target: /t}]", "/files/0", json!({"path": "/t", "content": "c2V0"})),
        ("environment: {a.b: true, SET: null, E: ''}", "/env", json!({"a.b": "true", "SET": "set", "E": ""})),
        (
            "env_file: [first.env, second.env, {path: none, required: false}], environment: [C=own, GONE]",
            "/env",
            json!({"A": "first", "B": "after first", "C": "own"}),
        ),
        ("env_file: [{path: second.env, format: raw}]", "/env/B", json!("\"after $A\"")),
        ("healthcheck: {test: a, start_period: 10m}", "/ready/within", json!(780)),
        ("healthcheck: {test: [NONE]}", "/ready", Value::Null),
    ] {
        assert_eq!(field(keys, pointer), expected, "{keys}");
    }
    assert_eq!(field("volumes: [/a, /b]", "/volumes/1/name"), field("volumes: [/b]", "/volumes/0/name"));
}

#[test]
fn a_health_check_counts_if_it_is_a_plain_request() {
    for (test, path) in [
        ("[CMD, curl, -fsS, 'http://localhost']", Some("/")),
        ("[CMD-SHELL, 'curl --silent --fail localhost:80/up || exit 1']", Some("/up")),
        ("'wget -qO- http://127.0.0.1/up'", Some("/up")),
        ("'curl localhost'", None),
        ("'curl -f localhost:81'", None),
        ("'curl -f -u a:b localhost'", None),
        ("'curl -f https://localhost'", None),
        ("'curl -f localhost | grep up'", None),
    ] {
        let keys = format!("ports: [80], healthcheck: {{test: {test}}}");
        assert_eq!(field(&keys, "/ready/http/path").as_str(), path, "{test}");
    }
}

#[test]
fn a_ping_of_the_services_own_server_becomes_a_check_of_its_port() {
    let warnings = |test: &str, port: u16| {
        let keys =
            format!("expose: [{port}], environment: [MYSQL_TCP_PORT=7], healthcheck: {{test: '{test}'}}");
        project(&file(&keys)).deployment.warnings
    };
    for (test, port) in [
        ("pg_isready -U $$USER -d shop", 5432),
        ("/usr/bin/pg_isready --host=web --port=6 || exit 1", 6),
        ("redis-cli ping | grep PONG", 6379),
        ("valkey-cli -p 6 PING", 6),
        ("mysqladmin ping -h 127.0.0.1 -p1234", 7),
        (r#"mariadb-admin -P6 --password="$$(cat /key)" ping"#, 6),
        ("nc -zv -w 2 localhost 6", 6),
        ("curl localhost", 80),
    ] {
        assert_eq!(warnings(test, port), [], "{test}");
        assert_eq!(warnings(test, port + 1).len(), 1, "{test}");
    }
    for test in [
        "pg_isready -h db",
        "pg_isready -d postgres://db",
        "pg_isready -p $$PORT",
        "pg_isready && test -f /seeded",
        "redis-cli get seeded",
        "nc -zu localhost 5432",
        "nc -z db 5432",
    ] {
        assert!(warnings(test, 5432).iter().any(|found| found.message.contains("not run")), "{test}");
    }
}

#[test]
fn a_needed_service_is_reached_at_the_port_of_its_health_check() {
    let text = "services:
  db: {image: own, healthcheck: {test: pg_isready}}
  web: {image: web, ports: [80], depends_on: [db]}
";
    assert_eq!(ports(&services(text)[0]), "5432/Tcp/");
    assert_eq!(project(text).deployment.warnings, []);
}

#[test]
fn a_service_is_reached_under_each_name_that_docker_resolves() {
    let text = "services:
  my_db: {image: own, container_name: shop_db, networks: {default: {aliases: [db.internal]}}}
  web: {image: web, ports: [80], environment: ['DB=http://shop_db:9000']}
";
    assert_eq!(project(text).deployment.warnings, []);
    let database = &services(text)[0];
    assert_eq!(ports(database), "9000/Tcp/");
    let aliases = ComposeBehaviour::of(&database.env).aliases;
    assert_eq!(Vec::from_iter(aliases), ["db.internal", "my_db", "shop_db"]);
}

#[test]
fn a_provider_is_asked_for_what_docker_does_by_itself() {
    for (keys, expected) in [
        ("volumes: ['plain:/data:nocopy']", None),
        ("volumes: [{type: volume, source: plain, target: /data, volume: {nocopy: true}}]", None),
        ("volumes: ['plain:/data']", Some("filled_volumes")),
        ("ports: [81], healthcheck: {test: 'curl -f localhost:81'}", Some(r#""ready_host":"localhost:81""#)),
        ("ports: [81], healthcheck: {test: 'nc -z localhost 81'}", None),
    ] {
        let asked = field(keys, "/env/IONO_COMPOSE");
        match expected {
            Some(part) => assert!(asked.as_str().unwrap().contains(part), "{keys}: {asked}"),
            None => assert_eq!(asked, Value::Null, "{keys}"),
        }
    }
}

#[test]
fn only_what_is_meant_for_everyone_is_public() {
    for (list, expected) in [
        ("'9000:80', 8080, '81:80'", "80/Http/public 8080/Tcp/public"),
        ("'7-8:53-54/udp', 53", "53/Udp/public 54/Udp/public 53/Tcp/public"),
        ("'127.0.0.1::80', '[::1]:1:81', '::1:2:82', '10.0.0.1:3:83'", "80/Tcp/ 81/Tcp/ 82/Tcp/ 83/Tcp/"),
        ("'5432:5432', '0.0.0.0:6379:6379'", "5432/Tcp/ 6379/Tcp/public"),
        ("{target: 80, app_protocol: tcp}, {target: 9, app_protocol: http}", "80/Tcp/public 9/Http/public"),
    ] {
        assert_eq!(ports(&services(&file(&format!("ports: [{list}]")))[0]), expected);
    }
}

#[test]
fn services_reach_the_ports_that_the_project_names_within_their_networks() {
    let text = "services:
  api: {image: api}
  app: {build: app, image: own, networks: [default, back], environment: ['URL=pg://db:1234@db/shop']}
  db: {image: 'postgres:17', networks: [back]}
  proxy: {image: nginx, ports: [80], volumes: ['./nginx.conf:/etc/nginx.conf:ro']}
  tool: {image: tool, profiles: [debug]}
  worker: {image: own, command: work}
";
    let found: Vec<String> = services(text).iter().map(ports).collect();
    assert_eq!(
        found,
        ["9000/Tcp/api+app+proxy+worker", "3000/Tcp/", "5432/Tcp/app+db", "80/Http/public", ""]
    );
    let Project { deployment, builds, .. } = project(text);
    assert_eq!(deployment.warnings.iter().map(|found| found.line).collect::<Vec<_>>(), [6, 7]);
    assert_eq!(builds[2].base, builds[0].base, "the worker runs the image that `app` builds");
}

#[test]
fn files_of_the_project_become_part_of_the_image() {
    let keys = "configs: [site], volumes: ['./app/data:/data:ro'], working_dir: /data, user: www";
    let build = project(&file(keys)).builds.remove(0);
    assert_eq!(build.base, BuildBase::Image("nginx:17".into()));
    let expected = [
        Addition::Copy { source: "./app/data".into(), target: "/data".into() },
        Addition::Copy { source: "nginx.conf".into(), target: "/site".into() },
        Addition::Instruction("WORKDIR /data".into()),
        Addition::Instruction("USER www".into()),
    ];
    assert_eq!(build.additions, expected);
}

#[test]
fn what_is_left_out_is_named_with_its_line() {
    for (keys, words) in [
        ("hostname: other", "reached by its name"),
        ("restart: 'no'", "started again"),
        ("deploy: {placement: {}}", "`placement` is left out"),
        ("healthcheck: {test: ./check}", "not run"),
        ("healthcheck: {test: pg_isready}", "port 5432 is not checked"),
        ("depends_on: {a: {condition: service_healthy, required: false}}", "start together"),
        ("environment: ['A=${NO}']", "variable NO is not set"),
        ("environment: ['A=open$sesame']", "variable after the `$`"),
        ("build: app, volumes: ['./app/src:/src']", "is lost"),
        ("volumes: [/app/node_modules]", "left out"),
        ("volumes: ['.:/code:ro']", ".dockerignore"),
        ("ports: [5432]", "stays within"),
        ("ports: [11434]", "stays within"),
        ("volumes: ['../key:/key:ro']", "outside"),
        ("configs: [far]", "outside"),
        ("secrets: [far]", "outside"),
        ("env_file: ../key", "outside"),
        ("build: ../other", "outside"),
    ] {
        let found = project(&file(keys)).deployment.warnings;
        assert!(
            found.len() == 1 && found[0].line == LINE_OF_KEYS && found[0].message.contains(words),
            "{keys}: {found:?}"
        );
    }
}

#[test]
fn what_a_lease_cannot_have_is_refused_with_its_line() {
    for (keys, words) in [
        ("privileged: true", "privileges"),
        ("network_mode: host", "network"),
        ("platform: wasi/wasm", "wasi/wasm"),
        ("networks: {a: {ipv4_address: 10.0.0.2}}", "addresses"),
        ("depends_on: {web: {condition: service_completed_successfully}}", "ends"),
        ("depends_on: {web: {condition: healthy}}", "service_healthy"),
        ("depends_on: [typo]", "top-level"),
        ("volumes: ['/srv:/srv:ro']", "of a host"),
        ("build: app, volumes: ['./app/data:/data']", "named volume"),
        ("volumes: ['./new:/data']", "named volume"),
        ("volumes: ['plain:/a'], scale: 2", "share"),
        ("volumes: ['plain:/a', './nginx.conf:/a/b']", "within a volume"),
        ("volumes: ['typo:/a']", "top-level"),
        ("working_dir: \"/a\\nRUN b\"", "quotes"),
        ("env_file: broken.env", "broken.env:2"),
        ("env_file: none", "cannot read"),
        ("build: none", "cannot read"),
        ("ports: ['80:http']", "write a port"),
        ("mem_limit: 512", "no size"),
        ("mem_limit: '${EMPTY}'", "variable"),
        ("command: '${NO:?say it}'", "say it"),
        ("enviroment: []", "no key"),
    ] {
        let found = load(&file(keys), &Machine).expect_err(keys).0;
        assert!(
            found.len() == 1 && found[0].line == LINE_OF_KEYS && found[0].message.contains(words),
            "{keys}: {found:?}"
        );
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1_024, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_provider_accepts_what_is_accepted_here(
        key in "ports|expose|volumes|tmpfs|command|user|cpus|shm_size|stop_grace_period|scale|secrets",
        value in "(80|0|999999999999999|plain|/a|udp|ro|[:/.$#{}gms é-]){0,5}",
    ) {
        match load(&file(&format!("{key}: '{value}'")), &Machine) {
            Ok(project) => {
                let manifest = resolve(&project.deployment, |_| Ok(Vec::new())).unwrap();
                prop_assert_eq!(project.deployment.order().groups, manifest.groups());
                prop_assert_eq!(LeaseManifest::decode(&manifest.canonical()), Ok(manifest));
            }
            Err(found) => prop_assert!(!found.0.is_empty()),
        }
    }
}
