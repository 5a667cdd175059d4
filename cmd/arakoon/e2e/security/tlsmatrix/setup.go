package tlsmatrix

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
)

// The node that is called, and the one that calls its messaging port.
const (
	called  = "arakoon_0"
	calling = "arakoon_1"
)

// setup is the files and processes of one cell.
type setup struct {
	cell
	c          *localcluster.Cluster // its file is the called node's
	binary     string
	callerFile string
}

// prepare locks a cluster as "arakoon tls init" does, and then gives each side its mode and its flaw.
func prepare(l *harness.Lab, c cell) (s *setup, err error) {
	s = &setup{cell: c, binary: l.Binary}
	layout, caller := localcluster.Options{Nodes: 1, TLS: true}, authority.Subject{Name: tlssetup.FirstUser}
	if c.port == messagingPort {
		layout.Nodes, caller = 2, authority.Subject{Name: calling, Node: true}
	}
	if s.c, err = l.Open(filepath.Join("matrix", c.name()), layout); err != nil {
		return nil, err
	}
	return s, errors.Join(s.spoil(authority.Subject{Name: called, Node: true}, c.node), s.spoil(caller, c.caller), s.writeFiles(caller.Name))
}

// spoil replaces a certificate by one with a flaw.
func (s *setup) spoil(holder authority.Subject, f flaw) error {
	ca, err := s.c.Authority()
	if err != nil {
		return err
	}
	signer, made, end := ca, holder, ca.End()
	switch f {
	case expired:
		end = time.Now().Add(-time.Hour)
	case wrongCA:
		signer, err = authority.Create(filepath.Join(s.c.Dir(), "other-ca"), end)
	case wrongName:
		made.Name = "other"
	case ofUser:
		made.Node = false
	case noCertificate, clearText, speaksTLS: // they are in the configuration
	}
	if err != nil {
		return err
	}
	return errors.Join(signer.IssueUntil(made, end),
		os.Rename(signer.CertPath(made.Name), ca.CertPath(holder.Name)), os.Rename(signer.KeyPath(made.Name), ca.KeyPath(holder.Name)))
}

// writeFiles makes the configurations of both sides.
func (s *setup) writeFiles(caller string) error {
	var callers string
	err := s.c.Edit(func(locked string) string {
		callers = s.callerText(locked, caller)
		return s.nodeText(locked)
	})
	s.callerFile = filepath.Join(s.c.Dir(), "caller.ini")
	return errors.Join(err, os.WriteFile(s.callerFile, []byte(callers), 0o644))
}

func (s *setup) nodeText(locked string) string {
	switch s.mode {
	case none:
		return without(locked, "tls_.*")
	case server:
		return without(locked, "tls_service_validate_peer.*")
	default:
		return strings.Replace(locked, "[global]\n", "[global]\ntls_admin_validate_peer = true\n", 1)
	}
}

func (s *setup) callerText(locked, caller string) string {
	switch s.caller {
	case speaksTLS:
		return locked
	case clearText:
		return without(locked, "tls_.*")
	case noCertificate:
		return without(s.nodeText(locked), `tls_.*/`+caller+`\.(crt|key)`)
	default:
		return s.nodeText(locked)
	}
}

// without takes the lines out that match.
func without(text, line string) string {
	return regexp.MustCompile(`(?m)^`+line+`\n`).ReplaceAllString(text, "")
}
