# Paths count from the root of the repository.
version: v2
clean: true
inputs:
  - directory: proto
    paths: [proto/hedgerow/v1/hedgerow.proto]
plugins:
  - local: clients/python/.venv/bin/protoc-gen-py
    out: clients/python/src/hedgerow/_gen
  - local: clients/python/.venv/bin/protoc-gen-connectrpc
    out: clients/python/src/hedgerow/_gen
