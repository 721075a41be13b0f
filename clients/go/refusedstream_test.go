package hedgerow

import (
	"crypto/tls"
	"encoding/binary"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	pb "hedgerow/hedgerowv1"
)

// Types and codes of HTTP/2's frames.
const (
	frameHeaders   = 1 // DATA is 0
	frameReset     = 3
	frameSettings  = 4
	frameGoAway    = 7
	flagEndStream  = 1
	refusedStream  = 7
	prefaceLength  = 24
	frameHeaderLen = 9
)

func http2Frame(kind byte, stream uint32, words ...uint32) []byte {
	frame := binary.BigEndian.AppendUint32([]byte{0, 0, byte(4 * len(words)), kind, 0}, stream)
	for _, word := range words {
		frame = binary.BigEndian.AppendUint32(frame, word)
	}
	return frame
}

// sendOverHTTP2 makes one attempt at a server that responds to the first request with a frame, and closes the connection
// at any later one. It returns the attempt's error, and the number of requests.
func sendOverHTTP2(t *testing.T, data string, respond func(stream uint32) []byte) (*Error, int32) {
	var requests atomic.Int32
	serve := func(_ *http.Server, connection *tls.Conn, _ http.Handler) {
		_, err := connection.Write(http2Frame(frameSettings, 0))
		if err == nil {
			_, err = io.CopyN(io.Discard, connection, prefaceLength)
		}
		for header := make([]byte, frameHeaderLen); err == nil; {
			if _, err = io.ReadFull(connection, header); err != nil {
				return
			}
			_, err = io.CopyN(io.Discard, connection, int64(binary.BigEndian.Uint32(header)>>8))
			if err == nil && header[3] <= frameHeaders && header[4]&flagEndStream != 0 {
				if requests.Add(1) > 1 {
					return
				}
				_, err = connection.Write(respond(binary.BigEndian.Uint32(header[5:])))
			}
		}
	}
	server := httptest.NewUnstartedServer(nil)
	server.EnableHTTP2 = true
	server.Config.TLSNextProto = map[string]func(*http.Server, *tls.Conn, http.Handler){"h2": serve}
	server.StartTLS()
	defer server.Close()
	defer server.CloseClientConnections()
	e, err := newEndpoint(server.URL, Config{TLS: server.Client().Transport.(*http.Transport).TLSClientConfig}, nil)
	if err != nil {
		t.Fatal(err)
	}
	_, err = e.api.Send(t.Context(), &pb.SendRequest{Data: []byte(data)})
	return e.failure(t.Context(), err), requests.Load()
}

func TestRefusedStreamIsNotSentAgainSinceHAProxyMayHaveForwardedIt(t *testing.T) {
	for _, data := range []string{"once", ""} {
		failure, requests := sendOverHTTP2(t, data, func(stream uint32) []byte { return http2Frame(frameReset, stream, refusedStream) })
		if failure.Code != ErrOutcomeUnknown || requests != 1 {
			t.Errorf("%q: got %v after %d requests, want outcome_unknown after 1", data, failure, requests)
		}
	}
}

func TestRequestThatCrossesAGoAwayIsUnavailable(t *testing.T) {
	failure, requests := sendOverHTTP2(t, "once", func(uint32) []byte { return http2Frame(frameGoAway, 0, 0, 0) })
	if failure.Code != ErrUnavailable || requests != 1 {
		t.Errorf("got %v after %d requests, want unavailable after 1", failure, requests)
	}
}
