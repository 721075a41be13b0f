"""The check for CI that today's actors can load the states that earlier code has stored."""
