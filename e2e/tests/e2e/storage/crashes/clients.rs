//! Clients that write objects until they are killed, and the record of what was acknowledged.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use iono_e2e::s3::S3Server;
use iono_e2e::storage::{StorageNetwork, files_in};
use iono_testkit::eventually;
use rand::rngs::StdRng;
use rand::{Rng as _, RngExt as _, SeedableRng as _};
use tokio::process::Command;
use tokio::sync::watch;
use tokio::task::JoinSet;

const BUCKET: &str = "crashes";
const WAIT: Duration = Duration::from_secs(180);
const CURL: &str = r#"silent
show-error
fail
noproxy = "*"
aws-sigv4 = "aws:amz:us-east-1:s3"
header = "x-amz-content-sha256: UNSIGNED-PAYLOAD""#;

/// All that clients have tried to write.
pub(super) struct Objects {
    /// Has a file for each.
    folder: PathBuf,
    seed: u64,
    count: AtomicU64,
    acknowledged: Mutex<Vec<Write>>,
}

struct Write {
    name: String,
    is_s3: bool,
    began: Instant,
    ended: Instant,
}

/// They run until they are killed or dropped.
pub(super) struct Clients {
    server: S3Server,
    loops: JoinSet<Result<()>>,
    killed: watch::Sender<()>,
}

impl Objects {
    /// Puts a first one, which creates the bucket.
    pub(super) async fn new(storage: &StorageNetwork, seed: u64) -> Result<Arc<Self>> {
        let folder = storage.network.dir().join("sent");
        std::fs::create_dir(&folder)?;
        let objects = Self { folder, seed, count: AtomicU64::new(0), acknowledged: Mutex::default() };
        let (name, began) = (objects.next()?, Instant::now());
        storage.storage(&["put", objects.folder.join(&name).to_str().unwrap(), BUCKET]).await?;
        objects.acknowledged.lock().unwrap().push(Write { name, is_s3: false, began, ended: Instant::now() });
        Ok(Arc::new(objects))
    }

    /// Waits for a write that begins after this time, and returns when it was acknowledged.
    pub(super) async fn acknowledged_since(&self, time: Instant) -> Result<Instant> {
        let first = async || {
            self.acknowledged.lock().unwrap().iter().find(|write| write.began > time).map(|write| write.ended)
        };
        let found = eventually("an acknowledged write", WAIT, first).await;
        found.with_context(|| std::fs::read_to_string(self.errors()).unwrap_or_default())
    }

    /// Recovers the vault. Each acknowledged object has to be there, and each that is there has to be whole. Returns
    /// the number of the acknowledged ones.
    pub(super) async fn verify(&self, storage: &StorageNetwork) -> Result<usize> {
        let restored = storage.network.dir().join("restored");
        storage.storage(&["recover"]).await?;
        storage.storage(&["get", BUCKET, restored.to_str().unwrap()]).await?;
        for file in files_in(&restored)? {
            let sent = self.folder.join(file.strip_prefix(&restored)?);
            ensure!(std::fs::read(&file)? == std::fs::read(sent)?, "{} has changed", file.display());
        }
        let acknowledged = self.acknowledged.lock().unwrap();
        let names = acknowledged.iter().map(|write| &write.name);
        let lost: Vec<_> = names.filter(|name| !restored.join(name).exists()).collect();
        ensure!(lost.is_empty(), "of {} acknowledged objects, these are lost: {lost:?}", acknowledged.len());
        let by_s3 = acknowledged.iter().filter(|write| write.is_s3).count();
        ensure!(by_s3 > 0, "no PUT was acknowledged: {}", std::fs::read_to_string(self.errors())?);
        Ok(acknowledged.len())
    }

    /// Creates the file of another object, and returns its name. Most are small, and some have many blocks.
    fn next(&self) -> Result<String> {
        let number = self.count.fetch_add(1, SeqCst);
        let mut random = StdRng::seed_from_u64(self.seed << 32 | number);
        let limit = 1 << random.random_range(0..=20);
        let mut content = vec![0; random.random_range(0..limit)];
        random.fill_bytes(&mut content);
        let name = format!("object-{number}");
        std::fs::write(self.folder.join(&name), content)?;
        Ok(name)
    }

    /// The file with the clients' messages.
    fn errors(&self) -> PathBuf {
        self.folder.with_extension("log")
    }

    /// `put` is the command that writes a file to `BUCKET/KEY`, and succeeds if that is acknowledged.
    async fn write_until_killed(
        self: Arc<Self>,
        is_s3: bool,
        put: impl Fn(&Path, &str) -> Command,
        mut killed: watch::Receiver<()>,
    ) -> Result<()> {
        let errors = std::fs::File::options().create(true).append(true).open(self.errors())?;
        loop {
            let (name, began) = (self.next()?, Instant::now());
            let mut command = put(&self.folder.join(&name), &format!("{BUCKET}/{name}"));
            let mut child =
                command.stdout(Stdio::null()).stderr(errors.try_clone()?).kill_on_drop(true).spawn()?;
            let status = tokio::select! {
                biased;
                status = child.wait() => status?,
                _ = killed.changed() => return Ok(child.kill().await?),
            };
            if status.success() {
                self.acknowledged.lock().unwrap().push(Write { name, is_s3, began, ended: Instant::now() });
            } else {
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
        }
    }
}

impl Clients {
    /// One repeats `iono storage put`, and two repeat a PUT through `iono storage serve`, so that they share commits.
    pub(super) async fn start(storage: &StorageNetwork, objects: &Arc<Objects>) -> Result<Self> {
        let server = S3Server::start(&storage.owner).await?;
        let settings = objects.folder.with_extension("curl");
        let user = format!("{}:{}", server.access_key, server.secret_key);
        std::fs::write(&settings, format!("{CURL}\nuser = \"{user}\""))?;
        let url = server.url.clone();
        let curl = move |file: &Path, name: &str| {
            let mut curl = Command::new("curl");
            curl.arg("-qK").arg(&settings).arg("-T").arg(file).arg(format!("{url}/{name}"));
            curl
        };
        let owner = storage.owner.clone();
        let put =
            move |file: &Path, name: &str| owner.command(&["storage", "put", file.to_str().unwrap(), name]);
        let (mut loops, killed) = (JoinSet::new(), watch::Sender::new(()));
        loops.spawn(Arc::clone(objects).write_until_killed(false, put, killed.subscribe()));
        for _ in 0..2 {
            loops.spawn(Arc::clone(objects).write_until_killed(true, curl.clone(), killed.subscribe()));
        }
        Ok(Self { server, loops, killed })
    }

    /// With SIGKILL.
    pub(super) async fn kill(mut self) -> Result<()> {
        self.server.kill().await;
        self.killed.send_replace(());
        self.loops.join_all().await.into_iter().collect()
    }
}
