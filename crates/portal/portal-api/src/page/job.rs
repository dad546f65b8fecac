//! An action that runs for the page: what it says, what the wallet has to sign, and how it ended. It is called a job
//! here, and has nothing to do with the jobs of `iono run`, which are in `runs.rs`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use alloy::primitives::Address;
use futures::future::BoxFuture;
use iono_client::{Error, ErrorContext as _, ErrorKind, Event, Level, Result};
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::{oneshot, watch};

/// How long the owner of the wallet has to sign.
const SIGN_TIMEOUT: Duration = Duration::from_secs(600);
/// Largest number of messages that are kept.
const MAX_MESSAGES: usize = 200;
/// Largest number of ended jobs that are kept.
const MAX_ENDED: usize = 50;
/// The code of EIP-1193 for a request that the wallet's owner has rejected.
const USER_REJECTED: i64 = 4001;

/// What the wallet has to do.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub(crate) struct Prompt {
    pub(crate) id: u64,
    /// What the signature is for. It completes "sign to …".
    purpose: String,
    /// The request for the wallet (EIP-1193).
    #[schemars(with = "serde_json::Map<String, Value>")]
    request: Value,
    /// Whether a page has passed the request to its wallet.
    is_taken: bool,
}

/// The wallet's answer.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum WalletResponse {
    Result(String),
    /// The wallet's error, with its code of EIP-1193.
    Error {
        code: i64,
        message: String,
    },
}

/// What a job has said.
#[derive(Debug, Clone, Serialize, JsonSchema)]
struct Message {
    kind: Level,
    text: String,
}

/// What the page shows of a job.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub(crate) struct JobView {
    pub(crate) id: u64,
    pub(crate) action: String,
    #[schemars(with = "String")]
    pub(crate) account: Address,
    /// A counter that grows with each change of the job.
    pub(crate) version: u64,
    pub(crate) running: bool,
    waiting: Option<String>,
    messages: Vec<Message>,
    prompt: Option<Prompt>,
    #[schemars(with = "Option<serde_json::Map<String, Value>>")]
    result: Option<Value>,
    error: Option<Error>,
}

/// One job.
pub(crate) struct Job {
    view: watch::Sender<JobView>,
    answer: Mutex<Option<oneshot::Sender<WalletResponse>>>,
}

impl Job {
    fn new(id: u64, action: &str, account: Address) -> Self {
        let view = JobView {
            id,
            action: action.to_owned(),
            account,
            version: 1,
            running: true,
            waiting: None,
            messages: Vec::new(),
            prompt: None,
            result: None,
            error: None,
        };
        Self { view: watch::Sender::new(view), answer: Mutex::default() }
    }

    pub(crate) fn view(&self) -> JobView {
        self.view.borrow().clone()
    }

    /// The job as soon as it is newer than `version`; after `limit` as it is.
    pub(crate) async fn newer_than(&self, version: u64, limit: Duration) -> JobView {
        let mut changes = self.view.subscribe();
        let newer = changes.wait_for(|view| view.version > version);
        // The sender lives as long as the job.
        let _ = tokio::time::timeout(limit, newer).await;
        self.view()
    }

    fn change(&self, change: impl FnOnce(&mut JobView)) {
        self.view.send_modify(|view| {
            change(view);
            view.version += 1;
        });
    }

    pub(crate) fn say(&self, kind: Level, text: String) {
        self.change(|view| match kind {
            Level::Waiting => view.waiting = Some(text),
            _ => {
                if view.messages.len() == MAX_MESSAGES {
                    view.messages.remove(0);
                }
                view.messages.push(Message { kind, text });
            }
        });
    }

    pub(crate) fn report(&self, event: &Event) {
        if let Some(text) = event.brief() {
            self.say(event.level(), text);
        }
    }

    /// Does the job's work in a task of its own, and returns the job as it is before that.
    pub(crate) fn run(self: Arc<Self>, work: BoxFuture<'static, Result<Value>>) -> JobView {
        let view = self.view();
        let task = tokio::spawn(work);
        // A second task ends the job, also after a panic.
        tokio::spawn(async move {
            self.end(task.await.or_fail(ErrorKind::Failed, "the command broke off").flatten());
        });
        view
    }

    fn end(&self, result: Result<Value>) {
        self.change(|view| {
            view.running = false;
            view.waiting = None;
            view.prompt = None;
            match result {
                Ok(result) => view.result = Some(result),
                Err(failure) => view.error = Some(failure),
            }
        });
    }

    /// Asks the wallet, and waits for its answer.
    pub(crate) async fn ask(&self, purpose: &str, request: Value) -> Result<String> {
        let (sender, receiver) = oneshot::channel();
        *self.answer.lock() = Some(sender);
        self.change(|view| {
            view.prompt =
                Some(Prompt { id: view.version, purpose: purpose.to_owned(), request, is_taken: false });
        });
        let answer = tokio::time::timeout(SIGN_TIMEOUT, receiver).await;
        self.change(|view| view.prompt = None);
        match answer {
            Ok(Ok(WalletResponse::Result(text))) => Ok(text),
            Ok(Ok(WalletResponse::Error { code: USER_REJECTED, .. })) => {
                Err(Error::new(ErrorKind::Declined, format!("you did not sign to {purpose}"))
                    .hint("nothing was sent by this step"))
            }
            Ok(Ok(WalletResponse::Error { message, .. })) => Err(Error::new(
                ErrorKind::Declined,
                format!("your browser wallet cannot sign to {purpose}: {message}"),
            )),
            // This is a timeout and not a refusal: the wallet may still send the transaction, so the client has to keep
            // what it has stored for it.
            Ok(Err(_)) | Err(_) => Err(Error::new(
                ErrorKind::Timeout,
                format!("your browser wallet did not answer whether to {purpose}"),
            )
            .hint("look into your browser wallet before you try again")),
        }
    }

