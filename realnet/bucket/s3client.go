package bucket

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/destination"
)

const (
	// s3Stall is short, because TCP may need minutes to resume a connection after an outage.
	s3Stall = 5 * time.Second
	// bufferedPerSecond is the lowest expected rate at which a request body leaves the buffers of the socket,
	// the network and any proxy. No progress can be observed during that time, which maxBufferedWait limits.
	bufferedPerSecond = 16 << 10
	maxBufferedWait   = 30 * time.Second
	// completionWait is the additional time in which a server may assemble a multipart upload.
	completionWait = 2 * time.Minute
)

// newS3 returns the driver for d. The environment supplies the settings that d leaves open, under
// the names that the AWS tools use.
func newS3(d destination.Destination) (*s3, error) {
	endpoint, err := endpointOf(d)
	if err != nil {
		return nil, err
	}
	secure := endpoint.Scheme == "https"
	transport, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	if path := os.Getenv("AWS_CA_BUNDLE"); secure && path != "" {
		if transport.TLSClientConfig.RootCAs, err = readAuthorities(path); err != nil {
			return nil, fmt.Errorf("invalid environment variable AWS_CA_BUNDLE: %w", err)
		}
	}
	s := &s3{bucket: d.Bucket, prefix: d.Prefix, chain: newCredentialChain()}
	s.credentials = credentials.New(s.chain)
	// The client must not repeat requests. The second attempt of a conditional write would report
	// that the object exists if only the first response was lost.
	s.client, err = minio.NewCore(endpoint.Host, &minio.Options{
		Creds:      s.credentials,
		Secure:     secure,
		Region:     cmp.Or(d.Region, os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")),
		Transport:  progressTransport{transport},
		MaxRetries: 1,
	})
	if err != nil {
		return nil, fmt.Errorf("invalid S3 endpoint: %w", err)
	}
	return s, nil
}

// readAuthorities returns the certificates in a PEM file.
func readAuthorities(path string) (*x509.CertPool, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s contains no certificate in PEM format", path)
	}
	return pool, nil
}

func endpointOf(d destination.Destination) (*url.URL, error) {
	if d.Endpoint != nil {
		return d.Endpoint, nil
	}
	for _, variable := range []string{"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"} {
		if text := os.Getenv(variable); text != "" {
			endpoint, err := destination.ParseEndpoint(text)
			if err != nil {
				return nil, fmt.Errorf("invalid environment variable %s: %w", variable, err)
			}
			return endpoint, nil
		}
	}
	return &url.URL{Scheme: "https", Host: "s3.amazonaws.com"}, nil
}

// credentialChain searches the standard sources of credentials. Unlike credentials.Chain, it does
// not search again for every request if there are none, which takes seconds outside a cloud.
type credentialChain struct {
	credentials.Chain
	anonymous atomic.Bool // true if the last search found no credentials
}

func newCredentialChain() *credentialChain {
	c := &credentialChain{}
	c.Providers = []credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}}
	hasRole := cmp.Or(os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE"), os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"), os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI")) != ""
	if hasRole || !strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true") {
		dialer := &net.Dialer{Timeout: time.Second}
		transport := &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}
		if os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "" {
			transport.Proxy = http.ProxyFromEnvironment // the other services are link-local
		}
		c.Providers = append(c.Providers, &credentials.IAM{Client: &http.Client{Transport: transport, Timeout: s3Stall}})
	}
	return c
}

func (c *credentialChain) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	value, err := c.Chain.RetrieveWithCredContext(cc)
	c.anonymous.Store(value.SignerType.IsAnonymous())
	return value, err
}

func (c *credentialChain) IsExpired() bool { return !c.anonymous.Load() && c.Chain.IsExpired() }

// progressTransport reports progress whenever a request or response body is read.
type progressTransport struct{ http.RoundTripper }

func (t progressTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx := request.Context()
	extra := min(time.Duration(max(request.ContentLength, 0))*time.Second/bufferedPerSecond, maxBufferedWait)
	if request.Method == http.MethodPost && request.URL.Query().Has("uploadId") {
		extra = completionWait
	}
	reportProgress(ctx, 0, 0)
	if request.Body != nil {
		request = request.Clone(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: boundUnsent}))
		request.Body = &progressReader{request.Body, ctx, extra}
	}
	response, err := t.RoundTripper.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	reportProgress(ctx, 0, extra)
	response.Body = &progressReader{response.Body, ctx, extra}
	return response, nil
}

// boundUnsent makes the transport read a request body at the speed of the link. The kernel would otherwise accept
// several MiB at once, and an upload would appear to stall while they are sent.
func boundUnsent(info httptrace.GotConnInfo) { guard.BoundUnsent(info.Conn) }

type progressReader struct {
	io.ReadCloser
	ctx   context.Context
	extra time.Duration
}

func (r *progressReader) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	if n > 0 {
		reportProgress(r.ctx, n, r.extra)
	}
	return n, err
}
