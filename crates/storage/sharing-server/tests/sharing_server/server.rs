//! A server whose slices are in memory.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use alloy_primitives::B256;
use bytes::Bytes;
use iono_sharing::Content;
use iono_sharing_server::{DOMAINS_SCHEMA, SCHEMA, Settings, Sharing, Slices};
use iono_storage_api::{Code, ServiceError};
use iono_vault::{BLOCK_BYTES, Extent, PartCipher};
use parking_lot::Mutex;
use sqlx::AnyPool;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

pub(crate) const VAULT: B256 = B256::repeat_byte(1);

#[derive(Default)]
pub(crate) struct Memory(pub(crate) Mutex<HashMap<B256, Bytes>>);

#[async_trait::async_trait]
impl Slices for Memory {
    async fn require_unlocked(&self, _: B256) -> Result<(), ServiceError> {
        Ok(())
    }

    async fn read(&self, _: B256, root: B256, range: Range<u32>) -> Result<Bytes, ServiceError> {
        let slice = self.0.lock().get(&root).cloned().ok_or(Code::UnknownPiece.because("gone"))?;
        Ok(slice.slice(range.start as usize..range.end as usize))
    }

    async fn delete(&self, _: B256, roots: &[B256]) -> Result<(), ServiceError> {
        self.0.lock().retain(|root, _| !roots.contains(root));
        Ok(())
    }
}

pub(crate) struct Server {
    pub(crate) sharing: Arc<Sharing>,
    pub(crate) database: AnyPool,
    pub(crate) slices: Arc<Memory>,
    pub(crate) origin: String,
    pub(crate) http: reqwest::Client,
    pub(crate) folder: tempfile::TempDir,
    tasks: JoinSet<()>,
}

pub(crate) fn settings(links: &str, sites: &str) -> Settings {
    let links_url = links.parse().unwrap();
    let sites_url = sites.parse().unwrap();
    Settings { listen: ([127, 0, 0, 1], 0).into(), links_url, sites_url, daily_gib: 1, domains: None }
}

pub(crate) fn data(size: usize) -> Vec<u8> {
    let mut data = vec![0; size];
    blake3::Hasher::new().update(&size.to_be_bytes()).finalize_xof().fill(&mut data);
    data
}

pub(crate) async fn until(is_so: impl AsyncFn() -> bool) {
    let waiting = async {
        while !is_so().await {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), waiting).await.unwrap();
}

impl Server {
    pub(crate) async fn start() -> Self {
        sqlx::any::install_default_drivers();
        let folder = tempfile::tempdir().unwrap();
        let url = format!("sqlite://{}/index.db?mode=rwc", folder.path().display());
        let database = sqlx::any::AnyPoolOptions::new().max_connections(4).connect(&url).await.unwrap();
        sqlx::raw_sql("PRAGMA journal_mode = WAL").execute(&database).await.unwrap();
        sqlx::raw_sql(SCHEMA).execute(&database).await.unwrap();
        sqlx::raw_sql(DOMAINS_SCHEMA).execute(&database).await.unwrap();
        Self::with(database, Arc::default(), folder).await
    }

    /// Keeps only the database and the slices.
    pub(crate) async fn restart(mut self) -> Self {
        self.tasks.shutdown().await;
        Self::with(self.database, self.slices, self.folder).await
    }

    async fn with(database: AnyPool, slices: Arc<Memory>, folder: tempfile::TempDir) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let origin = format!("http://{}", listener.local_addr().unwrap());
        let settings = Some(settings(&origin, "https://sites.example"));
        let sharing = Arc::new(Sharing::new(database.clone(), settings, slices.clone()).unwrap());
        let sweeper = sharing.clone();
        let mut tasks = JoinSet::new();
        tasks.spawn(sharing.clone().serve(listener));
        tasks.spawn(async move { sweeper.sweep().await });
        let http = reqwest::Client::builder().no_proxy().redirect(reqwest::redirect::Policy::none());
        Self { sharing, database, slices, origin, http: http.build().unwrap(), folder, tasks }
    }

    /// In two slices, which part within a block.
    pub(crate) fn store(&self, key: &[u8; 32], plain: &[u8]) -> Content {
        let mut sealed = Vec::new();
        for (number, block) in (0..).zip(plain.chunks(BLOCK_BYTES)) {
            let mut block = block.to_vec();
            PartCipher::new(key).seal(number, &mut block);
            sealed.extend(block);
        }
        let extents = sealed.chunks(sealed.len() * 2 / 3 + 1).map(|slice| {
            let root = B256::new(rand::random());
            self.slices.0.lock().insert(root, [b"other", slice].concat().into());
            Extent { root, range: 5..5 + slice.len() as u32 }
        });
        Content { size: plain.len() as u64, extents: extents.collect() }
    }
}
