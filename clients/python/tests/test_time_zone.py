"""The zone of a schedule. The default equals that of the Go client."""

from zoneinfo import ZoneInfo

import pytest

from hedgerow import Cluster
from hedgerow._schedules import local_time_zone


@pytest.mark.parametrize(
    ("variable", "zone"),
    [
        ("Europe/Berlin", "Europe/Berlin"),
        (":Europe/Berlin", "Europe/Berlin"),
        ("/usr/share/zoneinfo/Europe/Oslo", "Europe/Oslo"),
        ("", "UTC"),
        ("UTC0", "UTC"),
        ("Europe", "UTC"),
        ("/no/such/file", "UTC"),
    ],
)
def test_tz_gives_an_iana_name_or_utc(monkeypatch: pytest.MonkeyPatch, variable: str, zone: str) -> None:
    monkeypatch.setenv("TZ", variable)
    assert local_time_zone() == zone


def test_a_zone_info_gives_its_name(cluster: Cluster) -> None:
    cluster.schedule("zone-info", "0 0 1 1 *", print, time_zone=ZoneInfo("Asia/Tokyo"))
    assert [each.time_zone for each in cluster.schedules() if each.name == "zone-info"] == ["Asia/Tokyo"]
