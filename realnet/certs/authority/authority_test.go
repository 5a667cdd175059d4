package authority

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/certs"
)

var inAYear = time.Now().Add(365 * 24 * time.Hour)

func withNode(t *testing.T) *Authority {
	a, err := Create(t.TempDir(), time.Now().Add(time.Hour))
	require.NoError(t, err)
	require.NoError(t, a.Issue(Subject{Name: "n0", Node: true, Hosts: []string{"10.0.0.1", "db.example", "0.0.0.0", ""}}))
	return a
}

// bundleOf returns the certificates of node n0 after it has received the files of the directory.
func bundleOf(t *testing.T, a *Authority) *certs.Bundle {
	files, err := certs.Open(certs.Paths{CA: a.CAPath(), Cert: a.CertPath("n0"), Key: a.KeyPath("n0")}, "n0")
	require.NoError(t, err)
	return files.Current()
}

// accepts reports whether a node with one state of the files lets in a node with another.
func accepts(listener, caller *certs.Bundle) bool {
	mixed := *listener
	mixed.Certificate = caller.Certificate
	return mixed.Check("n0") == nil
}

func TestFilesOfAForeignCAAreNotRewritten(t *testing.T) {
	a := withNode(t)
	a.signer.RawSubject = nil
	a.signer.Subject.CommonName = "etcd-ca"
	require.NoError(t, a.extend(inAYear))
	a, err := Open(a.dir)
	require.NoError(t, err)

	_, err = a.Renew(time.Now().Add(time.Hour))
	require.ErrorContains(t, err, "not created by Arakoon")
	_, err = AddCA(a.dir, inAYear)
	require.ErrorContains(t, err, "not created by Arakoon")
	a, err = Open(a.dir)
	require.NoError(t, err)
	require.WithinDuration(t, inAYear, a.End(), time.Second)
	require.NoError(t, a.Issue(Subject{Name: "alice"}))

	require.NoError(t, os.Remove(a.KeyPath(caName)))
	_, err = AddCA(a.dir, inAYear)
	require.NoError(t, err)
}

// Machines get their files one after the other, so each step must work with the one before, both ways.
func TestEachStepOfARollWorksWithTheOneBefore(t *testing.T) {
	a := withNode(t)
	first := bundleOf(t, a)
	before := first
	renew := func() error { _, err := a.Renew(inAYear); return err }
	replace := func() error { _, err := AddCA(a.dir, inAYear); return err }
	for i, step := range []func() error{renew, replace, renew, func() error { return a.DropCA() }} {
		require.NoError(t, step())
		after := bundleOf(t, a)
		require.True(t, accepts(before, after) && accepts(after, before), "step %d", i)
		before = after
		var err error
		a, err = Open(a.dir)
		require.NoError(t, err)
	}
	require.False(t, accepts(before, first), "the old CA is still trusted")
	require.NotEqual(t, first.Certificate.Leaf.RawSubjectPublicKeyInfo, before.Certificate.Leaf.RawSubjectPublicKeyInfo, "a stolen key is still good")
	require.WithinDuration(t, inAYear, before.Expires(), time.Second)
	for _, host := range []string{"n0", "10.0.0.1", "db.example", "localhost"} {
		require.NoError(t, before.Certificate.Leaf.VerifyHostname(host))
	}
}

func TestStepsOutOfOrderAreRefused(t *testing.T) {
	a := withNode(t)
	_, err := Create(a.dir, inAYear)
	require.ErrorIs(t, err, fs.ErrExist)
	require.ErrorContains(t, a.DropCA(), "only one CA")
	require.NoError(t, os.Remove(a.KeyPath(caName)))
	a, err = AddCA(a.dir, inAYear)
	require.NoError(t, err, "a CA whose key is lost can be replaced")
	_, err = AddCA(a.dir, inAYear)
	require.ErrorContains(t, err, "already has two CAs")
	require.ErrorContains(t, a.DropCA(), "n0.crt is still signed by the old CA")
	for _, name := range []string{"ca", "../x", "", ".hidden", "a b"} {
		require.ErrorContains(t, a.Issue(Subject{Name: name}), "is not a valid certificate name")
	}
}

func TestRenewSignsNothingForeign(t *testing.T) {
	a, other := withNode(t), withNode(t)
	require.NoError(t, os.Rename(other.CertPath("n0"), a.CertPath("foreign")))
	renewed, err := a.Renew(inAYear)
	require.NoError(t, err)
	require.Len(t, renewed, 1)
}

func TestKeysAreForTheirOwnerOnly(t *testing.T) {
	a := withNode(t)
	mode := func(name string) fs.FileMode {
		info, err := os.Stat(filepath.Join(a.dir, name))
		require.NoError(t, err)
		return info.Mode().Perm()
	}
	require.EqualValues(t, []fs.FileMode{0o600, 0o600, 0o644}, []fs.FileMode{mode("ca.key"), mode("n0.key"), mode("n0.crt")})
	require.NoError(t, os.Chmod(a.KeyPath("n0"), 0o640))
	require.NoError(t, a.Issue(Subject{Name: "n0"}))
	require.EqualValues(t, 0o600, mode("n0.key"), "a new key must not inherit the permissions of the old one")
}
