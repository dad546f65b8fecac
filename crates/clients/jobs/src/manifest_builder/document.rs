//! The sections of a `deploy.yaml` with one service. Fields are written in their order here, which is alphabetical.

use std::collections::BTreeMap;

use iono_client::images::Credentials;
use serde::Serialize;

use super::{ManifestBuilder, Restart};
use crate::spec::Size;

/// The name of the only placement.
const PLACEMENT: &str = "anywhere";
/// The name of the only volume.
const VOLUME: &str = "work";
/// A global port that is exposed as this one gets a URL.
const URL_PORT: u16 = 80;
/// Largest body of a request, which is generous because notebooks save large files.
const MAX_BODY_BYTES: u32 = 100 << 20;
/// How long a replica may send no data for a request, which is generous because models answer slowly.
const READ_TIMEOUT_MILLIS: u32 = 600_000;
/// How long a service may take to become ready, which is generous because models are downloaded at its start.
const READY_WITHIN: &str = "30m";

/// A section whose keys are names. Here it always has one entry.
type Named<'a, T> = BTreeMap<&'a str, T>;

fn named<T>(name: &str, value: T) -> Named<'_, T> {
    BTreeMap::from([(name, value)])
}

#[derive(Serialize)]
pub(super) struct Document<'a> {
    deployment: Named<'a, Named<'a, Replicas<'a>>>,
    profiles: Profiles<'a>,
    services: Named<'a, Service<'a>>,
    version: &'static str,
}

impl<'a> Document<'a> {
    pub(super) fn new(manifest: &'a ManifestBuilder<'a>) -> Self {
        let service = manifest.service;
        let replicas = Replicas { count: manifest.replicas, profile: service };
        let resources = Resources::new(manifest.size, manifest.volume_mount.is_some());
        // The format needs a price and a duration. These are placeholders, since each order states its own.
        let pricing = named(service, Price { amount: 1, token: "USD" });
        let profiles = Profiles {
            compute: named(service, Compute { resources }),
            duration: "1h",
            mode: if manifest.on_light_nodes { "fizz" } else { "provider" },
            name: manifest.name,
            placement: named(PLACEMENT, Placement { pricing }),
        };
        Self {
            deployment: named(service, named(PLACEMENT, replicas)),
            profiles,
            services: named(service, Service::new(manifest)),
            version: "1.0",
        }
    }
}

#[derive(Serialize)]
struct Replicas<'a> {
    count: u32,
    profile: &'a str,
}

#[derive(Serialize)]
struct Profiles<'a> {
    compute: Named<'a, Compute<'a>>,
    duration: &'static str,
    mode: &'static str,
    name: &'a str,
    placement: Named<'a, Placement<'a>>,
}

#[derive(Serialize)]
struct Placement<'a> {
    pricing: Named<'a, Price>,
}

#[derive(Serialize)]
struct Price {
    amount: u32,
    token: &'static str,
}

#[derive(Serialize)]
struct Compute<'a> {
    resources: Resources<'a>,
}

#[derive(Serialize)]
struct Resources<'a> {
    cpu: Cpu<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    gpu: Option<Gpu>,
    memory: Memory,
    storage: Vec<Storage>,
}

impl<'a> Resources<'a> {
    fn new(size: &'a Size, has_volume: bool) -> Self {
        let disk = binary_size(&size.disk);
        let mut storage = vec![Storage { attributes: None, name: None, size: disk.clone() }];
        if has_volume {
            let attributes = Some(StorageAttributes { persistent: true });
            storage.push(Storage { attributes, name: Some(VOLUME), size: disk });
        }
        Self {
            cpu: Cpu { units: &size.cpus },
            gpu: Gpu::new(size),
            memory: Memory { size: binary_size(&size.memory) },
            storage,
        }
    }
}

/// Docker's `4g` and `4GB` are the manifest's `4Gi`.
fn binary_size(text: &str) -> String {
    let size = text.trim().trim_end_matches(['b', 'B']);
    if size.ends_with(['k', 'K', 'm', 'M', 'g', 'G', 't', 'T']) {
        format!("{size}i")
    } else {
        size.to_owned()
    }
}

