"""The security log, and what keeps robots and unused accounts out."""
