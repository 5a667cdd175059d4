package authority

import (
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"fmt"

	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

func writeCertificates(path string, all ...*x509.Certificate) error {
	return safepath.UpdateFile(path, EncodeCertificates(all...))
}

// EncodeCertificates returns certificates in PEM format.
func EncodeCertificates(all ...*x509.Certificate) (text []byte) {
	for _, c := range all {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return text
}

// writeKey writes a private key that only its owner can read, regardless of the permissions of the
// key that it replaces.
func writeKey(path string, key crypto.Signer) error {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	return safepath.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), 0o600)
}

func readKey(path string) (crypto.Signer, error) {
	text, err := safepath.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if block, _ := pem.Decode(text); block != nil {
		key, err := parseKey(block)
		if signer, ok := key.(crypto.Signer); ok && err == nil {
			return signer, nil
		}
	}
	return nil, fmt.Errorf("%s contains no private key in PEM format (PKCS #8, PKCS #1 or SEC 1)", path)
}

// parseKey also accepts the older formats in which kubeadm writes the key of a CA.
func parseKey(block *pem.Block) (any, error) {
	switch block.Type {
	case "RSA PRIVATE KEY":
		return x509.ParsePKCS1PrivateKey(block.Bytes)
	case "EC PRIVATE KEY":
		return x509.ParseECPrivateKey(block.Bytes)
	default:
		return x509.ParsePKCS8PrivateKey(block.Bytes)
	}
}
