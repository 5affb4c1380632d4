"""Verification of webhook requests."""

from collections.abc import Mapping
from typing import cast

from standardwebhooks.webhooks import Webhook, WebhookVerificationError

from .types import WebhookEvent

__all__ = ["WebhookError", "WebhookEvent", "verify_webhook"]


class WebhookError(Exception):
    """The request is not from Stanchion, or it is more than five minutes old. Respond with 401."""


def verify_webhook(secret: str, body: bytes | str | None, headers: Mapping[str, str]) -> WebhookEvent:
    """Verify the signature and the age of a webhook request, and return its event.

    `secret` is the `whsec_…` secret of the webhook, and `body` must be exactly as it was received.
    """
    # Mistakes in the receiver must not look like forged requests.
    if not secret or secret == "whsec_":
        raise ValueError("the webhook secret is empty")
    if not body:
        raise WebhookError("cannot verify the webhook: the request has no body")
    if not isinstance(body, bytes | str):
        raise TypeError("pass the raw body, and not parsed JSON")
    webhook = Webhook(secret)
    try:
        return cast(WebhookEvent, webhook.verify(body, dict(headers.items())))
    except (WebhookVerificationError, ValueError) as error:
        raise WebhookError(f"cannot verify the webhook: {error}") from error
