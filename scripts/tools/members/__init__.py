"""Members on virtual I/O, and other in-process fixtures."""
