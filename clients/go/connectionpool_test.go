package hedgerow

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestReconnectsLeaveABusyHTTP2ConnectionAtMostOnceASecond(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Client", r.RemoteAddr)
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(server.Close)
	config := server.Client().Transport.(*http.Transport).TLSClientConfig
	pool := newConnectionPool(func() *http.Transport { return newTransport(config) })
	connections, began := map[string]bool{}, time.Now()
	for range 20 {
		response, err := (&http.Client{Transport: pool}).Get(server.URL)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		connections[response.Header.Get("Client")] = true
		(&endpoint{transport: pool}).reconnect()
	}
	if limit := 2 + int(time.Since(began)/time.Second); len(connections) < 2 || len(connections) > limit {
		t.Errorf("got %d connections, want 2 to %d", len(connections), limit)
	}
}

func TestConnectionThatEndsInItsHandshakeIsUnavailable(t *testing.T) {
	server := httptest.NewUnstartedServer(nil)
	server.Config.ConnState = func(connection net.Conn, _ http.ConnState) { connection.Close() }
	server.Start()
	defer server.Close()
	e, err := newEndpoint("https://"+server.Listener.Addr().String(), Config{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	request, err := http.NewRequest(http.MethodPost, e.url, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := e.Do(request); asError(err).Code != ErrUnavailable {
		t.Errorf("got %v, want unavailable", err)
	}
}
