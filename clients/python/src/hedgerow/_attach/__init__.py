"""A process that leads, owns keys and handles messages in its node's place. src/client/DESIGN.md has the rules."""
