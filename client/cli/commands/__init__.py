"""The commands, in five areas with one module for each feature."""
