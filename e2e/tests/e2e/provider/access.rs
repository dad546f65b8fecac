//! Working in a lease: SSH, forwarded ports, usage, another user, progress bars, and HTTPS for the tenant's own name.

use std::process::Stdio;

use iono_e2e::cli::{number, text};
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::pebble::Pebble;
use iono_e2e::workload::{EXPOSED, Spec, Workload, local, output};
use iono_e2e::{Market, http};
use iono_testkit::eventually;
use tokio::io::AsyncBufReadExt as _;

const SERVERS: &str = "echo private > /dev/shm/index.html; httpd -p 127.0.0.1:6006 -h /dev/shm; while sleep 0.5; do printf 'loading 10%%\\rloading 50%%\\r'; done & httpd -p 8080 -h /dev/shm; exec sleep 86400";

#[tokio::test(flavor = "multi_thread")]
async fn a_tenants_own_name_gets_a_certificate() {
    let mut market = Market::open().await.unwrap();
    let dir = market.network.dir().to_owned();
    let pebble = Pebble::start(&dir, market.provider.http_port).await.unwrap();
    let directory = &pebble.directory;
    let root = pebble.root_certificate.display();
    let section = format!(
        "[acme]\ndirectory = \"{directory}\"\nagree_to_terms = true\nroot_certificate = \"{root}\"\ncheck_dns = false"
    );
    market.provider.reconfigure(&section).unwrap();
    let restart = async |market: &mut Market| {
        market.provider.daemon().unwrap().kill().await.unwrap();
        market.provider.run().await.unwrap();
    };
    restart(&mut market).await;
    let exposed = "expose: [{port: 8080, as: 80, accept: [shop.example], to: [{global: true}]}]";
    let app = Workload::deploy(&market.tenant, &Spec::new(SERVERS, &[exposed])).await.unwrap();
    let port = market.provider.https_port;
    let visit = format!(
        "curl -sSf --noproxy '*' --cacert issuer.pem --resolve shop.example:{port}:127.0.0.1 https://shop.example:{port}/"
    );
    let visit = || async { local(&dir, &visit).await.ok() };
    let page = eventually("HTTPS", TEST_TIMEOUT, visit).await;
    assert_eq!(
        page.ok().as_deref(),
        Some("private"),
        "{}\n{}",
        market.provider.log(),
        pebble.authority.logs()
    );

    // The certificate is stored, and not ordered again.
    restart(&mut market).await;
    eventually("HTTPS after a restart", TEST_TIMEOUT, visit).await.unwrap();
    assert_eq!(pebble.orders(), 1, "{}", pebble.authority.logs());
    market.close(app.lease).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_record_of_accesses_and_a_liveness_probe_outlast_the_daemon() {
    let mut market = Market::open().await.unwrap();
    let server = "echo up > /dev/shm/index.html; exec httpd -f -p 8080 -h /dev/shm";
    let spec = Spec::new(server, &[EXPOSED, "live: {path: /index.html, every: 1s}"]);
    let app = Workload::deploy(&market.tenant, &spec).await.unwrap();
    assert!(!app.run("env").await.unwrap().contains("index.html"));
    market.provider.daemon().unwrap().terminate(TEST_TIMEOUT).await.unwrap();
    market.provider.run().await.unwrap();

    app.run("rm /dev/shm/index.html").await.unwrap();
    let has_event = || async {
        output(app.tenant.command(&["events", &app.id])).await.ok()?.contains("liveness probe").then_some(())
    };
    eventually("the replica is restarted", TEST_TIMEOUT, has_event).await.unwrap();

    market.close(app.lease).await.unwrap();
    let record = app.tenant.json(&["accesses", &app.id]).await.unwrap();
    let shells = record["accesses"].as_array().unwrap().iter().filter(|entry| entry["action"] == "shell");
    assert_eq!(shells.map(|entry| number(entry, "/count").unwrap()).sum::<u64>(), 2, "{record:#}");
    let table = output(app.tenant.command(&["accesses", &app.id])).await.unwrap();
    assert!(table.contains("put_manifest"), "{table}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tenant_works_in_a_lease_without_a_public_port() {
    let market = Market::open().await.unwrap();
    let app = Workload::deploy(&market.tenant, &Spec::new(SERVERS, &[EXPOSED])).await.unwrap();
    let tenant = &app.tenant;
    let id = app.id.as_str();
    let dir = market.network.dir();

    let mut forward = tenant.stream(&["port-forward", id, ":6006", "--json"]).unwrap();
    let listening =
        serde_json::from_str(&forward.line_with("local_port", TEST_TIMEOUT).await.unwrap()).unwrap();
    let url = format!("http://localhost:{}/", number(&listening, "/local_port").unwrap());
    assert_eq!(http::get(&url).await.unwrap(), (200, "private\n".to_owned()));

    assert_eq!(app.run("id -u").await.unwrap(), "65534");
    assert_eq!(output(tenant.command(&["shell", id, "--user", "0", "--", "id", "-u"])).await.unwrap(), "0");
    let ssh =
        tenant.output(&["ssh", id, "--user", "0", "--", "id -u; echo error >&2; exit 7"]).await.unwrap();
    assert_eq!(
        (ssh.status.code(), &ssh.stdout[..], &ssh.stderr[..]),
        (Some(7), &b"0\n"[..], &b"error\n"[..])
    );
    let ssh = format!("ssh -F {} iono-{id}", app.ssh_config().await.unwrap().display());
    // More than all windows hold, in both directions at once.
    local(dir, &format!("head -c 12M /dev/urandom > data; {ssh} cat < data | cmp - data")).await.unwrap();
    assert!(local(dir, &format!("{ssh} -tt tty")).await.unwrap().starts_with("/dev/pts/"));
    let page =
        local(dir, &format!(r"printf 'GET / HTTP/1.0\r\n\r\n' | {ssh} -W localhost:6006")).await.unwrap();
    assert!(page.ends_with("private"), "{page}");

    let usage = tenant.json(&["stats", id]).await.unwrap();
    assert_eq!(number(&usage, "/replicas/0/memory_limit_bytes").unwrap(), 128 << 20);
    assert!(number(&usage, "/replicas/0/memory_bytes").unwrap() > 0, "{usage:#}");
    number(&usage, "/replicas/0/cpu_millicores").unwrap();

    let mut log = tenant.command(&["logs", id, "-f"]).stderr(Stdio::piped()).spawn().unwrap();
    let mut progress = tokio::io::BufReader::new(log.stderr.take().unwrap()).lines();
    let line = tokio::time::timeout(TEST_TIMEOUT, progress.next_line()).await.unwrap().unwrap();
    assert_eq!(line.as_deref(), Some("loading 50%"));

    let refusal =
        local(dir, &format!("head -c 2M data > notebook; curl -sS -T notebook {}", app.url)).await.unwrap();
    assert!(refusal.contains("http_options.max_body_size"), "{refusal}");
    let has_event = || async {
        output(tenant.command(&["events", id])).await.ok()?.contains("max_body_size").then_some(())
    };
    eventually("an event that names the key", TEST_TIMEOUT, has_event).await.unwrap();

    // Without `init` nothing collects orphans.
    drop(app.run("for n in $(seq 5000); do (true &) || break; done").await);
    let limit = || async { text(&tenant.json(&["status", id]).await.ok()?, "/limits_hit/0/message").ok() };
    assert!(eventually("the limit in the status", TEST_TIMEOUT, limit).await.unwrap().contains("init: true"));
    market.close(app.lease).await.unwrap();
}
