"""Imports that are too large for one request.

A job lives in the memory of the node that received its file: `worker` parses it in a process of its own, `review` validates it whole, and
`runner` applies it in parts. Rows that are stored already count as unchanged, so sending the same file again, to any node, resumes it.
"""
