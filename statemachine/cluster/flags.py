"""The names of the cluster-wide boolean flags."""

PEER_TLS = "peer-tls-required"
BACKUPS_CHOSEN = "backups-chosen"  # A backup schedule was set or disabled, so `bootstrap.backup` is ignored.
REGISTRATION_SEEDED = "registration-seeded"  # `bootstrap.registration` was already processed and is ignored.
# `bootstrap.organisation` and the addresses of `bootstrap.spaces` were already processed and are ignored.
ORGANISATION_SEEDED = "organisation-seeded"
FLAGS = (BACKUPS_CHOSEN, ORGANISATION_SEEDED, PEER_TLS, REGISTRATION_SEEDED)
