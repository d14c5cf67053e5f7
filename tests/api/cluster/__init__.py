"""Tests of the routes with which an operator watches and changes the cluster."""
