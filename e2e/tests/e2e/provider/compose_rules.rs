//! The files of `e2e/images/compose-rules` mean the same to a lease as to Docker Compose.

use std::path::Path;

use iono_e2e::Market;
use iono_e2e::cli::number;
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::workload::{local, output};
use iono_testkit::eventually;
use serde_json::{Value, json};
use tokio::process::Command;

/// A Compose file, and what a script in its service `app` prints.
struct Rule {
    file: &'static str,
    script: &'static str,
    answer: &'static str,
    /// A part of the warning that the tenant gets before paying.
    warning: Option<&'static str>,
}

impl Rule {
    const fn new(file: &'static str, script: &'static str, answer: &'static str) -> Self {
        Self { file, script, answer, warning: None }
    }

    const fn warning(self, text: &'static str) -> Self {
        Self { warning: Some(text), ..self }
    }
}

const RULES: [Rule; 11] = [
    Rule::new("health-host.yaml", "cat /tmp/checked-host", "localhost:8080"),
    Rule::new("named-volume.yaml", "echo new > /data/new && ls /data && cat /data/seed", "new\nseed\nseed"),
    Rule::new("nocopy.yaml", "test -e /data/seed || echo empty", "empty"),
    Rule::new("bind-hides.yaml", "ls /site", "mine.conf"),
    Rule::new("bind-on-link.yaml", "ls /site", "mine.conf"),
    Rule::new(
        "bind-writable.yaml",
        "touch /site/new && echo >> /site/mine.conf && ls /site",
        "mine.conf\nnew",
    )
    .warning("is lost"),
    Rule::new("override/compose.yaml", "echo $STAGE", "production")
        .warning("compose.override.yaml is not read"),
    Rule::new("underscore.yaml", "wget -qO- my_db:8080 | grep -o database", "database"),
    Rule::new(
        "aliases.yaml",
        "wget -qO- http://compose_rules_db:8080 http://database.internal:8080 | grep -c database",
        "2",
    ),
    Rule::new("ollama.yaml", "wget -qO- ollama:11434 | grep -o model", "model").warning("stays within"),
    Rule::new("platform.yaml", "test $(cat /data/built-on) = $(uname -m) && echo native", "native"),
];

/// The first answer of a script that succeeds. A server may need a moment to listen.
async fn first_answer(rule: &Rule, shell: impl Fn() -> Command) -> anyhow::Result<String> {
    let ask = || async {
        let mut command = shell();
        command.args(["sh", "-c", rule.script]);
        output(command).await.ok()
    };
    eventually(&format!("an answer for {}", rule.file), TEST_TIMEOUT, ask).await
}

async fn answer_of_docker(folder: &Path, rule: &Rule) -> String {
    let project = format!("rules{:08x}", rand::random::<u32>());
    let compose = |arguments: &[&str]| {
        let mut command = Command::new("docker-compose");
        command.current_dir(folder).args(["-p", &project, "-f", rule.file]).args(arguments);
        command
    };
    output(compose(&["up", "--detach"])).await.unwrap();
    let answer = first_answer(rule, || compose(&["exec", "-T", "app"])).await;
    output(compose(&["down", "--volumes", "--rmi", "local", "--timeout", "0"])).await.unwrap();
    answer.unwrap()
}

async fn answer_of_a_lease(market: &Market, folder: &Path, rule: &Rule) -> String {
    let file = folder.join(rule.file).display().to_string();
    let ended = market.tenant.output(&["deploy", "--json", "--token", "1", &file]).await.unwrap();
    let messages = String::from_utf8_lossy(&ended.stderr);
    assert!(ended.status.success(), "{}: {messages}", rule.file);
    match rule.warning {
        Some(warning) => assert!(messages.contains(warning), "{}: {messages}", rule.file),
        None => assert!(!messages.contains("warning"), "{}: {messages}", rule.file),
    }
    let deployed: Value = serde_json::from_slice(&ended.stdout).unwrap();
    assert_eq!(deployed["ports"], json!([]), "{} has a public port", rule.file);

    let lease = number(&deployed, "/lease").unwrap();
    let shell = || market.tenant.command(&["shell", &lease.to_string(), "--service", "app", "--"]);
    let answer = first_answer(rule, shell).await.unwrap();
    market.close(lease).await.unwrap();
    answer
}

#[tokio::test(flavor = "multi_thread")]
async fn each_file_gives_the_same_answer_in_docker_and_in_a_lease() {
    let market = Market::open().await.unwrap();
    let source = iono_testkit::repo_root().unwrap().join("e2e/images/compose-rules");
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    local(folder, &format!("cp -r '{}/.' .", source.display())).await.unwrap();
    local(folder, "docker build --tag ionosphere/compose-rules:test .").await.unwrap();

    for rule in &RULES {
        assert_eq!(answer_of_a_lease(&market, folder, rule).await, rule.answer, "{} in a lease", rule.file);
    }
    // Docker Desktop lets a container's user write in a shared folder. On Linux the folder's mode has to.
    local(folder, "chmod -R a+w built/src").await.unwrap();
    for rule in &RULES {
        assert_eq!(answer_of_docker(folder, rule).await, rule.answer, "{} in Docker", rule.file);
    }
}
