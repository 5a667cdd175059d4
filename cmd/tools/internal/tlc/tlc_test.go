package tlc

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestJar_OtherBytesAreRefused(t *testing.T) {
	jar := filepath.Join(t.TempDir(), "x.jar")
	require.NoError(t, os.WriteFile(jar, []byte("not it"), 0o600))
	require.ErrorContains(t, checkJar(jar), "sha256")
}

func TestMissing_NamesTheNextStep(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	t.Setenv("HOME", t.TempDir())
	t.Setenv("TLA2TOOLS_JAR", "")
	_, err := FindJava()
	require.ErrorContains(t, err, "apt-get install")
	_, err = FindJar(context.Background())
	require.ErrorContains(t, err, "install Maven")
	t.Setenv("TLA2TOOLS_JAR", "/nowhere.jar")
	_, err = FindJar(context.Background())
	require.ErrorContains(t, err, "TLA2TOOLS_JAR")
}
