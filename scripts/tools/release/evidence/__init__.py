"""The runs that a release must pass: `steps` declares them, `run` makes them, and `record` says which are still open."""
