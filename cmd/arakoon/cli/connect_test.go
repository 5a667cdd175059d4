package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

func TestConnect_AnAddressIsEnough(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.writeConfig(fileOf("", 0, 1, 2), 0)
	m.ok("m20", "true")
	m.ok("m10", "arakoon tls init; cp /etc/arakoon-tls/ca.crt /etc/arakoon-tls/admin.* ../m20")
	m.bootstrap(m.ok("m10", `sed "s,$PWD/,../m10/," /etc/arakoon.ini`), 0, 1, 2)
	m.await("m10", "arakoon user add admin")
	m.await("m10", "arakoon status arakoon_0 arakoon_1 arakoon_2")
	m.replay("Connect with an address")
	m.replay("Check the cluster ID")

	m.await("m10", "arakoon cluster master | grep -v arakoon_1 || arakoon cluster master --move arakoon_0") // the endpoint is now a follower
	for _, c := range shortCases(2, []struct{ line, output string }{
		{"who-master", "arakoon_"},
		{"get colour --endpoints arakoon_1=192.168.1.11:4000", "green"},
		{"get colour --endpoints 192.168.1.13:4000,192.168.1.12:4000", "green"},
		{"status || test $? = 10", "arakoon_2"},
		{"ping", "arakoon_2"},
		{"node status arakoon_2", "arakoon_2"},
		{"status -o ini", "cluster_id = ricky"},
		{"user ls", "admin on all keys"},
		{"backup create full.backup", "full.backup"},
	}...) {
		require.Contains(t, m.awaitOutput("m20", "arakoon "+c.line, ""), c.output, c.line)
	}
	require.Contains(t, m.exits(term.ExitUsage, "m20", "arakoon status --cluster lucy"), `belongs to cluster "ricky", not to "lucy"`)
	m.expires(term.ExitUnavailable, "m20", "arakoon status --endpoints 192.168.1.13:4000", "no node responded")

	if !testing.Short() {
		m.start("m20", "arakoon watch colour > seen")
		m.await("m20", "grep green seen")
		m.powerOff("m11")
		m.await("m10", "arakoon set colour blue")
		m.await("m20", "grep blue seen")
	}
}
