//! Real programs in images that `e2e/workloads/images` builds. `tools/soak workloads` runs these tests.

use iono_e2e::light_node::{self, LightNode};
use iono_e2e::workload::{EXPOSED, Spec, Workload, local, output};
use iono_e2e::{Market, Network, ProviderPlan, http};

const IDLE: &str = "exec sleep 86400";
const DATA_IMAGE: &str = "ionosphere/data:soak";

async fn large_market(extra: String, image: &str) -> Market {
    let plan = ProviderPlan { memory: "4Gi".into(), extra, ..ProviderPlan::new("fair") };
    let market = Market::open_on(Network::start().await.unwrap(), plan).await.unwrap();
    market.network.engine.load(image).await.unwrap();
    market
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the images of `tools/soak workloads`"]
async fn openssh_rsync_and_jobs_reach_a_provider_and_a_light_node() {
    let (tunnel, image) = (iono_testkit::free_port().unwrap(), "ionosphere/ssh:soak");
    let market = large_market(light_node::gateway_config(tunnel), image).await;
    let (node, _) = LightNode::joined(&market.network, &market.provider, tunnel).await.unwrap();
    node.load(image).await.unwrap();
    for mode in ["provider", "fizz"] {
        let spec = Spec { image, mode, size: ["0.25", "128Mi", "256Mi"], ..Spec::new(IDLE, &["init: true"]) };
        let app = Workload::deploy(&market.tenant, &spec).await.unwrap();
        let (config, host) =
            (app.ssh_config().await.unwrap().display().to_string(), format!("iono-{}", app.id));
        let dir = tempfile::tempdir().unwrap();
        let script = format!(
            "mkdir -p tree/deep; head -c 20M /dev/urandom > tree/deep/large; seq 300 | split -l 1 - 'tree/small ü '
             rsync -a -e 'ssh -F {config}' tree/ {host}:work/
             rsync -a -e 'ssh -F {config}' {host}:work/ by-rsync/; diff -r tree by-rsync
             scp -q -F {config} tree/deep/large {host}:large; scp -q -F {config} {host}:large by-scp; cmp tree/deep/large by-scp
             ssh -F {config} tenant@{host} 'id -un'"
        );
        assert_eq!(local(dir.path(), &script).await.unwrap(), "tenant", "{mode}");
        let [tree, back] = ["tree", "by-cp"].map(|name| dir.path().join(name).display().to_string());
        app.tenant.json(&["cp", &tree, &app.path("/tmp/")]).await.unwrap();
        app.tenant.json(&["cp", &app.path("/tmp/tree"), &back]).await.unwrap();
        local(dir.path(), "diff -r tree by-cp").await.unwrap();
        assert!(
            app.tenant.json(&["stats", &app.id]).await.unwrap()["replicas"][0]["memory_bytes"].is_u64(),
            "{mode}"
        );
        app.tenant.json(&["close", &app.id]).await.unwrap();
    }

    let options = "--light-nodes --max-rate 5 --cpus 0.25 --memory 128m --disk 128m --in input --out out";
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("input"), "text").unwrap();
    let mut job = market.tenant.command(&["run", image]);
    job.args(options.split(' ')).args(["--", "sh", "-c", "tee out/copy < input"]).current_dir(dir.path());
    assert_eq!(output(job).await.unwrap(), "text");
    assert_eq!(local(dir.path(), "cat out/copy; rm -r out").await.unwrap(), "text");
    let mut job = market.tenant.command(&["run", image, "-d", "--duration", "1h"]);
    job.args(options.split(' ')).args(["--", "cp", "input", "out/"]).current_dir(dir.path());
    output(market.tenant.command(&["jobs", "fetch", &output(job).await.unwrap()])).await.unwrap();
    assert_eq!(local(dir.path(), "cat out/input").await.unwrap(), "text");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the images of `tools/soak workloads`"]
async fn jupyter_runs_a_cell_and_saves_five_megabytes() {
    let market = large_market(String::new(), DATA_IMAGE).await;
    let script = r#"cd /data; echo '{"cells": [], "metadata": {}, "nbformat": 4, "nbformat_minor": 4}' > work.ipynb
        exec jupyter-notebook --ip 0.0.0.0 --port 8080 --no-browser --NotebookApp.token=secret --NotebookApp.iopub_data_rate_limit=0"#;
    // The options of `examples/notebook.yaml`.
    let exposed =
        "expose: [{port: 8080, as: 80, http_options: {max_body_size: 104857600}, to: [{global: true}]}]";
    let keys = [exposed, "init: true", "ready: {path: /api}"];
    let spec = Spec {
        image: DATA_IMAGE,
        size: ["1", "1Gi", "256Mi"],
        volume: Some("256Mi"),
        ..Spec::new(script, &keys)
    };
    let app = Workload::deploy(&market.tenant, &spec).await.unwrap();
    let browse = format!("node portal/test/notebook.mjs '{}notebooks/work.ipynb?token=secret'", app.url);
    assert_eq!(local(&iono_testkit::repo_root().unwrap(), &browse).await.unwrap(), "200");
    assert!(app.run("wc -c < /data/work.ipynb").await.unwrap().parse::<u64>().unwrap() > 5_000_000);
    market.close(app.lease).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the images of `tools/soak workloads`"]
async fn postgres_keeps_its_rows_over_an_update() {
    let market = large_market(String::new(), DATA_IMAGE).await;
    let script = "PATH=$(echo /usr/lib/postgresql/*/bin):$PATH; [ -d /data/db ] || initdb /data/db; exec postgres -D /data/db -h 0.0.0.0 -k /tmp";
    let spec = |version: &str| {
        let keys = [
            "expose: [{port: 5432, to: [{global: true}]}]",
            "stop_grace: 1m",
            &format!("env: [VERSION={version}]"),
        ];
        Spec {
            image: DATA_IMAGE,
            size: ["1", "512Mi", "128Mi"],
            volume: Some("512Mi"),
            ..Spec::new(script, &keys)
        }
    };
    let app = Workload::deploy(&market.tenant, &spec("1")).await.unwrap();
    let sql = async |query: &str| {
        app.run(&format!("until pg_isready -qh /tmp; do sleep 1; done; psql -Ath /tmp postgres -c '{query}'"))
            .await
            .unwrap()
    };
    sql("create table numbers as select generate_series(1, 100000) as number").await;
    app.tenant.json(&["update", &app.id, &spec("2").write(market.network.dir()).unwrap()]).await.unwrap();
    assert_eq!(app.run("echo $VERSION").await.unwrap(), "2");
    assert_eq!(sql("select count(*), sum(number) from numbers").await, "100000|5000050000");
    market.close(app.lease).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the images of `tools/soak workloads`"]
async fn a_model_streams_tokens_and_is_updated_without_a_failed_request() {
    let image = "ionosphere/model:soak";
    let market = large_market(String::new(), image).await;
    let spec = |version: &str| {
        let keys = [EXPOSED, "ready: {path: /health, within: 5m}", &format!("env: [VERSION={version}]")];
        Spec {
            image,
            size: ["0.8", "1536Mi", "128Mi"],
            ..Spec::new("exec /opt/conda/bin/python /model/model_server.py", &keys)
        }
    };
    let app = Workload::deploy(&market.tenant, &spec("1")).await.unwrap();
    let mut answer =
        http::client().unwrap().get(&app.url).timeout(iono_e2e::market::TEST_TIMEOUT).send().await.unwrap();
    let first = String::from_utf8(answer.chunk().await.unwrap().unwrap().to_vec()).unwrap();
    assert!(first.starts_with("data: ") && !first.contains("version"), "the answer came at once: {first}");

    let next = spec("2").write(market.network.dir()).unwrap();
    let requests = async {
        let mut old = 0;
        loop {
            let answer = local(market.network.dir(), &format!("curl -sSf {}", app.url)).await.unwrap();
            assert_eq!(answer.matches("data: ").count(), 13, "{answer}");
            if answer.ends_with("version 2") {
                return old;
            }
            old += 1;
        }
    };
    let (updated, old) = tokio::join!(async { app.tenant.json(&["update", &app.id, &next]).await }, requests);
    assert!(updated.unwrap()["ready"] == true && old > 1, "{old} answers of the old version");
    market.close(app.lease).await.unwrap();
}
