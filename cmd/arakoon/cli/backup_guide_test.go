package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

func TestBackupGuide_TranscriptsMatchTheOutput(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.ok("m10", "mkdir /mnt/backups")
	m.bootstrap(fileOf("backup_destination = /mnt/backups\n", 0, 1, 2), 0, 1, 2)
	m.awaitOutput("m10", "arakoon status", "last verification: 2")
	m.await("m10", "arakoon set user/1 alice")
	m.await("m10", "arakoon set user/2 bob")
	// The archive lags behind the log, and the guide shows a range that includes a segment.
	m.await("m10", "arakoon backup changes user/2 | grep created")
	m.replayExcerpts("Check the archive")
	m.replayExcerpts("Create a backup")
	if !testing.Short() {
		testRestoresOfTheBackupGuide(t, m)
	}
}

func testRestoresOfTheBackupGuide(t *testing.T, m *machines) {
	m.ok("m10", "arakoon delete --prefix user/")
	m.await("m10", "arakoon backup changes user/2 | grep deleted")
	created := m.ok("m10", "arakoon backup changes user/2 | grep created")
	beforeMistake := regexp.MustCompile(`(?m)^\S+Z`).FindString(created)
	m.nodes["m13"] = "arakoon_0"
	m.replayExcerpts("Restore a copy", "2026-03-01T14:05:00Z", beforeMistake)
	m.exits(term.ExitNotFound, "m10", "arakoon get user/2")
	m.ok("m10", "arakoon set user/3 carol")
	mistake := strings.Fields(m.ok("m10", "arakoon backup changes user/2 | grep deleted"))[1]
	m.replayExcerpts("Undo a mistake", "undo 7", "undo "+mistake)

	require.Contains(t, m.exits(term.ExitUsage, "m10", "arakoon backup export colour --file ricky.backup"),
		"a dump would destroy it")
	m.replayExcerpts("Roll back a prefix")
	m.ok("m10", "arakoon backup create")
	for _, machine := range []string{"m10", "m11", "m12"} {
		m.powerOff(machine)
		m.ok(machine, "rm -r data; mkdir data")
	}
	m.replayExcerpts("Restore a backup")
	m.startService("m12")
	m.awaitVotes()
	require.Equal(t, "alice\n", m.ok("m11", "arakoon get user/1"))
	m.await("m10", "arakoon backup list | grep full/000002")
	m.survives("m12")
}
