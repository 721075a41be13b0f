"""Logs one warning for each field of a state, argument or result that is changed or lost on its way through JSON."""

from .._log import logger
from .alterations import Alteration
from .differences import Difference
from .json_text import Path, name_of

_MAX_FIELDS = 100
"""Maximum fields that get each kind of warning. Without a limit, JSON with ids as field names would flood the log."""


class FieldWarnings:
    def __init__(self) -> None:
        self._warned: dict[str, set[object]] = {}
        """For each kind of warning, the names of the fields that have had it.

        Whole paths would not do: a path may contain another key of a dict each time, and the warning would repeat.
        """

    def warn_of_unknown(self, key: str, field: Path) -> None:
        if self._is_first("unknown", field[-1]):
            fix = "add it to the type, or to dropped_fields if you have removed it"
            logger.warning("the state of %r has the field %s, which its type lacks: %s", key, name_of(field), fix)

    def warn_of_changing_default(self, key: str, difference: Difference) -> None:
        if self._is_first("default", difference.field):
            problem = "gets a new default in each step, until a step stores the state"
            fix = "give it a constant default, and set it in a step"
            logger.warning("in the state of %r, the field %s %s: %s", key, name_of(difference.path), problem, fix)

    def warn_of_difference(self, whole: str, difference: Difference) -> None:
        """Warns that a field will be read back differently. `whole` names the state, argument or result that has it."""
        if self._is_first(difference.kind, difference.field):
            logger.warning("%s %s", _subject_of(whole, difference.path), difference.problem)

    def warn_of_alteration(self, whole: str, alteration: Alteration, tree: object) -> None:
        """Warns that decoding `tree` has dropped or changed a field. `whole` names the state, argument or result."""
        if self._is_first("altered", (alteration.problem, alteration.subject)):
            logger.warning(
                "%s %s: %s", _subject_of(whole, alteration.path_in(tree)), alteration.problem, alteration.fix
            )

    def _is_first(self, kind: str, field: object) -> bool:
        warned = self._warned.setdefault(kind, set())
        if field in warned or len(warned) >= _MAX_FIELDS:
            return False
        warned.add(field)
        return True


def _subject_of(whole: str, path: Path) -> str:
    return f"in {whole}, the field {name_of(path)}" if path else whole
