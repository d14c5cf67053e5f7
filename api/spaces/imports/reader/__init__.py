"""Reads a CSV file or an Excel workbook as rows with known column names. It knows neither HTTP nor the state.

Start with `opening.open_table`.
"""
