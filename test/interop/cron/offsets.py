"""Prints the offset of each zone of the package tzdata at each of the given times, all in seconds, as JSON."""

import json
import sys
import zoneinfo
from datetime import datetime

zoneinfo.reset_tzpath([])  # ignores the system's database
times = json.load(sys.stdin)
zones = map(zoneinfo.ZoneInfo, sorted(zoneinfo.available_timezones() - {"Factory"}))
print(
    json.dumps({z.key: [int(datetime.fromtimestamp(t, z).utcoffset().total_seconds()) for t in times] for z in zones})
)
