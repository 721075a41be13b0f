"""The requests and limits that all schedules of a client share."""
