"""How the tasks start Apache's server, and slow down the disk of any server."""

import pathlib

# Java starts sooner with these options.
JAVA = ["java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData"]


def apache(class_path: str, *options: str) -> list[str]:
    """The command of Apache's server, without its zoo.cfg."""
    return [*JAVA, *options, "-cp", class_path, "org.apache.zookeeper.server.quorum.QuorumPeerMain"]


def with_sync_time(library: pathlib.Path, folder: pathlib.Path) -> list[str]:
    """The beginning of a command that obeys `set_sync_time`. The library must contain predictions/sync_time.c."""
    return ["env", f"LD_PRELOAD={library}", f"SYNC_TIME_FILE={folder / 'sync-time'}"]


def set_sync_time(folder: pathlib.Path, microseconds: int) -> None:
    draft = folder / "sync-time.new"
    draft.write_text(str(microseconds))
    draft.replace(folder / "sync-time")
