package hedgerow

import (
	"fmt"
	"hash/fnv"
	"regexp"
	"strings"
)

// Words of a-z and digits, each followed by _ or /. With single separators, no two such prefixes get one name.
var plainPrefix = regexp.MustCompile(`^(?:[a-z0-9]+[_/])*[a-z0-9]+/$`)

// PostgreSQL truncates longer names.
const maxSQLName = 63

// QueueFunctionName returns the name of the SQL function that the nodes create for a prefix of actors, without its
// schema. The name needs no quotes. It fails with [ErrInvalidArgument] unless the prefix ends in / or a colon.
//
//	name, err := hedgerow.QueueFunctionName("counters/") // queue_counters
func QueueFunctionName(prefix string) (string, error) {
	if len(prefix) < 2 || !strings.ContainsAny(prefix[len(prefix)-1:], "/:") {
		return "", usageError("QueueFunctionName: the prefix is invalid: give one that ends in / or :")
	}
	name := "queue_" + strings.ReplaceAll(prefix[:len(prefix)-1], "/", "__")
	if plainPrefix.MatchString(prefix) && len(name) <= maxSQLName {
		return name, nil
	}
	hash := fnv.New64a()
	hash.Write([]byte(prefix))
	return fmt.Sprintf("queue__%016x", hash.Sum64()), nil
}

// QueuedCall has the two arguments of the SQL function that queues a call. [Method1.QueuedCall] makes one.
type QueuedCall struct {
	// The actor's prefix and id.
	Key string
	// The method and its arguments, as JSON.
	Message string
}

func newQueuedCall[T any](actor Actor[T], id, method string, args ...argument) (QueuedCall, error) {
	if failure := actor.prefixError("Actor"); failure != nil {
		return QueuedCall{}, failure
	}
	if id == "" {
		return QueuedCall{}, usageError("an actor's id is empty: give QueuedCall at least one character")
	}
	handle := actor.At(nil, id)
	message, err := encodeCall(method, args)
	if err != nil {
		return QueuedCall{}, err
	}
	return QueuedCall{Key: handle.Key(), Message: string(message)}, nil
}
