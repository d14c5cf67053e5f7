"""Imports a space's closing days from a table or from a country's public holidays."""
