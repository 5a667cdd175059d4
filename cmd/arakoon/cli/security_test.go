package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

func TestSecurity_ANewClusterARollAndAReader(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.writeConfig(fileOf("", 0, 1, 2), 0)
	for n := range 3 {
		m.ok(machineOf(n), "mkdir /var/lib/arakoon")
	}
	m.replay("Enable TLS on a new cluster")
	if !testing.Short() {
		testRollOfCertificates(t, m)
	}

	m.replay("Grant read access")
	for _, line := range shortCases(2, "master move arakoon_1", "member remove arakoon_2", "node backup arakoon_0 copy",
		"backup create copy", "drop-master", "user add eve") {
		require.Contains(t, m.exits(term.ExitDenied, "m10", "arakoon --tls-cert /etc/arakoon-tls/alice.crt "+line),
			"alice lacks the role")
	}
	// This machine has the node's certificate, which belongs to no user.
	m.await("m11", "arakoon status")
	m.await("m11", "arakoon node health arakoon_1")
	m.exits(term.ExitDenied, "m11", "arakoon get colour")
	if !testing.Short() {
		testMetricsAndRestartsWithTLS(t, m)
	}
}

func testMetricsAndRestartsWithTLS(t *testing.T, m *machines) {
	m.replay("Authenticate Prometheus")
	requireShippedMetrics(t, m.ok("m10", "cat metrics; "+scrapeOthers))
	m.restart("m12")
	m.await("m12", "arakoon node health arakoon_2")
	// A node that cannot open its log queries its peers with its own certificate.
	m.stopService("m12")
	m.ok("m12", unusableLogs["unreadable ID"])
	m.startService("m12")
	m.await("m12", "arakoon node health arakoon_2")
	m.survives("m11")
}

func testRollOfCertificates(t *testing.T, m *machines) {
	m.ok("m10", "mkdir old; cp /etc/arakoon-tls/* old")
	m.ok("m10", "arakoon tls renew --days 365; mkdir earlier; cp /etc/arakoon-tls/admin.* earlier")
	m.ok("m10", "arakoon tls renew --days 400")
	m.awaitOutput("m10", "arakoon status --tls-cert earlier/admin.crt", "your own certificate expires first: 36")
	// Without bundles, the files that each command names are sufficient.
	for _, step := range []struct{ command, files string }{
		{"renew", "ca.crt arakoon_$n.crt"}, {"ca add", "ca.crt"}, {"renew", "arakoon_$n.*"}, {"ca drop", "ca.crt"},
	} {
		m.ok("m10", "arakoon tls "+step.command)
		m.ok("m10", "cd arakoon-tls; for n in 1 2; do cp "+step.files+" ../../m1$n/arakoon-tls; done")
	}
	m.ok("m10", "arakoon tls ca finish")
	m.await("m10", "arakoon get colour --tls-cert old/admin.crt 2>&1 | grep -q 'no connection'")
	require.Contains(t, m.exits(term.ExitDenied, "m10", "arakoon get colour --tls-cert old/admin.crt"),
		"does not trust the CA of the local certificate")

	m.ok("m10", "cp -r /etc/arakoon-tls kept; sed 's,/arakoon-tls,/kept,' /etc/arakoon.ini > kept.ini")
	m.ok("m10", "arakoon tls ca add --config kept.ini")
	require.Contains(t, m.exits(term.ExitFailure, "m10", "arakoon tls issue admin --force --config kept.ini"),
		"arakoon_1 does not trust the new CA yet")
}

func TestSecurity_BundlesRenewCertificatesAndReplaceTheCA(t *testing.T) {
	m := setUpCluster(t)
	m.exports["m20"] = "unset ARAKOON_CONFIG; "
	m.replay("Give a user access")
	m.replay("Renew certificates")
	for n := range 3 {
		require.Len(t, m.glob(machineOf(n), "arakoon-tls/*.crt.old"), 2)
		require.Empty(t, m.glob(machineOf(n), "arakoon-tls/*.key.old"))
	}
	m.await("m20", "arakoon get app/colour")
	require.NotContains(t, m.ok("m9", "arakoon tls show"), "warning")
	if !testing.Short() {
		testReplacementOfTheCA(t, m)
	}
}

// testReplacementOfTheCA follows the steps of "Replace the CA", but forgets the user alice.
func testReplacementOfTheCA(t *testing.T, m *machines) {
	updateNodes := func() { m.replayCommands(transcript(t, "Renew certificates")[1:3]) }
	updateUser := func(machine, name string) {
		m.ok(machine, "arakoon install --update ../m9/arakoon-bundles/"+name+".bundle")
		m.await(machine, "arakoon get app/colour")
	}
	m.replay("Step 4: Add a user")
	updateUser("m21", "alice")

	m.ok("m9", "arakoon tls ca add")
	updateNodes()
	m.ok("m9", "arakoon tls renew")
	updateUser("m20", "bob")
	require.Regexp(t, `^warning: .*"alice".*\n$`, m.ok("m9", "arakoon tls show > /dev/null"))
	updateNodes()
	m.ok("m9", "arakoon tls ca drop")
	updateNodes()
	m.ok("m9", "arakoon tls ca finish")

	m.await("m20", "arakoon get app/colour")
	require.Contains(t, m.exits(term.ExitDenied, "m21", "arakoon get app/colour"), "install NAME.bundle --update")
	updateUser("m21", "alice")
}

func TestSecurity_ARunningCluster(t *testing.T) {
	m := threeMachines(t, fileOf("", 0, 1, 2))
	m.ok("m10", "cp /etc/arakoon.ini clear.ini")
	m.awaitOutput("m10", "arakoon status", "\nTLS is disabled: anyone with network access")
	m.await("m10", `grep -q '"TLS is disabled: anyone with network access' /var/lib/arakoon/arakoon_0.log`)
	m.replay("Enable TLS on a running cluster")
	for _, line := range shortCases(1, "get colour", "status", "node health arakoon_0", "node checkpoint arakoon_0") {
		require.Contains(t, m.exits(term.ExitDenied, "m10", "arakoon --config clear.ini "+line), "the remote side uses TLS")
	}
	m.survives("m12")
}

func TestSecurity_TheLastAdminWithATokenCannotLockItselfOut(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.bootstrap(fileOf("", 0), 0)
	const arakoon = "arakoon --token-file token "
	m.await("m10", arakoon+"user add admin")
	m.ok("m10", arakoon+"user add second --role admin")
	for _, line := range shortCases(2, "user token --remove admin", "user remove admin", "role revoke admin admin ''",
		"role grant admin read ''", "user add admin --role read") {
		require.Contains(t, m.exits(term.ExitFailure, "m10", arakoon+line), "last admin with a token")
	}
	require.Contains(t, m.ok("m10", arakoon+"user token admin > new && mv new token"), "store the new token in token")
	m.ok("m10", arakoon+"user token second > second")
	m.ok("m10", arakoon+"user token --remove admin")
	m.ok("m10", "arakoon --token-file second user remove admin")
}
