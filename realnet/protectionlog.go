package realnet

import (
	"log/slog"
	"reflect"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/certs"
)

// protectionLog writes a line whenever something changes about a node's protection. A warning about the
// end of a certificate changes every day.
type protectionLog struct {
	log         *slog.Logger
	certificate certificateState
	open        bool // the line about a cluster without users was the last one about users
}

// watchProtection follows the certificate's files and the users until the node has stopped. It has a
// goroutine of its own because a file may hang.
func (s *Server) watchProtection() {
	p, l := s.protection, protectionLog{log: s.cfg.Log.With("node", s.cfg.Name)}
	if text := p.unencrypted(); text != "" {
		l.log.Warn(text)
	}
	tick := time.NewTicker(certs.RereadEvery / 4)
	defer tick.Stop()
	for {
		if p.files != nil {
			p.inspectFiles()
			l.noteCertificate(p.certificate.Load())
		}
		if st := s.Status(); st.Master != "" && st.Applied >= st.HeardCommit { // else the users may be yet to come
			l.noteUsers(s.Policy().Open(), p.withoutUsers())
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

func (l *protectionLog) noteUsers(open bool, warning string) {
	switch {
	case open && !l.open:
		l.log.Warn(warning)
	case !open && l.open:
		l.log.Info("the cluster has users now: each may do what its roles say")
	}
	l.open = open
}
