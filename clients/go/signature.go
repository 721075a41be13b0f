package hedgerow

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// Maximum difference between a callback's timestamp and this clock.
	maxCallbackSkew = 5 * time.Minute
	minCallbackKey  = 16
)

// VerifyCallback returns nil if a node has signed the request with one of the keys, within 5 minutes of this clock. body
// is the request's whole body. Each key is a line of the node's --callback-key-file. A wrong signature or time is
// [ErrUnauthenticated]: respond with status 401.
func VerifyCallback(request *http.Request, body []byte, keys ...string) error {
	return verifyCallback(request, body, keys, time.Now())
}

func verifyCallback(request *http.Request, body []byte, keys []string, now time.Time) error {
	if len(keys) == 0 || slices.ContainsFunc(keys, func(key string) bool { return len(strings.TrimSpace(key)) < minCallbackKey }) {
		return usageError("VerifyCallback needs keys of at least %d characters: give the lines of --callback-key-file", minCallbackKey)
	}
	text := signedText(request, body)
	signatures := strings.Split(request.Header.Get("Hedgerow-Signature"), ",")
	isSignedWith := func(key string) bool {
		mac := hmac.New(sha256.New, []byte(strings.TrimSpace(key)))
		mac.Write(text)
		expected := fmt.Appendf(nil, "v1=%x", mac.Sum(nil))
		return slices.ContainsFunc(signatures, func(given string) bool { return hmac.Equal([]byte(given), expected) })
	}
	if !slices.ContainsFunc(keys, isSignedWith) {
		return newError(ErrUnauthenticated, nil, "the callback's signature is missing or wrong: give node and service the same key")
	}
	seconds, err := strconv.ParseInt(request.Header.Get("Hedgerow-Timestamp"), 10, 64)
	if err != nil || now.Sub(time.Unix(seconds, 0)).Abs() > maxCallbackSkew {
		return newError(ErrUnauthenticated, nil, "the callback's timestamp is over %v from this clock: correct the clocks", maxCallbackSkew)
	}
	return nil
}

// signedText is the text of docs/guide/sidecar.md, "The signature".
func signedText(request *http.Request, body []byte) []byte {
	var metadata []string
	for name, values := range request.Header {
		if name = strings.ToLower(name); strings.HasPrefix(name, "hedgerow-") && name != "hedgerow-signature" {
			for _, value := range values {
				metadata = append(metadata, name+":"+value+"\n")
			}
		}
	}
	slices.Sort(metadata)
	target := cmp.Or(request.RequestURI, request.URL.RequestURI())
	return fmt.Appendf(nil, "%s\n%s\n%s%x", request.Method, target, strings.Join(metadata, ""), sha256.Sum256(body))
}
