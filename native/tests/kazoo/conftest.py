"""Prepares each worker of pytest."""

import worker_ports

worker_ports.choose()
