"""Tests of how a node's process starts, joins a cluster and stops."""
