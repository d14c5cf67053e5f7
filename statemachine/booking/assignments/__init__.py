"""Fixed desks: a seat that is assigned to one person."""
