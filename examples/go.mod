module examples

go 1.27.0

replace hedgerow => ../clients/go

require (
	github.com/lib/pq v1.12.3
	hedgerow v0.0.0-00010101000000-000000000000
)

require (
	connectrpc.com/connect v1.21.1 // indirect
	google.golang.org/protobuf v1.36.12 // indirect
)
