package authority_test

import (
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
)

const day = 24 * time.Hour

// The tests of package certs that need certificates are in this directory. The client links that package, so
// "go mod tidy" would otherwise fetch the dependencies of package authority for every user of the client.

// issued makes a CA with a certificate of node n0.
func issued(t *testing.T) (*authority.Authority, certs.Paths) {
	ca, err := authority.Create(t.TempDir(), time.Now().Add(100*day))
	require.NoError(t, err)
	require.NoError(t, ca.Issue(authority.Subject{Name: "n0", Node: true}))
	return ca, certs.Paths{CA: ca.CAPath(), Cert: ca.CertPath("n0"), Key: ca.KeyPath("n0")}
}

func copyFile(t *testing.T, from, to string) {
	b, err := os.ReadFile(from)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(to, b, 0o600))
}

// TestFiles_ANewSetIsLoadedOnlyWhenItIsComplete copies another CA's files one at a time.
func TestFiles_ANewSetIsLoadedOnlyWhenItIsComplete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, paths := issued(t)
		next, nextPaths := issued(t)
		files, err := certs.Open(paths, "n0")
		require.NoError(t, err)
		first := files.Current()
		for _, step := range []struct {
			change  func()
			ignored string
		}{
			{func() { require.NoError(t, os.Remove(paths.Cert)) }, "no such file"},
			{func() { require.NoError(t, os.WriteFile(paths.Cert, []byte("-----BEGIN CERT"), 0o600)) }, "not a certificate and its key"},
			{func() { copyFile(t, nextPaths.Cert, paths.Cert) }, "not a certificate and its key"},
			{func() { copyFile(t, nextPaths.Key, paths.Key) }, certs.UnknownCA.String()},
		} {
			step.change()
			time.Sleep(certs.RereadEvery)
			require.Same(t, first, files.Current())
			_, ignored := files.Last()
			require.ErrorContains(t, ignored, step.ignored)
		}
		copyFile(t, nextPaths.CA, paths.CA)
		time.Sleep(certs.RereadEvery)
		require.Equal(t, next.Signer(), files.Current().Certificate.Leaf.Issuer.CommonName)
		_, ignored := files.Last()
		require.NoError(t, ignored)
	})
}

func TestFiles_AnExpiredCertificateCanBeRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, paths := issued(t)
		time.Sleep(100*day + time.Hour)
		files, err := certs.Open(paths, "n0")
		require.NoError(t, err)
		require.ErrorContains(t, files.Current().Check("n0"), certs.Expired.String())
		require.Equal(t, -1, certs.DaysLeft(files.Current().Expires()))

		_, err = ca.Renew(time.Now().Add(10*day + time.Hour))
		require.NoError(t, err)
		time.Sleep(certs.RereadEvery)
		require.NoError(t, files.Current().Check("n0"))
		require.Equal(t, 10, certs.DaysLeft(files.Current().Expires()))
	})
}

func TestBundle_ExpiresWithItsCA(t *testing.T) {
	ca, paths := issued(t)
	require.NoError(t, ca.IssueUntil(authority.Subject{Name: "n0", Node: true}, time.Now().Add(500*day)))
	files, err := certs.Open(paths, "n0")
	require.NoError(t, err)
	require.Equal(t, ca.End(), files.Current().Expires())
}

func TestBundle_ChecksNameAndKind(t *testing.T) {
	ca, paths := issued(t)
	reason := func() certs.Reason {
		files, err := certs.Open(paths, "n1")
		require.NoError(t, err)
		e, _ := errors.AsType[*certs.Error](files.Current().Check("n1"))
		return e.Reason
	}
	require.Equal(t, certs.WrongName, reason())
	require.NoError(t, ca.Issue(authority.Subject{Name: "n1"}))
	paths.Cert, paths.Key = ca.CertPath("n1"), ca.KeyPath("n1")
	require.Equal(t, certs.NotANode, reason())
}

func TestOpen_RefusesInvalidCertificates(t *testing.T) {
	_, good := issued(t)
	for _, paths := range []certs.Paths{{CA: good.Key}, {CA: "/dev/zero"}, {CA: good.CA, Cert: good.Cert}, {CA: good.CA, Cert: good.Key, Key: good.Key}} {
		_, err := certs.Open(paths, "")
		require.Error(t, err, "%+v", paths)
		key, _ := os.ReadFile(good.Key)
		require.NotContains(t, err.Error(), string(key[30:60]), "an error quotes the key")
	}
}
