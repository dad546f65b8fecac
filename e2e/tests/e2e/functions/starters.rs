//! Real code in the starters of `iono fn new`: packages, errors, HTTP and Solidity's encoding.
//!
//! The code is in `e2e/starters`. Its input is [`abi_sample`], followed by the addresses of an [`Api`] if it makes
//! requests. With the input `XYZ` it fails.

use std::path::PathBuf;
use std::process::Stdio;

use alloy::hex;
use alloy::primitives::{Address, B256, Bytes, I256, U256, keccak256};
use alloy::sol_types::SolValue as _;
use iono_client::ErrorKind;
use iono_functions::Project;
use iono_functions::starters::{self, Language};
use iono_testkit::{binary, cache_dir, repo_root};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::{Child, Command};

/// The code has put its whole secret into the message, and then a part of it.
const ERROR_FOR_XYZ: &str = "unknown symbol XYZ for [API_KEY], [API_KEY]";

#[tokio::test]
#[ignore = "needs npm's packages; `make soak PARTS=starters` runs it"]
async fn javascript_imports_packages_fetches_as_node_does_and_passes_errors_on() {
    let api = Api::start().await;
    let starter = Starter::with_code(Language::JavaScript, &["function.js", "standards.mjs"]);
    starter.run("npm", &["install", "--no-audit", "--no-fund", "ms@2.1.3"]).await;
    let script = format!(
        "import {{ observe }} from './standards.mjs'; console.log(await observe(...{:?}))",
        api.addresses
    );
    let in_node = starter.run("node", &["--input-type=module", "--eval", &script]).await;

    assert_eq!(starter.observe(&api).await, in_node.trim());
    let first_hash = starter.code_hash();
    let error = starter.error("XYZ").await;
    assert!(error.ends_with(ERROR_FOR_XYZ), "{error}");
    let error = starter.error("timer").await;
    assert!(error.ends_with("late is not early"), "{error}");
    assert_eq!(starter.code_hash(), first_hash, "the same source has become other code");
}

#[tokio::test]
#[ignore = "needs pip's packages; `make soak PARTS=starters` runs it"]
async fn python_imports_packages_opens_urls_as_usual_and_passes_errors_on() {
    let api = Api::start().await;
    let starter = Starter::with_code(Language::Python, &["app.py", "standards.py"]);
    starter.append("requirements.txt", "semver==3.0.4\n");
    let script = format!("from standards import observe; print(observe(*{:?}))", api.addresses);
    let in_python = starter.run("python3", &["-c", &script]).await;

    assert_eq!(starter.observe(&api).await, in_python.trim());
    let first_hash = starter.code_hash();
    let error = starter.error("XYZ").await;
    assert!(error.ends_with(&format!("ValueError: {ERROR_FOR_XYZ}")), "{error}");
    assert_eq!(starter.code_hash(), first_hash, "the same source has become other code");

    starter.append("standards.py", "CHANGED = True\n");
    starter.run("sh", &["iono/build.sh"]).await;
    assert_ne!(starter.code_hash(), first_hash, "a changed module was not built");
}

#[tokio::test]
async fn go_encodes_as_solidity_does_and_passes_a_deep_panic_on() {
    let starter = Starter::with_code(Language::Go, &["main.go"]);

    assert_eq!(starter.output(&abi_sample()).await, abi_sample());
    let error = starter.error("XYZ").await;
    assert!(error.contains("main.go:") && error.ends_with(ERROR_FOR_XYZ), "{error}");
}

#[tokio::test]
async fn a_build_without_its_compiler_says_what_to_install() {
    let folder = tempfile::tempdir().unwrap();
    let settings = "name: real\ncode: function.wasm\nbuild: no-such-compiler\n";
    std::fs::write(folder.path().join("function.yaml"), settings).unwrap();

    let error = Project::open(folder.path()).unwrap().build().await.unwrap_err();
    assert!(error.hint.as_ref().is_some_and(|hint| hint.contains("Go 1.21")), "{error:?}");
}

