//! Remembers for a short time what registries have said about images.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use iono_image_registry::ImageSummary;
use iono_manifest::Service;
use parking_lot::Mutex;
use tokio::sync::OnceCell;

/// How long an answer is used. A job orders many leases of one image, and registries limit requests; but tags move.
const ANSWER_LIFETIME: Duration = Duration::from_secs(60);

/// Recent answers of registries, also their failures.
#[derive(Default)]
pub(crate) struct InspectedImages(Mutex<HashMap<Question, Arc<Inspection>>>);

#[derive(PartialEq, Eq, Hash)]
struct Question {
    image: String,
    has_login: bool,
    has_gpus: bool,
}

pub(crate) struct Inspection {
    started: Instant,
    pub(crate) summary: OnceCell<Option<ImageSummary>>,
}

impl InspectedImages {
    /// The recent inspection of a service's image, or else a new one.
    pub(crate) fn of(&self, service: &Service) -> Arc<Inspection> {
        let question = Question {
            image: service.image.clone(),
            has_login: service.credentials.is_some(),
            has_gpus: service.resources.gpu.is_some(),
        };
        let mut recent = self.0.lock();
        recent.retain(|_, inspection| inspection.started.elapsed() < ANSWER_LIFETIME);
        let new = || Arc::new(Inspection { started: Instant::now(), summary: OnceCell::new() });
        Arc::clone(recent.entry(question).or_insert_with(new))
    }
}
