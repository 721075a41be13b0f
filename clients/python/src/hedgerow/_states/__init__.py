"""The state and the alarm of a key: their declaration, their JSON, and one step."""
