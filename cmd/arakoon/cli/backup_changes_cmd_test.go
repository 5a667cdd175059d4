package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/archive/archivetest"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/bucket"
)

// mistakeArchive is an archive in the directory "archive" of the working directory. Instance 1 has
// the keys user/00 to user/19 and a full backup. At instance 2, alice creates user/new in both key
// spaces. At instance 3, bob deletes the native prefix "u".
type mistakeArchive struct {
	*archivetest.Builder
	t      *testing.T
	tmp    string // $TMPDIR
	backup string // path of the full backup
}

func newMistakeArchive(t *testing.T) *mistakeArchive {
	t.Chdir(t.TempDir())
	m := &mistakeArchive{t: t, tmp: t.TempDir()}
	t.Setenv("TMPDIR", m.tmp)
	require.NoError(t, os.Mkdir("archive", 0o700))
	b, err := bucket.Open("archive")
	require.NoError(t, err)
	t.Cleanup(b.Close)
	m.Builder = archivetest.New(t, b, nil)
	first := []command.Update{command.EnableFeature{Name: command.FeatureRevisions}}
	for n := range 20 {
		first = append(first, command.Set{Key: fmt.Sprintf("user/%02d", n), Value: []byte("old")})
	}
	m.Apply(first...)
	m.StartTimeline("")
	m.backup = filepath.Join("archive", m.Backup())
	m.Apply(command.UpdateAs{User: "alice", Update: command.Set{Key: "user/new", Value: []byte("precious")}},
		command.UpdateAs{User: "alice", Update: command.MVCCUpdate{Request: mvcc.Encode(mvcc.Put{Key: "user/new", Value: []byte("versioned")})}})
	m.Apply(command.UpdateAs{User: "bob", Update: command.DeletePrefix{Prefix: "u"}})
	m.Segment()
	return m
}

// call runs a command line, and checks its exit status and that it leaves no temporary files.
func (m *mistakeArchive) call(code int, line string) (stdout, stderr string) {
	m.t.Helper()
	var out, errw bytes.Buffer
	require.Equal(m.t, code, run(nil, strings.Fields(line), &bytes.Buffer{}, &out, &errw), "%s: %s%s", line, &out, &errw)
	m.requireNoTemporaryFiles()
	return out.String(), errw.String()
}

func (m *mistakeArchive) requireNoTemporaryFiles() {
	m.t.Helper()
	left, err := os.ReadDir(m.tmp)
	require.NoError(m.t, err)
	require.Empty(m.t, left)
}

// exportCommand returns the arguments of the export_command that a "backup changes" reports as JSON.
func (m *mistakeArchive) exportCommand(code int, line string) string {
	out, _ := m.call(code, line+" -o json")
	var parsed term.Object
	require.NoError(m.t, json.Unmarshal([]byte(out), &parsed), out)
	return strings.TrimPrefix(parsed["export_command"].(string), "arakoon ")
}

func TestBackupChanges_AcceptsTimesWithoutAZone(t *testing.T) {
	newMistakeArchive(t)
	for since, want := range map[string]int{"2026-03-01 14:00:03": 1, "2026-03-01 15:00:02+01:00": 2} {
		var out, errw bytes.Buffer
		args := []string{"backup", "changes", "user/new", "--from", "archive", "-o", "plain", "--since", since}
		require.Zero(t, run(nil, args, &bytes.Buffer{}, &out, &errw), &errw)
		require.Equal(t, want, strings.Count(out.String(), "\n"))
	}
}

