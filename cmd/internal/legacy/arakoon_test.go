package legacy

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Every option of the OCaml Arakoon is either implemented or rejected with a reason.
func TestArakoonOptionsAreComplete(t *testing.T) {
	seen := map[string]bool{}
	for _, o := range Options {
		require.False(t, seen[o.Name], o.Name)
		seen[o.Name] = true
		require.True(t, (o.Help == "") == o.Unsupported, o.Name)
		if o.action || o.Unsupported {
			continue
		}
		args := make([]string, len(o.args))
		for i := range args {
			args[i] = map[argKind]string{argInt: "1", argString: "1.2"}[o.args[i]]
		}
		_, err := Parse(append([]string{o.Name}, args...))
		require.NoError(t, err, "modifier %s has a meaning", o.Name)
	}
	require.Len(t, Options, 80+3, "Arakoon has 80, and -help; --bootstrap-without and --allow-stale are ours")
}

func TestParseArakoonGoesFromLeftToRight(t *testing.T) {
	call, err := Parse(strings.Fields(
		"-config a --set k v -config b --get x -max_results 7 -left l -right r -value v -start"))
	require.NoError(t, err)
	require.Equal(t, &Invocation{action: "--get", args: []string{"x"}, config: "b",
		left: client.Including("l"), right: client.Excluding("r"), maxResults: 7, value: client.Some([]byte("v"))}, call)

	call, err = Parse(nil)
	require.NoError(t, err)
	require.Equal(t, &Invocation{config: "cfg/arakoon.ini", left: client.Open(), right: client.Open(),
		maxResults: 100}, call)

	// An argument may look like an option.
	call, err = Parse([]string{"--set", "--get", "-config"})
	require.NoError(t, err)
	require.Equal(t, []string{"--get", "-config"}, call.args)
}

func TestParseArakoonTurnsTLSOn(t *testing.T) {
	call, err := Parse(strings.Fields("--ping ricky 127.0.0.1 4000 -tls-ca-cert ca -tls-cert c -tls-key k"))
	require.NoError(t, err)
	cfg, _, err := call.cluster()
	require.NoError(t, err)
	require.Equal(t, config.TLS{CA: "ca", Cert: "c", Key: "k", Service: true, AnyNode: true}, cfg.TLS)
}

func TestArakoonFormIsDetectedByTheFirstArgument(t *testing.T) {
	for _, args := range []string{"--node n", "-config f --get k", "-start", "--version", "-help", "--dump-tlog f"} {
		require.True(t, IsCommandLine(strings.Fields(args)), args)
	}
	for _, args := range []string{"", "get k", "--config f get k", "--help", "-h", "server --node n", "--frob"} {
		require.False(t, IsCommandLine(strings.Fields(args)), args)
	}
}
