"""Masks the secrets in a task's traceback. A node masks the errors that it stores, but never a state."""

import re

_MASK = "..."
# Each repetition has a bound, or ends its match, since a traceback can have megabytes.
_URL_PASSWORD = re.compile(r"(://[^\s:/?#]{0,256}:)(?!\d+[/?])\S{1,512}(?=@)|(https?://)[^\s:/?#@]{1,512}(?=@)")
_NAME = r"pass(?:word|wd|phrase)|pwd|secret|token|credentials?|signature|authorization|cookie|(?:api|access)[_-]?key"
_NAMED_VALUE = re.compile(
    rf"""((?:{_NAME}|[?&](?:key|sig|auth))["']? ?[=:] ?|--(?:{_NAME})(?:["'], | )|\bbearer )"""
    r"""(?:b?"[^"\n]*"?|b?'[^'\n]*'?|(?:(?:bearer|basic|token) )?[^\s&;,]+)""",
    re.IGNORECASE,
)


def mask_secrets(text: str) -> str:
    """Replaces the passwords in URLs, and the values after `password=`, `token=` and the like."""
    return _NAMED_VALUE.sub(rf"\1{_MASK}", _URL_PASSWORD.sub(rf"\1\2{_MASK}", text))