func TestBackupChanges_ListsAPrefixDeleteAndLeavesTheChoiceOfTheMistakeOpen(t *testing.T) {
	m := newMistakeArchive(t)
	out, _ := m.call(term.ExitOK, "backup changes user/ --prefix --from archive")
	require.Equal(t, `TIME                         INSTANCE  USER   OPERATION        CHANGE   KEY
2026-03-01T14:00:02.000000Z  2.0       alice  set              created  user/new
2026-03-01T14:00:03.000000Z  3         bob    delete-prefix u  deleted  21 keys from user/00 to user/new

Replayed history 1 from instance 1 at 2026-03-01T14:00:01Z to instance 3 at 2026-03-01T14:00:03Z.
To list the keys of the summarized updates, add --every-key.
Matching keys were changed in the etcd key space. To list these changes, repeat the command with --etcd.
To revert an update and keep later writes, start with this dry run:
  arakoon backup undo INSTANCE --from archive
`, out)
	out, _ = m.call(term.ExitOK, m.exportCommand(term.ExitOK, "backup changes user/ --prefix --from archive"))
	require.Contains(t, out, "exported 21 native keys")
	require.Contains(t, readFile(t, "undo.dump"), "user/19\told\nuser/new\tprecious\n# end of dump, 21 entries\n")

	out, _ = m.call(term.ExitOK, "backup changes user/ --prefix --every-key --values -o plain --from archive")
	require.Equal(t, 22, strings.Count(out, "\n"))
	require.True(t, strings.HasSuffix(out, "\t1\t3\tbob\tdelete-prefix u\tdeleted\tuser/new\tprecious\t\n"), out)

	m.call(term.ExitOK, m.exportCommand(term.ExitOK, "backup changes --hex --from archive 757365722f3035"))
	require.Contains(t, readFile(t, "undo.dump"), "\n757365722f3035\t6f6c64\n# end of dump, 1 entries\n")
}

func TestBackupChanges_PrintsJSON(t *testing.T) {
	m := newMistakeArchive(t)
	out, _ := m.call(term.ExitOK, "backup changes user/new --etcd --values -o json --from archive")
	require.JSONEq(t, `{"api_version":1, "changes":[{"time":"2026-03-01T14:00:02Z", "history":1, "instance":2, "update":1, "user":"alice",
		"operation":"put", "change":"created", "count":1, "key":"user/new", "value":"versioned"}], "changes_in_other_key_space":2, "gaps":[],
		"searched":[{"history":1, "after":{"instance":1, "time":"2026-03-01T14:00:01Z"}, "through":{"instance":3, "time":"2026-03-01T14:00:03Z"}}],
		"export_command":"arakoon backup export user/new --key --etcd --from archive --to-instance 1 --file undo.dump"}`, out)
	for key, count := range map[string]int{"absent": 0, "user/": 2} {
		var parsed struct{ Changes []term.Object }
		out, _ = m.call(term.ExitOK, "backup changes --prefix -o json --from archive "+key)
		require.NoError(t, json.Unmarshal([]byte(out), &parsed), out)
		require.Len(t, parsed.Changes, count)
		out, _ = m.call(term.ExitOK, "backup changes --prefix -o jsonl --from archive "+key)
		require.Equal(t, count, strings.Count(out, "\n"))
	}
}

func TestBackupChanges_FailsIfTheArchiveDoesNotCoverTheInterval(t *testing.T) {
	m := newMistakeArchive(t)
	out, _ := m.call(term.ExitOK, "backup changes user/ --from archive")
	require.Contains(t, out, "Found no changes")
	_, errw := m.call(term.ExitFailure,
		"backup changes user/00 --from archive --since 2026-03-01T13:00:00Z --until 2026-03-01T15:00:00Z")
	require.Contains(t, errw, "the changes up to instance 1 at 2026-03-01T14:00:01Z are unknown")
	require.Contains(t, errw, "the changes after instance 3 at 2026-03-01T14:00:03Z are unknown")

	m.Apply(command.Set{Key: "user/new"})
	m.StartTimeline("the logs were too short")
	m.Backup()
	m.Apply(command.Delete{Key: "user/new"})
	segment := m.Segment()
	out, errw = m.call(term.ExitFailure, "backup changes user/new --from archive")
	require.Regexp(t, `Z +1 +3 +bob .*\n.*Z +2 +5 +anonymous +delete `, out)
	require.Contains(t, m.exportCommand(term.ExitFailure, "backup changes user/new --from archive"), "--history 2 --to-instance 4")
	require.Contains(t, errw, "(the logs were too short). The selected keys differ")
	require.Contains(t, out, "Only the updates of history 2 can be undone")
	m.call(term.ExitOK, "backup changes user/new --from archive --since 2026-03-01T14:00:05Z")
	out, _ = m.call(term.ExitFailure, "backup changes user/00 --from archive")
	require.NotContains(t, out, "backup undo")
	require.Contains(t, out, "--history 1 --to-instance 2 --file undo.dump\n  arakoon load --prune undo.dump\n")

	require.NoError(t, os.Remove(filepath.Join("archive", segment)))
	require.NoError(t, os.WriteFile(filepath.Join("archive", segment), nil, 0o600))
	_, errw = m.call(term.ExitIntegrity, "backup changes user/new --from archive")
	require.Contains(t, errw, segment+" is truncated")

	m.call(term.ExitUsage, "backup changes k --from "+m.backup)
	m.call(term.ExitUsage, "backup changes k --from archive --since 2026-03-01T15:00:00Z --until 2026-03-01T14:00:00Z")
	m.call(term.ExitUsage, "backup changes k --from archive --since=")
}

