"""Tests that each check finds wrong histories. The checks of registers are tested together with their checker."""

import datetime
import time
import unittest

import checks
import faults
import workloads
from record import Record


class Order(unittest.TestCase):
    def test_numbers_in_the_order_of_requests_are_accepted(self):
        self.assertIsNone(checks.in_order([], "zxid"))
        self.assertIsNone(checks.in_order([(1, 2, 5), (3, 4, 6), (5, 9, 8), (6, 7, 7)], "zxid"))

    def test_a_duplicate_number_is_found(self):
        self.assertIn("twice", checks.in_order([(1, 2, 5), (3, 4, 5)], "number")[0])

    def test_a_number_lower_than_an_earlier_response_is_found(self):
        self.assertIn("after", checks.in_order([(1, 2, 5), (3, 9, 7), (4, 5, 6), (6, 7, 4)], "zxid")[0])


class Sessions(unittest.TestCase):
    def expire(self, silent, *kinds):
        """The violations if a session of 10 s expires `silent` seconds after an answered ping."""
        record = Record()
        for key, kind in enumerate(kinds):
            record.fault(kind, key, kind)
        pinger = workloads.Pinger(workloads.World(record, [1], 1), "pinger", [1], 10000)
        pinger.answered_soon = time.monotonic() - silent
        pinger.expired()
        return record.violations

    def test_the_expiry_of_a_live_session_is_found(self):
        self.assertTrue(self.expire(1))
        self.assertTrue(self.expire(7, "pause"))
        self.assertTrue(self.expire(3, "isolate"))

    def test_a_silent_session_may_expire(self):
        self.assertFalse(self.expire(11))
        # Its server may have been isolated without noticing it.
        self.assertFalse(self.expire(6, "isolate"))


class Watches(unittest.TestCase):
    def setUp(self):
        self.record = Record()
        self.watcher = workloads.Watcher(workloads.World(self.record, [1], 1), "watcher", [1], 10000)
        self.watcher.saw("/a", 1, watches=True)

    def test_a_change_without_its_event_is_found(self):
        self.watcher.fired("/b")
        self.watcher.saw("/a", 2, watches=False)
        self.assertTrue(self.record.violations)

    def test_a_change_after_its_event_is_accepted(self):
        self.watcher.saw("/a", 1, watches=True)
        self.watcher.fired("/a")
        self.watcher.saw("/a", 2, watches=True)
        self.assertFalse(self.record.violations)


class Lab(unittest.TestCase):
    def test_the_lab_opens_at_the_earliest_violation(self):
        record = Record()
        record.begun, record.begun_date = 1.0, datetime.datetime(2026, 3, 1, tzinfo=datetime.UTC)
        world = workloads.World(record, [1], 1)
        record.violation("a later one", at=9.0)
        world.writes.extend([(1e9, 2e9, 5), (3e9, 3.5e9, 4)])
        checks.check_order(world)
        self.assertEqual(faults.lab_command(["/a", "/b c"], record.date(record.violated_at)),
                         "zebu lab --recording /a --recording '/b c' --at 2026-03-01T00:00:02.500Z")


if __name__ == "__main__":
    unittest.main()
