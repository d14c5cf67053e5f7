"""Background jobs for imports that are too large for one request.

A job exists only in the memory of the node that received its file. `worker` parses the file in a separate process, `review`
validates all of it, and `runner` applies it in parts. Rows that are already stored count as unchanged, so uploading the same
file again to any node resumes the import.
"""
