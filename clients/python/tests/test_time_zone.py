"""The default zone of a schedule. It equals that of the Go client."""

import pytest

from hedgerow._schedule import local_time_zone


@pytest.mark.parametrize(
    ("variable", "zone"),
    [
        ("Europe/Berlin", "Europe/Berlin"),
        (":Europe/Berlin", "Europe/Berlin"),
        ("/usr/share/zoneinfo/Europe/Oslo", "Europe/Oslo"),
        ("UTC0", "UTC"),
        ("Europe", "UTC"),
        ("/no/such/file", "UTC"),
    ],
)
def test_tz_gives_an_iana_name_or_utc(monkeypatch: pytest.MonkeyPatch, variable: str, zone: str) -> None:
    monkeypatch.setenv("TZ", variable)
    assert local_time_zone() == zone


def test_an_empty_tz_is_utc_and_an_unset_one_is_the_zone_of_the_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("os.readlink", {"/etc/localtime": "../usr/share/zoneinfo/Asia/Tokyo"}.get)
    monkeypatch.setenv("TZ", "")
    assert local_time_zone() == "UTC"
    monkeypatch.delenv("TZ")
    assert local_time_zone() == "Asia/Tokyo"
