package bucket

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
)

// probeName is the object with which a client tests that the server refuses to overwrite objects.
// It is never deleted, so that concurrent tests cannot disturb each other.
const probeName = ".conditional-write-test"

// minResumedBytes is the amount of data after which a broken download is resumed instead of repeated. Servers
// limit the duration of a response, so every repetition over a slow link would be cut off too.
const minResumedBytes = 64 << 10

var errOverwrites = remedy.Wrap(errors.New("the S3 server ignores the header If-None-Match, so two masters could "+
	"overwrite each other's objects"),
	remedy.Do("use a server that supports conditional writes"))

// s3 stores objects in S3-compatible storage. Every write is conditional on the absence of the
// object.
type s3 struct {
	client      *minio.Core
	credentials *credentials.Credentials
	chain       *credentialChain
	bucket      string
	prefix      string

	// These fields are true once the server has refused to overwrite an object by a single request
	// and by a multipart upload. Some servers check only the former.
	putTested       atomic.Bool
	multipartTested atomic.Bool
}

// explain converts an error of the client to an error of this package.
func (s *s3) explain(err error) error {
	if err == nil {
		return nil
	}
	response := minio.ToErrorResponse(err)
	message := strings.TrimSuffix(err.Error(), ".")
	switch status := response.StatusCode; {
	case response.Code == minio.NoSuchKey:
		return archive.ErrNotFound
	case response.Code == minio.PreconditionFailed || status == http.StatusPreconditionFailed:
		return archive.ErrExists
	case response.Code == minio.NoSuchBucket:
		return remedy.Wrap(fmt.Errorf("the bucket %s does not exist at %s", s.bucket, s.client.EndpointURL()),
			remedy.Do("create it, or correct the URL"))
	case status == http.StatusForbidden || status == http.StatusUnauthorized || response.Code == "ExpiredToken":
		s.credentials.Expire() // they may have been replaced
		if s.chain.anonymous.Load() {
			return remedy.Wrap(fmt.Errorf("%s: no S3 credentials were found", response.Code),
				remedy.Do("set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or provide a shared credentials file "+
					"or a role"))
		}
		return remedy.Wrap(fmt.Errorf("%s: %s", response.Code, message),
			remedy.Do("check the credentials, and their permissions on the bucket %s", s.bucket))
	case status == http.StatusNotImplemented || status == http.StatusMethodNotAllowed || response.Code == minio.NotImplemented:
		return remedy.Wrap(fmt.Errorf("the server does not support the request: %s", message),
			remedy.Do("check that the endpoint is an S3 server that supports conditional writes (If-None-Match) "+
				"and multipart uploads, or back up to a directory"))
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return remedy.Wrap(err,
			remedy.Do("set AWS_CA_BUNDLE to a PEM file with the CA certificate of the S3 server, and restart the "+
				"node or repeat the command"))
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return remedy.Wrap(err,
			remedy.Do("check that the S3 server's certificate is current and names the endpoint's host"))
	case errors.Is(err, http.ErrSchemeMismatch):
		return remedy.Wrap(err, remedy.Do("enable TLS on the S3 server, or use an endpoint that starts with http://"))
	case status == 0:
		return transientError{err}
	case status >= http.StatusInternalServerError || status == http.StatusTooManyRequests:
		return transientError{fmt.Errorf("%s: %w", response.Code, err)}
	default:
		return fmt.Errorf("%s: %w", response.Code, err)
	}
}

func (s *s3) read(ctx context.Context, name string, offset, size int64) ([]byte, error) {
	var options minio.GetObjectOptions
	if err := options.SetRange(offset, offset+size-1); err != nil {
		return nil, err
	}
	body, info, header, err := s.client.GetObject(ctx, s.bucket, s.prefix+name, options)
	if minio.ToErrorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable {
		return nil, nil // the object ends at offset
	}
	if err != nil {
		return nil, s.explain(err)
	}
	defer func() { _ = body.Close() }()
	// Without a length, a broken connection would look like the end of the object.
	if info.Size < 0 || offset > 0 && !strings.HasPrefix(header.Get("Content-Range"), fmt.Sprintf("bytes %d-", offset)) {
		return nil, errors.New("the S3 server did not return the requested range of bytes")
	}
	data := make([]byte, min(size, info.Size))
	n, err := io.ReadFull(body, data)
	if err != nil && n >= minResumedBytes {
		received := slices.Clone(data[:n]) // releases the rest of the buffer
		rest, err := s.read(ctx, name, offset+int64(n), size-int64(n))
		return append(received, rest...), err
	}
	if err != nil {
		// The cause is not wrapped, because callers take io.ErrUnexpectedEOF for a truncated object.
		return nil, transientError{fmt.Errorf("the download was cut off: %v", err)}
	}
	return data, nil
}

func (s *s3) list(ctx context.Context, prefix string) ([]archive.Object, error) {
	var objects []archive.Object
	options := minio.ListObjectsOptions{Prefix: s.prefix + prefix, Recursive: true}
	for object := range s.client.ListObjectsIter(ctx, s.bucket, options) {
		if object.Err != nil {
			return nil, s.explain(object.Err)
		}
		// Web consoles represent folders by empty objects whose names end in a slash.
		if !strings.HasSuffix(object.Key, "/") {
			objects = append(objects, archive.Object{Name: strings.TrimPrefix(object.Key, s.prefix), Size: object.Size})
		}
	}
	return objects, nil
}

