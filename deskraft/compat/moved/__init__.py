"""Modules that have left the root of the package. This folder is on `deskraft.__path__`, so their old names still import."""
