"""Django's lazy texts, also without its app. test/repo/docs/django/test_production_rules.py has the other cases."""

from typing import Any

import pydantic
import pytest
from django.utils.functional import lazy

import hedgerow
from hedgerow.testing import OfflineActor


@hedgerow.actor("signs/")
class Sign(pydantic.BaseModel):
    label: str = ""

    @hedgerow.method
    def paint(self, step: hedgerow.Step, unused: Any = None) -> None:
        self.label = lazy(str.upper, str)("open")


def test_a_model_stores_a_lazy_text_without_a_warning(caplog: pytest.LogCaptureFixture) -> None:
    sign = OfflineActor(Sign)
    sign.call(Sign.paint)
    assert (sign.stored, caplog.records) == ('{"label":"OPEN"}', [])


def test_a_lazy_value_that_is_no_text_is_refused() -> None:
    with pytest.raises(TypeError, match="give a value of the annotated type"):
        OfflineActor(Sign).call(Sign.paint, lazy(list, list)("ab"))