#[derive(Serialize)]
struct Cpu<'a> {
    units: &'a str,
}

#[derive(Serialize)]
struct Memory {
    size: String,
}

#[derive(Serialize)]
struct Storage {
    #[serde(skip_serializing_if = "Option::is_none")]
    attributes: Option<StorageAttributes>,
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<&'static str>,
    size: String,
}

#[derive(Serialize)]
struct StorageAttributes {
    persistent: bool,
}

#[derive(Serialize)]
struct Gpu {
    #[serde(skip_serializing_if = "Option::is_none")]
    attributes: Option<GpuAttributes>,
    /// A model with a count of 0 leaves this out, which the parser reports as a mistake.
    #[serde(skip_serializing_if = "Option::is_none")]
    units: Option<u32>,
}

impl Gpu {
    fn new(size: &Size) -> Option<Self> {
        let model = size.gpu_model.as_deref().map(str::to_lowercase);
        let attributes = model.filter(|model| model != "any").map(GpuAttributes::new);
        let units = (size.gpus > 0).then_some(size.gpus);
        (attributes.is_some() || units.is_some()).then_some(Self { attributes, units })
    }
}

#[derive(Serialize)]
struct GpuAttributes {
    vendor: Named<'static, Vec<GpuModel>>,
}

impl GpuAttributes {
    fn new(model: String) -> Self {
        let is_amd = model.parse().is_ok_and(|card: iono_primitives::GpuModel| card.is_amd());
        let vendor = if is_amd { "amd" } else { "nvidia" };
        Self { vendor: named(vendor, vec![GpuModel { model }]) }
    }
}

#[derive(Serialize)]
struct GpuModel {
    model: String,
}

#[derive(Serialize)]
struct Service<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    args: Option<&'a [String]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    command: Option<&'a [String]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    credentials: Option<&'a Credentials>,
    env: &'a [String],
    #[serde(skip_serializing_if = "Vec::is_empty")]
    expose: Vec<Expose>,
    image: &'a str,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    init: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    params: Option<Params<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    ready: Option<Ready<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    restart: Option<&'static str>,
}

impl<'a> Service<'a> {
    fn new(manifest: &'a ManifestBuilder<'a>) -> Self {
        Self {
            args: manifest.args,
            command: manifest.command.as_deref(),
            credentials: manifest.registry_login,
            env: &manifest.env,
            expose: manifest.http_port.into_iter().map(Expose::at_url).collect(),
            image: manifest.image,
            init: manifest.command.is_some(),
            params: manifest.volume_mount.map(|mount| Params { storage: named(VOLUME, Mount { mount }) }),
            ready: manifest.ready_path.map(|path| Ready { path, within: READY_WITHIN }),
            restart: manifest.restart.map(|restart| match restart {
                Restart::Always => "always",
                Restart::Never => "never",
            }),
        }
    }
}

#[derive(Serialize)]
struct Expose {
    #[serde(rename = "as")]
    exposed_as: u16,
    http_options: HttpOptions,
    port: u16,
    to: Vec<Audience>,
}

impl Expose {
    fn at_url(port: u16) -> Self {
        Self {
            exposed_as: URL_PORT,
            http_options: HttpOptions { max_body_size: MAX_BODY_BYTES, read_timeout: READ_TIMEOUT_MILLIS },
            port,
            to: vec![Audience { global: true }],
        }
    }
}

#[derive(Serialize)]
struct HttpOptions {
    max_body_size: u32,
    read_timeout: u32,
}

#[derive(Serialize)]
struct Audience {
    global: bool,
}

#[derive(Serialize)]
struct Params<'a> {
    storage: Named<'a, Mount<'a>>,
}

#[derive(Serialize)]
struct Mount<'a> {
    mount: &'a str,
}

#[derive(Serialize)]
struct Ready<'a> {
    path: &'a str,
    within: &'static str,
}
