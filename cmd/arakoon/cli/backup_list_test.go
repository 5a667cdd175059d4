package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/archive/archivetest"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/bucket"
)

// archiveWithGap holds the instances 1 to 2 and, in a second timeline, 4 to 7.
type archiveWithGap struct {
	dir           string
	backup, sixth string // paths of the newest full backup, and of the segment with instance 6
}

func newArchiveWithGap(t *testing.T) archiveWithGap {
	dir := t.TempDir()
	to, err := bucket.Open(dir)
	require.NoError(t, err)
	defer to.Close()
	b := archivetest.New(t, to, nil)
	write := func() { b.Apply(command.Set{Key: "k", Value: []byte("v")}) }
	segment := func() string {
		write()
		return filepath.Join(dir, b.Segment())
	}
	write()
	b.StartTimeline("")
	b.Backup()
	segment()
	write()
	write()
	b.StartTimeline("the logs no longer reached back")
	a := archiveWithGap{dir: dir, backup: filepath.Join(dir, b.Backup())}
	segment()
	a.sixth = segment()
	segment()
	return a
}

// inspect runs a backup command on the archive.
func (a archiveWithGap) inspect(t *testing.T, wantCode int, args ...string) (stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	cmd := exec.Command("arakoon", append(append([]string{"backup"}, args...), a.dir)...)
	cmd.Stdout = &out
	cmd.Stderr = &errs
	_ = cmd.Run() // the exit code is checked
	require.Equal(t, wantCode, cmd.ProcessState.ExitCode(), "%s%s", &out, &errs)
	return out.String(), errs.String()
}

func TestBackupList_ShowsBackupsRangesAndGaps(t *testing.T) {
	a := newArchiveWithGap(t)
	for _, name := range []string{"list", "verify"} {
		out, _ := a.inspect(t, term.ExitOK, name)
		require.Contains(t, out, "full/000002/00000000000000000004")
		require.Regexp(t, `restorable: instance 1 at \S+ to instance 2 at \S+ \(history 1\)
gap: after instance 2 at \S+ and before instance 4 at \S+ the logs no longer reached back
restorable: instance 4 at \S+ to instance 7 at \S+ \(history 2\)
`, out)

		out, _ = a.inspect(t, term.ExitOK, name, "-o", "json")
		var report struct {
			Clean                 bool
			Backups, Ranges, Gaps []any
			Latest                struct{ Instance int }
		}
		require.NoError(t, json.Unmarshal([]byte(out), &report))
		require.True(t, report.Clean)
		require.Equal(t, []int{2, 2, 1, 7}, []int{len(report.Backups), len(report.Ranges), len(report.Gaps), report.Latest.Instance})
	}
}

func TestBackupVerify_NamesTheDamagedObjectAndTheLatestRestorablePoint(t *testing.T) {
	a := newArchiveWithGap(t)
	require.NoError(t, os.Remove(a.sixth))
	_, message := a.inspect(t, term.ExitIntegrity, "verify")
	require.Regexp(t, `log/000002/0+6 .*The latest point that can be restored is instance 5 `, message)

	data, err := os.ReadFile(a.backup)
	require.NoError(t, err)
	require.NoError(t, os.Remove(a.backup))
	require.NoError(t, os.WriteFile(a.backup, data[:len(data)-1], 0o600))
	_, message = a.inspect(t, term.ExitIntegrity, "verify")
	require.Regexp(t, `full/000002/0+4 is truncated.*The latest point that can be restored is instance 2 `, message)
	out, _ := a.inspect(t, term.ExitIntegrity, "verify", "-o", "json")
	require.Contains(t, out, `"clean":false`)
}

func TestBackupList_StatesThatItHasNotCheckedAFile(t *testing.T) {
	file := archiveWithGap{dir: newArchiveWithGap(t).backup}
	_, message := file.inspect(t, term.ExitOK, "list")
	require.Contains(t, message, "run arakoon backup verify")
}

func TestBackupListAndVerify_DescribeAHoleBeforeAnIntactBackup(t *testing.T) {
	a := archiveWithGap{dir: t.TempDir()}
	to, err := bucket.Open(a.dir)
	require.NoError(t, err)
	defer to.Close()
	b := archivetest.New(t, to, nil)
	b.Apply(command.Set{Key: "k"})
	b.StartTimeline("")
	b.Backup()
	var segments []string
	for range 3 {
		b.Apply(command.Set{Key: "k"})
		segments = append(segments, b.Segment())
	}
	require.NoError(t, to.Delete(segments[1]))
	_, message := a.inspect(t, term.ExitOK, "list")
	require.Contains(t, message, "not checked for holes")
	_, message = a.inspect(t, term.ExitIntegrity, "verify")
	require.Contains(t, message, "take a new backup")

	b.Backup()
	_, message = a.inspect(t, term.ExitIntegrity, "verify")
	require.Regexp(t, `Only points before the intact full backup at instance 4 .* expires with backup_retention`, message)

	record := archive.Verification{LogProblem: segments[1] + " is missing", Intact: archive.Point{Instance: 2}}
	require.NoError(t, to.Delete(archive.VerificationName(1, 4)))
	require.NoError(t, archive.Put(to, archive.VerificationName(1, 4), record.Encode()))
	out, _ := a.inspect(t, term.ExitIntegrity, "list", "-o", "json")
	require.Contains(t, out, segments[1])
}
