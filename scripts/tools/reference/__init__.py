"""The generated reference pages: one module for each page. `scripts/make_reference.py` writes them."""