func (s *s3) delete(ctx context.Context, name string) error {
	err := s.explain(s.client.RemoveObject(ctx, s.bucket, s.prefix+name, minio.RemoveObjectOptions{}))
	if errors.Is(err, archive.ErrNotFound) {
		return nil
	}
	return err
}

// ifAbsent returns the options of a write that must not replace an object.
func ifAbsent() minio.PutObjectOptions {
	options := minio.PutObjectOptions{DisableContentSha256: true}
	options.SetMatchETagExcept("*")
	return options
}

// contentMD5 returns the checksum with which the server detects damage in transit.
func contentMD5(data []byte) string {
	sum := md5.Sum(data)
	return base64.StdEncoding.EncodeToString(sum[:])
}

func (s *s3) put(ctx context.Context, name string, data []byte) error {
	_, err := s.client.PutObject(ctx, s.bucket, s.prefix+name, bytes.NewReader(data), int64(len(data)), contentMD5(data), "", ifAbsent())
	return s.explain(err)
}

// putInParts writes data with a multipart upload of one part.
func (s *s3) putInParts(ctx context.Context, name string, data []byte) error {
	u := &s3Upload{s3: s, name: name}
	err := u.begin(ctx)
	if err == nil {
		err = u.commit(ctx, data)
	}
	if err != nil {
		u.abort(ctx)
	}
	return err
}

// requireConditional returns errOverwrites if write can replace an object. It writes twice, because
// the first write may create the object.
func requireConditional(ctx context.Context, tested *atomic.Bool, write func(context.Context, string, []byte) error) error {
	if tested.Load() {
		return nil
	}
	for range 2 {
		err := write(ctx, probeName, []byte("Arakoon tests conditional writes with this object.\n"))
		if errors.Is(err, archive.ErrExists) {
			tested.Store(true)
			return nil
		}
		if err != nil {
			return err
		}
	}
	return errOverwrites
}

// sweep aborts the multipart uploads of crashed processes, whose parts are invisible but occupy
// storage. It is limited to the top-level directory of name, because other applications may use
// the same bucket. Errors are ignored, because listing uploads needs a separate permission.
func (s *s3) sweep(ctx context.Context, name string) {
	dir, _, nested := strings.Cut(name, "/")
	if !nested {
		return
	}
	prefix := s.prefix + dir + "/"
	result, err := s.client.ListMultipartUploads(ctx, s.bucket, prefix, "", "", "", 1000)
	if err != nil {
		return
	}
	for _, u := range result.Uploads {
		// Some servers do not report the time, and their uploads count as old. Only a change of
		// master starts an upload while another one is running.
		if strings.HasPrefix(u.Key, prefix) && time.Since(u.Initiated) > abandonedAfter {
			_ = s.client.AbortMultipartUpload(ctx, s.bucket, u.Key, u.UploadID)
		}
	}
}

func (s *s3) create(name string) upload { return &s3Upload{s3: s, name: name} }

// s3Upload writes an object of one part with a single request, and a larger one with a multipart
// upload.
type s3Upload struct {
	*s3
	name  string
	id    atomic.Pointer[string] // nil until the multipart upload has begun
	parts []minio.CompletePart
}

func (u *s3Upload) begin(ctx context.Context) error {
	id, err := u.client.NewMultipartUpload(ctx, u.bucket, u.prefix+u.name, minio.PutObjectOptions{})
	if err != nil {
		return u.explain(err)
	}
	u.id.Store(&id)
	return nil
}

func (u *s3Upload) append(ctx context.Context, part []byte) error {
	if u.id.Load() == nil {
		if err := requireConditional(ctx, &u.multipartTested, u.putInParts); err != nil {
			return err
		}
		u.sweep(ctx, u.name)
		if err := u.begin(ctx); err != nil {
			return err
		}
	}
	number := len(u.parts) + 1
	options := minio.PutObjectPartOptions{Md5Base64: contentMD5(part), DisableContentSha256: true}
	// Sending a part again is harmless, and one failed request must not end a long upload.
	for attempt := 1; ; attempt++ {
		stored, err := u.client.PutObjectPart(ctx, u.bucket, u.prefix+u.name, *u.id.Load(), number, bytes.NewReader(part), int64(len(part)), options)
		if err == nil {
			u.parts = append(u.parts, minio.CompletePart{PartNumber: number, ETag: stored.ETag})
			return nil
		}
		err = u.explain(err)
		if !waitToRepeat(ctx, attempt, err) {
			return err
		}
	}
}

func (u *s3Upload) commit(ctx context.Context, part []byte) error {
	if u.id.Load() == nil {
		if err := requireConditional(ctx, &u.putTested, u.put); err != nil {
			return err
		}
		return u.put(ctx, u.name, part)
	}
	if len(part) > 0 {
		if err := u.append(ctx, part); err != nil {
			return err
		}
	}
	_, err := u.client.CompleteMultipartUpload(ctx, u.bucket, u.prefix+u.name, *u.id.Load(), u.parts, ifAbsent())
	return u.explain(err)
}

func (u *s3Upload) abort(ctx context.Context) {
	if id := u.id.Load(); id != nil {
		_ = u.client.AbortMultipartUpload(ctx, u.bucket, u.prefix+u.name, *id)
	}
}
