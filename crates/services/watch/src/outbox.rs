//! The messages that have yet to reach a destination. Each destination has its own queue, so one that fails holds up no
//! other.

use std::collections::{BTreeMap, VecDeque};

use iono_health::Change;
use serde::{Deserialize, Serialize};

use crate::message::Message;

/// The name of a destination.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Queue {
    Terminal,
    Command,
    Webhook,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Outbox {
    queues: BTreeMap<Queue, VecDeque<Message>>,
}

impl Outbox {
    /// Adds a message, unless it would only remind of one that is still waiting.
    pub(crate) fn add(&mut self, queue: Queue, message: &Message) {
        let waiting = self.queues.entry(queue).or_default();
        let is_waiting = waiting.iter().any(|earlier| earlier.finding == message.finding);
        if message.change != Change::Reminder || !is_waiting {
            waiting.push_back(message.clone());
        }
    }

    pub(crate) fn oldest(&self, queue: Queue) -> Option<&Message> {
        self.queues.get(&queue)?.front()
    }

    pub(crate) fn remove_oldest(&mut self, queue: Queue) {
        self.queues.entry(queue).or_default().pop_front();
    }

    pub(crate) fn count(&self, queue: Queue) -> usize {
        self.queues.get(&queue).map_or(0, VecDeque::len)
    }
}

#[cfg(test)]
mod tests {
    use iono_client::Address;

    use super::*;

    #[test]
    fn only_reminders_of_waiting_messages_are_dropped() {
        let message =
            |change| Message { change, ..Message::test(Address::ZERO, iono_time::Timestamp::EPOCH) };
        let mut outbox = Outbox::default();
        for change in [Change::New, Change::Reminder, Change::Worse, Change::Resolved] {
            outbox.add(Queue::Webhook, &message(change));
        }
        outbox.add(Queue::Command, &message(Change::Reminder));
        for change in [Change::New, Change::Worse, Change::Resolved] {
            assert_eq!(outbox.oldest(Queue::Webhook), Some(&message(change)));
            outbox.remove_oldest(Queue::Webhook);
        }
        assert_eq!(outbox.count(Queue::Webhook), 0);
        assert_eq!(outbox.count(Queue::Command), 1);
    }
}
