version: v2
modules:
  - path: proto
lint:
  use: [STANDARD]
  ignore:
    # Public protocols, whose names are fixed.
    - proto/grpc
breaking:
  use: [WIRE_JSON]
