"""Reading and changing spaces and their seats."""
