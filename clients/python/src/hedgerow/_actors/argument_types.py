"""The decorator for the types of arguments."""

from .._states.alterations import IGNORES_UNKNOWN_FIELDS


def ignore_unknown_fields[Class: type](kind: Class, /) -> Class:
    """Lets an argument of this class have fields that the class lacks. The method does not get them.

    Without it, such a call fails with `invalid_argument`, unless each unknown field is null. It takes a dataclass, a
    `TypedDict` or a pydantic model, and does not extend to the classes of its fields. A model with its own
    `extra="ignore"` or `extra="allow"` does not need it.

    Example:
        @hedgerow.ignore_unknown_fields
        @dataclass
        class PaymentEvent:
            cents: int
    """
    if not isinstance(kind, type):
        raise TypeError(f"@hedgerow.ignore_unknown_fields has got a {type(kind).__name__}: put it above a class")
    setattr(kind, IGNORES_UNKNOWN_FIELDS, True)
    return kind
