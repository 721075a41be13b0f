module bulk

go 1.27.0

require (
	github.com/redis/go-redis/v9 v9.24.1
	hedgerow v0.0.0
)

require (
	connectrpc.com/connect v1.21.1 // indirect
	github.com/cespare/xxhash/v2 v2.3.0 // indirect
	go.uber.org/atomic v1.12.0 // indirect
	golang.org/x/sys v0.50.0 // indirect
	google.golang.org/protobuf v1.36.12 // indirect
)

replace hedgerow => ../../../clients/go
