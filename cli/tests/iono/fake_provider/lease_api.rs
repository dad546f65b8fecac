//! The lease API of the fake provider.

use std::process::Stdio;
use std::sync::atomic::Ordering;

use alloy::primitives::aliases::{U40, U80};
use alloy::primitives::{U256, keccak256};
use alloy::signers::SignerSync;
use alloy::signers::local::PrivateKeySigner;
use alloy::sol_types::{SolStruct, SolValue, eip712_domain};
use async_trait::async_trait;
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt};
use iono_bindings::{Quote, Spec};
use iono_lease_api::*;
use iono_primitives::{LeaseId, LeaseState, OrderId, ProviderId, Rate};
use tokio::io::AsyncWriteExt;
use tokio::sync::mpsc;

use super::{ProviderState, machine};

#[async_trait]
impl LeaseService for ProviderState {
    async fn provider_info(&self) -> Result<ProviderInfo, ApiError> {
        let features = self.features().await;
        let gpus = self.behaviour.gpus.iter();
        let gpus = gpus.map(|(model, count)| GpuCount { model: (*model).into(), count: (*count).into() });
        let machine = machine(self.behaviour.gpus);
        let capacity = Capacity {
            addresses: 0,
            cpu_millicores: machine.cpu.into(),
            memory_mib: machine.memory.into(),
            storage_mib: machine.storage.into(),
            gpus: gpus.collect(),
        };
        let is_full = self.behaviour.fills_up && self.has_orders().await;
        let free = if is_full { Capacity { memory_mib: 0, ..capacity.clone() } } else { capacity.clone() };
        let prices = self.behaviour.gpu_prices.iter();
        let prices = prices.map(|(model, price)| ((*model).to_owned(), (*price).to_owned()));
        let prices = PriceList {
            core: "0.01".into(),
            memory_gib: "0.002".into(),
            storage_gib: "0.0001".into(),
            gpus: prices.collect(),
        };
        Ok(ProviderInfo {
            hosting: Hosting {
                features: features.iter().map(ToString::to_string).collect(),
                ..Hosting::default()
            },
            services: Default::default(),
            provider: ProviderId(1),
            software: self.anvil_url.clone(),
            api: 1,
            chain_id: self.book.chain_id,
            lease_access: self.book.lease_access,
            region: "local".into(),
            draining: false,
            free,
            capacity,
            prices: (!self.behaviour.gpu_prices.is_empty()).then_some(prices),
        })
    }

    async fn why_no_bid(&self, order: OrderId) -> Result<BidAnswer, ApiError> {
        let (dimension, message) = self.behaviour.declines;
        let reasons = vec![NoBidReason { dimension: dimension.into(), message: message.into() }];
        Ok(BidAnswer { order, decision: BidDecision::NoBid, rate: None, reasons })
    }

    async fn put_manifest(
        &self,
        lease: LeaseId,
        manifest: SaltedManifest,
    ) -> Result<ManifestReceipt, ApiError> {
        let hash = manifest.hash();
        let before = self.manifests.lock().unwrap().insert(lease, manifest);
        Ok(ManifestReceipt { hash, changed: before.is_none_or(|before| before.hash() != hash) })
    }

    async fn get_manifest(&self, lease: LeaseId) -> Result<SaltedManifest, ApiError> {
        self.manifest(lease).ok_or_else(|| ApiError::not_found("no manifest was sent", "send it"))
    }

    async fn delete_kept(&self, _: LeaseId) -> Result<(), ApiError> {
        if !self.behaviour.keeps_volumes {
            return Err(ApiError::unsupported());
        }
        self.has_deleted_volumes.store(true, Ordering::Relaxed);
        Ok(())
    }

    async fn status(&self, lease: LeaseId) -> Result<LeaseStatus, ApiError> {
        let words = self.lease_words(lease.0).await;
        let lies =
            self.false_closes.try_update(Ordering::Relaxed, Ordering::Relaxed, |n| n.checked_sub(1)).is_ok();
        let manifest = self.manifest(lease).filter(|_| !lies);
        let has_lost_manifest = manifest.is_none() && self.has_lost_manifests.load(Ordering::Relaxed);
        let services =
            manifest.iter().flat_map(|manifest| &manifest.manifest().services).map(|service| ServiceStatus {
                name: service.name.clone(),
                desired: service.count.into(),
                ready: service.count.into(),
                restarts: 0,
                last_exit: None,
                urls: vec![format!("http://{}-{lease}.localhost:{}/", service.name, self.http_port)],
                ports: vec![PortStatus {
                    container_port: 53,
                    protocol: "udp".into(),
                    host: "127.0.0.1".into(),
                    port: 30_053,
                }],
                ips: Vec::new(),
                replicas: Vec::new(),
                problem: None,
                crash_warning: None,
                volumes_restored_to: None,
            });
        Ok(LeaseStatus {
            volumes_kept_until: None,
            lease,
            state: if lies { LeaseState::Closed } else { words.lease_state().unwrap() },
            close_reason: None,
            paused_reason: has_lost_manifest.then_some(PausedReason::AwaitingManifest),
            started_at: None,
            ends_at: Some(words.end),
            seconds_left: 1,
            manifest_hash: manifest.as_ref().map(SaltedManifest::hash),
            services: services.collect(),
            warnings: Vec::new(),
        })
    }

