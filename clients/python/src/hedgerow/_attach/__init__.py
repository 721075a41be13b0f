"""A process that leads, owns keys and handles messages in its node's place. See src/client/attach/DESIGN.md."""
