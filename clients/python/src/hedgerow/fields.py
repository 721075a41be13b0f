"""The command `python -m hedgerow.fields MODULE…`, which records the fields of the modules' actors in a file.

With `--check` it writes nothing, and fails if the file is stale. Both forms fail for a change that needs a new version.
"""

import argparse
import sys
from importlib import import_module
from pathlib import Path

from ._actors.declaration import _DECLARATION, declaration_of
from ._fields.check import check_fields
from ._fields.fields_file import FILE_NAME, FieldsError


def _actors_in(modules: list[str]) -> list[type]:
    actors: dict[str, type] = {}
    for module in modules:
        try:
            values = vars(import_module(module)).values()
        except ModuleNotFoundError as error:
            if not f"{module}.".startswith(f"{error.name}."):
                raise
            raise FieldsError(f"there is no module {module!r}: name it as in an import, such as shop.actors") from None
        found = [each for each in values if issubclass(type(each), type) and _DECLARATION in vars(each)]
        if not found:
            raise FieldsError(f"{module} has no actor: name the modules with @hedgerow.actor")
        for kind in found:
            if (first := actors.setdefault(prefix := declaration_of(kind).prefix, kind)) is not kind:
                problem = f"{first.__name__} and {kind.__name__} both have the prefix {prefix!r}"
                raise FieldsError(f"{problem}: name only the module of the class that the workers run")
    return list(actors.values())


def _main() -> None:
    parser = argparse.ArgumentParser(prog="python -m hedgerow.fields", description=__doc__)
    parser.add_argument("modules", nargs="+", metavar="MODULE", help="a module with actors, such as shop.actors")
    parser.add_argument("--check", action="store_true", help="write nothing, and fail if the file is stale")
    parser.add_argument("--file", type=Path, default=Path(FILE_NAME), help=f"default: {FILE_NAME}")
    given = parser.parse_args()
    try:
        print(check_fields(_actors_in(given.modules), given.file, may_write=not given.check))
    except FieldsError as error:
        sys.exit(f"Error: {error}")


if __name__ == "__main__":
    _main()
