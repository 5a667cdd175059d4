package certs

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestNeedsRenewal_AllowsShortLivedCertificatesOfAnOutsideCA(t *testing.T) {
	const day = 24 * time.Hour
	for _, row := range []struct {
		issuer    string
		age, left time.Duration
		want      bool
	}{
		{"outside", 60 * day, 30 * day, false},
		{"outside", 70 * day, 20 * day, true},
		{"outside", day / 2, day / 2, false},
		{"outside", 336 * day, 29 * day, true},
		{"outside", 325 * day, 40 * day, false},
		{OwnAuthorityPrefix + "1", 0, 10 * day, true},
	} {
		leaf := &x509.Certificate{Issuer: pkix.Name{CommonName: row.issuer},
			NotBefore: time.Now().Add(-row.age), NotAfter: time.Now().Add(row.left)}
		b := &Bundle{Certificate: &tls.Certificate{Leaf: leaf, Certificate: [][]byte{nil}}}
		require.Equal(t, row.want, b.NeedsRenewal(), "%+v", row)
	}
}
