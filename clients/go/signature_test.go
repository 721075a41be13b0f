package hedgerow

import (
	"errors"
	"net/http/httptest"
	"os"
	"regexp"
	"testing"
	"time"
)

func TestCallbackOfTheDocsPassesOnlyUnchanged(t *testing.T) {
	page, err := os.ReadFile("../../docs/guide/sidecar.md")
	if err != nil {
		t.Fatal(err)
	}
	vector := regexp.MustCompile(`(?s)\nkey\n(\w+)\n.*?\n/send\n(.*?)\nhedgerow-signature\n(\S+)`).FindStringSubmatch(string(page))
	key, signedAt := vector[1], time.Unix(1763719200, 0)
	verify := func(target, body string, now time.Time, keys ...string) error {
		request := httptest.NewRequest("POST", target, nil)
		for _, header := range regexp.MustCompile(`(hedgerow-[\w-]+):(.*)`).FindAllStringSubmatch(vector[2], -1) {
			request.Header.Set(header[1], header[2])
		}
		request.Header.Set("Hedgerow-Signature", "v1=00,"+vector[3])
		return verifyCallback(request, []byte(body), keys, now)
	}
	for name, test := range map[string]struct{ got, want error }{
		"unchanged":   {verify("/send", "hello", signedAt, "another key of 16 characters", key), nil},
		"other body":  {verify("/send", "hellO", signedAt, key), ErrUnauthenticated},
		"other path":  {verify("/broadcast", "hello", signedAt, key), ErrUnauthenticated},
		"other key":   {verify("/send", "hello", signedAt, key+"0"), ErrUnauthenticated},
		"too old":     {verify("/send", "hello", signedAt.Add(301*time.Second), key), ErrUnauthenticated},
		"too early":   {verify("/send", "hello", signedAt.Add(-301*time.Second), key), ErrUnauthenticated},
		"without key": {verify("/send", "hello", signedAt, ""), ErrInvalidArgument},
	} {
		if !errors.Is(test.got, test.want) {
			t.Errorf("%s: got %v, want %v", name, test.got, test.want)
		}
	}
}