/// Encoded values of the types `int256, uint256, address, bool, bytes32[], bytes, string[]`, in hex.
fn abi_sample() -> String {
    let values = (
        I256::unchecked_from(-5),
        U256::MAX,
        Address::repeat_byte(0xab),
        true,
        vec![B256::repeat_byte(1), B256::with_last_byte(2)],
        Bytes::from(vec![3_u8; 33]),
        vec![String::new(), "grüß".to_owned()],
    );
    hex::encode(values.abi_encode_params())
}

fn source(file: &str) -> PathBuf {
    repo_root().unwrap().join("e2e/starters").join(file)
}

/// The server of `api.mjs`.
struct Api {
    addresses: Vec<String>,
    _process: Child,
}

impl Api {
    async fn start() -> Self {
        let mut node = Command::new("node");
        let mut process =
            node.arg(source("api.mjs")).stdout(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
        let mut line = String::new();
        BufReader::new(process.stdout.as_mut().unwrap()).read_line(&mut line).await.unwrap();
        let addresses: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        // Without them, the code would send its requests to other hosts.
        assert_eq!(addresses.len(), 2, "the API has not started: {line:?}");
        Self { addresses, _process: process }
    }
}

struct Starter {
    folder: tempfile::TempDir,
}

impl Starter {
    fn with_code(language: Language, files: &[&str]) -> Self {
        let starter = Self { folder: tempfile::tempdir().unwrap() };
        let folder = starter.folder.path();
        starters::write("real", language, folder).unwrap();
        for file in files {
            std::fs::copy(source(file), folder.join(file)).unwrap();
        }
        std::fs::write(folder.join("key.txt"), "token=key-of-the-owner").unwrap();
        starter.append("function.yaml", "time: 2m\nsecrets: {API_KEY: key.txt}\n");
        starter
    }

    fn append(&self, file: &str, lines: &str) {
        let path = self.folder.path().join(file);
        std::fs::write(&path, std::fs::read_to_string(&path).unwrap() + lines).unwrap();
    }

    fn code_hash(&self) -> B256 {
        keccak256(std::fs::read(self.folder.path().join("function.wasm")).unwrap())
    }

    /// Returns what a program prints. Its messages go to the test's output.
    #[expect(clippy::print_stderr, reason = "a failed test shows them")]
    async fn run(&self, program: &str, arguments: &[&str]) -> String {
        // `tools/setup` installs Go there if the machine has none.
        let go = cache_dir().unwrap().join("go/bin");
        let mut command = Command::new(program);
        command.env("PATH", format!("{}:{}", go.display(), std::env::var("PATH").unwrap()));
        command.env("IONO_HOME", self.folder.path().join("home"));
        let output = command.args(arguments).current_dir(self.folder.path()).output().await.unwrap();
        eprint!("{}", String::from_utf8_lossy(&output.stderr));
        let printed = String::from_utf8(output.stdout).unwrap();
        // A trial whose code fails is still a trial.
        let code_has_failed = output.status.code() == Some(ErrorKind::Workload as i32);
        assert!(output.status.success() || code_has_failed, "{program} {arguments:?} failed: {printed}");
        printed
    }

    /// The first run of `iono fn try`, with which all others have to agree.
    async fn try_call(&self, input: &str) -> Value {
        let iono = binary("iono").unwrap();
        let arguments = ["fn", "try", input, "--json", "--requests-per-minute", "1000"];
        let trial: Value = serde_json::from_str(&self.run(iono.to_str().unwrap(), &arguments).await).unwrap();
        assert_eq!(trial["agreeing"], 4, "{trial:#}");
        trial["runs"][0].clone()
    }

    async fn output(&self, input: &str) -> String {
        let run = self.try_call(input).await;
        let output = run["output"].as_str().unwrap_or_else(|| panic!("no output in {run}"));
        String::from_utf8(hex::decode(output).unwrap()).unwrap()
    }

    async fn observe(&self, api: &Api) -> String {
        self.append("function.yaml", &format!("hosts: {:?}\n", api.addresses));
        self.output(&format!("{} {}", abi_sample(), api.addresses.join(" "))).await
    }

    async fn error(&self, input: &str) -> String {
        let run = self.try_call(input).await;
        run["error"].as_str().unwrap_or_else(|| panic!("no error in {run}")).to_owned()
    }
}
