//! Options of sockets, and the limit on their number.

#[cfg(unix)]
use nix::sys::resource::{RLIM_INFINITY, Resource, getrlimit, setrlimit};
use socket2::Socket;
use std::io;
use std::time::Duration;

/// Lets a listener use a port on which connections of an earlier process are still closing.
pub fn allow_rebind(socket: &Socket) -> io::Result<()> {
    // Windows allows that anyway. There the option would let two servers listen on the same port.
    socket.set_reuse_address(cfg!(unix))
}

/// On Linux, ends a connection whose data or probes stay unacknowledged for `silence`. Other systems use their own limit.
#[cfg_attr(not(target_os = "linux"), expect(unused_variables))]
pub fn limit_silence(socket: &Socket, silence: Duration) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(Some(silence))?;
    Ok(())
}

/// On Linux, holds back packets that aren't full until the connection is closed.
#[cfg_attr(not(target_os = "linux"), expect(unused_variables))]
pub fn cork(socket: &Socket) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    socket.set_tcp_cork(true)?;
    Ok(())
}

/// The number of a socket's descriptor, which is below [`descriptor_limit`].
pub fn descriptor(socket: &Socket) -> u64 {
    cfg_select! {
        unix => std::os::fd::AsRawFd::as_raw_fd(socket).unsigned_abs().into(),
        // Handles are multiples of four.
        windows => std::os::windows::io::AsRawSocket::as_raw_socket(socket) / 4,
    }
}

/// How many files and sockets this process may have open.
pub fn descriptor_limit() -> io::Result<u64> {
    cfg_select! {
        unix => Ok(getrlimit(Resource::RLIMIT_NOFILE)?.0),
        windows => Ok(1 << 24),
    }
}

/// Raises that limit as far as the system allows. On Windows it is fixed.
pub fn raise_descriptor_limit() -> io::Result<()> {
    #[cfg(unix)]
    {
        let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE)?;
        // macOS begins with 256 and reports no upper limit, but only guarantees `MAX_OPEN`.
        let most = if cfg!(target_os = "macos") { hard.min(10_240) } else { hard };
        if soft < most && soft != RLIM_INFINITY {
            setrlimit(Resource::RLIMIT_NOFILE, most, hard)?;
        }
    }
    Ok(())
}
