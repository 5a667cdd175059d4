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
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/core/remedy"
)

// Paths holds the paths of the PEM files used for TLS. CA may contain several certificates, and is
// optional only for a server that trusts no client certificate. Cert and Key must be both set or both empty.
type Paths struct{ CA, Cert, Key string }

// Files provides the certificates in a set of PEM files and reloads them when the files change. It
// is safe for concurrent use, and starts no goroutines.
type Files struct {
	paths Paths
	node  string // node that the certificate must belong to, or "" for a client

	state atomic.Pointer[fileState]

	mu     sync.Mutex // held while the files are being read
	readAt time.Time
}

// fileState holds the bundle in use and the outcome of the most recent reload.
type fileState struct {
	bundle  *Bundle
	content content // file contents from which bundle was parsed
	ignored error   // reason why the current files were rejected, or nil
}

// content holds the contents of the CA, certificate and key files.
type content struct{ ca, cert, key string }

// RereadEvery is the minimum interval between two reloads of the certificate files.
const RereadEvery = time.Second

// Open loads the certificate files of the named node, or of a client if node is empty. It returns
// an error if the files cannot be read or parsed.
//
// An invalid certificate, such as an expired one, is accepted so that it can be replaced while the
// process runs. Use Bundle.Check to validate it.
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
	f.state.Store(&fileState{bundle: b, content: c})
	return f, nil
}

// Current returns the bundle to use, first reloading the files if RereadEvery has elapsed. While
// one caller reloads them, concurrent callers get the previous bundle without blocking.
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

// Last returns the bundle in use without accessing the files. If the most recent reload was
// rejected, ignored is the reason.
func (f *Files) Last() (b *Bundle, ignored error) {
	r := f.state.Load()
	return r.bundle, r.ignored
}

// reread loads the files if they have changed, but never replaces a valid certificate with an
// invalid one. Operators copy the files one at a time, and a new certificate combined with the old
// key or CA must not disconnect a working node.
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

// CheckKeyMode returns an error if the permissions of the private key let other users read it. Read
// access for the group is accepted if another user owns the file, because this process then depends
// on it. That is how Kubernetes mounts a Secret.
func (p Paths) CheckKeyMode() error {
	info, err := os.Stat(p.Key)
	if err != nil {
		return nil // loading the key reports this error
	}
	forbidden := os.FileMode(0o004)
	if owner, ok := info.Sys().(*syscall.Stat_t); ok && (int(owner.Uid) == os.Geteuid() || os.Geteuid() == 0) {
		forbidden |= 0o040
	}
	if mode := info.Mode().Perm(); mode&forbidden != 0 {
		return remedy.Wrap(fmt.Errorf("other users can read the private key %s (mode %04o)", p.Key, mode),
			remedy.Do("%s, and replace the CA if the key may have been copied", remedy.Command("chmod 600 %s", p.Key)))
	}
	return nil
}

func (p Paths) read() (c content, err error) {
	if (p.Cert == "") != (p.Key == "") {
		return c, errors.New("a certificate and its key are required together: specify both files")
	}
	if p.CA != "" || p.Cert == "" {
		c.ca, err = readText(p.CA)
	}
	if err != nil || p.Cert == "" {
		return c, err
	}
	c.cert, err = readText(p.Cert)
	if err == nil {
		c.key, err = readText(p.Key)
	}
	return c, err
}

// ReadFile returns the certificates in a PEM file. It returns an error if the file contains none.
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

// maxFileBytes is the maximum size of a PEM file. It is large enough for an operating system's
// complete CA bundle.
const maxFileBytes = 1 << 20

func readText(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }()
	b, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if len(b) > maxFileBytes {
		return "", fmt.Errorf("%s has more than %d bytes, which is too large for a certificate or key", path, maxFileBytes)
	}
	return string(b), err
}

// Parse returns the certificates in the contents of PEM files. The paths are used only in errors.
func Parse(p Paths, ca, cert, key []byte) (*Bundle, error) {
	return p.parse(content{ca: string(ca), cert: string(cert), key: string(key)})
}

func (p Paths) parse(c content) (*Bundle, error) {
	authorities, err := parsePEM([]byte(c.ca))
	if err != nil && (p.CA != "" || p.Cert == "") {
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
		return nil, fmt.Errorf("%s and %s are not a certificate and its key (%w): copy both files again", p.Cert, p.Key, err)
	}
	b.Certificate = &own
	return b, nil
}