func TestBackupExport_WritesEitherKeySpaceAtAPoint(t *testing.T) {
	m := newMistakeArchive(t)
	out, errw := m.call(term.ExitOK, "backup export user/ --from archive")
	require.True(t, strings.HasSuffix(out, "\n# end of dump, 0 entries\n"), out)
	require.Contains(t, errw, "the dump is empty")
	require.Contains(t, errw, "repeat the command with --etcd")

	out, _ = m.call(term.ExitOK, "backup export user/ --etcd --from archive")
	require.Contains(t, out, `etcd key "user/new" "versioned"`)
	out, _ = m.call(term.ExitOK, "backup export user/1 --from archive --to-time 2026-03-01T14:00:02.9Z")
	require.Equal(t, 10, strings.Count(out, "\told\n"))
	out, _ = m.call(term.ExitOK, "backup export user/1 --key --from archive --to-instance 2")
	require.NotContains(t, out, "old")
	out, _ = m.call(term.ExitOK, "backup export user/ -o json --file all.dump --from "+m.backup)
	require.JSONEq(t, `{"api_version":1, "history":1, "instance":1, "time":"2026-03-01T14:00:01Z", "keys":20, "leased_keys":0, "matches_in_other_key_space":false}`, out)
}

func TestBackupExport_WritesNothingIfItFails(t *testing.T) {
	m := newMistakeArchive(t)
	require.NoError(t, os.WriteFile("undo.dump", []byte("earlier"), 0o600))
	m.Apply(command.Set{Key: "user/late"})
	missing := m.Segment()
	m.Apply(command.Set{Key: "user/later"})
	m.Segment()
	require.NoError(t, os.Remove(filepath.Join("archive", missing)))
	for options, code := range map[string]int{"--to-instance 9": term.ExitFailure, "--to-instance 5": term.ExitIntegrity,
		"--temp-dir absent": term.ExitFailure} {
		out, _ := m.call(code, "backup export user/ --from archive "+options)
		require.Empty(t, out)
		m.call(code, "backup export user/ --from archive --file undo.dump "+options)
		require.Equal(t, "earlier", readFile(t, "undo.dump"))
	}
}

func TestBackupChangesAndExport_RemoveTheirStoreIfTheOutputIsClosed(t *testing.T) {
	m := newMistakeArchive(t)
	for _, line := range []string{"backup changes user/new -o jsonl --from archive", "backup export user/ --from archive"} {
		r, w := pipe(t)
		require.NoError(t, r.Close())
		cmd := exec.Command("arakoon", strings.Fields(line)...)
		cmd.Stdout = w
		require.Error(t, cmd.Run())
		require.NoError(t, w.Close())
		require.Equal(t, term.ExitFailure, cmd.ProcessState.ExitCode())
		m.requireNoTemporaryFiles()
	}
}

func TestBackupExport_NeverReplacesAConfigurationALogOrABundle(t *testing.T) {
	m := newMistakeArchive(t)
	for _, content := range []string{"[global]\n", "ARKTLOG\n", "\x1f\x8b"} {
		require.NoError(t, os.WriteFile("precious", []byte(content), 0o600))
		m.call(term.ExitUsage, "backup export user/ --from archive --file precious")
		require.Equal(t, content, readFile(t, "precious"))
	}
}

func TestBackupExport_NeverReplacesAFileOfTheArchive(t *testing.T) {
	m := newMistakeArchive(t)
	files := 0
	require.NoError(t, filepath.WalkDir("archive", func(path string, entry os.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		before := readFile(t, path)
		_, stderr := m.call(term.ExitUsage, "backup export user/ --from archive --file "+path)
		require.Contains(t, stderr, "choose another name for the output")
		require.Equal(t, before, readFile(t, path))
		files++
		return nil
	}))
	require.Equal(t, 5, files, "the marker, a history, a full backup, its verification and a segment")
}
