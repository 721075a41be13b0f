"""Writes pdoc's pages of the Python client into the folder that the argument names."""

import inspect
import pkgutil
import re
import sys
import textwrap
import warnings
from pathlib import Path
from types import ModuleType
from typing import Any

import pdoc

import hedgerow


def rank(name: str) -> tuple[bool, ...]:
    """Sorts the functions first, then the clients, then the other types, and the errors last."""
    is_function = inspect.isfunction(getattr(hedgerow, name))
    return name.endswith("Error"), not is_function, "Cluster" not in name, "Async" in name, "Attached" in name


def select_members(page: pdoc.doc.Class) -> None:
    """Shows what a class inherits from a private class, and hides a constructor that only the client can call."""
    for member in page.members.values():
        module, name = member.taken_from
        if module.startswith("hedgerow") and name.startswith("_"):
            member.taken_from = (page.modulename, member.qualname)
    constructor = page.members.get("__init__")
    if isinstance(constructor, pdoc.doc.Function):
        types = re.findall(r"hedgerow\._[\w.]+\.(\w+)", str(constructor.signature))
        if any(name.endswith("Cluster") or name not in hedgerow.__all__ for name in types):
            constructor.docstring = "@private"


def fence_examples(page: pdoc.doc.Doc[Any]) -> None:
    """Marks the lines under each "Example:" as code. Markdown would join them into a paragraph."""
    page.docstring = re.sub(
        r"(?m)^Example:((?:\n+ {4}.*)+)",
        lambda example: f"```python{textwrap.dedent(example[1])}\n```",
        page.docstring,
    )
    if isinstance(page, pdoc.doc.Namespace):
        for member in page.members.values():
            fence_examples(member)


def publish_type_parameters(module: ModuleType) -> None:
    """Makes them globals, since pdoc evaluates an annotation's text without the scope of its class or function."""
    owners = [each for each in vars(module).values() if inspect.isclass(each) or inspect.isfunction(each)]
    methods = [each for owner in owners for each in vars(owner).values() if inspect.isfunction(each)]
    for owner in owners + methods:
        for parameter in owner.__type_params__:
            vars(module).setdefault(parameter.__name__, parameter)


# The pages show no private attributes, so pdoc need not understand their types.
warnings.filterwarnings("ignore", r"Error parsing type annotation .* for [\w.]+\._\w+:")
# The package imports most names on their first use. pdoc would show these without signatures and docstrings.
vars(hedgerow).update({name: getattr(hedgerow, name) for name in hedgerow.__all__})
hedgerow.__all__.sort(key=rank)
# pdoc documents and links only the submodules that `__all__` lists.
hedgerow.__all__ += [name for _, name, _ in pkgutil.iter_modules(hedgerow.__path__) if not name.startswith("_")]
package = pdoc.doc.Module.from_name("hedgerow")
module_pages = [package, *package.submodules]  # imports them
for name, module in list(sys.modules.items()):
    if name.startswith("hedgerow._"):
        publish_type_parameters(module)
for module_page in module_pages:
    fence_examples(module_page)
for class_page in package.classes:
    select_members(class_page)

pdoc.render.configure(docformat="google", show_source=False, footer_text=f"Hedgerow {hedgerow.__version__}")
pdoc.pdoc("hedgerow", output_directory=Path(sys.argv[1]))
