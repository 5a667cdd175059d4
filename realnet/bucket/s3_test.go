package bucket

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/realnet/bucket/buckettest"
	"github.com/openvstorage/arakoon-go/realnet/internal/destination"
)

// These tests cover faulty servers. The end-to-end suite "backup" uses a real one.

// openFake returns a bucket on a server that runs handler, in an environment without credentials.
// The path of the shared credentials file is in AWS_SHARED_CREDENTIALS_FILE.
func openFake(t *testing.T, handler http.HandlerFunc) *bucket {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(t.TempDir(), "config"))
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(t.TempDir(), "credentials"))
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	d, err := destination.Parse("s3://backups/a?region=here&endpoint=" + server.URL)
	require.NoError(t, err)
	s, err := newS3(d)
	require.NoError(t, err)
	b := newBucket(s, time.Hour)
	t.Cleanup(b.Close)
	return b
}

func serveObject(w http.ResponseWriter, r *http.Request, data []byte) {
	http.ServeContent(w, r, "", time.Unix(1e9, 0), bytes.NewReader(data))
}

func TestServerThatOverwritesIsRefused(t *testing.T) {
	for _, size := range []int{10, buckettest.Large} {
		var written atomic.Bool
		b := openFake(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			if !strings.HasSuffix(r.URL.Path, probeName) {
				written.Store(true)
			}
			if size == buckettest.Large && r.Method == http.MethodPut && r.Header.Get("If-None-Match") == "*" {
				w.WriteHeader(http.StatusPreconditionFailed) // only multipart uploads overwrite
			}
			_, _ = fmt.Fprint(w, "<Result><Bucket>backups</Bucket><UploadId>1</UploadId></Result>")
		})
		require.ErrorIs(t, archive.Put(b, "full/1/1", make([]byte, size)), errOverwrites)
		require.False(t, written.Load())
	}
}

func TestLostResponseIsNotReportedAsAnExistingObject(t *testing.T) {
	var stored atomic.Bool
	b := openFake(t, func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, probeName) && !stored.Swap(true) {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(http.StatusPreconditionFailed)
	})
	err := archive.Put(b, "marker", []byte("marker"))
	require.Error(t, err)
	require.NotErrorIs(t, err, archive.ErrExists)
}

// cutWriter breaks the connection in the middle of the first write.
type cutWriter struct{ http.ResponseWriter }

func (w cutWriter) Write(p []byte) (int, error) {
	_, _ = w.ResponseWriter.Write(p[:len(p)/2])
	_ = http.NewResponseController(w.ResponseWriter).Flush()
	panic(http.ErrAbortHandler)
}

func TestBrokenDownloadIsRepeatedAndNeverEndsTheObject(t *testing.T) {
	data := buckettest.Data(1, 2*firstRead)
	var requests atomic.Int32
	var broken atomic.Bool
	b := openFake(t, func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1)%2 == 1 || broken.Load() {
			w = cutWriter{w}
		}
		serveObject(w, r, data)
	})
	buckettest.RequireObject(t, b, "object", data)

	r, err := b.Open("object")
	require.NoError(t, err)
	broken.Store(true)
	_, err = io.ReadAll(r)
	require.ErrorContains(t, err, "cut off")
	require.NotErrorIs(t, err, io.ErrUnexpectedEOF)
}

func TestDownloadThatMakesProgressIsResumed(t *testing.T) {
	data := buckettest.Data(1, 4*firstRead)
	b := openFake(t, func(w http.ResponseWriter, r *http.Request) {
		complete := httptest.NewRecorder()
		serveObject(complete, r, data)
		maps.Copy(w.Header(), complete.Header())
		w.WriteHeader(complete.Code)
		_, _ = w.Write(complete.Body.Next(minResumedBytes + 1))
	})
	buckettest.RequireObject(t, b, "object", data)
}

func TestServerThatIgnoresRangesIsRefused(t *testing.T) {
	b := openFake(t, func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Range")
		serveObject(w, r, make([]byte, 2*firstRead))
	})
	r, err := b.Open("object")
	require.NoError(t, err)
	_, err = io.ReadAll(r)
	require.ErrorContains(t, err, "requested range")
}

func TestInterruptEndsARequestWithoutResponse(t *testing.T) {
	entered := make(chan struct{})
	b := openFake(t, func(_ http.ResponseWriter, r *http.Request) {
		close(entered)
		<-r.Context().Done()
	})
	go func() {
		<-entered
		b.Interrupt()
	}()
	_, err := b.List("")
	require.ErrorIs(t, err, errInterrupted)
}

func TestCredentialsAreReadAgainAfterADenial(t *testing.T) {
	b := openFake(t, func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Authorization"), "Credential=current/") {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		serveObject(w, r, []byte("data"))
	})
	provide := func(key string) {
		text := "[default]\naws_access_key_id = " + key + "\naws_secret_access_key = hunter2\n"
		require.NoError(t, os.WriteFile(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), []byte(text), 0o600))
	}
	_, err := b.Open("object")
	require.ErrorContains(t, err, "no S3 credentials were found")
	provide("revoked")
	_, err = b.Open("object")
	require.ErrorContains(t, err, "check the credentials")
	require.NotContains(t, err.Error(), "hunter2")
	provide("current")
	buckettest.RequireObject(t, b, "object", []byte("data"))
}

func TestUnsupportedRequestIsExplained(t *testing.T) {
	b := openFake(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNotImplemented) })
	require.ErrorContains(t, archive.Put(b, "marker", nil), "supports conditional writes")
}

func TestEachTLSFailureHasItsOwnAdvice(t *testing.T) {
	serve := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { serveObject(w, r, []byte("data")) })
	plaintext := openFake(t, serve).driver.(*s3).client.EndpointURL().Host
	server := httptest.NewTLSServer(serve)
	defer server.Close()
	read := func(endpoint string) error {
		b, err := Open("s3://backups/a?region=here&endpoint=" + endpoint)
		if err != nil {
			return err
		}
		defer b.Close()
		_, err = b.Open("object")
		return err
	}
	require.ErrorContains(t, read(server.URL), "Next: set AWS_CA_BUNDLE")
	require.ErrorContains(t, read("https://"+plaintext), "starts with http://")

	path := filepath.Join(t.TempDir(), "ca.pem")
	t.Setenv("AWS_CA_BUNDLE", path)
	require.ErrorIs(t, read(server.URL), os.ErrNotExist)
	require.NoError(t, read("http://"+plaintext))
	require.NoError(t, os.WriteFile(path, server.Certificate().Raw, 0o600))
	require.ErrorContains(t, read(server.URL), "no certificate in PEM format")

	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	require.NoError(t, os.WriteFile(path, authority, 0o600))
	require.NoError(t, read(server.URL))
	require.ErrorContains(t, read(strings.Replace(server.URL, "127.0.0.1", "localhost", 1)), "names the endpoint's host")
}

func TestTransferredCountsBothDirections(t *testing.T) {
	data := make([]byte, 100_000)
	b := openFake(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		serveObject(w, r, data) // refuses a conditional write
	})
	buckettest.RequireObject(t, b, "object", data)
	require.EqualValues(t, len(data), b.Transferred())
	require.ErrorIs(t, archive.Put(b, "object", data), archive.ErrExists)
	require.GreaterOrEqual(t, b.Transferred(), int64(2*len(data)))
}
