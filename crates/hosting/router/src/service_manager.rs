//! Speaks to systemd's file descriptor store, as `sd_notify(3)` and `sd_listen_fds(3)` describe it.

use std::fs::File;
use std::io::{self, IoSlice};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd as _, BorrowedFd, FromRawFd as _, OwnedFd, RawFd};
use std::os::unix::fs::MetadataExt as _;
use std::os::unix::net::UnixDatagram;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::Duration;

use rustix::net::{SendAncillaryBuffer, SendAncillaryMessage, SendFlags, sendmsg};
use socket2::Socket;

/// Passed descriptors follow the three standard streams.
const FIRST_PASSED_DESCRIPTOR: RawFd = 3;
/// How long a message waits for room in the manager's queue.
const SEND_TIMEOUT: Duration = Duration::from_secs(1);

/// The manager that has started this process.
#[derive(Debug)]
pub(crate) struct ServiceManager {
    pub(crate) notify_socket: PathBuf,
}

impl ServiceManager {
    /// Has the manager hold a copy of the socket, and pass it to the service's next process.
    pub(crate) fn keep(&self, socket: &Socket) -> io::Result<()> {
        // Without FDPOLL=0 the manager would drop a socket that reports an error.
        self.notify(&format!("FDSTORE=1\nFDPOLL=0\nFDNAME={}", name_of(socket)?), &[socket.as_fd()])
    }

    /// Has the manager close its copy.
    pub(crate) fn forget(&self, socket: &Socket) -> io::Result<()> {
        self.notify(&format!("FDSTOREREMOVE=1\nFDNAME={}", name_of(socket)?), &[])
    }

    fn notify(&self, message: &str, descriptors: &[BorrowedFd<'_>]) -> io::Result<()> {
        let channel = UnixDatagram::unbound()?;
        channel.set_write_timeout(Some(SEND_TIMEOUT))?;
        channel.connect(&self.notify_socket)?;
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let mut attached = SendAncillaryBuffer::new(&mut space);
        if !descriptors.is_empty() {
            attached.push(SendAncillaryMessage::ScmRights(descriptors));
        }
        sendmsg(&channel, &[IoSlice::new(message.as_bytes())], &mut attached, SendFlags::empty())?;
        Ok(())
    }
}

/// The name under which the manager stores a socket: its inode. A socket's inode is the same in every process. It is
/// also short, and all names must fit in one variable of the environment.
fn name_of(socket: &Socket) -> io::Result<u64> {
    Ok(File::from(socket.as_fd().try_clone_to_owned()?).metadata()?.ino())
}

/// Takes the descriptors that the manager has passed to this process. Only the first call gets them.
#[allow(unsafe_code, reason = "the descriptors are known only by their numbers")]
pub(crate) fn take_passed_descriptors() -> Vec<OwnedFd> {
    static TAKEN: AtomicBool = AtomicBool::new(false);
    let is_for_this_process = number_in("LISTEN_PID") == Some(std::process::id());
    if !is_for_this_process || TAKEN.swap(true, SeqCst) {
        return Vec::new();
    }
    let count: u16 = number_in("LISTEN_FDS").unwrap_or(0);
    let numbers = (FIRST_PASSED_DESCRIPTOR..).take(count.into());
    // SAFETY: the manager has opened these for this very process, and `TAKEN` gives them a single owner.
    numbers.map(|number| unsafe { OwnedFd::from_raw_fd(number) }).collect()
}

fn number_in<T: std::str::FromStr>(variable: &str) -> Option<T> {
    std::env::var(variable).ok()?.parse().ok()
}
