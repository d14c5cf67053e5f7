"""Reads a CSV file or an Excel workbook as rows with known column names. This package is independent of HTTP and the cluster state.

The entry point is `opening.open_table`.
"""
