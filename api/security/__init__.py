"""The security log, and defences against bots and unused accounts."""
