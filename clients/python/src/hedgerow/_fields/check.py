"""Compares the actors' fields with their file, and records them there."""

from collections.abc import Iterable
from pathlib import Path

from .._actors.declaration import declaration_of
from .changes import Changes
from .fields_file import FieldsError, RecordedActor, RecordedClass, read_fields_file, write_fields_file
from .shapes import StateShape


def check_fields(actors: Iterable[type], path: Path, *, may_write: bool) -> str:
    """Returns a line for the user, or raises `FieldsError`. It never records a change that needs a new version.

    The entry of a prefix without an actor stays, since its states stay stored.
    """
    recorded = read_fields_file(path)
    today, problems = dict(recorded or {}), list[str]()
    for kind in actors:
        prefix = declaration_of(kind).prefix
        today[prefix], found = _record_of(kind, (recorded or {}).get(prefix))
        problems += [f"- {kind.__name__} ({prefix}): {problem}" for problem in dict.fromkeys(found)]
    if problems:
        way_out = f"If the recorded fields were never deployed, first restore the {path.name} of the deployed code."
        raise FieldsError("\n".join(["the actors' stored states would not fit their fields:", *problems, way_out]))
    if today == recorded:
        return f"{path} has the actors' fields."
    if not may_write:
        changed = ", ".join(prefix for prefix in today if today[prefix] != (recorded or {}).get(prefix))
        problem = f"{path} does not exist" if recorded is None else f"{path} lacks today's fields of {changed}"
        raise FieldsError(f"{problem}: run this command without --check, and commit the file")
    write_fields_file(path, today)
    return f"Recorded the actors' fields in {path}. Commit that file."


def _record_of(kind: type, recorded: RecordedActor | None) -> tuple[RecordedActor, list[str]]:
    """Returns today's entry, and the problems. A new version begins without history, since `migrate` converts all."""
    state_json = declaration_of(kind).key_state._json
    state, version = StateShape(state_json._converter), state_json.versions.version
    history: dict[str, RecordedClass] = {}
    problems: list[str] = []
    if recorded is not None and version < (before := recorded["version"]):
        fix = f"to go back, give the old code version {before + 1}, and a migrate that undoes the change"
        problems = [f"its version is {version}, and stored states may have {before}: {fix}"]
    elif recorded is not None and version == recorded["version"]:
        changes = Changes(recorded, state, state_json._dropped)
        history, problems = changes.history, changes.problems
    classes: dict[str, RecordedClass] = {}
    for name, each in state.classes.items():
        past = history.get(name) or RecordedClass(fields={}, may_lack=[], removed={})
        may_lack = sorted(each.omitted.union(past["may_lack"]))
        classes[name] = RecordedClass(fields=each.fields, may_lack=may_lack, removed=past["removed"])
    return RecordedActor(version=version, state=state.shape, classes=classes), problems
