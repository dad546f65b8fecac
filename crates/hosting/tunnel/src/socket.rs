//! TCP socket options of the tunnel: no delay, and keep-alive by the kernel, so that idle connections cost the
//! daemons nothing. Also reads a connection's loss statistics from the kernel.

use std::os::fd::AsRawFd as _;
use std::time::Duration;

use linux_raw_sys::net::tcp_info;
use nix::libc;
use nix::sys::socket::{setsockopt, sockopt};
use tokio::net::TcpStream;

/// TCP keep-alive: when an idle connection is probed, and when it counts as dead.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeepAlive {
    /// Idle time before the first probe, in whole seconds. Probes also keep the NAT mapping alive.
    pub idle: Duration,
    /// Time between two probes, in whole seconds.
    pub interval: Duration,
    /// Number of unanswered probes after which the connection is closed.
    pub probes: u32,
    /// How long sent bytes may stay unacknowledged (`TCP_USER_TIMEOUT`).
    pub user_timeout: Duration,
}

impl KeepAlive {
    /// The longest time until an unreachable peer is detected.
    #[must_use]
    pub fn detection_time(self) -> Duration {
        self.user_timeout.max(self.idle + self.interval * self.probes)
    }
}

/// Sets the socket options of a connection. Options that the kernel refuses are logged and skipped.
pub(crate) fn configure(stream: &TcpStream, keep_alive: KeepAlive) {
    let seconds = |time: Duration| u32::try_from(time.as_secs()).unwrap_or(u32::MAX).max(1);
    let millis = u32::try_from(keep_alive.user_timeout.as_millis()).unwrap_or(u32::MAX);
    let results = [
        ("TCP_NODELAY", setsockopt(stream, sockopt::TcpNoDelay, &true)),
        ("SO_KEEPALIVE", setsockopt(stream, sockopt::KeepAlive, &true)),
        ("TCP_KEEPIDLE", setsockopt(stream, sockopt::TcpKeepIdle, &seconds(keep_alive.idle))),
        ("TCP_KEEPINTVL", setsockopt(stream, sockopt::TcpKeepInterval, &seconds(keep_alive.interval))),
        ("TCP_KEEPCNT", setsockopt(stream, sockopt::TcpKeepCount, &keep_alive.probes)),
        ("TCP_USER_TIMEOUT", setsockopt(stream, sockopt::TcpUserTimeout, &millis)),
    ];
    for (option, result) in results {
        if let Err(error) = result {
            tracing::debug!(option, %error, "the kernel refused a socket option");
        }
    }
}

/// Loss statistics of a connection since it was opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Losses {
    /// Bytes sent, including retransmissions.
    pub(crate) sent: u64,
    /// Segments retransmitted.
    pub(crate) retransmitted: u32,
    /// Segments that the receiver reported as duplicates (DSACK); 0 on kernels before 5.2.
    pub(crate) spurious: u32,
    /// Bytes per segment.
    pub(crate) segment_size: u32,
    pub(crate) round_trip: Duration,
}

/// Reads a connection's loss statistics from the kernel; `None` when that fails.
pub(crate) fn losses(stream: &TcpStream) -> Option<Losses> {
    let info = info(stream)?;
    Some(Losses {
        sent: info.tcpi_bytes_sent,
        retransmitted: info.tcpi_total_retrans,
        spurious: info.tcpi_dsack_dups,
        segment_size: info.tcpi_snd_mss,
        round_trip: Duration::from_micros(info.tcpi_rtt.into()),
    })
}

/// Whether the kernel is retransmitting because an acknowledgement is overdue. Until it arrives nothing new is
/// sent, and retries back off, so that after an outage such a connection stalls for seconds while others work.
pub(crate) fn is_retransmitting(stream: &TcpStream) -> bool {
    info(stream).is_some_and(|info| info.tcpi_retransmits > 0)
}

#[allow(unsafe_code)]
fn info(stream: &TcpStream) -> Option<tcp_info> {
    // SAFETY: the structure is made of integers, for which all zeros is a value.
    let mut info: tcp_info = unsafe { std::mem::zeroed() };
    let mut length = libc::socklen_t::try_from(size_of::<tcp_info>()).ok()?;
    // SAFETY: the descriptor is open, and the kernel writes at most `length` bytes, which `info` has.
    let failed = unsafe {
        libc::getsockopt(
            stream.as_raw_fd(),
            libc::IPPROTO_TCP,
            libc::TCP_INFO,
            (&raw mut info).cast(),
            &raw mut length,
        )
    };
    (failed == 0).then_some(info)
}

/// Sets the congestion control algorithm; `false` when the kernel does not have or allow it.
pub(crate) fn set_congestion(stream: &TcpStream, name: &str) -> bool {
    setsockopt(stream, sockopt::TcpCongestion, &name.into()).is_ok()
}
