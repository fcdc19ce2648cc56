"""A selection from the table of procedures. `cargo xtask compat --only procedures` runs all of it."""

import functools

import procedures
from ensemble import EnsembleTest
from machines import Machines


class Procedures(EnsembleTest):
    def check(self, procedure, order, **options):
        self.ensemble = Machines(self._testMethodName)
        self.addCleanup(self.ensemble.close)
        procedures.check(self.ensemble, functools.partial(procedure, **options), order)

    def test_the_only_voter_leads_two_empty_servers(self):
        self.check(procedures.grow_from_one, (2, 1, 3), standalone=False)

    def test_a_standalone_server_keeps_its_data_if_the_empty_servers_start_first(self):
        self.check(procedures.grow_from_one, (2, 3, 1), standalone=True, visited=True)

    def test_all_running_servers_serve_while_three_become_five(self):
        self.check(procedures.grow_without_outage, (4, 5))

    def test_one_reconfig_moves_the_ports_of_all_servers(self):
        self.check(procedures.move_ports, (1, 2, 3), at_once=True)

    def test_a_server_with_foreign_data_stays_out_through_later_elections(self):
        self.check(procedures.foreign_directory, (3, 1, 2), epochs=5)
