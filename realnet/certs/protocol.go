package certs

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
)

// Protocol selects the permitted TLS versions and cipher suites. The zero value permits TLS 1.2 and
// 1.3, and only cipher suites with forward secrecy and authenticated encryption.
type Protocol struct {
	MinVersion uint16 // 0 means TLS 1.2
	// Suites lists the cipher suites for versions below TLS 1.3. If it is nil, only suites with
	// forward secrecy and authenticated encryption are used. If MinVersion is below TLS 1.2, that
	// default also includes the CBC and RSA key exchange suites that legacy Arakoon clients need.
	Suites []uint16
}

// ParseVersion parses a value of the tls_version option, such as "1.2", and reports whether it is
// valid.
func ParseVersion(text string) (version uint16, ok bool) {
	version, ok = map[string]uint16{"1.0": tls.VersionTLS10, "1.1": tls.VersionTLS11, "1.2": tls.VersionTLS12, "1.3": tls.VersionTLS13}[text]
	return version, ok
}

// Legacy reports whether p permits versions below TLS 1.2.
func (p Protocol) Legacy() bool { return p.MinVersion != 0 && p.MinVersion < tls.VersionTLS12 }

// Modern returns a copy of p whose minimum version is at least TLS 1.2.
func (p Protocol) Modern() Protocol {
	p.MinVersion = max(p.MinVersion, tls.VersionTLS12)
	return p
}

// Config returns a tls.Config with the versions and cipher suites of p. Session resumption is
// disabled, so that every connection is verified against the current CAs and the current time.
func (p Protocol) Config() *tls.Config {
	if p.Suites == nil && p.Legacy() {
		p.Suites = matching("ALL")
	} else if p.Suites == nil {
		p.Suites = slices.Concat(matching("ECDHE+AESGCM"), matching("CHACHA20"))
	}
	return &tls.Config{MinVersion: cmp.Or(p.MinVersion, tls.VersionTLS12), CipherSuites: p.Suites,
		SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true}
}

// suites lists the cipher suites that crypto/tls supports below TLS 1.3, except RC4 and 3DES. Each
// entry has the suite's OpenSSL name and the ciphers(1) keywords that select it, in addition to
// ALL, DEFAULT and HIGH.
var suites = []struct {
	id             uint16
	name, keywords string
}{
	{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, "ECDHE-ECDSA-AES128-GCM-SHA256", ecdheECDSA + "AES AES128 AESGCM TLSv1.2"},
	{tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, "ECDHE-ECDSA-AES256-GCM-SHA384", ecdheECDSA + "AES AES256 AESGCM TLSv1.2"},
	{tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, "ECDHE-ECDSA-CHACHA20-POLY1305", ecdheECDSA + "CHACHA20 TLSv1.2"},
	{tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256, "ECDHE-ECDSA-AES128-SHA256", ecdheECDSA + "AES AES128 CBC SHA256 TLSv1.2"},
	{tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA, "ECDHE-ECDSA-AES128-SHA", ecdheECDSA + "AES AES128 CBC SHA SHA1 TLSv1 TLSv1.0"},
	{tls.TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA, "ECDHE-ECDSA-AES256-SHA", ecdheECDSA + "AES AES256 CBC SHA SHA1 TLSv1 TLSv1.0"},
	{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, "ECDHE-RSA-AES128-GCM-SHA256", ecdheRSA + "AES AES128 AESGCM TLSv1.2"},
	{tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, "ECDHE-RSA-AES256-GCM-SHA384", ecdheRSA + "AES AES256 AESGCM TLSv1.2"},
	{tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256, "ECDHE-RSA-CHACHA20-POLY1305", ecdheRSA + "CHACHA20 TLSv1.2"},
	{tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256, "ECDHE-RSA-AES128-SHA256", ecdheRSA + "AES AES128 CBC SHA256 TLSv1.2"},
	{tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA, "ECDHE-RSA-AES128-SHA", ecdheRSA + "AES AES128 CBC SHA SHA1 TLSv1 TLSv1.0"},
	{tls.TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA, "ECDHE-RSA-AES256-SHA", ecdheRSA + "AES AES256 CBC SHA SHA1 TLSv1 TLSv1.0"},
	{tls.TLS_RSA_WITH_AES_128_GCM_SHA256, "AES128-GCM-SHA256", plainRSA + "AES AES128 AESGCM TLSv1.2"},
	{tls.TLS_RSA_WITH_AES_256_GCM_SHA384, "AES256-GCM-SHA384", plainRSA + "AES AES256 AESGCM TLSv1.2"},
	{tls.TLS_RSA_WITH_AES_128_CBC_SHA256, "AES128-SHA256", plainRSA + "AES AES128 CBC SHA256 TLSv1.2"},
	{tls.TLS_RSA_WITH_AES_128_CBC_SHA, "AES128-SHA", plainRSA + "AES AES128 CBC SHA SHA1 SSLv3"},
	{tls.TLS_RSA_WITH_AES_256_CBC_SHA, "AES256-SHA", plainRSA + "AES AES256 CBC SHA SHA1 SSLv3"},
}

// OpenSSL keywords for each combination of key exchange and authentication.
const (
	ecdhe      = "ECDH ECDHE EECDH kECDHE kEECDH "
	ecdheECDSA = ecdhe + "ECDSA aECDSA "
	ecdheRSA   = ecdhe + "aRSA "
	plainRSA   = "RSA kRSA aRSA "
)

// matching returns the cipher suites that match all of the "+"-separated keywords.
func matching(keywords string) (ids []uint16) {
	for _, s := range suites {
		has := strings.Fields("ALL DEFAULT HIGH " + s.name + " " + s.keywords)
		if !slices.ContainsFunc(strings.Split(keywords, "+"), func(k string) bool { return !slices.Contains(has, k) }) {
			ids = append(ids, s.id)
		}
	}
	return ids
}

// ParseSuites parses an OpenSSL cipher list, as documented in ciphers(1). As in OpenSSL, unknown
// words are ignored, and a list that selects no suite is an error. The order of the list has no
// effect, because crypto/tls uses its own preference order.
func ParseSuites(list string) ([]uint16, error) {
	var chosen, banned []uint16
	for _, word := range strings.FieldsFunc(list, func(r rune) bool { return strings.ContainsRune(":, \t", r) }) {
		switch word[0] {
		case '!':
			banned = append(banned, matching(word[1:])...)
		case '-':
			chosen = without(chosen, matching(word[1:]))
		case '+', '@': // these directives only affect the order
		default:
			chosen = append(without(chosen, matching(word)), matching(word)...)
		}
	}
	chosen = without(chosen, banned)
	if len(chosen) == 0 {
		return nil, fmt.Errorf("the list selects none of the supported cipher suites, such as %s and %s", suites[0].name, suites[len(suites)-1].name)
	}
	return chosen, nil
}

func without(ids, others []uint16) []uint16 {
	return slices.DeleteFunc(ids, func(id uint16) bool { return slices.Contains(others, id) })
}
