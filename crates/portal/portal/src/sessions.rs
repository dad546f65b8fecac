//! Sessions of browsers. A link with a one-time key starts one.

use parking_lot::Mutex;

/// Largest number of sessions. The oldest ends when another starts.
const MAX_SESSIONS: usize = 16;

/// The sessions of one server. They end with it.
pub struct Sessions {
    state: Mutex<State>,
    announce: Box<dyn Fn(&str) + Send + Sync>,
}

struct State {
    /// The key that starts the next session.
    key: String,
    tokens: Vec<String>,
}

impl Sessions {
    /// Calls `announce` with the next key whenever one was used.
    #[must_use]
    pub fn new(announce: impl Fn(&str) + Send + Sync + 'static) -> Self {
        let state = State { key: secret(), tokens: Vec::new() };
        Self { state: Mutex::new(state), announce: Box::new(announce) }
    }

    /// The key that starts the next session.
    #[must_use]
    pub fn key(&self) -> String {
        self.state.lock().key.clone()
    }

    /// Starts a session and gives its token; `None` for a wrong or used key.
    pub(crate) fn start(&self, key: &str) -> Option<String> {
        let mut state = self.state.lock();
        if !is_equal(&state.key, key) {
            return None;
        }
        let token = secret();
        state.key = secret();
        if state.tokens.len() == MAX_SESSIONS {
            state.tokens.remove(0);
        }
        state.tokens.push(token.clone());
        let next = state.key.clone();
        drop(state);
        (self.announce)(&next);
        Some(token)
    }

    pub(crate) fn has(&self, token: &str) -> bool {
        self.state.lock().tokens.iter().any(|known| is_equal(known, token))
    }
}

fn secret() -> String {
    format!("{:032x}{:032x}", rand::random::<u128>(), rand::random::<u128>())
}

/// Compares a secret in constant time: a nearly right text takes as long as a wrong one.
fn is_equal(secret: &str, given: &str) -> bool {
    let differences = secret.bytes().zip(given.bytes()).fold(0, |sum, (a, b)| sum | (a ^ b));
    secret.len() == given.len() && std::hint::black_box(differences) == 0
}