    async fn logs(&self, _: LeaseId, query: LogQuery) -> Result<LogStream, ApiError> {
        let first = 10_u64.saturating_sub(query.tail.unwrap_or(10).into());
        let lines = (first..10).map(|n| {
            let (service, text) = ("hello".to_owned(), format!("line {n}"));
            Ok(LogLine { at_ms: n, service, replica: 0, output: OutputKind::Stdout, text })
        });
        let lines = futures::stream::iter(lines.collect::<Vec<_>>());
        Ok(if query.follow { lines.chain(futures::stream::pending()).boxed() } else { lines.boxed() })
    }

    async fn events(&self, _: LeaseId, _: EventQuery) -> Result<EventStream, ApiError> {
        let event = LeaseEvent {
            sequence: 1,
            at_ms: 1_000,
            service: Some("hello".into()),
            replica: Some(0),
            kind: "ready".into(),
            message: "hello/0 serves".into(),
        };
        Ok(futures::stream::iter([Ok(event)]).boxed())
    }

    async fn shell(&self, _: LeaseId, request: ShellRequest) -> Result<ShellSession<ApiError>, ApiError> {
        let mut child = tokio::process::Command::new(&request.command[0])
            .args(&request.command[1..])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .map_err(|error| ApiError::unprocessable("cannot_start", error.to_string(), "look with ls"))?;
        let (input, mut to_child) = mpsc::channel(8);
        let mut stdin = child.stdin.take();
        tokio::spawn(async move {
            while let Some(item) = to_child.recv().await {
                match (item, &mut stdin) {
                    (ShellInput::Stdin(bytes), Some(stdin)) => drop(stdin.write_all(&bytes).await),
                    (ShellInput::Eof, _) => stdin = None,
                    _ => {}
                }
            }
        });
        let output = async move {
            let out = child.wait_with_output().await.unwrap();
            let code = out.status.code().unwrap_or(137).into();
            let items = [
                ShellOutput::Stdout(out.stdout.into()),
                ShellOutput::Stderr(out.stderr.into()),
                ShellOutput::Exit(code),
            ];
            futures::stream::iter(items.map(Ok))
        };
        Ok(ShellSession { input, output: futures::stream::once(output).flatten().boxed() })
    }

    async fn quote(&self, lease: LeaseId, request: QuoteRequest) -> Result<SignedQuote, ApiError> {
        Spec::abi_decode(&request.spec).unwrap();
        let words = self.lease_words(lease.0).await;
        let rate = Rate::from_hourly(self.behaviour.quotes).unwrap();
        let quote = Quote {
            lease: U256::from(lease.0),
            version: words.manifest_version,
            oldRate: U80::from(words.rate),
            specHash: keccak256(&request.spec),
            rate: U80::from(rate.0),
            expiry: U40::from(iono_time::unix_now() + 300),
        };
        let domain = eip712_domain! {
            name: "Ionosphere LeaseBook",
            version: "1",
            chain_id: self.book.chain_id,
            verifying_contract: self.book.lease_book,
        };
        let key = if self.behaviour.forges_quotes { PrivateKeySigner::random() } else { self.hot.clone() };
        let signature = key.sign_hash_sync(&quote.eip712_signing_hash(&domain)).unwrap();
        Ok(SignedQuote {
            lease,
            version: quote.version,
            old_rate: words.rate.to_string(),
            spec_hash: quote.specHash,
            rate: rate.0.to_string(),
            expiry: quote.expiry.to(),
            signature: signature.as_bytes().to_vec().into(),
        })
    }

    async fn restart(&self, _: LeaseId, _: RestartRequest) -> Result<(), ApiError> {
        Ok(())
    }

    async fn copy_in(&self, _: LeaseId, target: FilePath, archive: ByteStream) -> Result<(), ApiError> {
        let bytes: Vec<Bytes> = archive.try_collect().await?;
        let folder = self.files.join(target.path.trim_start_matches('/'));
        std::fs::create_dir_all(&folder).unwrap();
        tar::Archive::new(bytes.concat().as_slice()).unpack(folder).unwrap();
        Ok(())
    }

    async fn copy_out(&self, _: LeaseId, source: FilePath) -> Result<ByteStream, ApiError> {
        let path = self.files.join(source.path.trim_start_matches('/'));
        let name = path.file_name().unwrap().to_owned();
        let mut builder = tar::Builder::new(Vec::new());
        let written = if path.is_dir() {
            builder.append_dir_all(&name, &path)
        } else {
            builder.append_path_with_name(&path, &name)
        };
        written.map_err(|error| ApiError::not_found(error.to_string(), "look with ls"))?;
        Ok(futures::stream::iter([Ok(builder.into_inner().unwrap().into())]).boxed())
    }
}
