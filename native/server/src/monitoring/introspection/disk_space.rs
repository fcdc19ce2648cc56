//! The free space on the disks of the data.

use super::background::SPACE;
use crate::context::ServerContext;
use crate::metrics::report::Report;
use crate::platform::file::{free_space, total_space};
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;
use tracing::debug;

/// How long a disk that hangs may delay the other metrics.
const DISK_TIMEOUT: Duration = Duration::from_secs(1);

/// Adds the values that the system provides in time.
pub(super) async fn write_to(context: &Arc<ServerContext>, out: &mut Report) {
    let measuring = SPACE.run(context, |context| {
        [("datadir", measure(&context.cfg.data_dir)), ("logdir", measure(&context.cfg.data_log_dir))]
    });
    let Ok(disks) = timeout(DISK_TIMEOUT, measuring).await else {
        return debug!("can't measure the free space: a disk doesn't respond");
    };

    for (key, measured) in disks {
        match measured {
            Ok((free, total)) => {
                out.keyed_gauge("disk_free_bytes", key, free);
                out.keyed_gauge("disk_total_bytes", key, total);
            }
            Err(e) => debug!("can't measure the free space of {key}: {e}"),
        }
    }
}

fn measure(dir: &Path) -> io::Result<(u64, u64)> {
    // This folder may be a link to another disk.
    let dir = dir.join("version-2");
    Ok((free_space(&dir)?, total_space(&dir)?))
}
