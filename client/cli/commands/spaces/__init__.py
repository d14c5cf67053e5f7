"""Commands that create and change spaces."""
