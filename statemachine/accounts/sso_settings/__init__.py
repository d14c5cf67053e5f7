"""The settings of identity providers."""
