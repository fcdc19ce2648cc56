"""Reads whole data trees, to compare servers."""

from ensemble import PATIENCE, Ensemble, Server

WINDOW = 500
CONFIG = "/zookeeper/config"


def tree_of(ensemble: Ensemble, server: Server) -> dict[str, tuple]:
    """All znodes of a server, by path."""
    client = ensemble.client(server)
    client.sync("/")
    found = {}
    level = ["/"]
    while level:
        below = []
        for part in (level[at:at + WINDOW] for at in range(0, len(level), WINDOW)):
            asked = [(path, client.get_async(path), client.get_acls_async(path), client.get_children_async(path))
                     for path in part]
            for path, node, acls, children in asked:
                data, stat = node.get(timeout=PATIENCE)
                access, _ = acls.get(timeout=PATIENCE)
                found[path] = (data, tuple(stat), tuple(sorted(map(str, access))))
                top = "" if path == "/" else path
                below += [f"{top}/{name}" for name in children.get(timeout=PATIENCE)]
        level = below
    client.stop()
    return found
