package server

import (
	"context"
	"log/slog"
	"reflect"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
)

// protectionLog logs changes to a node's certificate and access control. A warning about an
// expiring certificate is repeated daily, because its text includes the number of days left.
type protectionLog struct {
	log         *slog.Logger
	etcdFlags   bool
	certificate certificateState
	open        bool // true if the cluster was last logged as having no access control
	exposed     bool // true if the node was last logged as accepting passwords without TLS
}

// watchProtection monitors the certificate files and the cluster's users until the node stops. It
// runs on its own goroutine because reading a file may block indefinitely.
func (s *Server) watchProtection() {
	p := s.protection
	l := protectionLog{log: s.cfg.Log.With("node", s.cfg.Name), etcdFlags: s.cfg.EtcdFlags}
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
			s.reportRevokedKey()
		}
		// Wait until the node has caught up, because unapplied entries may create users.
		if st := s.Status(); st.Master != "" && st.Applied >= st.HighestKnownCommit {
			l.noteUsers(s.Policy().Open() && !s.awaitsInitialAdmin(), p.whileOpen(s.Policy()))
			l.notePasswords(p.exposesPasswords(s.Policy()))
		}
		select {
		case <-tick.C:
		case <-s.done:
			return
		}
	}
}

// reportRevokedKey records in the log one of the revoked keys that only this node may know. It waits for the outcome,
// and the next call repeats a proposal that has failed.
func (s *Server) reportRevokedKey() {
	policy := s.Policy()
	for _, used := range s.protection.usedCertificates() {
		if time.Now().After(used.Expires) || !policy.LacksRevokedKey(used.Name, used.Certificate) {
			continue
		}
		call := command.AuthCall{Op: command.RevokeKey, User: used.Name, Hash: []byte(used.Key)}
		if _, err := policy.Apply(command.Anonymous, call); err != nil {
			continue // the policy is full
		}
		_ = s.Await(context.Background(), func(done func(error)) {
			request := replica.Request{Update: command.Encode(call), NeedsVersion: command.AuthCallSince}
			request.Tag = func(r replica.Response) { done(r.Err) }
			if err := s.host.Do(func(r *replica.Replica, _ core.Time) { r.Forward(request) }); err != nil {
				done(err)
			}
		})
		return
	}
}

func (l *protectionLog) noteCertificate(st *certificateState) {
	was := l.certificate
	was.DaysLeft = st.DaysLeft
	if !reflect.DeepEqual(was.Certificate, st.Certificate) {
		l.log.Info("certificate in use", "days_left", st.DaysLeft, "expires", st.Expires.Format(time.DateOnly), "issuer", st.Issuer, "trusted", st.Trusts)
	}
	for _, problem := range st.problems {
		if !slices.ContainsFunc(was.problems, func(old error) bool { return old.Error() == problem.Error() }) {
			l.log.Warn(remedy.Adapt(problem, l.etcdFlags).Error())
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
