"""Finds the changes of a state's type with which a worker would fail a step, or lose a stored value."""

from collections import defaultdict
from collections.abc import Collection
from typing import Any

from .fields_file import RecordedActor, RecordedClass
from .shapes import LOWER_LIMITS, UPPER_LIMITS, Shape, StateShape, kind_of, members_of, text_of_shape

_NO_TEXTS = ("None", "bool", "int", "float", "Any", "object")
"""The scalars whose JSON is not always a string."""
_WIDER = {("int", "float"), ("date", "datetime")}
_WIDER_IN_PYDANTIC = {("int", "Decimal"), ("float", "Decimal")}


class Changes:
    """Compares the recorded type with today's, at the same version.

    A state of any earlier release may still be stored, so a record also has the removed fields, and the fields that
    a state may lack. `history` carries both over to today's classes.
    """

    def __init__(self, recorded: RecordedActor, today: StateShape, dropped: Collection[str]) -> None:
        self.problems: list[str] = []
        """Each names a field, a colon, and the fix."""
        self.history = defaultdict[str, RecordedClass](lambda: RecordedClass(fields={}, may_lack=[], removed={}))
        self._old, self._new, self._dropped = recorded["classes"], today.classes, dropped
        self._migrate = f"raise version to {recorded['version'] + 1}, and convert the stored states in migrate"
        self._compared: set[tuple[str, str]] = set()
        self._added: list[tuple[str, str, str]] = []
        self._newly_dropped: list[tuple[str, str, str]] = []
        """Like `_added`, each is the class, the name and the path of a field."""
        self._check_type(recorded["state"], today.shape, "", False)
        self._check_rollout()

    def _check_type(self, old: Shape, new: Shape, path: str, is_pydantic: bool) -> None:
        if not self._reads(old, new, path, is_pydantic):
            subject = f"the field {path!r}" if path else "the state"
            problem = f"{subject} was {text_of_shape(old)}, and is now {text_of_shape(new)}"
            self.problems.append(f"{problem}: let its type take the stored values, or {self._migrate}")

    def _reads(self, old: Shape, new: Shape, path: str, is_pydantic: bool) -> bool:
        """Whether `new` reads all JSON of `old`. The fields of a class report their own problems."""
        (old_kind, was), (new_kind, now) = kind_of(old), kind_of(new)

        def reads(old: Shape, new: Shape, step: str = "") -> bool:
            return self._reads(old, new, path + step, is_pydantic)

        if old_kind == "one_of":
            return all(reads(each, new) for each in was)
        if old_kind == "values" and len(was) > 1:
            return all(reads({"values": [each]}, new) for each in was)
        if new_kind == "one_of":
            return any(reads(old, each) for each in self._candidates(old, now))
        if new_kind == "limited":
            return _are_within(was[1] if old_kind == "limited" else {}, now[1]) and reads(old, now[0])
        match old_kind, new_kind:
            case "limited", _:
                return reads(was[0], new)
            case (_, "Any") | ("object", "class" | "dict"):
                return True
            case "values", "values":
                return all(any(type(each) is type(other) and each == other for other in now) for each in was)
            case "values", _:
                return all(reads("None" if each is None else type(each).__name__, new) for each in was)
            case "list", "list":
                return reads(was, now, "[]")
            case "tuple", "list":
                return all(reads(each, now, "[]") for each in was)
            case "tuple", "tuple":
                return len(was) == len(now) and all(reads(each, now[n], f"[{n}]") for n, each in enumerate(was))
            case "dict", "dict":
                return (now[0] in ("str", "Any") or reads(was[0], now[0])) and reads(was[1], now[1], "[]")
            case "class", "dict":
                fields = self._old[was]["fields"] | self._old[was]["removed"]
                return now[0] in ("str", "Any") and all(reads(each, now[1], "[]") for each in fields.values())
            case "class", "class":
                self._compare_classes(was, now, path)
                return True
        if was is not None or now is not None:
            return False
        is_wider = (old, new) in _WIDER or (is_pydantic and (old, new) in _WIDER_IN_PYDANTIC)
        return old == new or is_wider or (new == "str" and old not in _NO_TEXTS)

    def _candidates(self, old: Shape, members: list[Shape]) -> list[Shape]:
        """Leaves at most one class of a union for a stored class: the one with its tag, or else with its name."""
        names = [name for kind, name in map(kind_of, members) if kind == "class"]
        old_kind, old_name = kind_of(old)
        if old_kind != "class" or len(names) < 2:
            return members
        if (tag := self._tag_of(names)) is None:
            return [{"class": old_name if old_name in names else names[0]}]
        stored = self._old[old_name]
        tags = set() if tag in stored["may_lack"] else _values_of(stored["fields"].get(tag, "None"))
        return [{"class": name} for name in names if tags & _values_of(self._new[name].fields[tag])][:1]

    def _tag_of(self, names: list[str]) -> str | None:
        for field in self._new[names[0]].fields:
            values = [_values_of(self._new[name].fields.get(field, "None")) for name in names]
            if all(values) and len(set[object]().union(*values)) == sum(map(len, values)):
                return field
        return None

    def _compare_classes(self, old_name: str, new_name: str, path: str) -> None:
        if (old_name, new_name) in self._compared:
            return
        self._compared.add((old_name, new_name))
        old, new, history = self._old[old_name], self._new[new_name], self.history[new_name]
        stored, prefix = old["removed"] | old["fields"], f"{path}." if path else ""
        read_as = {name: new.aliases.get(name, name) for name in stored}
        always_stored = {read_as[name] for name in old["fields"] if name not in old["may_lack"]}
        added = [name for name in new.fields if name not in read_as.values()]
        history["may_lack"] += new.fields.keys() - always_stored
        if new.writes_all_fields:
            self._added += [(new_name, name, prefix + name) for name in added]
        for name, shape in stored.items():
            if read_as[name] in new.fields:
                self._check_type(shape, new.fields[read_as[name]], prefix + name, new.is_pydantic)
            if name not in new.fields:
                history["removed"][name] = _without_classes(shape)
            if read_as[name] not in new.fields:
                self._check_removal(new_name, name, prefix, added, is_new=name in old["fields"])
        for name in sorted(new.required - always_stored):
            problem = f"the field {prefix + name!r} has no default, and a stored state may lack it"
            self.problems.append(f"{problem}: give it a default, or {self._migrate}")

    def _check_removal(self, owner: str, name: str, prefix: str, added: list[str], *, is_new: bool) -> None:
        problem, extra = f"the field {prefix + name!r} is gone", self._new[owner].extra
        if extra == "forbid":
            self.problems.append(f'{problem}, and its model refuses it: remove extra="forbid", or {self._migrate}')
        elif name in self._dropped:
            if is_new:
                self._newly_dropped.append((owner, name, prefix + name))
        elif added and is_new:
            fix = f"for a rename {self._migrate}; otherwise first only remove it, and list {name!r} in dropped_fields"
            self.problems.append(f"{problem}, and {prefix + added[0]!r} is new: {fix}")
        elif extra != "allow":
            self.problems.append(f"{problem}: list {name!r} in dropped_fields, or {self._migrate}")

    def _check_rollout(self) -> None:
        """Old workers lack the new `dropped_fields`. To them a new actor's state looks as after a rename."""
        for owner, name, path in self._newly_dropped:
            for new_owner, new_name, new_path in self._added:
                if new_owner == owner or new_name == name:
                    problem = f"the field {path!r} is dropped, and {new_path!r} is new, which fails old workers' steps"
                    self.problems.append(f"{problem}: add it in a later rollout, or {self._migrate}")
                    break


def _values_of(shape: Shape) -> set[object]:
    return {value for kind, values in map(kind_of, members_of(shape)) if kind == "values" for value in values}


def _are_within(old: dict[str, Any], new: dict[str, Any]) -> bool:
    def is_within(name: str) -> bool:
        if type(old.get(name)) in (int, float) and type(new[name]) in (int, float):
            if name in LOWER_LIMITS:
                return bool(old[name] >= new[name])
            if name in UPPER_LIMITS:
                return bool(old[name] <= new[name])
        return bool(old.get(name) == new[name])

    return all(map(is_within, new))


def _without_classes(shape: Shape) -> Shape:
    """A removed field's classes leave the record. Any class or dict then counts as reading them."""
    match kind_of(shape):
        case "class", _:
            return "object"
        case "list", item:
            return {"list": _without_classes(item)}
        case "limited", (inner, limits):
            return {"limited": [_without_classes(inner), limits]}
        case ("one_of" | "tuple" | "dict") as kind, parts:
            return {kind: [_without_classes(each) for each in parts]}
    return shape
