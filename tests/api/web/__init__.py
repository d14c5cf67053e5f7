"""Tests of the web page's files as the node serves them. The page's behaviour is tested in `tests/browser`."""
