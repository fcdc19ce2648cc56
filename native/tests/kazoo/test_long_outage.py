"""A server keeps trying to reach the others, however long they were away."""

import socket
import time

from ensemble import Ensemble, EnsembleTest, wait_for


class LongOutage(EnsembleTest):
    def test_a_returning_server_is_contacted_within_seconds(self):
        self.ensemble = Ensemble("long-outage")
        self.addCleanup(self.ensemble.close)
        self.ensemble[3].start()
        wait_for("the election has started", lambda: self.ensemble.log_lines("election round 1 started"))
        # If the pauses kept doubling, the next attempt would come after 25 seconds.
        time.sleep(14)
        # As after a partition, the other server doesn't connect by itself.
        with socket.create_server((self.ensemble[1].host, self.ensemble[1].election_port)) as listener:
            listener.settimeout(9)
            with listener.accept()[0] as connection:
                self.assertNotEqual(connection.recv(1), b"")
