package etcdflags

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"path/filepath"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// selfSigned describes the certificate for --auto-tls or --peer-auto-tls.
type selfSigned struct {
	paths certs.Paths
	hosts []string
	years int
}

// create writes the certificate and its key, unless they exist and do not expire soon. The paths are those of
// etcd, so clients that trust etcd's certificate keep working.
func (c *selfSigned) create() error {
	if files, err := certs.Open(c.paths, ""); err == nil && certs.DaysLeft(files.Current().Expires()) > certs.WarnDays {
		return nil
	}
	template := &x509.Certificate{
		Subject: pkix.Name{Organization: []string{"Arakoon"}}, BasicConstraintsValid: true, IsCA: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(c.years, 0, 0),
		KeyUsage:    x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, host := range c.hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	certDER, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err == nil {
		err = safepath.MkdirAll(filepath.Dir(c.paths.Key), 0o700)
	}
	if err == nil {
		err = safepath.WriteFile(c.paths.Key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}), 0o600)
	}
	if err != nil {
		return err
	}
	return safepath.WriteFile(c.paths.Cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER}), 0o644)
}
