"""Where Zebu refuses a zoo.cfg that Apache's parser takes, or finds other values. Each quotes docs/configuration.md."""

import enum


class Difference(enum.Enum):
    WRONG_VALUE = "a limit that seems to be set would have no effect"
    NEEDS_VALUE = "`dataDir` and `dataLogDir` would be `/`, and `sessionSecretFile` would protect nothing"
    EMPTY_PROTECTION = "A protection is off only if the file clearly says so"
    WRONG_CASE = "Apache's server ignores a key with the wrong case"
    BYTE_ORDER_MARK = "Apache's server takes a byte-order mark for a part of the first key"
    INCOMPLETE_ADDRESS = "Other servers can't reach an empty host or the port 0"
    SERVER_NUMBER = "Session ids have only one byte for the number of the server"
    UNKNOWN_IN_GROUP = "A group with a server that has no `server.N` line is refused"
    OBSERVER_IN_GROUP = "An observer in a group has no weight"
    NEWEST_REFUSES = "Zebu may refuse a line that Apache ZooKeeper 3.9 refuses too"
