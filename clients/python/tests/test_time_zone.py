"""The zone of a schedule. The default equals that of the Go client."""

from zoneinfo import ZoneInfo

import pytest

from hedgerow import Cluster
from hedgerow._zone import process_zone


@pytest.mark.parametrize(
    ("variable", "zone"),
    [
        ("Europe/Berlin", "Europe/Berlin"),
        (":Europe/Berlin", "Europe/Berlin"),
        ("/usr/share/zoneinfo/Europe/Oslo", "Europe/Oslo"),
        ("", "UTC"),
        ("UTC0", "UTC"),
        ("Europe", None),
        ("/no/such/file", None),
    ],
)
def test_tz_gives_an_iana_name_or_none(monkeypatch: pytest.MonkeyPatch, variable: str, zone: str | None) -> None:
    monkeypatch.setenv("TZ", variable)
    assert process_zone() == zone


def test_a_zone_info_gives_its_name(cluster: Cluster) -> None:
    cluster.schedule("zone-info", "0 0 1 1 *", print, time_zone=ZoneInfo("Asia/Tokyo"))
    assert [each.time_zone for each in cluster.schedules() if each.name == "zone-info"] == ["Asia/Tokyo"]
