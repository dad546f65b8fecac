//! The files of the page. `tools/portal` writes them from `portal/`.

use axum::response::{IntoResponse, Response};
use http::header;

/// One file of the page.
pub(crate) struct Asset {
    pub(crate) path: &'static str,
    kind: &'static str,
    bytes: &'static [u8],
}

pub(crate) const FILES: &[Asset] = &[
    Asset { path: "/", kind: "text/html; charset=utf-8", bytes: include_bytes!("../assets/index.html") },
    Asset {
        path: "/app.js",
        kind: "text/javascript; charset=utf-8",
        bytes: include_bytes!("../assets/app.js"),
    },
    Asset { path: "/app.css", kind: "text/css; charset=utf-8", bytes: include_bytes!("../assets/app.css") },
    Asset {
        path: "/charts.js",
        kind: "text/javascript; charset=utf-8",
        bytes: include_bytes!("../assets/charts.js"),
    },
    Asset {
        path: "/editor.js",
        kind: "text/javascript; charset=utf-8",
        bytes: include_bytes!("../assets/editor.js"),
    },
    Asset {
        path: "/terminal.js",
        kind: "text/javascript; charset=utf-8",
        bytes: include_bytes!("../assets/terminal.js"),
    },
];

impl Asset {
    pub(crate) fn response(&self) -> Response {
        ([(header::CONTENT_TYPE, self.kind)], self.bytes).into_response()
    }
}
