"""What the verdict, the doctor, the log and errors say about certificates that expire."""

from collections.abc import Collection

from deskraft.wire.cluster import ExpiryView

WARNING_DAYS = 14  # The nodes and the doctor warn this long before a certificate expires.
AUTHORITY_SETTING = "peer_tls.ca_file"
RENEWAL_PAGE = "docs/operating/runbook/certificate.md"
NEW_AUTHORITY_PAGE = "docs/operating/install.md#renewing-certificates"
RENEWAL_ADVICE = f"If this machine's clock is right, renew the certificate: {RENEWAL_PAGE}"


def tells_of_expiry(reason: str) -> bool:
    """Return whether the reason for a failed connection quotes OpenSSL's text for an expired certificate."""
    return "certificate has expired" in reason


def with_renewal_page(reason: str) -> str:
    """Add the runbook's page to the reason for a failed connection, if a certificate has expired."""
    return f"{reason}: see {RENEWAL_PAGE}" if tells_of_expiry(reason) else reason


def expiry_texts(expiries: Collection[ExpiryView]) -> list[str]:
    """Return one phrase with the date and the remedy for each group of like expiries, the expired first."""
    groups: dict[tuple[bool, bool], list[ExpiryView]] = {}
    for expiry in sorted(expiries, key=lambda expiry: expiry.ends_at):
        is_authority = expiry.setting == AUTHORITY_SETTING
        groups.setdefault((expiry.has_expired, is_authority), []).append(expiry)
    return [_text(group) for group in groups.values()]


def _text(group: list[ExpiryView]) -> str:
    first = group[0]
    *others, last = sorted({expiry.node_id for expiry in group})
    names = f"{', '.join(others)} and {last}" if others else last
    when = f"on {first.ends_at:%Y-%m-%d %H:%M} UTC"
    if first.ends_at.date() != group[-1].ends_at.date():
        when = f"between {first.ends_at:%Y-%m-%d} and {group[-1].ends_at:%Y-%m-%d}"
    verb = "expired" if first.has_expired else "expires"
    if first.setting == AUTHORITY_SETTING:
        return f"the CA of {names} {verb} {when}: replace it ({NEW_AUTHORITY_PAGE})"
    if len(group) == 1:
        return f"the certificate of {names} {verb} {when}: renew it ({RENEWAL_PAGE})"
    return f"the certificates of {names} {verb.removesuffix('s')} {when}: renew them ({RENEWAL_PAGE})"
