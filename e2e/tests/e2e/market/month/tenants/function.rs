//! A tenant who keeps a function, whose leases renew. It has three nodes, so it needs all of them for a call.

use std::fs;

use anyhow::{Result, ensure};
use iono_e2e::functions::hello_wasm;

use super::account::Account;
use crate::market::month::daemons::Stage;

const SETTINGS: &str = "name: hello\nformat: auto\ncode: hello.wasm\nnodes: 3\ncpu: 0.5\nmemory: 16\n";

pub(crate) struct Function {
    pub(crate) account: Account,
}

impl Function {
    pub(super) async fn deploy(stage: &Stage) -> Result<Self> {
        let account = Account::with_ether(stage, "author").await?;
        let folder = stage.network.dir().join("hello");
        fs::create_dir(&folder)?;
        fs::write(folder.join("function.yaml"), SETTINGS)?;
        fs::write(folder.join("hello.wasm"), hello_wasm()?)?;
        // The old provider was built without functions.
        let options = "--budget 60 --renew --providers 1,2,3";
        account.run(&format!("fn deploy --dir {} {options}", folder.display())).await?;
        Ok(Self { account })
    }

    pub(super) async fn call(&self, note: u64) -> Result<()> {
        let result = self.account.run(&format!("fn call hello {note}")).await?;
        ensure!(result["text"] == format!("Hello, {note}!"), "the call with {note} has the result {result}");
        Ok(())
    }

    /// Replaces a node whose provider has lost its disk.
    pub(crate) async fn repair(&self) -> Result<()> {
        self.account.run("fn repair hello").await.map(drop)
    }

    pub(super) async fn close(&self) -> Result<()> {
        self.account.run("fn close hello").await.map(drop)
    }
}
