package server

import (
	"log/slog"
	"reflect"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/certs"
)

// protectionLog logs changes to a node's certificate and access control. A warning about an
// expiring certificate is repeated daily, because its text includes the number of days left.
type protectionLog struct {
	log         *slog.Logger
	certificate certificateState
	open        bool // true if the cluster was last logged as having no users
	exposed     bool // true if the node was last logged as accepting passwords without TLS
}

// watchProtection monitors the certificate files and the cluster's users until the node stops. It
// runs on its own goroutine because reading a file may block indefinitely.
func (s *Server) watchProtection() {
	p := s.protection
	l := protectionLog{log: s.cfg.Log.With("node", s.cfg.Name)}
	if text := p.unencrypted(); text != "" {
		l.log.Warn(text)
	}
	if p.hasExposedURL() {
		l.log.Warn(warnPlaintextURL)
	}
	tick := time.NewTicker(certs.RereadEvery / 4)
	defer tick.Stop()
	for {
		if p.service != nil {
			p.inspectFiles()
			l.noteCertificate(p.certificate.Load())
		}
		// Wait until the node has caught up, because unapplied entries may create users.
		if st := s.Status(); st.Master != "" && st.Applied >= st.HighestKnownCommit {
			l.noteUsers(s.Policy().Open() && s.cfg.InitialAdmin == "", p.withoutUsers())
			l.notePasswords(p.exposesPasswords(s.Policy()))
		}
		select {
		case <-tick.C:
		case <-s.done:
			return
		}
	}
}

func (l *protectionLog) noteCertificate(st *certificateState) {
	was := l.certificate
	was.DaysLeft = st.DaysLeft
	if !reflect.DeepEqual(was.Certificate, st.Certificate) {
		l.log.Info("certificate in use", "days_left", st.DaysLeft, "expires", st.Expires.Format(time.DateOnly), "issuer", st.Issuer, "trusted", st.Trusts)
	}
	for _, text := range st.problems {
		if !slices.Contains(was.problems, text) {
			l.log.Warn(text)
		}
	}
	l.certificate = *st
}

func (l *protectionLog) notePasswords(exposed bool) {
	if exposed && !l.exposed {
		l.log.Warn(warnPlaintextPasswords)
	}
	l.exposed = exposed
}

func (l *protectionLog) noteUsers(open bool, warning string) {
	switch {
	case open && !l.open:
		l.log.Warn(warning)
	case !open && l.open:
		l.log.Info("the cluster has users now: role-based access control is in effect")
	}
	l.open = open
}
