//! How a service's process is started, probed and stopped: `init`, `user`, `ready`, `live`, `stop_grace`, `restart`
//! and `sealed`.

use crate::lease::live::Live;
use crate::lease::{HttpProbe, Protocol, Ready, User};
use crate::limits::{MAX_LIVE_FAILURES, MAX_LIVE_SECONDS, MAX_READY_WITHIN, MAX_STOP_GRACE};
use crate::rules;
use crate::yaml::YamlNode;

use super::expose::ParsedExpose;
use super::reader::{Fields, Reader, excerpt};

/// Seconds for a service whose `ready` has no `within`.
const DEFAULT_READY_WITHIN: u32 = 600;

/// The settings of a service's process. Each one that is set needs a version of the lease manifest after the first.
pub(crate) struct ParsedProcess {
    pub(crate) init: bool,
    pub(crate) user: Option<User>,
    pub(crate) ready: Option<Ready>,
    pub(crate) live: Option<Live>,
    pub(crate) stop_grace: Option<u32>,
    pub(crate) run_once: bool,
    pub(crate) sealed: bool,
}

pub(super) fn read(fields: &Fields<'_>, ports: &[ParsedExpose], reader: &mut Reader) -> ParsedProcess {
    let live = fields.get("live").and_then(|node| live(node, ports, reader));
    ParsedProcess {
        init: fields.get("init").and_then(|node| reader.boolean(node, "init")).unwrap_or(false),
        user: fields.get("user").and_then(|node| user(node, reader)),
        ready: ready(fields.get("ready"), live.as_ref(), ports, reader),
        live,
        stop_grace: fields
            .get("stop_grace")
            .and_then(|node| reader.seconds(node, "stop_grace", MAX_STOP_GRACE)),
        run_once: fields.get("restart").is_some_and(|node| is_never(node, reader)),
        sealed: fields.get("sealed").and_then(|node| reader.boolean(node, "sealed")).unwrap_or(false),
    }
}

/// Whether `restart` says that the service is never restarted, in the words of Kubernetes or of Docker Compose.
fn is_never(node: &YamlNode, reader: &mut Reader) -> bool {
    let Some(text) = reader.text(node, "restart") else { return false };
    let is = |words: [&str; 2]| words.iter().any(|word| text.eq_ignore_ascii_case(word));
    if !is(["never", "no"]) && !is(["always", "unless-stopped"]) {
        reader.error(node.position, format!("restart: `{}` is neither always nor never", excerpt(text)));
    }
    is(["never", "no"])
}

/// Reads `root`, `1000` or `1000:1000`. Other user names are refused: only the image's files say which id they have,
/// and Kubernetes does not look that up.
fn user(node: &YamlNode, reader: &mut Reader) -> Option<User> {
    let text = reader.text(node, "user")?;
    let user = numeric_user(text);
    match &user {
        Some(user) => reader.check(node.position, rules::user(user)),
        None => {
            let message =
                format!("user: `{}` is none of root, 1000 or 1000:1000; write numbers", excerpt(text));
            reader.error(node.position, message);
        }
    }
    user
}

pub(crate) fn numeric_user(text: &str) -> Option<User> {
    let id = |part: &str| if part.eq_ignore_ascii_case("root") { Some(0) } else { part.parse().ok() };
    match text.split_once(':') {
        Some((uid, gid)) => id(uid).zip(id(gid)).map(|(uid, gid)| User { uid, gid: Some(gid) }),
        None => id(text).map(|uid| User { uid, gid: None }),
    }
}

/// Reads a service's readiness. A service with `live` is ready when that request first succeeds, unless `ready` names
/// another one. Otherwise it would be restarted again and again while it loads.
fn ready(
    node: Option<&YamlNode>,
    live: Option<&Live>,
    ports: &[ParsedExpose],
    reader: &mut Reader,
) -> Option<Ready> {
    let live_request = live.map(|live| live.http.clone());
    let Some(node) = node else {
        return live_request.map(|request| Ready { http: Some(request), within: DEFAULT_READY_WITHIN });
    };
    let fields = reader.fields(node, "ready", &["path", "port", "within"]);
    let within = fields.get("within").and_then(|node| reader.seconds(node, "within", MAX_READY_WITHIN));
    if let (Some(position), None) = (fields.position_of("port"), fields.get("path")) {
        reader.error(position, "ready: `port` needs a `path`");
    }
    let http = request("ready", &fields, ports, reader).or(live_request);
    Some(Ready { http, within: within.unwrap_or(DEFAULT_READY_WITHIN) })
}

fn live(node: &YamlNode, ports: &[ParsedExpose], reader: &mut Reader) -> Option<Live> {
    let fields = reader.fields(node, "live", &["path", "port", "every", "timeout", "failures"]);
    let every = fields.get("every").and_then(|node| reader.seconds(node, "live.every", MAX_LIVE_SECONDS));
    let timeout =
        fields.get("timeout").and_then(|node| reader.seconds(node, "live.timeout", MAX_LIVE_SECONDS));
    let failures = fields
        .get("failures")
        .and_then(|node| reader.number(node, "live.failures", 1, MAX_LIVE_FAILURES.into()))
        .and_then(|count| u32::try_from(count).ok());
    // The kernel accepts connections for a process that hangs, so a port alone would tell nothing.
    fields.require("path", reader)?;
    let defaults = Live::new(request("live", &fields, ports, reader)?);
    Some(Live {
        every: every.unwrap_or(defaults.every),
        timeout: timeout.unwrap_or(defaults.timeout),
        failures: failures.unwrap_or(defaults.failures),
        ..defaults
    })
}

/// Reads `path` and `port` of the probe under `key`. Without `port`, the probe goes to the service's first HTTP port,
/// or else to its first TCP port.
fn request(key: &str, fields: &Fields<'_>, ports: &[ParsedExpose], reader: &mut Reader) -> Option<HttpProbe> {
    let port =
        fields.get("port").and_then(|node| u16::try_from(reader.number(node, "port", 1, 65_535)?).ok());
    let first = |protocol| ports.iter().map(|port| &port.expose).find(|port| port.protocol == protocol);
    let exposed = first(Protocol::Http).or_else(|| first(Protocol::Tcp)).map(|port| port.port);
    let node = fields.get("path")?;
    let path = reader.text(node, "path")?.to_owned();
    reader.check(node.position, rules::probe_path(key, &path));
    if fields.get("port").is_none() && exposed.is_none() {
        reader.error(node.position, format!("{key}: the service exposes no TCP port; name one with `port`"));
    }
    Some(HttpProbe { path, port: port.or(exposed)? })
}
