"""Log-in through an identity provider."""
