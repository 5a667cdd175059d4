package connect

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/certs"
)

func TestTheVariablesOfEtcdctlApplyOnlyAsALastResort(t *testing.T) {
	for name, value := range map[string]string{
		"ENDPOINTS": "a:1", "CACERT": "ca", "CERT": "cert", "KEY": "key", "USER": "root", "PASSWORD": "pw",
	} {
		t.Setenv("ETCDCTL_"+name, value)
	}
	a := &term.App{}
	require.True(t, useEtcdctlEndpoints(a))
	assert.Equal(t, term.Flags{Endpoints: []string{"https://a:1"}, TLS: certs.Paths{CA: "ca", Cert: "cert", Key: "key"}, User: "root:pw"},
		a.Flags)

	a = &term.App{Flags: term.Flags{TLS: certs.Paths{Cert: "own.crt"}, User: "me"}}
	require.True(t, useEtcdctlEndpoints(a))
	assert.Equal(t, certs.Paths{CA: "ca", Cert: "own.crt"}, a.Flags.TLS)
	assert.Equal(t, "me", a.Flags.User)

	own := term.Flags{Endpoints: []string{"b:1"}}
	a = &term.App{Flags: own}
	_, err := FindCluster(a)
	require.NoError(t, err)
	assert.Equal(t, own, a.Flags, "the password must not be sent to another cluster")

	t.Setenv("ETCDCTL_ENDPOINTS", "http://a:1")
	a = &term.App{}
	require.True(t, useEtcdctlEndpoints(a))
	assert.Zero(t, a.Flags.TLS)
}
