package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// Paths name PEM files. CA is required and may hold several certificates; Cert and Key go together.
type Paths struct{ CA, Cert, Key string }

// Files follows the files of Paths. Any goroutine may use it; it starts none.
type Files struct {
	paths Paths
	node  string // whose certificate it must be; "": a client's

	state atomic.Pointer[reading]

	mu     sync.Mutex // held while the files are read
	readAt time.Time
}

// reading is the bundle in use, and what has become of the files since.
type reading struct {
	bundle  *Bundle
	content content // of which bundle was made
	ignored error   // why the files' present content isn't used; nil: it is
}

// content is the text of the three files.
type content struct{ ca, cert, key string }

// RereadEvery is how long a reading of the files counts.
const RereadEvery = time.Second

// Open reads the files of the named node, or of a client if node is "". It fails if they can't be read or
// parsed. A certificate that is not valid is taken, so that a new one can replace it; Bundle.Check tells.
func Open(p Paths, node string) (*Files, error) {
	f := &Files{paths: p, node: node, readAt: time.Now()}
	c, err := p.read()
	if err != nil {
		return nil, err
	}
	b, err := p.parse(c)
	if err != nil {
		return nil, err
	}
	f.state.Store(&reading{bundle: b, content: c})
	return f, nil
}

// Current returns the bundle to use now. Of concurrent callers only one waits for the files.
func (f *Files) Current() *Bundle {
	if f.mu.TryLock() {
		defer f.mu.Unlock()
		if time.Since(f.readAt) >= RereadEvery {
			f.reread()
			f.readAt = time.Now()
		}
	}
	return f.state.Load().bundle
}

// Last returns the bundle in use without looking at the files, and why their content, if it is newer,
// is not used.
func (f *Files) Last() (b *Bundle, ignored error) {
	r := f.state.Load()
	return r.bundle, r.ignored
}

// reread takes changed files unless that would make things worse. Files are copied one at a time, and
// a new certificate beside the old key or CA must not take a working node off the network.
func (f *Files) reread() {
	next := *f.state.Load()
	defer f.state.Store(&next)
	c, err := f.paths.read()
	next.ignored = err
	if err != nil || c == next.content {
		return
	}
	b, err := f.paths.parse(c)
	if err == nil && next.bundle.Check(f.node) == nil {
		err = b.Check(f.node)
	}
	next.ignored = err
	if err == nil {
		next.bundle = b
		next.content = c
	}
}

func (p Paths) read() (c content, err error) {
	if (p.Cert == "") != (p.Key == "") {
		return c, errors.New("a certificate and its key go together: name both files")
	}
	if c.ca, err = readText(p.CA); err != nil || p.Cert == "" {
		return c, err
	}
	if c.cert, err = readText(p.Cert); err == nil {
		c.key, err = readText(p.Key)
	}
	return c, err
}

// ReadFile returns the certificates of a PEM file, at least one.
func ReadFile(path string) ([]*x509.Certificate, error) {
	text, err := readText(path)
	if err != nil {
		return nil, err
	}
	all, err := parsePEM([]byte(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return all, nil
}

// maxFileBytes bounds a file: a system's whole list of CAs fits.
const maxFileBytes = 1 << 20

func readText(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }() // it was only read
	b, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if len(b) > maxFileBytes {
		return "", fmt.Errorf("%s has more than %d bytes: it is neither a certificate nor a key", path, maxFileBytes)
	}
	return string(b), err
}

func (p Paths) parse(c content) (*Bundle, error) {
	authorities, err := parsePEM([]byte(c.ca))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.CA, err)
	}
	b := &Bundle{Authorities: authorities, Pool: x509.NewCertPool()}
	for _, ca := range authorities {
		b.Pool.AddCert(ca)
	}
	if p.Cert == "" {
		return b, nil
	}
	own, err := tls.X509KeyPair([]byte(c.cert), []byte(c.key))
	if err != nil {
		return nil, fmt.Errorf("%s and %s are not a certificate and its key (%w): copy both anew", p.Cert, p.Key, err)
	}
	b.Certificate = &own
	return b, nil
}
