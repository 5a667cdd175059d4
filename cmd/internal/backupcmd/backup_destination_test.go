package backupcmd

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

func TestBackupThatIsNotConfirmedIsNotASuccess(t *testing.T) {
	const progress = `{"progress": {"phase": "verifying", "percent": 100}}` + "\n"
	for response, want := range map[string]int{
		"":                                      term.ExitUnknown,
		progress:                                term.ExitUnknown,
		progress + `{"backup": {"obj`:           term.ExitUnknown,
		progress + `{"error": "it is full"}`:    term.ExitFailure,
		progress + `{"backup": {"object":"a"}}`: term.ExitOK,
	} {
		_, err := readBackupReports(strings.NewReader(response), "n0", func(clusterinfo.BackupProgress) {})
		require.Equal(t, want, term.ExitCode(err), response)
	}
}