    /// Takes back the present request, when its result is known from elsewhere.
    pub(crate) fn withdraw_prompt(&self) {
        self.answer.lock().take();
        self.change(|view| view.prompt = None);
    }

    /// Whether the asking page may pass the prompt `id` to its wallet. If several tabs follow the job, only the first
    /// may, so that the wallet is not asked twice. `again` overrides that.
    pub(crate) fn take_prompt(&self, id: u64, again: bool) -> bool {
        let mut may = false;
        self.change(|view| {
            if let Some(prompt) = view.prompt.as_mut().filter(|prompt| prompt.id == id) {
                may = again || !prompt.is_taken;
                prompt.is_taken = true;
            }
        });
        may
    }

    /// Passes on the wallet's answer to a request. An answer to an earlier one has no effect.
    pub(crate) fn answer(&self, id: u64, answer: WalletResponse) {
        if self.view.borrow().prompt.as_ref().is_some_and(|prompt| prompt.id == id)
            && let Some(sender) = self.answer.lock().take()
        {
            let _ = sender.send(answer);
        }
    }
}

/// All jobs of the server.
#[derive(Default)]
pub(crate) struct Jobs {
    all: Mutex<BTreeMap<u64, Arc<Job>>>,
    last: AtomicU64,
}

impl Jobs {
    pub(crate) fn create(&self, action: &str, account: Address) -> Arc<Job> {
        let id = self.last.fetch_add(1, Relaxed) + 1;
        let job = Arc::new(Job::new(id, action, account));
        let mut all = self.all.lock();
        all.insert(id, Arc::clone(&job));
        let ended: Vec<u64> =
            all.iter().filter(|(_, job)| !job.view.borrow().running).map(|(id, _)| *id).collect();
        for id in ended.iter().take(ended.len().saturating_sub(MAX_ENDED)) {
            all.remove(id);
        }
        job
    }

    pub(crate) fn get(&self, id: u64) -> Result<Arc<Job>> {
        let job = self.all.lock().get(&id).cloned();
        job.ok_or_else(|| Error::new(ErrorKind::NotFound, "this job is not known any more"))
    }

    pub(crate) fn of(&self, account: Address) -> Vec<JobView> {
        let all = self.all.lock();
        all.values().map(|job| job.view()).filter(|view| view.account == account).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[tokio::test]
    async fn the_first_answer_to_a_request_counts() {
        let jobs = Jobs::default();
        let job = jobs.create("deposit", Address::ZERO);
        let asked = {
            let job = Arc::clone(&job);
            tokio::spawn(async move { job.ask("deposit 5 DUSD", json!({})).await })
        };
        let prompt = job.newer_than(1, SIGN_TIMEOUT).await.prompt.unwrap();
        assert!(job.take_prompt(prompt.id, false));
        assert!(!job.take_prompt(prompt.id, false), "another page has passed it on");
        assert!(job.take_prompt(prompt.id, true));
        job.answer(prompt.id + 1, WalletResponse::Result("wrong".into()));
        job.answer(prompt.id, WalletResponse::Result("0x12".into()));
        job.answer(prompt.id, WalletResponse::Result("late".into()));
        assert_eq!(asked.await.unwrap().unwrap(), "0x12");
        assert!(job.view().prompt.is_none());
    }

    #[tokio::test]
    async fn a_refusal_names_what_it_was_for() {
        let job = Arc::new(Job::new(1, "deposit", Address::ZERO));
        let asked = job.ask("deposit 5 DUSD", json!({}));
        let refuse = async {
            let prompt = job.newer_than(1, SIGN_TIMEOUT).await.prompt.unwrap();
            job.answer(
                prompt.id,
                WalletResponse::Error { code: USER_REJECTED, message: "User rejected".into() },
            );
        };
        let (asked, ()) = tokio::join!(asked, refuse);
        let failure = asked.unwrap_err();
        assert_eq!(
            (failure.kind, failure.message.as_str()),
            (ErrorKind::Declined, "you did not sign to deposit 5 DUSD")
        );
    }

    #[tokio::test]
    async fn a_request_without_an_answer_is_not_declined() {
        let job = Job::new(1, "deploy", Address::ZERO);
        let abandon = async {
            job.newer_than(1, SIGN_TIMEOUT).await;
            job.answer.lock().take();
        };
        let (asked, ()) = tokio::join!(job.ask("order", json!({})), abandon);
        assert_eq!(asked.unwrap_err().kind, ErrorKind::Timeout);
    }

    #[test]
    fn old_jobs_and_messages_are_dropped() {
        let jobs = Jobs::default();
        for _ in 0..MAX_ENDED + 9 {
            jobs.create("close", Address::ZERO).end(Ok(Value::Null));
        }
        let job = jobs.create("close", Address::ZERO);
        (0..=MAX_MESSAGES).for_each(|number| job.say(Level::Note, number.to_string()));
        let shown = jobs.of(Address::ZERO);
        assert_eq!(shown.len(), MAX_ENDED + 1);
        assert_eq!(shown.last().unwrap().messages[0].text, "1");
        assert!(jobs.get(1).is_err() && jobs.of(Address::repeat_byte(1)).is_empty());
    }
}
