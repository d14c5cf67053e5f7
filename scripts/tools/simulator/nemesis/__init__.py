"""Fault injection: the plan of a run, and what each kind of fault does."""
