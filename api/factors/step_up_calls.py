"""The calls that require step-up: a user with a second factor must have presented it recently."""

from __future__ import annotations

# Checked by the node. Access tokens pass: creating one needed a step-up, and backups run unattended.
JUDGED_BY_NODE = frozenset({
    "GET /api/v1/cluster/backup",
    "GET /api/v1/admin/export",
    "GET /api/v1/admin/audit/export",
    "GET /api/v1/admin/security-log/export",
    "POST /api/v1/cluster/reload",
    "POST /api/v1/cluster/archive/give-up",  # before it asks other members; the log checks again
    "POST /api/v1/cluster/members",
    "POST /api/v1/cluster/members/{id}/promote",
    "POST /api/v1/cluster/members/{id}/replace",
    "DELETE /api/v1/cluster/members/{id}",
    "POST /api/v1/me/factor-setup",
    "POST /api/v1/admin/webhooks",  # an export that outlives the session
    "PATCH /api/v1/admin/webhooks/{webhook_id}",
})  # fmt: skip

# The calls of `statemachine.accounts.factors.is_sensitive`, for the OpenAPI document. Access tokens do not pass.
JUDGED_BY_LOG = frozenset({
    "POST /api/v1/me/factors",
    "DELETE /api/v1/me/factors/{factor_id}",
    "POST /api/v1/me/recovery-codes",
    "POST /api/v1/me/tokens",
    "PUT /api/v1/me/notifications",
    "DELETE /api/v1/me/identities/{provider}",
    "DELETE /api/v1/admin/service-accounts/{user_id}",
    "POST /api/v1/admin/service-accounts",
    "POST /api/v1/admin/service-accounts/{user_id}/tokens",
    "PUT /api/v1/admin/factor-policy",
    "POST /api/v1/admin/end-sessions",
    "PATCH /api/v1/admin/settings",
    "POST /api/v1/admin/invitations",
    "DELETE /api/v1/admin/users/{user_id}",
    "POST /api/v1/admin/users/{user_id}/promote",
    "POST /api/v1/admin/users/{user_id}/demote",
    "POST /api/v1/admin/users/{user_id}/staff",
    "POST /api/v1/admin/users/{user_id}/reset-password",
    "POST /api/v1/admin/users/{user_id}/reset-factors",
    "POST /api/v1/admin/keys/rotate",
    "POST /api/v1/admin/webhooks/{webhook_id}/rotate",
    "PUT /api/v1/admin/sso/providers/{provider}",
    "DELETE /api/v1/admin/sso/providers/{provider}",
    "DELETE /api/v1/admin/sso/providers/{provider}/users/{user_id}",
    "PUT /api/v1/admin/sso/break-glass",
    "POST /api/v1/admin/sso/applicants/{applicant_id}/approve",
    "DELETE /api/v1/admin/sso/applicants/{applicant_id}",
})  # fmt: skip
