//! Where messages go.

mod command;
mod webhook;

use iono_client::{Address, Error, Result};
use iono_time::Timestamp;

use crate::message::Message;
use crate::outbox::Queue;

pub use self::command::ShellCommand;
pub use self::webhook::{WEBHOOK_VARIABLE, Webhook, WebhookFormat};

/// Shows a message to the user.
pub type Print = Box<dyn Fn(&Message) -> Result<()> + Send + Sync>;

/// The destinations of all messages.
pub struct Destinations {
    /// Shows each message on the terminal.
    pub print: Print,
    /// A command that runs once for each message.
    pub command: Option<ShellCommand>,
    /// A URL that gets one request for each message.
    pub webhook: Option<Webhook>,
}

impl Destinations {
    pub(crate) fn queues(&self) -> Vec<Queue> {
        let mut queues = vec![Queue::Terminal];
        queues.extend(self.command.as_ref().map(|_| Queue::Command));
        queues.extend(self.webhook.as_ref().map(|_| Queue::Webhook));
        queues
    }

    /// A name for this combination, such as `command-webhook`.
    pub(crate) fn name(&self) -> &'static str {
        match (&self.command, &self.webhook) {
            (None, None) => "terminal",
            (Some(_), None) => "command",
            (None, Some(_)) => "webhook",
            (Some(_), Some(_)) => "command-webhook",
        }
    }

    /// Sends a message to the destination of one of [`Self::queues`].
    pub(crate) async fn send(&self, queue: Queue, message: &Message) -> Result<()> {
        match (queue, &self.command, &self.webhook) {
            (Queue::Command, Some(command), _) => command.run(message).await,
            (Queue::Webhook, _, Some(webhook)) => webhook.post(message).await,
            _ => (self.print)(message),
        }
    }

    /// Sends a test message to each destination, and returns the failures.
    pub async fn send_test(&self, account: Address) -> Vec<Error> {
        let message = Message::test(account, Timestamp::now());
        let mut failures = Vec::new();
        for queue in self.queues() {
            failures.extend(self.send(queue, &message).await.err());
        }
        failures
    }
}
