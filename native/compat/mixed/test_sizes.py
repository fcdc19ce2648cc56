"""Apache's server can read the largest transaction of a Zebu leader, as a proposal and in Zebu's log."""

# First, because it adds the folder of `ensemble` to the path.
from mixed import MixedTest, become

# isort: split
from kazoo.exceptions import BadArgumentsError
from kazoo.security import CREATOR_ALL_ACL, OPEN_ACL_UNSAFE


class Sizes(MixedTest):
    def test_apache_takes_the_largest_transaction_that_zebu_accepts(self):
        ensemble = self.led_by_the_last("apache", "zebu", "zebu", **{"jute.maxbuffer.extrasize": 1024})
        leader = ensemble.leader()
        # The leader puts the user into the ACL, so the transaction is larger than the request.
        client = ensemble.client(leader, auth_data=[("digest", "u" * 2000 + ":password")])
        fits, too_large = 1_046_000, 1_048_400
        while too_large - fits > 1:
            size = (fits + too_large) // 2
            try:
                client.create(f"/{size}", bytes(size), acl=CREATOR_ALL_ACL + OPEN_ACL_UNSAFE)
                fits = size
            except BadArgumentsError:
                too_large = size
        self.assertTrue(1_046_000 < fits < 1_048_399, fits)
        znodes = self.same_trees()
        self.assertEqual(ensemble[1].monitored()["zk_cnt_follower_sync_time"], "1", "it never lost its leader")
        leader.stop()
        become(leader, "apache")
        ensemble.start()
        self.assertEqual(self.same_trees(), znodes)
