package clusterinfo

import (
	"errors"
	"time"

	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
)

// Types used for access control.
type (
	// User holds the name of a user and the roles granted to that user.
	User = command.User
	// Grant is a role on all keys that start with a prefix. An empty prefix matches every key.
	Grant = command.Grant
	// LeaseOwner holds the name of a user and the number of etcd leases that the user owns.
	LeaseOwner = command.LeaseOwner
)

// The roles that can be granted. Each role includes the permissions of the roles listed before it.
const (
	RoleRead  = command.RoleRead
	RoleWrite = command.RoleWrite
	RoleAdmin = command.RoleAdmin
)

// Protection describes the TLS and access control settings of a node.
type Protection struct {
	Certificate *Certificate `json:"certificate"` // nil if the node has no certificate
	HasUsers    bool         `json:"has_users"`   // whether role-based access control is enabled
	// Open, Plaintext and Warnings contain messages for operators. Open describes the
	// unauthenticated access that the configuration permits. Plaintext lists the ports that are
	// being used without encryption while tls_optional is set. Warnings describes problems with
	// certificates.
	Open      []string `json:"open"`
	Plaintext []string `json:"clear_text"`
	Warnings  []string `json:"warnings"`
	// Refusals holds the subset of Warnings that describe a cause of failing TLS handshakes.
	Refusals []string `json:"refusals,omitempty"`
	// Steps holds the next steps of the Warnings.
	Steps remedy.Steps `json:"steps,omitempty"`
	// UsedCertificates holds short hashes of the certificates with which clients have connected since the
	// node started. It may contain duplicates, and contains no names because callers without a role can read it.
	UsedCertificates []string `json:"used_certificates,omitempty"`
}

// Certificate describes the TLS certificate of a node.
type Certificate struct {
	// Expires is the expiry time of the certificate or of its CA, whichever is earlier.
	Expires  time.Time `json:"expires"`
	DaysLeft int       `json:"days_left"` // whole days until expiry, negative after it
	Issuer   string    `json:"issuer"`
	Trusts   []string  `json:"trusts"` // names of the CAs that the node trusts
}

// Warn adds a warning, with the step for a node with or without etcd's flags. Only servers call it.
func (p *Protection) Warn(problem error, etcdFlags bool) {
	text := p.Steps.Add(remedy.Split(problem), etcdFlags)
	p.Warnings = append(p.Warnings, text)
	if errors.As(problem, new(*certs.Error)) {
		p.Refusals = append(p.Refusals, text)
	}
}
